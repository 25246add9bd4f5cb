// A result that repeats a published experiment stores a comparison with the original result. This
// module checks that comparison against the repeat's own rows.

import { ROUNDING } from "../../../reports/addons/publish/published-text.ts";
import {
  AGREEMENT_CLAIM,
  CLAIM_VERDICT_BY_OUTCOME,
  comparePairs,
} from "../../../reports/analysis/agreement.ts";
import { buildComparisonSets, listReportSubjects } from "../../../reports/analysis/groups.ts";
import { findMetric } from "../../../reports/analysis/metrics/metrics.ts";
import {
  CLAIMS_METHOD_VERSION_MIN,
  METHOD_VERSION,
} from "../../../reports/analysis/statistics/compare.ts";
import { hashJsonValue } from "../../../reports/model/digest.ts";
import type { Result } from "../../../reports/model/result.ts";

/** Returns one message per inconsistency. */
export function checkAgreement(result: Result): string[] {
  const { agreement, claims = [] } = result;
  if (agreement === undefined) return [];
  const { method, outcome, counts, pairs, sets } = agreement;
  if (method < CLAIMS_METHOD_VERSION_MIN || method > METHOD_VERSION) {
    return [
      "it was compared with the original result by an unknown method " +
        `version (${method}): update ringbench`,
    ];
  }
  const groups = buildComparisonSets([result], listReportSubjects([result], [""])).flatMap(
    (set) => set.groups,
  );
  // Each set lists the stores that were measured under the same conditions. An entry's `now` holds
  // its values in the repeat, as [run, value].
  const problems = sets.flatMap(({ title, metric, entries }) => {
    const isMeasured = (name: string, [run, value]: readonly [number, number]) => {
      const rows = groups.flatMap((group) => (group.subject.name === name ? group.rows : []));
      const values = rows.flatMap(
        (row) => (row.run === run && findMetric(metric)?.read(row)) || [],
      );
      return values.some((each) => Math.abs(each - value) <= ROUNDING * value);
    };
    return entries
      .filter(({ name, now = [] }) => !now.every((run) => isMeasured(name, run)))
      .map(({ name }) => `the compared values of ${name} in ${title} do not appear in its rows`);
  });
  // The claim may be missing, because `report --claims` replaces all claims.
  const claim = claims.find((each) => each.claim === AGREEMENT_CLAIM);
  if (claim !== undefined && claim.verdict !== (outcome && CLAIM_VERDICT_BY_OUTCOME[outcome])) {
    problems.push(
      `the verdict of the claim "${AGREEMENT_CLAIM}" does not match the pairwise comparisons`,
    );
  }
  const { undecided: _, ...expected } = comparePairs(sets);
  if (hashJsonValue({ outcome, counts, pairs }) !== hashJsonValue(expected)) {
    problems.push(
      "its comparison with the original result does not follow from the compared values",
    );
  }
  return problems;
}
