// Checks out and builds the two versions of an A/B test, and creates their measuring function.

import path from "node:path";
import type { Clock } from "../../../engines/storage/machine.ts";
import type { ExplanationOptions } from "../../addons/explain/gate/explanation.ts";
import { DataDir } from "../../system/data-dir.ts";
import { checkFolder } from "../../system/folders.ts";
import { planMeasuring, type RunOptions } from "./alternation/measuring-plan.ts";
import { prepareModules } from "./checkout/pair-modules.ts";
import { VersionPair } from "./checkout/version-pair.ts";
import type { AbTestOptions, MeasurePair, Side } from "./round.ts";
import type { GateEvaluationOptions } from "./verdict/evaluation.ts";
import { Checkout, findRingbenchEntry } from "./versions.ts";

/** The measured command is one of ringbench, or that of another tool. */
export type Benchmark = { readonly args: readonly string[] } | ToolBenchmark;

export interface ToolBenchmark {
  prepare(setup: AbTestSetup): Promise<PreparedAbTest>;
}

export interface AbTestSetup {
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

export interface PreparedAbTest extends Pick<AbTestOptions, "fallback"> {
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

/** A commit is checked out in a temporary folder under `parent`. */
export function createVersionPair(parent: string, setup: AbTestSetup) {
  const { versions, resources, warn } = setup;
  const tempDir = resources.adopt(new DataDir(parent), (dir) => dir.close()).path;
  const create = (side: Side): Checkout => {
    const options = { given: versions[side], side, parent: tempDir, onStep: warn };
    return resources.adopt(new Checkout(options), (checkout) => checkout.close());
  };
  return { pair: new VersionPair({ head: create("head"), base: create("base") }, setup), tempDir };
}

export async function prepareAbTest(
  benchmark: Benchmark,
  setup: AbTestSetup,
): Promise<PreparedAbTest> {
  if ("prepare" in benchmark) return benchmark.prepare(setup);
  checkFolder("the folder", "results");
  const { pair, tempDir } = createVersionPair(path.resolve("results"), setup);
  const { args, baseArgs, hasNewEngine } = await prepareModules(pair, benchmark.args, tempDir);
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
