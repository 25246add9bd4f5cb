// Builds the machine-readable answers of `quorum`, which `--json` prints. There is one answer per
// question, that is, per combination of the settings that the user listed (questions.ts). `leftOut`
// explains which consistency levels were skipped, and `misses` which requirements are not met.

import type {
  QuorumDocument,
  QuorumSizing,
  QuorumSweep,
} from "../../../../reports/model/commands/quorum.ts";
import { isAttached } from "../../../targets.ts";
import {
  identifyQuorum,
  identifyRecommendation,
  isDurable,
  type QuorumAdvice,
  type QuorumRequirements,
  recommendDurableQuorum,
  requiresLossTolerance,
} from "../advice.ts";
import { type Findings, hasRequirements } from "../findings.ts";
import { nameEngine } from "../questions.ts";
import { describeHedging } from "./hedging.ts";
import { describeShortfall } from "./shortfalls.ts";

/**
 * Returns a single answer as it is. Several answers are listed in `answers`, each with the settings
 * that distinguish it.
 */
export function createDocument(
  answers: readonly Findings[],
  sizing: QuorumSizing[],
): QuorumDocument {
  const all = answers.map((findings) => {
    const { question, partial, survey, leftOut, warnings, advice, answer, failedCheck } = findings;
    const { values, run, cluster, requirements, factors } = question;
    const { target, workload, dc } = values;
    // A running cluster has its own settings, which only the rows know.
    const measured = survey.listRuns()[0]?.row;
    const { wanMs = 0, wanPairsMs, conflicts } = measured?.cluster ?? cluster;
    const document: QuorumSweep = {
      schemaVersion: 1,
      target,
      latency: cluster.latency ?? null,
      workload,
      ...(!isAttached(run) && { engine: nameEngine(question) }),
      conflicts,
      durability: (measured ?? run).durability,
      seed: run.seed,
      rows: survey.summarize(),
      partial,
      ...(advice && hasRequirements(question)
        ? summarizeChoice(advice, requirements)
        : { advice: null }),
      ...(failedCheck !== undefined && { failedCheck }),
      ...(advice &&
        requiresLossTolerance(requirements) &&
        (findings.isWithheld || failedCheck !== undefined
          ? { durableAdvice: null }
          : summarizeDurability(advice, requirements))),
      ...(findings.fanOut && { fanOut: findings.fanOut }),
      ...(warnings.length > 0 && { warnings: [...warnings] }),
      ...(answer === undefined ? {} : { answer }),
      ...(dc === undefined ? {} : { centres: cluster.nodes, wanMs, wanPairsMs }),
      ...((dc !== undefined || leftOut.length > 0) && { leftOut: [...leftOut] }),
    };
    return { ...document, factors };
  });
  const [{ factors, ...first }] = all as [(typeof all)[0]];
  const isSingleAnswer = Object.keys(factors).length === 0;
  const hedging = describeHedging(answers);
  const several = { answers: all, ...(hedging.length > 0 && { hedging }) };
  return { ...(sizing.length > 0 && { sizing }), ...(isSingleAnswer ? first : several) };
}

function summarizeChoice(
  { best, nearest }: QuorumAdvice,
  requirements: QuorumRequirements,
): Pick<QuorumSweep, "advice" | "readMode" | "nearest"> {
  if (best !== undefined) return identifyRecommendation(best);
  if (nearest === undefined) return { advice: null };
  const misses = nearest.shortfalls.map((shortfall) => describeShortfall(shortfall, requirements));
  return { advice: null, nearest: { ...identifyQuorum(nearest.row), misses } };
}

function summarizeDurability(
  { best, checked }: QuorumAdvice,
  required: QuorumRequirements,
): Pick<QuorumSweep, "durable" | "durableAdvice"> {
  const rows = checked.map(({ row }) => row);
  const cheapest = recommendDurableQuorum(rows, required).best;
  return {
    ...(best && { durable: isDurable(best, required) }),
    durableAdvice: cheapest === undefined ? null : identifyQuorum(cheapest),
  };
}
