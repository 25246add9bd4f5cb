// Formats the claims of a result for CI: Markdown for the job summary, JUnit XML for test reports.

import type { EvaluatedClaim } from "../model/claims.ts";
import { buildClaimRows, CLAIM_HEAD } from "../text/claim-text.ts";
import { escapeMarkdownLine } from "../text/plain-text.ts";
import { formatJunitReport } from "./junit.ts";

export function formatClaimsMarkdown(claims: readonly EvaluatedClaim[]): string {
  const formatLine = (cells: readonly string[]) =>
    `| ${cells.map(escapeMarkdownLine).join(" | ")} |`;
  const rows = [CLAIM_HEAD, CLAIM_HEAD.map(() => "---"), ...claims.flatMap(buildClaimRows)];
  return `${rows.map(formatLine).join("\n")}\n`;
}

/** Reports a failed claim as a test failure, and an undecided claim as a skipped test. */
export function formatClaimsJunit(claims: readonly EvaluatedClaim[]): string {
  const outcomes = { holds: "ok", fails: "failure", undecided: "skipped" } as const;
  const tests = claims.map((claim) => {
    const [[, , measured = ""] = []] = buildClaimRows(claim);
    return { name: claim.claim, outcome: outcomes[claim.verdict], text: measured };
  });
  return formatJunitReport("ringbench claims", tests);
}
