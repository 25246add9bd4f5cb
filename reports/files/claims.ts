// Formats the claims of a result for CI: Markdown for the job summary, JUnit XML for test reports.

import type { JudgedClaim } from "../model/claims.ts";
import { CLAIM_HEAD, claimRows } from "../text/claim-text.ts";
import { markdownLine } from "../text/plain-text.ts";
import { junitReport } from "./junit.ts";

export function claimsMarkdown(claims: readonly JudgedClaim[]): string {
  const line = (cells: readonly string[]) => `| ${cells.map(markdownLine).join(" | ")} |`;
  const rows = [CLAIM_HEAD, CLAIM_HEAD.map(() => "---"), ...claims.flatMap(claimRows)];
  return `${rows.map(line).join("\n")}\n`;
}

/** Reports a failed claim as a test failure, and an undecided claim as a skipped test. */
export function claimsJunit(claims: readonly JudgedClaim[]): string {
  const outcomes = { holds: "ok", fails: "failure", undecided: "skipped" } as const;
  const tests = claims.map((claim) => {
    const [[, , measured = ""] = []] = claimRows(claim);
    return { name: claim.claim, outcome: outcomes[claim.verdict], text: measured };
  });
  return junitReport("ringbench claims", tests);
}
