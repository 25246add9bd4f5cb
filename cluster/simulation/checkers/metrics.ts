// Metrics of scenarios: availability, latency, repair traffic and linearizable keys. They are
// collected as counts, so that the results of many seeds can be summed.

import type { HistoryEvent } from "../../checking/history.ts";
import { checkLinearizability } from "../../checking/linearizability.ts";
import type { EventPair } from "../../checking/operation.ts";
import { pairHistory } from "../../checking/operation.ts";
import type { NodeEvent } from "../../node-parts.ts";
import type { Counts } from "../outcome.ts";
import type { ScenarioMetrics } from "../scenario.ts";
import { divideOrZero } from "./claims.ts";

/**
 * The number of requests sent (`asked`), and the number that succeeded (`answered`). The names
 * appear in JSON output.
 */
export type RequestCounts = {
  readonly asked: number;
  readonly answered: number;
};

/** A client's invocation, with its completion if there was one. */
export type ClientRequest = EventPair<HistoryEvent>;

/** Returns the requests whose invocations are selected, in order. */
export function listRequests(
  history: readonly HistoryEvent[],
  isSelected: (invocation: HistoryEvent) => boolean = () => true,
): ClientRequest[] {
  return pairHistory(history).filter(({ invoke }) => isSelected(invoke));
}

function isAnswered({ completion }: ClientRequest): boolean {
  return completion !== undefined && completion.error === undefined;
}

/**
 * Counts requests and successful responses. Latency is not considered, since a client gives up at
 * the deadline. A compare-and-set that found a different value counts as successful.
 */
export function countSuccessfulRequests(requests: readonly ClientRequest[]): RequestCounts {
  return { asked: requests.length, answered: requests.filter(isAnswered).length };
}

type LinearizabilityCounts = {
  readonly histories: number;
  readonly linearizable: number;
  readonly notLinearizable: number;
  /** The number of keys for which the search gave up. */
  readonly unknown: number;
  /**
   * The number of keys that were not checked, because a read returned siblings and a register has
   * only one value. The name appears in JSON output.
   */
  readonly notJudged: number;
};

/**
 * Checks each key for linearizability, as a register with compare-and-set.
 * @param statesMax the maximum number of search states per key
 */
export function countLinearizableKeys(
  history: readonly HistoryEvent[],
  statesMax: number,
): LinearizabilityCounts {
  const counts = { histories: 0, linearizable: 0, notLinearizable: 0, unknown: 0, notJudged: 0 };
  for (const events of Map.groupBy(history, ({ key }) => key).values()) {
    counts.histories++;
    if (events.some(({ f, siblings = [] }) => f === "get" && siblings.length > 1)) {
      counts.notJudged++;
      continue;
    }
    const { linearizable } = checkLinearizability(events, { model: "cas-register", statesMax });
    if (linearizable === "unknown") counts.unknown++;
    else if (linearizable) counts.linearizable++;
    else counts.notLinearizable++;
  }
  return counts;
}

/** A histogram: counts by time in milliseconds, rounded to two significant digits. */
export type TimeCounts = Record<string, number>;

/** Builds a histogram of the times, ignoring undefined (an event that never happened). */
export function buildTimeCounts(times: readonly (number | undefined)[]): TimeCounts {
  const counts: TimeCounts = {};
  for (const ms of times) {
    if (ms === undefined) continue;
    const name = String(Number(ms.toPrecision(2)));
    counts[name] = (counts[name] ?? 0) + 1;
  }
  return counts;
}

/** Builds a histogram of the latencies of the requests that succeeded. */
export function countLatencies(requests: readonly ClientRequest[]): TimeCounts {
  const answered = requests.filter(isAnswered);
  return buildTimeCounts(answered.map((it) => (it.completion!.time - it.invoke.time) / 1e6));
}

/** Returns the percentiles of a histogram; all are 0 if it is empty. */
function computePercentiles(counts: TimeCounts): ScenarioMetrics {
  const times = Object.entries(counts).map(([name, count]) => ({ ms: Number(name), count }));
  times.sort((a, b) => a.ms - b.ms);
  const total = times.reduce((sum, { count }) => sum + count, 0);
  const percentile = (fraction: number): number => {
    let left = Math.ceil(fraction * total);
    return times.find(({ count }) => (left -= count) <= 0)?.ms ?? 0;
  };
  return { p50Ms: percentile(0.5), p99Ms: percentile(0.99), maxMs: times.at(-1)?.ms ?? 0 };
}

type NodeEvents = readonly { readonly event: NodeEvent }[];

/** Converts groups named `...Ms` to percentiles, and adds the availability to request counts. */
export function computeScenarioMetrics(counts: Counts): ScenarioMetrics {
  const metrics = Object.entries(counts).map(
    ([name, value]): [string, ScenarioMetrics | number] => {
      if (typeof value === "number") return [name, value];
      return [
        name,
        name.endsWith("Ms")
          ? computePercentiles(value as TimeCounts)
          : computeScenarioMetrics(value),
      ];
    },
  );
  const { asked, answered } = counts;
  if (typeof asked === "number" && typeof answered === "number") {
    metrics.push(["availability", divideOrZero(answered, asked)]);
  }
  return Object.fromEntries(metrics);
}

/** Counts the stored, delivered and expired hints. */
export function countHints(events: NodeEvents) {
  let stored = 0;
  let delivered = 0;
  let expired = 0;
  for (const { event } of events) {
    if (event.kind !== "hints") continue;
    stored += event.stored;
    delivered += event.delivered;
    expired += event.expired;
  }
  return { stored, delivered, expired };
}

/** Sums the keys, data bytes and hash tree bytes that repair sent between the two times. */
export function countRepair(events: NodeEvents, fromMs: number, toMs: number) {
  let keys = 0;
  let dataBytes = 0;
  let treeBytes = 0;
  for (const { event } of events) {
    // An exchange is an anti-entropy round; a pull copies a partition from another node.
    if (event.kind !== "exchange" && event.kind !== "pull") continue;
    if (event.atMs < fromMs || event.atMs >= toMs) continue;
    keys += event.keysFetched + event.keysPushed;
    dataBytes += event.dataBytes;
    treeBytes += event.treeBytes;
  }
  return { keys, dataBytes, treeBytes };
}
