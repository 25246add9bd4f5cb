// Describes the runs that an experiment planned and did not measure. A claim is evaluated from the
// other runs, so every output of claims shows these gaps next to the verdicts.

import { formatCountWithNoun, formatNames } from "../format.ts";
import type { Result } from "../model/result.ts";
import { describeEarlyEnd } from "./warnings.ts";

/** Whether the missing runs of a result could still overturn its verdicts. */
export function isProvisional({ partial, merge }: Result): boolean {
  return partial || Boolean(merge?.missingBlockCount);
}

/** Returns one sentence for each gap; none for a result without claims. */
export function listClaimGaps(result: Result): string[] {
  const { claims = [], rows, skipped, config } = result;
  if (claims.length === 0) return [];
  const failed = rows.filter(({ failure }) => failure !== undefined);
  const failedNames = new Set(failed.map(({ engine, benchmark }) => `${engine} ${benchmark}`));
  const failures = `${formatCountWithNoun(failed.length, "run")} failed`;
  return [
    ...(isProvisional(result) ? [`${describeMissingRuns(result)}, so no verdict is final`] : []),
    ...(failed.length > 0 ? [`${failures}, of ${formatNames([...failedNames])}`] : []),
    ...skipped.map(({ engine, reason }) => `${engine} was skipped: ${reason}`),
    ...(Array.isArray(config.leftOut) ? config.leftOut : []).map((reason) => {
      return `a setting was skipped: ${reason}`;
    }),
  ].map((gap) => `Not checked: ${gap}.`);
}

function describeMissingRuns(result: Result): string {
  const { merge } = result;
  return merge?.missingBlockCount
    ? `no shard finished ${merge.missingBlockCount} of ${merge.blockCount} blocks`
    : describeEarlyEnd(result);
}
