// Merges the measurements of several concurrent load generators into one run with all their
// clients.

import { sum } from "../../engines/sum.ts";
import { countSucceeded, isRequestName } from "../../reports/analysis/metrics/latencies.ts";
import { decodeBase64, encodeBase64 } from "../../reports/hdr/codec.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import type { Interval, Loop, OperationResult } from "../../reports/model/result.ts";
import { getNoteText } from "../../reports/model/row/row-notes.ts";
import type { SampleReport } from "../measure/checks/key-sample.ts";
import { mergeCosts } from "../measure/costs/costs.ts";
import type { RunOptions, RunOutcome } from "../measure/phase.ts";
import { encodeByName, type IntervalPart, sumByName } from "../measure/record/interval.ts";
import type { MeasuredOutcome } from "../measure/shared-workload.ts";

export interface GeneratorPart {
  readonly outcome: Omit<RunOutcome, "latencies">;
  /** The encoded overall latencies. */
  readonly latencies: string | undefined;
  /** Fraction of the time in which the thread was busy, 0 to 1. */
  readonly busy: number;
  /** Whether the store runs in other processes. */
  readonly isElsewhere: boolean;
  readonly sample?: SampleReport | undefined;
  /** What a thread has read and written through its own session of a native store. */
  readonly userBytes?: MeasuredOutcome["otherUserBytes"];
}

/**
 * A generator is the bottleneck if it is almost always busy and spends most of that time outside
 * the store.
 */
const BUSY_MIN = 0.95;
const STORE_FRACTION_MIN = 0.5;

/**
 * Merges the results of all generators. The second argument holds the requested totals for the
 * entire run.
 *
 * @param parts the result of each generator; the first includes the engine's statistics
 */
export function mergeGenerators(
  parts: readonly GeneratorPart[],
  { clients, operations }: Pick<RunOptions, "clients" | "operations">,
): MeasuredOutcome {
  const outcomes = parts.map(({ outcome }) => outcome);
  const { cutShortOf: _, nativeClients: __, ...first } = outcomes[0]!;
  const notes = outcomes.flatMap((outcome) => outcome.notes);
  const failed = outcomes.find(({ failure }) => failure !== undefined);
  const [invalidReason] = outcomes.flatMap((outcome) => outcome.invalidReason ?? []);
  const done = sum(outcomes.map((outcome) => outcome.operations));
  const calls = sum(outcomes.map((outcome) => outcome.calls ?? outcome.operations));
  const isCutShort =
    calls < operations && outcomes.some((outcome) => outcome.cutShortOf !== undefined);
  const all: Histogram = mergeHistograms(parts.map(({ latencies }) => latencies));
  const costs = outcomes.flatMap(({ watched }) => watched?.costs ?? []);
  const warmups = outcomes.map(({ warmup }) => warmup);
  const inserts = outcomes.map(({ perOperation }) => {
    return sum(perOperation, ({ operation, count }) => (operation === "INSERT" ? count : 0));
  });
  return {
    ...first,
    ...mergeThreads(outcomes),
    ...(outcomes.some(({ isHeldUp }) => isHeldUp) && { isHeldUp: true as const }),
    // All generators begin measuring at the same time, and the run ends when the last one finishes.
    elapsedNs: Math.max(...outcomes.map(({ elapsedNs }) => elapsedNs)),
    rateNs: Math.max(...outcomes.map(({ elapsedNs, rateNs = elapsedNs }) => rateNs)),
    operations: done,
    ...(calls < done && { calls }),
    errors: sum(outcomes.map(({ errors }) => errors)),
    failedNs: sum(outcomes.map(({ failedNs = 0 }) => failedNs)),
    errorSamples: [...new Set(outcomes.flatMap(({ errorSamples }) => errorSamples))],
    latencies: all,
    latencyNs: all.totalCount === 0 ? undefined : all.summary(),
    ...mergeOperationFields(outcomes),
    intervals: mergeIntervals(outcomes.map(({ intervals }) => intervals)),
    warmup: {
      operations: sum(warmups.map(({ operations }) => operations)),
      ms: Math.max(...warmups.map(({ ms }) => ms)),
    },
    loop: mergeLoops(
      outcomes.map(({ loop }) => loop),
      clients,
    ),
    partial: outcomes.some(({ partial }) => partial),
    ...(failed === undefined ? {} : { failure: failed.failure }),
    ...(invalidReason === undefined ? {} : { invalidReason }),
    ...(isCutShort ? { cutShortOf: operations } : {}),
    notes: [...new Map(notes.map((note) => [getNoteText(note), note])).values()],
    ...(costs.length === 0 ? {} : { watched: { ...first.watched, costs: mergeCosts(costs) } }),
    generators: parts.map(summarizeGenerator),
    // Generators take record numbers round-robin, so the slowest one limits the gap-free prefix.
    contiguousInserts: parts.length * Math.min(...inserts),
  };
}

type ThreadFields = Pick<RunOutcome, "threads" | "nativeClients">;

/** A generator that reports no threads has called the store from its own. */
function mergeThreads(outcomes: readonly ThreadFields[]): ThreadFields {
  if (outcomes.every(({ threads }) => threads === undefined)) return {};
  const { nativeClients } = outcomes[0]!;
  const isNative = nativeClients !== undefined && outcomes.every((each) => each.nativeClients);
  return {
    threads: sum(outcomes.map(({ threads = 1 }) => threads)),
    ...(isNative && { nativeClients }),
  };
}

function mergeLoops(loops: readonly Loop[], clients: number): Loop {
  const open = loops.filter((loop) => loop.kind === "open");
  const [first] = open;
  if (first === undefined) return { ...loops[0]!, clients };
  const toPerSec = sum(open.map(({ change }) => change?.toPerSec ?? 0));
  // The result is only as trustworthy as its worst generator, so report that generator's lateness.
  const [worst] = open.toSorted(
    (a, b) =>
      Number(b.invalid) - Number(a.invalid) || (b.latenessNs?.p99 ?? 0) - (a.latenessNs?.p99 ?? 0),
  );
  const late = open.find(({ generatorLatenessNs }) => generatorLatenessNs !== undefined);
  const behind = open.find(({ backlog = "steady" }) => backlog !== "steady");
  return {
    ...(late && { generatorLatenessNs: late.generatorLatenessNs! }),
    ...worst!,
    ...(behind && { backlog: behind.backlog! }),
    clients,
    ratePerSec: sum(open.map(({ ratePerSec }) => ratePerSec)),
    ...(first.change && { change: { ...first.change, toPerSec } }),
  };
}

function summarizeGenerator({ outcome, busy, isElsewhere }: GeneratorPart) {
  const { elapsedNs, rateNs = elapsedNs, perOperation } = outcome;
  const isTimed = perOperation.some(({ service }) => service !== undefined);
  const isOutside =
    isElsewhere || (isTimed && estimateStoreNs(outcome) < STORE_FRACTION_MIN * elapsedNs);
  // Native clients run beside their generator, and report it themselves if they wait for it.
  const isBottleneck = outcome.nativeClients === undefined && busy >= BUSY_MIN && isOutside;
  const opsPerSec = rateNs > 0 ? (countSucceeded(outcome) * 1e9) / rateNs : 0;
  return { opsPerSec, busy, isBottleneck };
}

/**
 * Estimates the part of a run that the generator did not take from its clients. In a closed loop,
 * every ready client waits while the store has the thread, so the latencies count that time once
 * for each client. Think time is no delay by the generator either.
 */
function estimateStoreNs(outcome: GeneratorPart["outcome"]): number {
  const { perOperation, loop, operations, calls, latencyNs } = outcome;
  const requests = perOperation.filter(({ operation }) => isRequestName(operation));
  const latenciesNs =
    calls === undefined
      ? sum(requests.map(({ count, service }) => count * (service?.mean ?? 0)))
      : calls * (latencyNs?.mean ?? 0);
  if (loop.kind === "open") return latenciesNs;
  return (latenciesNs + (calls ?? operations) * 1e6 * (loop.thinkMs ?? 0)) / loop.clients;
}

/**
 * Merges intervals that cover about the same time. Warm-up and measured intervals are merged
 * separately.
 */
function mergeIntervals(all: readonly (readonly IntervalPart[])[]): Interval[] {
  return [true, false].flatMap((isWarmup) => {
    const parts = all.map((intervals) => intervals.filter(({ warmup }) => warmup === isWarmup));
    const longest = parts.reduce((a, b) => (b.length > a.length ? b : a));
    const getOffsetMs = (part: readonly Interval[], i: number) =>
      part[i]!.startMs - part[0]!.startMs;
    const groups = longest.map((): IntervalPart[] => []);
    for (const part of parts) {
      for (const [i, interval] of part.entries()) {
        const middleMs = getOffsetMs(part, i) + interval.durationMs / 2;
        const groupIndex = longest.findLastIndex((_, at) => getOffsetMs(longest, at) <= middleMs);
        groups[groupIndex]!.push(interval);
      }
    }
    return groups.filter((group) => group.length > 0).map(mergeInterval);
  });
}

function mergeInterval(parts: readonly IntervalPart[]): Interval {
  const all = mergeHistograms(parts.map(({ latencies }) => latencies));
  const services = mergeByName(parts.map(({ serviceHistograms }) => serviceHistograms));
  const responses = mergeByName(parts.map(({ responseHistograms }) => responseHistograms));
  return {
    startMs: Math.min(...parts.map(({ startMs }) => startMs)),
    durationMs: Math.max(...parts.map(({ durationMs }) => durationMs)),
    warmup: parts[0]!.warmup,
    operations: sum(parts.map(({ operations }) => operations)),
    errors: sum(parts.map(({ errors }) => errors)),
    ...(all.totalCount === 0 ? {} : { latencyNs: all.summary() }),
    ...encodeByName(services, responses),
  };
}

function mergeByName(parts: readonly Interval["serviceHistograms"][]) {
  const entries = parts.flatMap((part) => Object.entries(part ?? {}));
  const encoded = entries.map(([name, text]) => ({ name, text }));
  return sumByName(encoded, ({ text }) => decodeBase64(text));
}

export function mergeOperationFields(
  outcomes: readonly Pick<RunOutcome, "perOperation" | "perCentre">[],
) {
  const merge = (all: readonly OperationResult[]) => {
    return [...Map.groupBy(all, ({ operation }) => operation).values()].map(mergeOperation);
  };
  const centres = Object.keys(outcomes[0]!.perCentre ?? {}).map((dc) => {
    return [dc, merge(outcomes.flatMap(({ perCentre }) => perCentre?.[dc] ?? []))] as const;
  });
  return {
    perOperation: merge(outcomes.flatMap(({ perOperation }) => perOperation)),
    ...(centres.length > 0 && { perCentre: Object.fromEntries(centres) }),
  };
}

function mergeOperation(results: readonly OperationResult[]): OperationResult {
  const returns: Record<string, number> = {};
  for (const [name, count] of results.flatMap((result) => Object.entries(result.returns))) {
    returns[name] = (returns[name] ?? 0) + count;
  }
  const merged = mergeHistograms(results.map(({ serviceHistogram }) => serviceHistogram));
  const responses = mergeHistograms(results.map(({ responseHistogram }) => responseHistogram));
  return {
    operation: results[0]!.operation,
    count: sum(results.map(({ count }) => count)),
    returns,
    ...(merged.totalCount === 0
      ? {}
      : { service: merged.summary(), serviceHistogram: encodeBase64(merged) }),
    ...(responses.totalCount === 0
      ? {}
      : { response: responses.summary(), responseHistogram: encodeBase64(responses) }),
  };
}

function mergeHistograms(encoded: readonly (string | undefined)[]): Histogram {
  const merged = new Histogram();
  for (const text of encoded) if (text !== undefined) merged.add(decodeBase64(text));
  return merged;
}
