// Prints the costs that show why the engines of a result differ.

import { markSubjects } from "../../../reports/analysis/bindings.ts";
import { listEngineTradeoffs } from "../../../reports/analysis/engine-tradeoffs.ts";
import {
  buildComparisonSets,
  labelResults,
  listReportSubjects,
} from "../../../reports/analysis/groups.ts";
import type { Result } from "../../../reports/model/result.ts";
import { formatTradeoffs } from "../../../reports/text/engine-tradeoffs.ts";
import type { TextLine } from "../../../reports/text/layout/table.ts";
import { shortenStoreNames } from "../../../reports/text/names/store-names.ts";

/** Returns no lines unless the result compares engines. */
export function formatWhy(result: Result, width: number): TextLine[] {
  const subjects = shortenStoreNames(listReportSubjects([result], labelResults([result])));
  const sets = buildComparisonSets([result], markSubjects(subjects));
  return listEngineTradeoffs(sets).flatMap((tradeoffs) => formatTradeoffs(tradeoffs, width));
}
