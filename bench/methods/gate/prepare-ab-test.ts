// Checks out and builds the two versions of an A/B test, and creates their measuring function.

import path from "node:path";
import type { Clock } from "../../../engines/storage/machine.ts";
import { DataDir } from "../../system/data-dir.ts";
import { checkFolder } from "../../system/folders.ts";
import { planMeasuring } from "./alternation/measuring-plan.ts";
import { checkUsersCode, prepareModules } from "./checkout/pair-modules.ts";
import { type PairOptions, VersionPair } from "./checkout/version-pair.ts";
import { type AbTestOptions, type MeasurePair, SIDES, type Side } from "./round.ts";
import type { GateEvaluationOptions } from "./verdict/evaluation.ts";
import { Checkout, findRingbenchEntry, type MeasuredRunOptions } from "./versions.ts";

/** The measured command is one of ringbench, or that of another tool. */
export type Benchmark = { readonly args: readonly string[] } | ToolBenchmark;

/** How to run the measured command in each version. */
export type VersionCommands = Readonly<
  Record<Side, Pick<MeasuredRunOptions, "dir" | "program" | "args" | "env">>
>;

export interface ToolBenchmark {
  prepare(setup: AbTestSetup): Promise<PreparedAbTest>;
}

export interface AbTestSetup extends PairOptions {
  /** The folder or commit of each side. */
  readonly versions: Readonly<Record<Side, string>>;
  readonly together?: true;
  readonly evaluation: GateEvaluationOptions;
  readonly maxRuns: number;
  readonly clock: Clock;
  /** Owns the checkouts. */
  readonly resources: DisposableStack;
}

export interface PreparedAbTest extends Pick<AbTestOptions, "fallback"> {
  readonly measure: MeasurePair;
  /** How to run the versions for a profile; undefined if one of them cannot be profiled. */
  readonly profiled?: VersionCommands | undefined;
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
  // With --allow-different, the settings in the user's experiment are what is gated.
  const gatesSettings = args[0] === "run" && setup.evaluation.allowDifferent;
  if (!gatesSettings) await checkUsersCode(pair, args, tempDir);
  if (hasNewEngine)
    setup.warn("an engine does not exist in the base version: treating that engine as new");
  const hasOwnProgram = SIDES.every((side) => findRingbenchEntry(pair.checkouts[side].dir));
  const createRun = (side: Side) => {
    const { dir } = pair.checkouts[side];
    const program = hasOwnProgram ? findRingbenchEntry(dir) : undefined;
    return { dir, program, args, env: pair.createEnvironment(side), signal: setup.signal, side };
  };
  // If base has none of the engines, a second copy of head runs in its place, so that head is
  // measured under the same machine load as in later comparisons.
  const base = baseArgs ? { ...createRun("base"), args: baseArgs } : createRun("head");
  const runs = { base, head: createRun("head") };
  const allowance = hasNewEngine ? { allowNew: true as const } : {};
  setup.warn("measuring a first pair, to check the versions and size the runs");
  const { sides, method, ...abTest } = await planMeasuring(runs, {
    ...setup,
    evaluation: { ...setup.evaluation, ...allowance },
    isBaseEmpty: baseArgs === undefined,
  });
  if (method !== undefined) setup.warn(baseArgs ? method : "only head is measured");
  // The profiled runs must do the same work as the measured ones.
  return { ...abTest, profiled: baseArgs && sides, notes: pair.notes, ...allowance };
}
