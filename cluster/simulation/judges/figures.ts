// Metrics of scenarios: availability, latency, repair traffic and linearizable keys. They are
// collected as counts, so that the results of many seeds can be summed.

import type { HistoryEvent } from "../../checking/history.ts";
import { checkLinearizability } from "../../checking/linearizability.ts";
import type { NodeEvent } from "../../node-parts.ts";
import type { Counts } from "../outcome.ts";
import type { Figures } from "../scenario.ts";
import { share } from "./claims.ts";

/** The number of requests sent, and of those that succeeded. The names appear in JSON output. */
export interface AnswerCount {
  readonly asked: number;
  readonly answered: number;
}

/**
 * Counts requests and successful responses. Latency is not considered, since a client gives up at
 * the deadline. A compare-and-set that found a different value counts as successful.
 * @param isSelected selects the invocations to count
 */
export function countAnswered(
  history: readonly HistoryEvent[],
  isMeant: (invocation: HistoryEvent) => boolean,
): AnswerCount {
  const open = new Set<number>();
  let [asked, answered] = [0, 0];
  for (const event of history) {
    const { type, process, error } = event;
    if (type !== "invoke") {
      if (open.delete(process) && error === undefined) answered++;
    } else if (isMeant(event)) {
      asked++;
      open.add(process);
    }
  }
  return { asked, answered };
}

/** Adds the availability: the fraction of requests that succeeded. */
export function withAvailability(of: AnswerCount): AnswerCount & { readonly availability: number } {
  return { ...of, availability: share(of.answered, of.asked) };
}

interface KeyOrders {
  readonly histories: number;
  readonly linearizable: number;
  readonly notLinearizable: number;
  /** The number of keys for which the search gave up. */
  readonly unknown: number;
  /** Keys not checked because they had siblings, unlike a register. The name is a JSON field. */
  readonly notJudged: number;
}

/**
 * Checks each key for linearizability, as a register with compare-and-set.
 * @param statesMax the maximum number of search states per key
 */
export function countKeyOrders(history: readonly HistoryEvent[], statesMax: number): KeyOrders {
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
export function timeCounts(times: readonly (number | undefined)[]): TimeCounts {
  const counts: TimeCounts = {};
  for (const ms of times) if (ms !== undefined) countTime(counts, ms);
  return counts;
}

function countTime(counts: TimeCounts, ms: number): void {
  const name = String(Number(ms.toPrecision(2)));
  counts[name] = (counts[name] ?? 0) + 1;
}

/** Builds a histogram of the latencies of the selected requests that succeeded. */
export function answerTimes(
  history: readonly HistoryEvent[],
  isMeant: (invocation: HistoryEvent) => boolean,
): TimeCounts {
  const counts: TimeCounts = {};
  const open = new Map<number, number>();
  for (const event of history) {
    const { type, process, time, error } = event;
    const begunNs = open.get(process);
    open.delete(process);
    if (type === "invoke" && isMeant(event)) open.set(process, time);
    else if (begunNs !== undefined && error === undefined)
      countTime(counts, (time - begunNs) / 1e6);
  }
  return counts;
}

/** Returns the percentiles of a histogram; all are 0 if it is empty. */
function timesOf(counts: TimeCounts): Figures {
  const times = Object.entries(counts).map(([name, count]) => ({ ms: Number(name), count }));
  times.sort((a, b) => a.ms - b.ms);
  const total = times.reduce((sum, { count }) => sum + count, 0);
  const at = (share: number): number => {
    let left = Math.ceil(share * total);
    return times.find(({ count }) => (left -= count) <= 0)?.ms ?? 0;
  };
  return { p50Ms: at(0.5), p99Ms: at(0.99), maxMs: times.at(-1)?.ms ?? 0 };
}

type Told = readonly { readonly event: NodeEvent }[];

/** Converts groups named `...Ms` to percentiles, and adds the availability to request counts. */
export function figuresOf(counts: Counts): Figures {
  const figures = Object.entries(counts).map(([name, of]): [string, Figures | number] => {
    if (typeof of === "number") return [name, of];
    return [name, name.endsWith("Ms") ? timesOf(of as TimeCounts) : figuresOf(of)];
  });
  const { asked, answered } = counts;
  if (typeof asked === "number" && typeof answered === "number") {
    figures.push(["availability", share(answered, asked)]);
  }
  return Object.fromEntries(figures);
}

/** Counts the stored, delivered and expired hints. */
export function countHints(told: Told) {
  let [stored, delivered, expired] = [0, 0, 0];
  for (const { event } of told) {
    if (event.kind !== "hints") continue;
    stored += event.stored;
    delivered += event.delivered;
    expired += event.expired;
  }
  return { stored, delivered, expired };
}

/** Sums the keys, data bytes and hash tree bytes that repair sent between the two times. */
export function countRepair(told: Told, fromMs: number, toMs: number) {
  let [keys, dataBytes, treeBytes] = [0, 0, 0];
  for (const { event } of told) {
    if (event.kind !== "exchange" && event.kind !== "pull") continue;
    if (event.atMs < fromMs || event.atMs >= toMs) continue;
    keys += event.keysFetched + event.keysPushed;
    dataBytes += event.dataBytes;
    treeBytes += event.treeBytes;
  }
  return { keys, dataBytes, treeBytes };
}
