// Formats the claims of a result for CI: Markdown for the job summary, JUnit XML for test reports.

import type { Result } from "../model/result.ts";
import { describeRowBindings } from "../text/bindings-text.ts";
import { isProvisional, listClaimGaps } from "../text/claim-gaps.ts";
import { buildClaimRows, CLAIM_HEAD } from "../text/claim-text.ts";
import { formatMarkdownTable } from "../text/layout/markdown-table.ts";
import { escapeMarkdownLine } from "../text/layout/plain-text.ts";
import { formatJunitReport } from "./junit.ts";

const SUITE = "ringbench claims";

/** `mark` is a text that every such file contains, and that tells it from a file of the user. */
export const CLAIM_FILES = [
  { name: "claims.md", format: formatClaimsMarkdown, mark: formatClaimRows([])[0]! },
  { name: "claims.xml", format: formatClaimsJunit, mark: `<testsuite name="${SUITE}"` },
];

function formatClaimRows(rows: readonly string[][]): string[] {
  return formatMarkdownTable({ head: CLAIM_HEAD, rows, textColumns: [...CLAIM_HEAD.keys()] });
}

function formatClaimsMarkdown(results: readonly Result[]): string {
  const claims = results.flatMap((result) => result.claims ?? []);
  const table = formatClaimRows(claims.flatMap(buildClaimRows));
  const bindings = describeRowBindings(results.flatMap((result) => result.rows));
  const notes = [...results.flatMap(listClaimGaps), ...bindings].map(escapeMarkdownLine);
  return `${[table.join("\n"), ...notes].join("\n\n")}\n`;
}

/**
 * Reports a failed claim as a test failure. An undecided claim, one that holds only so far, and
 * each gap in the runs are skipped tests.
 */
function formatClaimsJunit(results: readonly Result[]): string {
  const outcomes = { holds: "ok", fails: "failure", undecided: "skipped" } as const;
  const tests = results.flatMap((result) =>
    (result.claims ?? []).map((claim) => {
      const [[, , measured = ""] = [], ...details] = buildClaimRows(claim);
      const lines = details.map((cells) => cells.filter(Boolean).join(": ").trim());
      const text = [measured, ...lines].join("; ");
      return claim.verdict === "holds" && isProvisional(result)
        ? { name: claim.claim, outcome: outcomes.undecided, text: `holds so far: ${text}` }
        : { name: claim.claim, outcome: outcomes[claim.verdict], text };
    }),
  );
  const gaps = results.flatMap(listClaimGaps).map((text) => {
    return { name: text, outcome: outcomes.undecided, text };
  });
  return formatJunitReport(SUITE, [...tests, ...gaps]);
}
