// Scenario: five to fifteen members without stores run under all kinds of faults, and then follow a
// script (membership/plan.ts) that tests each guarantee of the membership protocol once.

import { sum } from "../../../engines/sum.ts";
import type { MembershipEvent } from "../../membership/events.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { checkProcessErrors } from "../checkers/liveness.ts";
import {
  ForeignNodeChecker,
  GroundTruth,
  MemberViewChecker,
  StallChecker,
} from "../checkers/membership.ts";
import { MemberProcess } from "../membership/member-process.ts";
import {
  computeMemberPlanBounds,
  DEATHS_WITHIN_MS,
  drawMemberPlan,
  type MemberAction,
  type MemberPlan,
} from "../membership/plan.ts";
import { buildSeedOutcome, type Counts, type SeedOutcome } from "../outcome.ts";
import type { PlantedBugs, Scenario, ScenarioMetrics, SeedPlan } from "../scenario.ts";
import { STORE_DURABILITY } from "../world/stores.ts";
import { World } from "../world/world.ts";

const CHECK_INTERVAL_MS = 1000;
/** The clock offset of a foreign node whose clock is too far ahead for it to be admitted. */
const FOREIGN_CLOCK_OFFSET_MS = 600_000;

const MEMBERSHIP_BUGS: PlantedBugs = {
  "dead-forgotten": "dead members are never probed again",
  "dead-wins": "a report of a member's death is accepted even with an old incarnation number",
  "foreign-taken": "messages from another cluster are accepted",
  "incarnation-anew": "a restarted process starts again at incarnation 1",
  "left-as-dead": "a member that left is treated as dead",
  "meta-unraised": "a member changes its metadata without raising its incarnation number",
  "no-refutation": "a suspected member does not refute the suspicion",
  "push-pull-kills":
    "a member listed as dead in a push-pull exchange is marked dead instead of suspect",
  "stale-ignored": "a member that announces an outdated incarnation number is not corrected",
  "stall-uncounted": "a process does not detect its own stalls",
  "suspicion-stays": "a suspicion never times out",
};

async function run(
  plan: SeedPlan,
  random: RandomStream,
  planted: string | undefined,
): Promise<SeedOutcome> {
  const { shape, nodes, faults, chaosMs } = plan as MemberPlan;
  const times = new DetectionTimes();
  const world: World = new World({
    random,
    faults,
    planted,
    nodes: nodes.map(({ id }) => id),
    boot: (runtime) => {
      const process = createProcess(runtime);
      truth.onBooted(runtime.nodeId, process);
      return process;
    },
  });
  const truth = new GroundTruth(plan as MemberPlan, world);
  const checkers = {
    views: new MemberViewChecker(plan as MemberPlan, truth),
    stalls: new StallChecker(plan as MemberPlan, truth),
    foreignNodes: new ForeignNodeChecker(plan as MemberPlan, truth),
  };
  const handleEvent = (observer: NodeId, event: MembershipEvent): void => {
    checkers.stalls.onEvent(observer, event);
    checkers.foreignNodes.onEvent(observer, event);
    times.recordEvent(observer, event);
    world.probes.mark(`membership ${event.kind}`);
  };
  const createProcess = (runtime: ConstructorParameters<typeof MemberProcess>[0]) => {
    const node = runtime.nodeId;
    const foreignReason = node === shape.foreignNode?.node ? shape.foreignNode.reason : undefined;
    return new MemberProcess(runtime, {
      cluster: foreignReason === "cluster" ? "there" : "here",
      seeds: shape.seeds,
      profile: shape.profile,
      detector: shape.detector,
      aheadMs: foreignReason === "clock" ? FOREIGN_CLOCK_OFFSET_MS : 0,
      onEvent: (event) => handleEvent(node, event),
      onStart: () => checkers.views.onStarted(node),
    });
  };
  const runChecks = (): void => {
    truth.poll();
    checkers.views.poll();
    checkers.foreignNodes.poll();
    world.scheduler.schedule(CHECK_INTERVAL_MS * 1000, runChecks, "plain");
  };
  world.scheduler.schedule(CHECK_INTERVAL_MS * 1000, runChecks, "plain");
  const performAction = (action: MemberAction): void => {
    if (action.kind === "pause") checkers.stalls.onPaused();
    applyAction(truth.process(action.node), action);
  };
  for (const action of shape.actions) {
    world.scheduler.schedule(action.atMs * 1000, () => performAction(action));
  }
  scheduleDeathRecording(world, shape, times);
  await world.run(chaosMs, shape.endMs - chaosMs);
  const { views, stalls, foreignNodes } = checkers;
  const verdicts = [...views.getVerdicts(), stalls.getVerdict(), foreignNodes.getVerdict()];
  const outcome = buildSeedOutcome(world, [], [...verdicts, checkProcessErrors(world)]);
  // There are no clients, so the script's actions count as operations.
  const operations = shape.actions.length + shape.deaths.length;
  return { ...outcome, operations, measures: { counts: collectCounts(plan as MemberPlan, times) } };
}

/** Schedules the recording of each scripted death, and of how many members can detect it. */
function scheduleDeathRecording(
  world: World,
  shape: MemberPlan["shape"],
  times: DetectionTimes,
): void {
  for (const { node, atMs } of shape.deaths) {
    world.scheduler.schedule(atMs * 1000, () => times.recordDeath(node, atMs), "plain");
    // All nodes that the script kills are dead by the time this runs.
    const countObservers = (): void => {
      times.setObserverCount(
        shape.members.filter((it) => world.machines.get(it)!.isRunning).length,
      );
    };
    world.scheduler.schedule((atMs + DEATHS_WITHIN_MS) * 1000, countObservers, "plain");
  }
}

function applyAction(process: MemberProcess | undefined, { kind, forMs }: MemberAction): void {
  if (kind === "pause") process?.pauseAfterSend(forMs);
  else if (kind === "meta") process?.changeMeta();
  else process?.leave();
}

/** Returns the counts of a run, keyed by the name of its failure detector. */
function collectCounts(plan: MemberPlan, times: DetectionTimes): Counts {
  const { detectMs } = computeMemberPlanBounds(plan);
  return { [plan.shape.detector]: times.sumCounts(detectMs) };
}

/**
 * Averages the detection times over the detected deaths, also as a fraction of their upper bound.
 */
function computeMetrics(counts: Counts): ScenarioMetrics {
  return Object.fromEntries(
    Object.entries(counts as Record<string, Record<string, number>>).map(([detector, sums]) => {
      const found = Math.max(1, sums.found!);
      return [
        detector,
        {
          deaths: sums.deaths!,
          foundByAll: sums.found!,
          firstSuspectMs: sums.suspectedMs! / found,
          firstDeadMs: sums.firstDeadMs! / found,
          allDeadMs: sums.allDeadMs! / found,
          shareOfBound: sums.boundShares! / found,
        },
      ];
    }),
  );
}

interface Death {
  readonly atMs: number;
  observers: number;
  /** The time from the death until an observer first reported the node as suspect or dead. */
  firstMs: number;
  /** For each observer, the milliseconds from the death until it declared the node dead. */
  readonly deadAt: Map<NodeId, number>;
}

/** Records how long the scripted deaths take to be detected, on a healthy network. */
class DetectionTimes {
  readonly #deaths = new Map<NodeId, Death>();

  recordDeath(node: NodeId, atMs: number): void {
    const observers = Number.POSITIVE_INFINITY;
    const firstMs = Number.POSITIVE_INFINITY;
    this.#deaths.set(node, { atMs, observers, firstMs, deadAt: new Map() });
  }

  /** Sets the number of observers that should detect each death. */
  setObserverCount(observers: number): void {
    for (const death of this.#deaths.values()) death.observers = observers;
  }

  recordEvent(observer: NodeId, event: MembershipEvent): void {
    if (event.kind !== "suspect" && event.kind !== "dead") return;
    const death = this.#deaths.get(event.node);
    if (death === undefined || death.deadAt.size === death.observers) return;
    death.firstMs = Math.min(death.firstMs, event.atMs - death.atMs);
    if (event.kind === "dead") death.deadAt.set(observer, event.atMs - death.atMs);
  }

  /**
   * Returns sums over the deaths that all observers detected.
   * @param boundMs the upper bound on the time until all have detected a death
   */
  sumCounts(boundMs: number): Counts {
    const found = [...this.#deaths.values()].filter((it) => it.deadAt.size === it.observers);
    return {
      deaths: this.#deaths.size,
      found: found.length,
      suspectedMs: sum(found, (it) => it.firstMs),
      firstDeadMs: sum(found, (it) => Math.min(...it.deadAt.values())),
      allDeadMs: sum(found, (it) => Math.max(...it.deadAt.values())),
      boundShares: sum(found, (it) => Math.max(...it.deadAt.values()) / boundMs),
    };
  }
}

export const membershipScenario: Scenario = {
  name: "membership",
  description:
    "five to fifteen members detect failed nodes, and converge on one member list afterwards",
  bugs: MEMBERSHIP_BUGS,
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { durability: STORE_DURABILITY, membershipChanges: 0 },
  // Labels passed to `probes.mark`; the result reports how often each was reached. "Reunited"
  // counts exchanges of member lists with a member that was believed dead, and "refused" counts
  // rejected nodes. "No verdict" means that phi accrual skipped failure detection after a stall.
  marks: [
    "membership reunited",
    "membership dropped a probe after a stall",
    "membership gave a suspect more time after a stall",
    "membership reached no verdict after a stall",
    "membership refused",
  ],
  draw: drawMemberPlan,
  run,
  computeMetrics,
};
