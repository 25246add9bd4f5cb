// The common part of all scenarios that run complete nodes. A seed determines a plan, a simulated
// cluster runs it, and the scenario checks the clients' history and the replicas' final state.
//
// `clusterScenario` runs each plan once. `comparingScenario` runs it once per setting and merges
// the runs into one outcome. In the merged history, keys and sessions are prefixed with the name of
// the setting, processes are renumbered, and each run begins when the previous one ends.

import type { HistoryEvent, Verdict } from "../../checking/history.ts";
import type { RandomStream } from "../../runtime.ts";
import { judgeProcesses } from "../judges/liveness.ts";
import {
  addUp,
  type Counts,
  type Measures,
  outcomeOf,
  type SeedOutcome,
  type TimelineEvent,
} from "../outcome.ts";
import type { Envelope, Scenario } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { withRoomToStart } from "../world/nemesis.ts";
import { STORE_DURABILITY } from "../world/stores.ts";
import { RunTrace } from "../world/trace.ts";
import { judgeRebuilds } from "./audit-start.ts";
import { type ClusterRun, runCluster } from "./cluster-run.ts";
import type { ClusterExtension } from "./machines.ts";
import { type ClusterPlan, ringOfCluster, type SimulatedCluster } from "./plan.ts";
import type { SessionHabits } from "./session.ts";

/** The results of a scenario's checkers for one run. */
export interface RunVerdict {
  readonly verdicts: readonly Verdict[];
  /** Summed over all seeds, and passed to the scenario's `computeMetrics`. */
  readonly counts?: Counts;
}

interface ScenarioParts<Drawn extends ClusterPlan>
  extends Omit<Scenario, "draw" | "envelope" | "run"> {
  /** The durability is added automatically (STORE_DURABILITY). */
  readonly envelope: Omit<Envelope, "durability">;
  readonly draw: (random: RandomStream, virtualMs: number) => Drawn;
}

interface ClusterScenario<Drawn extends ClusterPlan, Extension extends ClusterExtension | undefined>
  extends ScenarioParts<Drawn> {
  /** Maps the scenario's bug names to those used in production code, where they differ. */
  readonly plantedAs?: Readonly<Record<string, string>>;
  /** Creates the per-session overrides. By default, puts return the values after the write. */
  readonly habitsOf?: (plan: Drawn, random: RandomStream) => (session: string) => SessionHabits;
  readonly extensionOf?: (plan: Drawn, random: RandomStream) => Extension;
  readonly judge: (
    run: ClusterRun,
    plan: Drawn,
    extension: Extension,
  ) => RunVerdict | Promise<RunVerdict>;
}

export function clusterScenario<
  Drawn extends ClusterPlan,
  Extension extends ClusterExtension | undefined = undefined,
>(scenario: ClusterScenario<Drawn, Extension>): Scenario {
  const { envelope, plantedAs = {}, extensionOf, draw, judge, ...parts } = scenario;
  const { habitsOf = () => () => ({ wantsValues: true }), ...rest } = parts;
  return {
    ...rest,
    envelope: { durability: STORE_DURABILITY, ...envelope },
    draw: (random, virtualMs) => {
      const plan = draw(random, virtualMs);
      return { ...plan, faults: withRoomToStart(plan.faults) };
    },
    run: async (plan, random, planted) => {
      const drawn = plan as Drawn;
      const bug = planted && (plantedAs[planted] ?? planted);
      const extension = extensionOf?.(drawn, random) as Extension;
      const ran = await runCluster(drawn, random, bug, habitsOf(drawn, random), extension);
      const { verdicts, counts } = await judge(ran, drawn, extension);
      const all = [...verdicts, ...judgeRebuilds(ran.overdue)];
      const outcome = outcomeOf(ran.world, ran.history, all);
      if (counts === undefined) return outcome;
      return { ...outcome, measures: { ...outcome.measures, counts } };
    },
  };
}

/** One of the compared settings. Nodes, replicas and operations are those of the plan. */
interface Setting<Name extends string> {
  readonly name: Name;
  readonly shape: SimulatedCluster;
  readonly habitsOf?: (session: string) => SessionHabits;
  /** Default: the faults of the plan. */
  readonly faults?: readonly SimulatedFault[];
}

interface ComparingScenario<Drawn extends ClusterPlan, Name extends string>
  extends ScenarioParts<Drawn> {
  /** At least one setting. */
  readonly settingsOf: (plan: Drawn) => readonly Setting<Name>[];
  /** Checks one run. Process errors are checked automatically, in addition. */
  readonly judge: (setting: Name, run: ClusterRun, plan: Drawn) => RunVerdict | Promise<RunVerdict>;
}

/** Creates a scenario that compares settings. Its counts are grouped by setting name. */
export function comparingScenario<Drawn extends ClusterPlan, Name extends string>(
  scenario: ComparingScenario<Drawn, Name>,
): Scenario {
  const { envelope, settingsOf, judge, ...parts } = scenario;
  return {
    ...parts,
    envelope: { durability: STORE_DURABILITY, ...envelope },
    run: async (plan, random, planted) => {
      const drawn = plan as Drawn;
      const ring = ringOfCluster(drawn.shape, random.split("ring"));
      const sides: Side[] = [];
      for (const { name, shape, habitsOf, faults = plan.faults } of settingsOf(drawn)) {
        const given = { ...drawn, faults, shape: { ...shape, ring } };
        // Every run uses the same random stream, so that only the setting differs.
        const ran = await runCluster(given, random.split("run"), planted, habitsOf);
        const { verdicts, counts = {} } = await judge(name, ran, drawn);
        const all = [...verdicts, ...judgeRebuilds(ran.overdue), judgeProcesses(ran.world)];
        sides.push({ name, outcome: outcomeOf(ran.world, ran.history, all), counts });
      }
      return joinSides(sides);
    },
  };
}

interface Side {
  readonly name: string;
  readonly outcome: SeedOutcome;
  readonly counts: Counts;
}

function joinSides(sides: readonly Side[]): SeedOutcome {
  const trace = new RunTrace();
  const history: HistoryEvent[] = [];
  const timeline: TimelineEvent[] = [];
  const found: Verdict[] = [];
  const faultsByKind: Record<string, number> = {};
  const marks: Record<string, number> = {};
  let [virtualMs, events, operations, processes] = [0, 0, 0, 0];
  for (const { name, outcome } of sides) {
    trace.addDigest(outcome.digest);
    found.push(...outcome.verdicts.map((it) => shifted(it, name, history.length)));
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
    addUp(faultsByKind, outcome.faultsByKind);
    addUp(marks, outcome.marks);
  }
  const verdicts = [...Map.groupBy(found, ({ checker }) => checker).values()].map(united);
  const measures: Measures = {
    counts: Object.fromEntries(sides.map(({ name, counts }) => [name, counts])),
  };
  const sums = { virtualMs, events, operations, faultsByKind, marks };
  return { digest: trace.digest(), ...sums, verdicts, measures, history, timeline };
}

/** Merges the verdicts of one checker. `verdicts` must not be empty. */
function united(verdicts: readonly Verdict[]): Verdict {
  return {
    checker: verdicts[0]!.checker,
    operations: verdicts.reduce((sum, { operations }) => sum + operations, 0),
    violations: verdicts.flatMap(({ violations }) => violations),
    undecided: verdicts.flatMap(({ undecided }) => undecided),
  };
}

/** Prefixes keys with the setting's name, and shifts event numbers to match the merged history. */
function shifted(verdict: Verdict, name: string, by: number): Verdict {
  return {
    ...verdict,
    violations: verdict.violations.map(({ message, key, events }) => ({
      message: `${name}: ${message}`,
      key: `${name}/${key}`,
      events: events.map((number) => number + by),
    })),
    undecided: verdict.undecided.map((key) => `${name}/${key}`),
  };
}
