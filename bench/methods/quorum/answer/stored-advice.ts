// Converts the recommendation for one question into the data that a result stores for its report.

import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";
import type { QuorumSpeed } from "../../../../reports/model/commands/quorum-row.ts";
import type {
  CheckedSetting,
  StoredQuorumAdvice,
} from "../../../../reports/model/quorum-advice.ts";
import {
  type CheckedQuorum,
  getRecommendedValues,
  isDurable,
  isUndecided,
  type QuorumAdvice,
  type QuorumRequirements,
  type Shortfall,
} from "../advice.ts";
import { getP99LimitNs, type LatencyLimits } from "../latency-limits.ts";
import { describeRequirements, listQuorumCaveats } from "./answer.ts";
import { hasOwnClient, nameClient } from "./read-mode.ts";
import { describeShortfall } from "./shortfalls.ts";
import { describeConcession, listTradeoffs } from "./tradeoffs.ts";

/** @param rowIndexes for each checked setting, the index of its first row in the result */
export function toStoredAdvice(
  advice: QuorumAdvice,
  required: QuorumRequirements,
  rowIndexes: readonly number[],
  isOverallChoice = false,
): StoredQuorumAdvice {
  const readP99Ns = getP99LimitNs("reads", required);
  const writeP99Ns = getP99LimitNs("writes", required);
  const tradeoffs = listTradeoffs(advice, required).map(({ row }) => row);
  const settings = advice.checked.map((checked, index): CheckedSetting => {
    const { row, shortfalls } = checked;
    const { readLatencyNs, writeLatencyNs, duringLoss } = getRecommendedValues(row);
    return {
      row: rowIndexes[index]!,
      status: findStatus(checked, advice, required),
      ...(row === advice.nearest?.row && { isClosest: true }),
      ...(tradeoffs.includes(row) && { concession: describeConcession(checked, required) }),
      ...(isOverallChoice && row === advice.best && { isOverallChoice }),
      ...(duringLoss?.length && { outage: summarizeOutage(duringLoss, required) }),
      misses: shortfalls.map((shortfall) => {
        return { kind: classifyShortfall(shortfall), text: describeShortfall(shortfall, required) };
      }),
      readLatencyNs: { p50: readLatencyNs.p50, p99: readLatencyNs.p99 },
      writeLatencyNs: { p50: writeLatencyNs.p50, p99: writeLatencyNs.p99 },
      ...(hasOwnClient(row) && { client: summarizeClient(row.client!) }),
      ...(row.readShare !== undefined && { readShare: row.readShare }),
      promisesFresh: row.promisesFresh === true,
      isDurable: isDurable(row, required),
    };
  });
  return {
    requirements: describeRequirements(required),
    limits: {
      ...(Number.isFinite(readP99Ns) && { readP99Ns }),
      ...(Number.isFinite(writeP99Ns) && { writeP99Ns }),
      ...(required.staleness !== undefined && { staleFraction: required.staleness }),
    },
    settings,
    ...(advice.best && { caveats: listQuorumCaveats(advice.best, required) }),
  };
}

function summarizeClient({ mode, row }: NonNullable<QuorumRow["client"]>) {
  const { opsPerSec, overloaded, staleReadFraction, withLoss } = row;
  return {
    name: nameClient(mode),
    opsPerSec,
    isOverloaded: overloaded === true,
    ...(staleReadFraction !== null && { staleFraction: staleReadFraction }),
    ...(withLoss && { partitionedStaleFraction: withLoss.staleReadFraction }),
  };
}

/** Returns the requests whose latency the user has limited, or else all. */
export function selectLimitedSides(limits: LatencyLimits): readonly ("reads" | "writes")[] {
  const all = ["reads", "writes"] as const;
  const limited = all.filter((side) => Number.isFinite(getP99LimitNs(side, limits)));
  return limited.length > 0 ? limited : all;
}

export function summarizeOutage(runs: readonly QuorumSpeed[], limits: LatencyLimits) {
  const p99s = selectLimitedSides(limits).flatMap((side) => {
    return runs.map((run) => (side === "reads" ? run.readLatencyNs : run.writeLatencyNs).p99);
  });
  return { p99Ns: Math.max(...p99s), isOverloaded: runs.some(({ overloaded }) => overloaded) };
}

function findStatus(
  checked: CheckedQuorum,
  { best, nearTies }: QuorumAdvice,
  required: QuorumRequirements,
): CheckedSetting["status"] {
  if (checked.row === best) return "recommended";
  if (nearTies.includes(checked.row)) return "near-tie";
  if (checked.shortfalls.length === 0) return "qualifies";
  return isUndecided(checked, required) ? "undecided" : "rejected";
}

function classifyShortfall(shortfall: Shortfall): CheckedSetting["misses"][number]["kind"] {
  switch (shortfall.kind) {
    case "check":
      return "check";
    case "p99":
      return shortfall.of === "reads" ? "read-p99" : "write-p99";
    case "overloaded":
      return "overload";
    case "staleness":
      return "staleness";
    case "lostUpdates":
      return "lost-updates";
    case "durable":
      return "durability";
    case "survive":
    case "surviveCentres":
      return "survival";
  }
}
