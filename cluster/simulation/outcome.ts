// The outcome of a simulation run: its digest, the checkers' verdicts and counts, and a timeline.

import assert from "node:assert";
import type { HistoryEvent, Verdict } from "../checking/history.ts";
import type { LostWritesVerdict } from "../checking/lost-writes.ts";
import type { GuaranteeCount, SessionsVerdict } from "../checking/sessions.ts";
import type { NodeEvent } from "../node-parts.ts";
import type { NodeId } from "../runtime.ts";
import { describeFault, getFaultEndMs, type SimulatedFault } from "./world/faults.ts";
import { formatErrorWithStack, type World } from "./world/world.ts";

/** The outcome of the run of one seed. */
export interface SeedOutcome {
  /** A hash of all events of the run, as 16 hexadecimal digits. */
  readonly digest: string;
  readonly virtualMs: number;
  /** The number of events that the scheduler ran. */
  readonly events: number;
  /** The number of client requests. */
  readonly operations: number;
  readonly faultsByKind: Readonly<Record<string, number>>;
  /** How often each labelled code path was reached, for coverage. */
  readonly marks: Readonly<Record<string, number>>;
  readonly verdicts: readonly Verdict[];
  /** Counts that the checkers report in addition to violations. */
  readonly measures: Measures;
  /** The clients' requests and their responses. */
  readonly history: readonly HistoryEvent[];
  /** Faults and node events over time. */
  readonly timeline?: readonly TimelineEvent[];
}

/**
 * Counts that checkers report in addition to violations. A field is absent if no checker reported
 * it.
 */
export type Measures = {
  /** Violations of session guarantees that the run's settings do not provide. */
  readonly guarantees?: Readonly<Record<string, GuaranteeCount>>;
  readonly lostUpdates?: number;
  /** Counts specific to the scenario; `Scenario.computeMetrics` converts them to metrics. */
  readonly counts?: Counts;
};

/** Counts by name, possibly in groups. The sum over many seeds has the same structure. */
export interface Counts {
  readonly [name: string]: number | Counts;
}

export interface TimelineEvent {
  /** The kind of the node event, or "fault" and the kind of the fault. */
  readonly kind: string;
  readonly startMs: number;
  /** Equal to `startMs` for events without duration. */
  readonly endMs: number;
  readonly detail: string;
}

/** Builds the outcome of a completed run. */
export function buildSeedOutcome(
  world: World,
  history: readonly HistoryEvent[],
  verdicts: readonly Verdict[],
): SeedOutcome {
  return {
    digest: world.trace.digest(),
    virtualMs: world.nowMs,
    events: world.scheduler.events,
    operations: history.filter(({ type }) => type === "invoke").length,
    faultsByKind: world.counts.byKind(),
    marks: world.probes.marks(),
    verdicts,
    measures: sumMeasures(verdicts),
    history,
    timeline: buildTimeline(world.faults, world.nodeEvents),
  };
}

/** Builds the outcome of a run in which a client, the simulator or a checker threw an error. */
export function buildErrorOutcome(error: unknown): SeedOutcome {
  const violations = [{ message: formatErrorWithStack(error), key: "", events: [] }];
  const verdict: Verdict = { checker: "processes", operations: 0, violations, undecided: [] };
  const empty = { virtualMs: 0, events: 0, operations: 0, faultsByKind: {}, marks: {} };
  return { ...empty, digest: "0".repeat(16), verdicts: [verdict], measures: {}, history: [] };
}

/** Sums the counts in the verdicts. */
function sumMeasures(verdicts: readonly Verdict[]): Measures {
  return verdicts.reduce<Measures>((sum, verdict) => {
    const { guarantees, lostUpdates } = verdict as Partial<SessionsVerdict & LostWritesVerdict>;
    return addMeasures(sum, {
      ...(guarantees === undefined ? {} : { guarantees }),
      ...(lostUpdates === undefined ? {} : { lostUpdates }),
    });
  }, {});
}

export function addMeasures(a: Measures, b: Measures): Measures {
  return addCounts(a, b);
}

/** Adds two groups. A name that occurs in both must be a count in both, or a group in both. */
function addCounts(a: Counts, b: Counts): Counts {
  const sums: Record<string, number | Counts> = { ...a };
  for (const [name, addend] of Object.entries(b)) {
    const sum = sums[name];
    if (typeof addend === "number") {
      assert(typeof sum !== "object", `cannot add the count ${name} to a group of the same name`);
      sums[name] = (sum ?? 0) + addend;
    } else {
      assert(typeof sum !== "number", `cannot add the group ${name} to a count of the same name`);
      sums[name] = addCounts(sum ?? {}, addend);
    }
  }
  return sums;
}

/** Adds each count to the sum with the same name. */
export function accumulateCounts(
  sums: Record<string, number>,
  counts: Readonly<Record<string, number>>,
): void {
  for (const [name, count] of Object.entries(counts)) sums[name] = (sums[name] ?? 0) + count;
}

/** Returns all faults and node events, sorted by start time. */
function buildTimeline(
  faults: readonly SimulatedFault[],
  nodeEvents: readonly { readonly node: NodeId; readonly event: NodeEvent }[],
): TimelineEvent[] {
  const events = nodeEvents.flatMap(({ node, event }) =>
    isNotable(event) ? [convertNodeEvent(node, event)] : [],
  );
  return [...faults.map(convertFault), ...events].sort((a, b) => a.startMs - b.startMs);
}

function convertFault(fault: SimulatedFault): TimelineEvent {
  const { kind, atMs } = fault;
  const endMs = getFaultEndMs(fault);
  return { kind: `fault ${kind}`, startMs: atMs, endMs, detail: describeFault(fault) };
}

function convertNodeEvent(node: NodeId, event: NodeEvent): TimelineEvent {
  const { kind, atMs, ...rest } = event;
  const fields = Object.entries(rest).filter(([, value]) => isShown(value));
  const detail = [`at ${node}`, ...fields.map(([name, value]) => `${name} ${value}`)].join(", ");
  const forMs = "durationMs" in event ? event.durationMs : 0;
  return { kind, startMs: atMs - forMs, endMs: atMs, detail };
}

/** Omits routine events: anti-entropy exchanges that found no difference, and no-op scaling. */
function isNotable(event: NodeEvent): boolean {
  if (event.kind === "scaling") return event.action !== "none";
  return event.kind !== "exchange" || event.end !== "equal";
}

function isShown(value: unknown): boolean {
  return value !== 0 && value !== undefined && typeof value !== "object";
}
