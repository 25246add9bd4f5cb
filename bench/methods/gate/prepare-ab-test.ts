// Checks out and builds the two versions of an A/B test, and creates their measuring function.

import path from "node:path";
import type { Clock } from "../../../engines/storage/machine.ts";
import { formatFirstNames, formatRoughly } from "../../../reports/format.ts";
import type { ExplanationOptions } from "../../addons/explain/gate/explanation.ts";
import {
  createExternalMeasurer,
  type ExternalCommand,
  findCheckoutParent,
} from "../../addons/tools/command/external-command.ts";
import { settleLabels } from "../../addons/tools/command/external-settings.ts";
import { prepareCommand } from "../../addons/tools/command/pair-command.ts";
import { DataDir } from "../../system/data-dir.ts";
import { checkFolder } from "../../system/folders.ts";
import { planMeasuring, type RunOptions } from "./alternation/measuring-plan.ts";
import { prepareModules } from "./checkout/pair-modules.ts";
import { VersionPair } from "./checkout/version-pair.ts";
import { type AbTestOptions, DECISIVE_RUNS_MIN, type MeasurePair, type Side } from "./round.ts";
import type { GateEvaluationOptions } from "./verdict/evaluation.ts";
import { Checkout, findCheckoutRoot, findRingbenchEntry } from "./versions.ts";

/** The measured command is one of ringbench, or that of another tool. */
export type Benchmark = { readonly args: readonly string[] } | ExternalCommand;

interface Setup {
  /** The folder or commit of each side. */
  readonly versions: Readonly<Record<Side, string>>;
  readonly env: MeasureOptions["env"];
  readonly build?: string;
  readonly together?: true;
  readonly evaluation: GateEvaluationOptions;
  readonly maxRuns: number;
  readonly clock: Clock;
  readonly warn: (line: string) => void;
  /** Owns the checkouts. */
  readonly resources: DisposableStack;
  readonly signal: AbortSignal;
}

interface PreparedAbTest extends Pick<AbTestOptions, "fallback"> {
  readonly measure: MeasurePair;
  /** How to run the versions for a profile; undefined if one of them cannot be profiled. */
  readonly profiled?: ExplanationOptions["versions"] | undefined;
  readonly allowNew?: true;
  /** Whether the runs of a pair meet the same speed of the machine. */
  readonly isPaired?: boolean;
  readonly decidesEach?: true;
  readonly doubt?: string;
  readonly notes: readonly string[];
}

export function prepareAbTest(benchmark: Benchmark, setup: Setup): Promise<PreparedAbTest> {
  return "args" in benchmark
    ? prepareRingbench(benchmark.args, setup)
    : prepareExternal(benchmark, setup);
}

/** A commit is checked out in a temporary folder under `parent`. */
function createPair(parent: string, setup: Setup) {
  const { versions, resources, warn } = setup;
  const tempDir = resources.adopt(new DataDir(parent), (dir) => dir.close()).path;
  const create = (side: Side): Checkout => {
    const options = { given: versions[side], side, parent: tempDir, onStep: warn };
    return resources.adopt(new Checkout(options), (checkout) => checkout.close());
  };
  return { pair: new VersionPair({ head: create("head"), base: create("base") }, setup), tempDir };
}

async function prepareRingbench(given: readonly string[], setup: Setup): Promise<PreparedAbTest> {
  checkFolder("the folder", "results");
  const { pair, tempDir } = createPair(path.resolve("results"), setup);
  const { args, baseArgs, hasNewEngine } = await prepareModules(pair, given, tempDir);
  if (hasNewEngine)
    setup.warn("an engine does not exist in the base version: treating that engine as new");
  const env = { base: pair.createEnvironment("base"), head: pair.createEnvironment("head") };
  const options = { ...setup, args, baseArgs, env };
  const allowance = hasNewEngine ? { allowNew: true as const } : {};
  setup.warn("measuring a first pair, to check the versions and size the runs");
  const { sides, method, ...abTest } = await planMeasuring(
    createRunOptions(pair.checkouts, options),
    {
      ...setup,
      evaluation: { ...setup.evaluation, ...allowance },
      isBaseEmpty: baseArgs === undefined,
    },
  );
  if (method !== undefined) setup.warn(method);
  // The profiled runs must do the same work as the measured ones.
  return { ...abTest, profiled: baseArgs && sides, notes: pair.notes, ...allowance };
}

async function prepareExternal(command: ExternalCommand, setup: Setup): Promise<PreparedAbTest> {
  const parent = findCheckoutParent(findCheckoutRoot(process.cwd()));
  const { pair, tempDir } = createPair(parent.dir, setup);
  const prepared = await prepareCommand(pair, command, tempDir);
  const measure = createExternalMeasurer({ ...setup, ...prepared });
  const { base, head } = pair.checkouts;
  const isUnequal = !parent.isSameDevice && !base.worktree !== !head.worktree;
  const notes = isUnequal
    ? [`one version ran in ${parent.dir}, whose file system may have another speed`]
    : [];
  notes.push(...pair.notes);
  const settled = settleLabels(withEstimate(measure, setup));
  const abTest = { measure: settled, decidesEach: true, notes } as const;
  if (prepared.doubts.length === 0) return abTest;
  const shared =
    `${formatFirstNames(prepared.doubts)}; give each version its own, by a relative path and ` +
    "--build, or name it with --shared if it is only a tool or data";
  setup.warn(`the gate cannot pass: both versions may measure ${shared}`);
  return { ...abTest, doubt: `both versions may have measured ${shared}` };
}

interface MeasureOptions {
  readonly args: readonly string[];
  /** Arguments for base, restricted to the engines that exist in base; undefined if none does. */
  readonly baseArgs: readonly string[] | undefined;
  readonly env: Readonly<Record<Side, Readonly<Record<string, string>>>>;
  readonly signal: AbortSignal;
}

function createRunOptions(
  versions: Readonly<Record<Side, Checkout>>,
  options: MeasureOptions,
): RunOptions {
  const { args, baseArgs, env, signal } = options;
  const programs = [versions.base, versions.head].map(({ dir }) => findRingbenchEntry(dir));
  const hasOwnProgram = programs.every((program) => program !== undefined);
  const create = (side: Side) => {
    const { dir } = versions[side];
    const program = hasOwnProgram ? findRingbenchEntry(dir) : undefined;
    return { dir, program, args, env: env[side], signal, side };
  };
  // If base has none of the engines, a second copy of head runs in its place, so that head is
  // measured under the same machine load as in later comparisons.
  const base = baseArgs === undefined ? create("head") : { ...create("base"), args: baseArgs };
  return { base, head: create("head") };
}

/** Above this duration, the estimate comes with advice. */
const LONG_GATE_MS = 30 * 60_000;

/** Wraps `measure` so that it prints the expected duration after the first pair. */
function withEstimate(measure: MeasurePair, { maxRuns, clock, warn }: Setup): MeasurePair {
  let isFirst = true;
  return async (...args) => {
    const startNs = clock.now();
    const pair = await measure(...args);
    if (!isFirst || pair === undefined) return pair;
    isFirst = false;
    const pairMs = (clock.now() - startNs) / 1e6;
    const [least, most] = [DECISIVE_RUNS_MIN, maxRuns].map((runs) => formatRoughly(runs * pairMs));
    const count = new Set(pair.head.metrics.map(({ of }) => of)).size;
    warn(
      `${count === 1 ? "1 benchmark" : `${count} benchmarks`}; expected duration: ` +
        `${least === most ? most : `${least} to ${most}`}, and longer if some seem to differ`,
    );
    if (maxRuns * pairMs > LONG_GATE_MS) {
      warn("many short runs decide sooner than a few long ones: measure each for about 0.3 s");
    }
    return pair;
  };
}
