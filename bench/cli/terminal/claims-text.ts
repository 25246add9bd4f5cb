// Formats the claims of a result for the terminal, and derives the exit code from their verdicts.

import {
  describeAgreement,
  formatPairCells,
  PAIR_HEAD,
} from "../../../reports/analysis/agreement.ts";
import { countedVerdicts } from "../../../reports/analysis/claim-verdicts.ts";
import type { Result } from "../../../reports/model/result.ts";
import { CLAIM_HEAD, claimRows, claimsSummary } from "../../../reports/text/claim-text.ts";
import { alignCells } from "../../../reports/text/format.ts";
import { oneLine } from "../../../reports/text/plain-text.ts";
import { Exit } from "../../system/usage.ts";
import type { CliContext } from "../context.ts";

export function claimsExit({ claims = [] }: Result): Exit {
  const verdicts = countedVerdicts(claims);
  if (verdicts.includes("fails")) return Exit.bad;
  return verdicts.includes("undecided") ? Exit.cannotTell : Exit.ok;
}

/**
 * Returns the lines that compare a rerun with the original result, if any, followed by the claims.
 */
export function claimsTable(result: Result): string[] {
  return [...formatAgreement(result), ...formatClaims(result)];
}

function formatAgreement({ agreement }: Result): string[] {
  if (agreement === undefined) return [];
  const rows = agreement.pairs.map(formatPairCells);
  const table = rows.length === 0 ? [] : [...alignCells([PAIR_HEAD, ...rows]), ""];
  return [...table, ...describeAgreement(agreement), ""].map(oneLine);
}

function formatClaims({ claims = [] }: Result): string[] {
  if (claims.length === 0) return [];
  const rows = alignCells([CLAIM_HEAD, ...claims.flatMap(claimRows)]).map(oneLine);
  return [...rows, "", claimsSummary(claims), ""];
}

/** Prints the claims, unless the output is JSON, and returns the exit code for their verdicts. */
export function sayClaims(
  context: CliContext,
  result: Result,
  isDocument: boolean | undefined,
): Exit {
  if (isDocument !== true)
    context.out(
      claimsTable(result)
        .map((line) => `${line}\n`)
        .join(""),
    );
  return claimsExit(result);
}
