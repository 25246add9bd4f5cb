// Explains why no setting meets all requirements, and what the user could give up.
//
//  1. Each setting misses a set of requirements. A set is a trade-off unless another setting misses
//     only a part of it.
//  2. Its setting is the one that misses that set by the least.
//  3. The conflict is the smallest set of requirements that no setting meets together.

import { formatDuration, joinWithConjunction } from "../../../../reports/format.ts";
import {
  type CheckedQuorum,
  isDurable,
  isUndecided,
  listMissed,
  type QuorumAdvice,
  type QuorumRequirements,
  type RequirementKind,
  recommendQuorum,
  type Shortfall,
} from "../advice.ts";
import { getP99LimitNs } from "../latency-limits.ts";

/** Returns the best setting for each trade-off; none if a setting may meet everything. */
export function listTradeoffs(
  { checked, nearest }: QuorumAdvice,
  required: QuorumRequirements,
): CheckedQuorum[] {
  if (nearest === undefined || isUndecided(nearest, required)) return [];
  const isPartOf = (part: CheckedQuorum, all: CheckedQuorum) => {
    const ours = listMissed(part);
    const theirs = listMissed(all);
    return ours.length < theirs.length && ours.every((kind) => theirs.includes(kind));
  };
  const minimal = checked.filter((each) => !checked.some((other) => isPartOf(other, each)));
  const groups = Map.groupBy(minimal, (each) => listMissed(each).sort().join());
  return [...groups.values()]
    .map(
      (same) =>
        recommendQuorum(
          same.map(({ row }) => row),
          required,
        ).nearest!,
    )
    .sort((a, b) => listMissed(a).length - listMissed(b).length);
}

/** Completes the phrase "if you accept". */
export function describeConcession(
  { row, shortfalls }: CheckedQuorum,
  required: QuorumRequirements = {},
): string {
  const nameSides = (kinds: readonly Shortfall["kind"][]) => {
    const own = shortfalls.filter(({ kind }) => kinds.includes(kind));
    const sides = new Set(own.flatMap((each) => ("of" in each ? each.of : [])));
    return sides.size > 1 ? "requests" : [...sides][0];
  };
  const texts: Record<RequirementKind, string> = {
    p99: `slower ${nameSides(["p99"])}`,
    rate: "a lower rate",
    staleness: "stale reads",
    "lost updates": "lost updates",
    survival: `failed ${nameSides(["survive", "surviveCentres"])} in an outage`,
    durability: "lost writes in an outage",
  };
  const kinds = listMissed({ shortfalls });
  // Whoever asks to survive a loss must hear that it can take writes with it, even unasked.
  if (!isDurable(row, required) && !kinds.includes("durability") && !kinds.includes("survival"))
    kinds.push("durability");
  return kinds.map((kind) => texts[kind]).join(", ");
}

const GOALS: Readonly<Record<RequirementKind, string>> = {
  p99: "meets the limit on p99",
  rate: "keeps up with the load",
  staleness: "has reads that are fresh enough",
  "lost updates": "loses few enough updates",
  survival: "keeps serving during the loss",
  durability: "keeps all acknowledged writes",
};

/**
 * Returns a clause on the requirements that no setting meets together.
 *
 * @param distancesMs the one-way latencies between data centres
 */
export function explainConflict(
  checked: readonly CheckedQuorum[],
  required: QuorumRequirements,
  distancesMs: readonly number[],
): string {
  const kinds = [...new Set(checked.flatMap(listMissed))];
  const isUnmet = (set: readonly RequirementKind[]) => {
    return checked.every((each) => listMissed(each).some((kind) => set.includes(kind)));
  };
  const needsDistance = (kind: RequirementKind, wanMs: number) => {
    const meeting = checked.filter((each) => !listMissed(each).includes(kind));
    const isSlow = (each: Shortfall) => {
      // A round trip that fits into the limit is not the cause.
      const tripNs = 2e6 * wanMs;
      return each.kind === "p99" && each.ns >= tripNs && getP99LimitNs(each.of, required) <= tripNs;
    };
    return meeting.length > 0 && meeting.every(({ shortfalls }) => shortfalls.some(isSlow));
  };
  const single = kinds.find((kind) => isUnmet([kind]));
  for (const wanMs of distancesMs.filter((ms) => ms > 0).sort((a, b) => b - a)) {
    const distant = (["staleness", "durability"] as const).find((it) => needsDistance(it, wanMs));
    if (single !== undefined || distant === undefined) continue;
    const subject = distant === "staleness" ? "fresh reads" : "durable writes";
    const roundTrip = formatDuration(2 * wanMs).replace(/\.0+(?=\s)/, "");
    return `${subject} need a round trip between data centres (${roundTrip})`;
  }
  const pair = kinds.flatMap((a, i) => kinds.slice(i + 1).map((b) => [a, b])).find(isUnmet);
  const conflict = single === undefined ? (pair ?? kinds) : [single];
  const goals = joinWithConjunction(conflict.map((kind) => GOALS[kind]));
  return `no measured setting ${conflict.length === 2 ? "both " : ""}${goals}`;
}
