// The advice of `start`, which has no requirements from the user. It leads with a safe setting,
// because the first number that a newcomer sees is the one that gets copied.

import { computeWeightedLatencyNs } from "../../../reports/analysis/quorum-latency.ts";
import type { QuorumRow } from "../../../reports/model/quorum.ts";
import type { Result } from "../../../reports/model/result.ts";
import { type QuorumAdvice, recommendQuorum } from "./advice.ts";
import { describeRowNodeLoss, describeShortfalls, formatQuorumName } from "./answer.ts";

const SAFE = { staleness: 0, surviveNodes: 1, durable: true } as const;

/** `answer` is undefined if no safe setting was measured, as after an interrupt. */
export function adviseOnStart(
  rows: readonly QuorumRow[],
  warnings: readonly string[],
): { readonly advice: QuorumAdvice; readonly answer: Result["answer"] } {
  const advice = recommendQuorum(rows, SAFE);
  const { best, checked } = advice;
  if (best === undefined) return { advice, answer: undefined };
  const others = checked
    .filter(({ row, shortfalls }) => {
      return (
        shortfalls.length > 0 && computeWeightedLatencyNs(row) < computeWeightedLatencyNs(best)
      );
    })
    .sort((a, b) => computeWeightedLatencyNs(a.row) - computeWeightedLatencyNs(b.row))
    .map((each) => `${formatQuorumName(each.row)}: ${describeShortfalls(each, SAFE)}`);
  const text =
    `Recommended: ${formatQuorumName(best)} with N=${best.n}. Its reads are never stale. ` +
    describeRowNodeLoss(best, SAFE);
  const about = [...warnings, ...(others.length > 0 ? ["Faster in this run, but riskier:"] : [])];
  return { advice, answer: { text, about, others } };
}
