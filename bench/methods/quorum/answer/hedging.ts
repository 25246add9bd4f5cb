// Says whether speculative reads help, if `quorum` has measured with and without them.

import { isNearTie } from "../../../../reports/analysis/quorum/latency.ts";
import { formatNanoseconds } from "../../../../reports/format.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";
import { formatFactors } from "../../../plan/format-plan.ts";
import type { Findings } from "../findings.ts";
import { getError, nameError } from "../single-run.ts";
import { formatQuorumName } from "./answer.ts";

/** Returns one sentence for each pair of questions that differ only in `--hedge`. */
export function describeHedging(answers: readonly Findings[]): string[] {
  const complete = answers.filter((each) => each.advice && !each.isWithheld && !each.failedCheck);
  const pairs = Map.groupBy(complete, ({ question: { factors } }) => {
    const { hedge: _, ...others } = factors;
    return formatFactors(others);
  });
  return [...pairs].flatMap(([label, pair]) => {
    const off = pair.find(({ question }) => !question.cluster.hedge);
    const on = pair.find(({ question }) => question.cluster.hedge);
    return off && on ? [`${label && `${label}: `}${compareReads(off, on)}`] : [];
  });
}

function compareReads(off: Findings, on: Findings): string {
  // A hedge needs a read that waits for another node, and a replica that the read has not asked.
  const listRows = ({ advice }: Findings) => {
    const rows = [advice!.best ?? [], advice!.checked.map(({ row }) => row)].flat();
    return rows.filter(
      ({ r, n, overloaded, hasSteps }) => r > 1 && r < n && !overloaded && !hasSteps,
    );
  };
  const findHedged = (plain: QuorumRow) => {
    return listRows(on).find((row) => formatQuorumName(row) === formatQuorumName(plain));
  };
  const plain = listRows(off).find(findHedged);
  if (plain === undefined)
    return "Hedging is not compared: that needs reads with R above 1 and below N, and no overload.";
  const estimate = (row: QuorumRow) => {
    return { value: row.readLatencyNs.p99, error: getError(row, off.question).p99 };
  };
  const before = estimate(plain);
  const after = estimate(findHedged(plain)!);
  const where = formatQuorumName(plain);
  const isTie = isNearTie(before, after);
  const direction = after.value < before.value ? "lowers" : "raises";
  return (
    `At ${where}, hedging ${isTie ? "changes" : direction} the p99 of reads ` +
    `from ${formatNanoseconds(before.value)} to ${formatNanoseconds(after.value)}` +
    (isTie ? `, which is within ${nameError(off.question)}.` : ".")
  );
}
