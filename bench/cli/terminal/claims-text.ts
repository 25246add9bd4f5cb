// Formats the claims of a result for the terminal, and derives the exit code from their verdicts. A
// claim is an assertion about the measurements, such as `lsm opsPerSec > 1.5x lmdb`.

import { listCountedVerdicts } from "../../../reports/analysis/claim-verdicts.ts";
import { estimateRepeatSeconds } from "../../../reports/analysis/practical-time.ts";
import type { Result } from "../../../reports/model/result.ts";
import {
  describeAgreement,
  formatPairCells,
  PAIR_COLUMNS,
} from "../../../reports/text/agreement-text.ts";
import { isProvisional, listClaimGaps } from "../../../reports/text/claim-gaps.ts";
import { buildClaimRows, CLAIM_HEAD, summariseClaims } from "../../../reports/text/claim-text.ts";
import { toSingleLine } from "../../../reports/text/layout/plain-text.ts";
import { formatPlainTable } from "../../../reports/text/layout/table.ts";
import { Exit } from "../../system/usage.ts";
import type { CliContext } from "../context.ts";

export function computeClaimsExitCode(result: Result): Exit {
  const { claims = [], merge } = result;
  // The missing blocks could overturn any verdict.
  if (merge?.missingBlockCount) return Exit.inconclusive;
  const verdicts = listCountedVerdicts(claims);
  if (verdicts.includes("fails")) return Exit.bad;
  if (verdicts.length > 0 && isProvisional(result)) return Exit.inconclusive;
  return verdicts.includes("undecided") ? Exit.inconclusive : Exit.ok;
}

/**
 * Returns the lines that compare a rerun with the original result, if any, followed by the claims.
 */
export function formatClaimsTable(result: Result): string[] {
  return [...formatAgreement(result), ...formatClaims(result)];
}

function formatAgreement(result: Result): string[] {
  const { agreement } = result;
  if (agreement === undefined) return [];
  const rows = agreement.pairs.map(formatPairCells);
  const table = rows.length === 0 ? [] : [...formatPlainTable({ head: PAIR_COLUMNS, rows }), ""];
  return [...table, ...describeAgreement(agreement, estimateRepeatSeconds(result)), ""].map(
    toSingleLine,
  );
}

function formatClaims(result: Result): string[] {
  const { claims = [] } = result;
  if (claims.length === 0) return [];
  const rows = formatPlainTable({ head: CLAIM_HEAD, rows: claims.flatMap(buildClaimRows) });
  return [...rows, "", summariseClaims(claims), ...listClaimGaps(result).map(toSingleLine), ""];
}

/** Prints the claims, unless the output is JSON, and returns the exit code for their verdicts. */
export function reportClaims(
  context: CliContext,
  result: Result,
  isJson: boolean | undefined,
): Exit {
  if (isJson !== true)
    context.out(
      formatClaimsTable(result)
        .map((line) => `${line}\n`)
        .join(""),
    );
  return computeClaimsExitCode(result);
}
