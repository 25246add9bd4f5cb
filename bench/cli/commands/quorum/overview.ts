// Formats one line for each question of `quorum`, so that engines, conflict policies and other
// listed values can be compared.

import { formatNanoseconds, formatSharePercent } from "../../../../reports/format.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";
import { formatTable, type TextLine } from "../../../../reports/text/layout/table.ts";
import { OVERLOADED } from "../../../../reports/text/quorum/simulated-values.ts";
import { getRecommendedValues, isDurable } from "../../../methods/quorum/advice.ts";
import { formatWithClient } from "../../../methods/quorum/answer/answer.ts";
import { type Findings, hasRequirements } from "../../../methods/quorum/findings.ts";
import { formatLostUpdates } from "../../../methods/quorum/lost-updates.ts";
import { defineOutageColumn, listMisses } from "./table.ts";

const QUORUM_HINT = "For a recommendation, add limits: --p99 MS --survive nodes=1";

interface Column {
  readonly name: string | readonly string[];
  readonly text: (row: QuorumRow) => string;
}

function defineP99Column(side: "read" | "write"): Column {
  const text = (row: QuorumRow) => {
    return row.overloaded
      ? OVERLOADED
      : formatNanoseconds(row[`${side}LatencyNs`].p99 || undefined);
  };
  return { name: [side, "p99"], text };
}

const POLICY_COLUMNS: readonly Column[] = [
  { name: ["lost", "updates"], text: formatLostUpdates },
  {
    name: ["reads with", "siblings"],
    text: ({ siblingReadFraction: share }) =>
      share === undefined ? "–" : formatSharePercent(share),
  },
];

/** Formats a table of all recommendations, or a hint on how to get a recommendation. */
export function formatOverview(answers: readonly Findings[]): TextLine[] {
  const [{ question, advice, isWithheld }] = answers as readonly [Findings];
  const names = Object.keys(question.factors);
  if (!hasRequirements(question)) {
    if (advice === undefined || isWithheld || answers.some((each) => each.failedCheck)) return [];
    if (names.includes("nodes"))
      return ["One answer across engines and nodes needs at least one limit.", QUORUM_HINT];
    return names.length === 0 ? ["", QUORUM_HINT] : [QUORUM_HINT];
  }
  if (names.length === 0) return [];
  // The closest setting shows what a policy would cost, and what it loses.
  const hasPolicies = names.includes("conflicts");
  const shown = answers.map(({ advice }) => {
    return advice?.best ?? (hasPolicies ? advice?.nearest?.row : undefined);
  });
  const hasOutage = shown.some((row) => row && getRecommendedValues(row).duringLoss);
  const columns = [
    defineP99Column("read"),
    defineP99Column("write"),
    ...(hasOutage ? [defineOutageColumn(question.requirements)] : []),
    ...(hasPolicies ? POLICY_COLUMNS : []),
  ];
  const rows = answers.map((findings, i) => [
    ...names.map((name) => String(findings.question.factors[name] ?? "")),
    formatAdvice(findings, shown[i]),
    ...columns.map(({ text }) => (shown[i] ? text(getRecommendedValues(shown[i])) : "–")),
    ...(hasPolicies ? [formatMisses(findings)] : []),
  ]);
  const head = [...names, hasPolicies ? "setting" : "answer", ...columns.map(({ name }) => name)];
  if (!hasPolicies) return formatTable({ head, rows });
  const textColumns = [...names.keys(), names.length, head.length];
  return formatTable({ head: [...head, "unmet"], rows, textColumns });
}

function formatAdvice({ question, advice, failedCheck }: Findings, row: QuorumRow | undefined) {
  if (failedCheck !== undefined) return "none (the engine failed a check)";
  if (advice === undefined) return "measurement incomplete";
  if (row === undefined) return "none";
  const risk = isDurable(row, question.requirements) ? "" : " (can lose acknowledged writes)";
  return `${formatWithClient(row)}${row.unmodelledWork ? "?" : ""}${risk}`;
}

function formatMisses({ advice, question }: Findings): string {
  if (advice?.nearest === undefined) return "";
  return listMisses(advice, question.requirements)[advice.checked.indexOf(advice.nearest)]!;
}
