// Decides whether the reads of a question's answer should go to only R replicas, with hedging.
//
//  1. The answer's setting has run with its client, whose fan-out is `all` (survey.ts).
//  2. It runs again with fan-out `r` and hedging. The digests stay those of that client, so that
//     their second round trip cannot cause a difference.
//  3. Fan-out `r` is checked against all requirements like any setting, also during a loss.
//  4. It wins if it meets them, and fan-out `all` is slower beyond a near tie, or misses them.

import type { ReadMode } from "../../../cluster/wire/message.ts";
import { isNearTie } from "../../../reports/analysis/quorum/latency.ts";
import { formatNanoseconds, formatSharePercent } from "../../../reports/format.ts";
import type { FanOutComparison, QuorumRow } from "../../../reports/model/commands/quorum.ts";
import { isSimulated } from "../../targets.ts";
import { listShortfalls } from "./advice.ts";
import { describeP99s, formatQuorumName } from "./answer/answer.ts";
import { explainHowToSet } from "./answer/read-mode.ts";
import { describeShortfalls } from "./answer/shortfalls.ts";
import type { Question } from "./questions.ts";
import { estimateMedian, nameError } from "./single-run.ts";

export const FAN_OUT_R = { fanOut: "r", hedge: true } as const;

export interface FanOutRuns extends Pick<FanOutComparison, "all" | "r"> {
  /** The mode of the reads with fan-out `r`. */
  readonly mode: ReadMode;
}

/** With `--hedge`, and on Cassandra, reads already go to R replicas. */
export function considersFanOut({ run, cluster, requirements }: Question): boolean {
  // Without CPU costs, a message to a further replica delays nothing.
  const isFree = isSimulated(run) && cluster.costs === undefined;
  return cluster.fanOut === "all" && !isFree && Object.keys(requirements).length > 0;
}

/** Performs step 4. */
export function compareFanOuts(
  { all, r, mode }: FanOutRuns,
  question: Pick<Question, "run" | "requirements" | "repeats">,
): FanOutComparison {
  const conclude = (isRecommended: boolean, text: string) => ({ all, r, isRecommended, text });
  const at = `At ${formatQuorumName(r)},`;
  const before = estimateMedian(all, question);
  const after = estimateMedian(r, question);
  const from = formatNanoseconds(before.value);
  const to = formatNanoseconds(after.value);
  const missed = listShortfalls(all, question.requirements);
  const shortfalls = listShortfalls(r, question.requirements);
  const describe = (each: typeof missed) => {
    return describeShortfalls({ shortfalls: each }, question.requirements);
  };
  if (shortfalls.length > 0)
    return conclude(false, `${at} fan-out r misses a limit: ${describe(shortfalls)}.`);
  const isTie = isNearTie(before, after);
  if (missed.length === 0 && (isTie || after.value > before.value)) {
    const outcome = isTie ? `ties with all within ${nameError(question)}` : "is slower than all";
    return conclude(false, `${at} fan-out r ${outcome} (median ${to} against ${from}).`);
  }
  // An answer has one recommendation, so fan-out `r` is only an option if the setting qualifies.
  const gain =
    missed.length === 0
      ? `would lower the median latency from ${from} to ${to}${describeP99s(r)}`
      : `are recommended: they meet all requirements${describeP99s(r)}, ` +
        `whereas with fan-out all, ${describe(missed)}`;
  const sentences = [
    `${at} reads with fan-out r and hedging ${gain}.`,
    ...describeStaleReads(all, r),
    ...(mode.repair === "off" ? [] : [FEWER_REPAIRS]),
    explainHowToSet(r, mode),
  ];
  return conclude(true, sentences.join(" "));
}

const FEWER_REPAIRS = "Such a read repairs only the replicas that it asks.";

function describeStaleReads(all: QuorumRow, r: QuorumRow): string[] {
  const [before, after] = [all, r].map((row) => formatSharePercent(row.staleReadFraction ?? 0));
  return before === after ? [] : [`With fan-out r, stale reads go from ${before} to ${after}.`];
}
