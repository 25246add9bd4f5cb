// Words the requirements that a setting misses.

import {
  formatCountWithNoun,
  formatNanoseconds,
  formatPercent,
  formatRate,
  formatSharePercent,
} from "../../../../reports/format.ts";
import type { QuorumSpeed } from "../../../../reports/model/commands/quorum-row.ts";
import type { Losses } from "../../../stores/cluster/measured-cluster.ts";
import type { CheckedQuorum, QuorumRequirements, Shortfall } from "../advice.ts";
import { getP99LimitNs, type LatencyShortfall } from "../latency-limits.ts";
import { describeUpdateShortfall } from "../lost-updates.ts";

export function describeShortfalls(
  { shortfalls }: Pick<CheckedQuorum, "shortfalls">,
  requirements: QuorumRequirements,
): string {
  return shortfalls.map((shortfall) => describeShortfall(shortfall, requirements)).join("; ");
}

/**
 * Describes a missed requirement. A shortfall's `of` names the affected operations, and `atMost` is
 * the upper end of a confidence interval that straddles the limit.
 */
export function describeShortfall(shortfall: Shortfall, requirements: QuorumRequirements): string {
  const { staleness = 0 } = requirements;
  if (shortfall.kind === "check") return shortfall.reason ?? "its engine failed a check";
  if (shortfall.kind === "overloaded") {
    const { failedRequests, without } = shortfall;
    const when = describeOutage(without);
    const flag = nameDecidingFlag(shortfall);
    if (shortfall.isUncertain)
      return `it may be overloaded${when} (increase ${flag} for a conclusive result)`;
    if (shortfall.backlog === "saturated") return `it is overloaded${when}: a node is saturated`;
    if (failedRequests === undefined)
      return `it is overloaded${when}, and completes only ${formatRate(shortfall.opsPerSec)} ops/s`;
    const failed = formatCountWithNoun(failedRequests, "request");
    return `it is overloaded or unavailable${when}: ${failed} failed`;
  }
  if (shortfall.kind === "p99") return describeLatencyShortfall(shortfall, requirements);
  if (shortfall.kind === "lostUpdates") return describeUpdateShortfall(shortfall);
  if (shortfall.kind === "staleness") {
    if (shortfall.isUnchecked) return "reads may be stale, since the quorums do not overlap";
    const { fraction, atMost, without } = shortfall;
    const when = shortfall.isPredicted
      ? " according to the prediction"
      : describePartition(without);
    if (atMost === undefined) {
      const limitText = staleness === 0 ? "" : `, above ${formatPercent(staleness)}`;
      return `${formatSharePercent(fraction)} of the reads are stale${when}${limitText}`;
    }
    if (staleness === 0) return `reads may be stale${when}, although no stale read was observed`;
    const percent = formatPercent(atMost);
    return (
      `up to ${percent} of the reads may be stale${when} (increase ` +
      "--operations for a conclusive result)"
    );
  }
  if (shortfall.kind === "durable") {
    return `losing ${describeFatalLoss(shortfall, requirements)} can lose acknowledged writes`;
  }
  if (shortfall.kind === "surviveCentres") {
    const lost =
      shortfall.centres === 0 ? "a data centre is" : `${shortfall.centres + 1} data centres are`;
    return `${shortfall.of} can fail while ${lost} down`;
  }
  const lost = shortfall.nodes === 0 ? "a replica is" : `more than ${shortfall.nodes} replicas are`;
  return `${shortfall.of} fail when ${lost} lost`;
}

function describeLatencyShortfall(shortfall: LatencyShortfall, required: QuorumRequirements) {
  const { of, ns, atMost, obstacle, modelError, centre, without } = shortfall;
  const subject = `p99 of ${of}${centre === undefined ? "" : ` in ${centre}`}`;
  const when = describeOutage(without);
  if (obstacle !== undefined) return `${subject} is undecided${when} (${obstacle})`;
  const limitText = formatNanoseconds(getP99LimitNs(of, required));
  if (modelError !== undefined) {
    return (
      `${subject} is ${formatNanoseconds(ns)}${when}, within the model's error ` +
      `(${Math.round(100 * modelError)} %) of ${limitText} (--target processes can decide that)`
    );
  }
  const value = formatNanoseconds(atMost ?? ns);
  const limit = `${value === limitText ? "just above the limit of" : "above"} ${limitText}`;
  if (atMost === undefined) return `${subject} is ${value}${when}, ${limit}`;
  return (
    `${subject} may be up to ${value}${when}, ${limit} ` +
    "(increase --operations for a conclusive result)"
  );
}

/** Describes the smallest of the required losses that can destroy all copies of a write. */
export function describeFatalLoss(
  { nodes, centres }: Losses,
  required: QuorumRequirements,
): string {
  const { surviveNodes = 0, surviveCentres = 0 } = required;
  const formatLossCount = (n: number, noun: string) => (n === 1 ? `one ${noun}` : `${n} ${noun}s`);
  return [
    ...(nodes < surviveNodes ? [formatLossCount(nodes + 1, "replica")] : []),
    ...(centres < surviveCentres ? [formatLossCount(centres + 1, "data centre")] : []),
  ].join(" or ");
}

export function nameDecidingFlag({ backlog }: Pick<QuorumSpeed, "backlog">): string {
  return backlog === "too few clients" ? "--clients" : "--operations";
}

function describePartition(names: readonly string[] | undefined): string {
  return names === undefined ? "" : ` with ${names.join(", ")} partitioned away`;
}

function describeOutage(names: readonly string[] | undefined): string {
  return names === undefined ? "" : ` with ${names.join(", ")} down`;
}
