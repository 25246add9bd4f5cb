// Scenario: five to fifteen members without stores run under all kinds of faults, and then follow a
// script (membership/plan.ts) that tests each guarantee of the membership protocol once.

import type { MembershipEvent } from "../../membership/events.ts";
import { membershipSettings } from "../../membership/settings.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { judgeProcesses } from "../judges/liveness.ts";
import { StallJudge, StrangerJudge, Truth, ViewJudge } from "../judges/membership.ts";
import { MemberProcess } from "../membership/member-process.ts";
import {
  DEATHS_WITHIN_MS,
  drawMemberPlan,
  type MemberAction,
  type MemberPlan,
  planBounds,
} from "../membership/plan.ts";
import { type Counts, outcomeOf, type SeedOutcome } from "../outcome.ts";
import type { Figures, PlantedBug, Scenario, SeedPlan } from "../scenario.ts";
import { STORE_DURABILITY } from "../world/stores.ts";
import { World } from "../world/world.ts";

const LOOK_EVERY_MS = 1000;
/** The clock offset of a foreign node whose clock is too far ahead for it to be admitted. */
const AHEAD_MS = 600_000;

const MEMBERSHIP_BUGS: readonly PlantedBug[] = [
  { name: "dead-forgotten", description: "dead members are never probed again" },
  {
    name: "dead-wins",
    description: "a report of a member's death is accepted even with an old incarnation number",
  },
  { name: "foreign-taken", description: "messages from another cluster are accepted" },
  { name: "incarnation-anew", description: "a restarted process starts again at incarnation 1" },
  { name: "left-as-dead", description: "a member that left is treated as dead" },
  {
    name: "meta-unraised",
    description: "a member changes its metadata without raising its incarnation number",
  },
  { name: "no-refutation", description: "a suspected member does not refute the suspicion" },
  {
    name: "push-pull-kills",
    description:
      "a member listed as dead in a push-pull exchange is marked dead instead of suspect",
  },
  {
    name: "stale-ignored",
    description: "a member that announces an outdated incarnation number is not corrected",
  },
  { name: "stall-uncounted", description: "a process does not detect its own stalls" },
  { name: "suspicion-stays", description: "a suspicion never times out" },
];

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
      truth.booted(runtime.nodeId, process);
      return process;
    },
  });
  const truth = new Truth(plan as MemberPlan, world);
  const judges = {
    views: new ViewJudge(plan as MemberPlan, truth),
    stalls: new StallJudge(plan as MemberPlan, truth),
    strangers: new StrangerJudge(plan as MemberPlan, truth),
  };
  const see = (observer: NodeId, event: MembershipEvent): void => {
    judges.stalls.see(observer, event);
    judges.strangers.see(observer, event);
    times.see(observer, event);
    world.probes.mark(`membership ${event.kind}`);
  };
  const createProcess = (runtime: ConstructorParameters<typeof MemberProcess>[0]) => {
    const node = runtime.nodeId;
    const stranger = node === shape.stranger?.node ? shape.stranger.reason : undefined;
    return new MemberProcess(runtime, {
      cluster: stranger === "cluster" ? "there" : "here",
      seeds: shape.seeds,
      profile: shape.profile,
      detector: shape.detector,
      aheadMs: stranger === "clock" ? AHEAD_MS : 0,
      onEvent: (event) => see(node, event),
      onStart: () => judges.views.started(node),
    });
  };
  const look = (): void => {
    truth.look();
    judges.views.look();
    judges.strangers.look();
    world.scheduler.schedule(LOOK_EVERY_MS * 1000, look, "plain");
  };
  world.scheduler.schedule(LOOK_EVERY_MS * 1000, look, "plain");
  const act = (action: MemberAction): void => {
    if (action.kind === "pause") judges.stalls.paused();
    actOn(truth.process(action.node), action);
  };
  for (const action of shape.actions) {
    world.scheduler.schedule(action.atMs * 1000, () => act(action));
  }
  for (const { node, atMs } of shape.deaths) {
    world.scheduler.schedule(atMs * 1000, () => times.died(node, atMs), "plain");
    // All nodes that the script kills are dead by the time this runs.
    const observed = (): void => {
      times.observedBy(shape.members.filter((it) => world.machines.get(it)!.isRunning).length);
    };
    world.scheduler.schedule((atMs + DEATHS_WITHIN_MS) * 1000, observed, "plain");
  }
  await world.run(chaosMs, shape.endMs - chaosMs);
  const { views, stalls, strangers } = judges;
  const verdicts = [...views.verdicts(), stalls.verdict(), strangers.verdict()];
  const outcome = outcomeOf(world, [], [...verdicts, judgeProcesses(world)]);
  // There are no clients, so the script's actions count as operations.
  const operations = shape.actions.length + shape.deaths.length;
  return { ...outcome, operations, measures: { counts: countsOf(plan as MemberPlan, times) } };
}

function actOn(process: MemberProcess | undefined, { kind, forMs }: MemberAction): void {
  if (kind === "pause") process?.pauseAfterSend(forMs);
  else if (kind === "meta") process?.changeMeta();
  else process?.leave();
}

/** Returns the counts of a run, keyed by the name of its failure detector. */
function countsOf(plan: MemberPlan, times: DetectionTimes): Counts {
  const { detector, profile } = plan.shape;
  const { detectMs } = planBounds(plan);
  const { probeIntervalMs } = membershipSettings(profile);
  const shares = times.allDeadMs.reduce((sum, ms) => sum + ms / detectMs, 0);
  return { [detector]: { ...times.counts(), intervalsMs: probeIntervalMs, boundShares: shares } };
}

/**
 * Averages the detection times over the detected deaths, also as a fraction of their upper bound.
 */
function figures(counts: Counts): Figures {
  return Object.fromEntries(
    Object.entries(counts as Record<string, Record<string, number>>).map(([detector, it]) => {
      const found = Math.max(1, it.found!);
      return [
        detector,
        {
          deaths: it.deaths!,
          foundByAll: it.found!,
          firstSuspectMs: it.suspectedMs! / found,
          firstDeadMs: it.firstDeadMs! / found,
          allDeadMs: it.allDeadMs! / found,
          shareOfBound: it.boundShares! / found,
        },
      ];
    }),
  );
}

interface Death {
  readonly atMs: number;
  observers: number;
  firstMs: number;
  readonly deadAt: Map<NodeId, number>;
}

/** Records how long the scripted deaths take to be detected, on a healthy network. */
class DetectionTimes {
  readonly #deaths = new Map<NodeId, Death>();

  died(node: NodeId, atMs: number): void {
    const [observers, firstMs] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
    this.#deaths.set(node, { atMs, observers, firstMs, deadAt: new Map() });
  }

  /** Sets the number of observers that should detect each death. */
  observedBy(observers: number): void {
    for (const death of this.#deaths.values()) death.observers = observers;
  }

  see(observer: NodeId, event: MembershipEvent): void {
    if (event.kind !== "suspect" && event.kind !== "dead") return;
    const death = this.#deaths.get(event.node);
    if (death === undefined || death.deadAt.size === death.observers) return;
    death.firstMs = Math.min(death.firstMs, event.atMs - death.atMs);
    if (event.kind === "dead") death.deadAt.set(observer, event.atMs - death.atMs);
  }

  /** Returns sums over the deaths that all observers detected. */
  counts(): Counts {
    const found = [...this.#deaths.values()].filter((it) => it.deadAt.size === it.observers);
    const sum = (of: (death: Death) => number) => found.reduce((total, it) => total + of(it), 0);
    return {
      deaths: this.#deaths.size,
      found: found.length,
      suspectedMs: sum((it) => it.firstMs),
      firstDeadMs: sum((it) => Math.min(...it.deadAt.values())),
      allDeadMs: sum((it) => Math.max(...it.deadAt.values())),
    };
  }

  /** For each death that all observers detected, the time until the last one did, in ms. */
  get allDeadMs(): readonly number[] {
    const found = [...this.#deaths.values()].filter((it) => it.deadAt.size === it.observers);
    return found.map((it) => Math.max(...it.deadAt.values()));
  }
}

export const membershipScenario: Scenario = {
  name: "membership",
  description:
    "five to fifteen members detect failed nodes, and converge on one member list afterwards",
  bugs: MEMBERSHIP_BUGS,
  envelope: { durability: STORE_DURABILITY, membershipChanges: 0 },
  // Labels passed to `probes.mark`; the result reports how often each was reached.
  marks: [
    "membership reunited",
    "membership dropped a probe after a stall",
    "membership gave a suspect more time after a stall",
    "membership reached no verdict after a stall",
    "membership refused",
  ],
  draw: drawMemberPlan,
  run,
  figures,
};
