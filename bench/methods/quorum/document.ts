// The answers of `quorum` for programs, which `--json` prints.

import type {
  AdvisedQuorum,
  QuorumDocument,
  QuorumRow,
  QuorumSweep,
} from "../../../reports/model/quorum.ts";
import { type Advice, adviseDurable, isDurable, namesLoss, type QuorumWishes } from "./advice.ts";
import { shortfallText } from "./answer.ts";
import { type Answered, hasWishes } from "./findings.ts";

/** Returns the only answer, or `answers` with the settings in which they differ. */
export function documentOf(answers: readonly Answered[]): QuorumDocument {
  const all = answers.map(({ question, partial, survey, leftOut, warnings, advice, answer }) => {
    const { values, run, cluster, wishes, factors } = question;
    const { target, workload, dc } = values;
    const document: QuorumSweep = {
      schemaVersion: 1,
      target,
      latency: cluster.latency ?? null,
      workload,
      seed: run.seed,
      rows: survey.figures(),
      partial,
      ...(advice && hasWishes(question) ? choiceOf(advice, wishes) : { advice: null }),
      ...(advice && namesLoss(wishes) && summarizeDurability(advice, wishes)),
      ...(warnings.length > 0 && { warnings: [...warnings] }),
      ...(answer === undefined ? {} : { answer }),
      ...(dc === undefined
        ? {}
        : { centres: cluster.nodes, wanMs: cluster.wanMs, leftOut: [...leftOut] }),
    };
    return { ...document, factors };
  });
  const [{ factors, ...first }] = all as [(typeof all)[0]];
  const isAlone = Object.keys(factors).length === 0;
  return isAlone ? first : { answers: all };
}

function choiceOf(
  { best, nearest }: Advice,
  wishes: QuorumWishes,
): Pick<QuorumSweep, "advice" | "nearest"> {
  if (best !== undefined) return { advice: adviceOf(best) };
  if (nearest === undefined) return { advice: null };
  const misses = nearest.shortfalls.map((each) => shortfallText(each, wishes));
  return { advice: null, nearest: { ...adviceOf(nearest.row), misses } };
}

function summarizeDurability(
  { best, judged }: Advice,
  required: QuorumWishes,
): Pick<QuorumSweep, "durable" | "durableAdvice"> {
  const rows = judged.map(({ row }) => row);
  const cheapest = adviseDurable(rows, required).best;
  return {
    ...(best && { durable: isDurable(best, required) }),
    durableAdvice: cheapest === undefined ? null : adviceOf(cheapest),
  };
}

function adviceOf({ r, w, level, readLevel, writeLevel }: QuorumRow): AdvisedQuorum {
  if (level !== null) return { r, w, level };
  return readLevel === undefined ? { r, w } : { r, w, readLevel, writeLevel };
}
