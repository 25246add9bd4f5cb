// The common part of all scenarios that run complete nodes. A seed determines a plan, a simulated
// cluster runs it, and the scenario checks the clients' history and the replicas' final state.
//
// `createClusterScenario` runs each plan once. `createComparisonScenario` runs it once per setting
// and merges the runs into one outcome. In the merged history, keys and sessions are prefixed with
// the name of the setting, processes are renumbered, and each run begins when the previous one
// ends.

import type { HistoryEvent, Verdict } from "../../checking/history.ts";
import type { RandomStream } from "../../runtime.ts";
import { checkProcessErrors } from "../checkers/liveness.ts";
import {
  accumulateCounts,
  buildSeedOutcome,
  type Counts,
  type Measures,
  type SeedOutcome,
  type TimelineEvent,
} from "../outcome.ts";
import type { Envelope, Scenario } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { dropFullDisksAtStartup } from "../world/nemesis.ts";
import { STORE_DURABILITY } from "../world/stores.ts";
import { RunTrace } from "../world/trace.ts";
import { checkOverdueRebuilds } from "./audit-start.ts";
import { type ClusterRun, runCluster } from "./cluster-run.ts";
import type { ClusterExtension } from "./machines.ts";
import { type ClusterPlan, planClusterRing, type SimulatedCluster } from "./plan.ts";
import type { SessionOverrides } from "./session.ts";

/** The results of a scenario's checkers for one run. */
export interface RunVerdict {
  readonly verdicts: readonly Verdict[];
  /** Summed over all seeds, and passed to the scenario's `computeMetrics`. */
  readonly counts?: Counts;
}

interface ScenarioBase<Plan extends ClusterPlan>
  extends Omit<Scenario, "draw" | "envelope" | "run"> {
  /**
   * The fault limits within which the scenario's guarantees hold. The durability is added
   * automatically (STORE_DURABILITY).
   */
  readonly envelope: Omit<Envelope, "durability">;
  /** Generates a random plan: the configuration, faults and operations of one run. */
  readonly draw: (random: RandomStream, virtualMs: number) => Plan;
}

interface ClusterScenario<Plan extends ClusterPlan, Extension extends ClusterExtension | undefined>
  extends ScenarioBase<Plan> {
  /** Maps the scenario's bug names to those used in production code, where they differ. */
  readonly bugAliases?: Readonly<Record<string, string>>;
  /** Creates the per-session overrides. By default, puts return the values after the write. */
  readonly getOverrides?: (
    plan: Plan,
    random: RandomStream,
  ) => (session: string) => SessionOverrides;
  readonly createExtension?: (plan: Plan, random: RandomStream) => Extension;
  readonly check: (
    run: ClusterRun,
    plan: Plan,
    extension: Extension,
  ) => RunVerdict | Promise<RunVerdict>;
}

export function createClusterScenario<
  Plan extends ClusterPlan,
  Extension extends ClusterExtension | undefined = undefined,
>(scenario: ClusterScenario<Plan, Extension>): Scenario {
  const { envelope, bugAliases = {}, createExtension, draw, check, ...parts } = scenario;
  const { getOverrides = () => () => ({ wantsValues: true }), ...rest } = parts;
  return {
    ...rest,
    envelope: { durability: STORE_DURABILITY, ...envelope },
    draw: (random, virtualMs) => {
      const plan = draw(random, virtualMs);
      return { ...plan, faults: dropFullDisksAtStartup(plan.faults) };
    },
    // `planted` is the name of a deliberate bug to enable, if any.
    run: async (plan, random, planted) => {
      const typedPlan = plan as Plan;
      const bug = planted && (bugAliases[planted] ?? planted);
      const extension = createExtension?.(typedPlan, random) as Extension;
      const result = await runCluster(
        typedPlan,
        random,
        bug,
        getOverrides(typedPlan, random),
        extension,
      );
      const { verdicts, counts } = await check(result, typedPlan, extension);
      const all = [...verdicts, ...checkOverdueRebuilds(result.overdue)];
      const outcome = buildSeedOutcome(result.world, result.history, all);
      if (counts === undefined) return outcome;
      return { ...outcome, measures: { ...outcome.measures, counts } };
    },
  };
}

/** One of the compared settings. Nodes, replicas and operations are those of the plan. */
interface Setting<Name extends string> {
  readonly name: Name;
  readonly shape: SimulatedCluster;
  readonly getOverrides?: (session: string) => SessionOverrides;
  /** Default: the faults of the plan. */
  readonly faults?: readonly SimulatedFault[];
}

interface ComparisonScenario<Plan extends ClusterPlan, Name extends string>
  extends ScenarioBase<Plan> {
  /** At least one setting. */
  readonly listSettings: (plan: Plan) => readonly Setting<Name>[];
  /** Checks one run. Process errors are checked automatically, in addition. */
  readonly check: (setting: Name, run: ClusterRun, plan: Plan) => RunVerdict | Promise<RunVerdict>;
}

/** Creates a scenario that compares settings. Its counts are grouped by setting name. */
export function createComparisonScenario<Plan extends ClusterPlan, Name extends string>(
  scenario: ComparisonScenario<Plan, Name>,
): Scenario {
  const { envelope, listSettings, check, ...parts } = scenario;
  return {
    ...parts,
    envelope: { durability: STORE_DURABILITY, ...envelope },
    // `planted` is the name of a deliberate bug to enable, if any.
    run: async (plan, random, planted) => {
      const typedPlan = plan as Plan;
      const ring = planClusterRing(typedPlan.shape, random.split("ring"));
      const runs: SettingRun[] = [];
      for (const { name, shape, getOverrides, faults = plan.faults } of listSettings(typedPlan)) {
        const settingPlan = { ...typedPlan, faults, shape: { ...shape, ring } };
        // Every run uses the same random stream, so that only the setting differs.
        const result = await runCluster(settingPlan, random.split("run"), planted, getOverrides);
        const { verdicts, counts = {} } = await check(name, result, typedPlan);
        const all = [
          ...verdicts,
          ...checkOverdueRebuilds(result.overdue),
          checkProcessErrors(result.world),
        ];
        runs.push({ name, outcome: buildSeedOutcome(result.world, result.history, all), counts });
      }
      return mergeRuns(runs);
    },
  };
}

interface SettingRun {
  readonly name: string;
  readonly outcome: SeedOutcome;
  readonly counts: Counts;
}

function mergeRuns(runs: readonly SettingRun[]): SeedOutcome {
  const trace = new RunTrace();
  const history: HistoryEvent[] = [];
  const timeline: TimelineEvent[] = [];
  const runVerdicts: Verdict[] = [];
  const faultsByKind: Record<string, number> = {};
  // How often each labelled code path was reached.
  const marks: Record<string, number> = {};
  let virtualMs = 0;
  let events = 0;
  let operations = 0;
  let processes = 0;
  for (const { name, outcome } of runs) {
    trace.addDigest(outcome.digest);
    runVerdicts.push(...outcome.verdicts.map((it) => rebaseVerdict(it, name, history.length)));
    for (const event of outcome.history) {
      history.push({
        ...event,
        index: history.length,
        time: event.time + virtualMs * 1e6,
        process: event.process + processes,
        session: `${name}/${event.session ?? event.process}`,
        key: `${name}/${event.key}`,
      });
    }
    for (const { startMs, endMs, ...event } of outcome.timeline ?? []) {
      timeline.push({ ...event, startMs: startMs + virtualMs, endMs: endMs + virtualMs });
    }
    processes = history.reduce((max, { process }) => Math.max(max, process + 1), 0);
    virtualMs += outcome.virtualMs;
    events += outcome.events;
    operations += outcome.operations;
    accumulateCounts(faultsByKind, outcome.faultsByKind);
    accumulateCounts(marks, outcome.marks);
  }
  const verdicts = [...Map.groupBy(runVerdicts, ({ checker }) => checker).values()].map(
    mergeVerdicts,
  );
  const measures: Measures = {
    counts: Object.fromEntries(runs.map(({ name, counts }) => [name, counts])),
  };
  const sums = { virtualMs, events, operations, faultsByKind, marks };
  return { digest: trace.digest(), ...sums, verdicts, measures, history, timeline };
}

/** Merges the verdicts of one checker. `verdicts` must not be empty. */
function mergeVerdicts(verdicts: readonly Verdict[]): Verdict {
  return {
    checker: verdicts[0]!.checker,
    operations: verdicts.reduce((sum, { operations }) => sum + operations, 0),
    violations: verdicts.flatMap(({ violations }) => violations),
    undecided: verdicts.flatMap(({ undecided }) => undecided),
  };
}

/** Prefixes keys with the setting's name, and shifts event numbers to match the merged history. */
function rebaseVerdict(verdict: Verdict, name: string, offset: number): Verdict {
  return {
    ...verdict,
    violations: verdict.violations.map(({ message, key, events }) => ({
      message: `${name}: ${message}`,
      key: `${name}/${key}`,
      events: events.map((number) => number + offset),
    })),
    undecided: verdict.undecided.map((key) => `${name}/${key}`),
  };
}
