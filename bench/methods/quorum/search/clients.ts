// Chooses the settings that need a client. A setting that is too slow with the client of the survey
// may qualify with another one. These settings get a client, in turn:
//
//  1. A setting that was only too slow, if it could win. It cannot if a smaller quorum may qualify.
//  2. The best setting. Its new values can make another setting the best.
//  3. The best one that preserves acknowledged writes, which the answer offers too.
//  4. If no setting qualifies, the closest one, provided that it was only too slow.

import { computeWeightedLatencyNs } from "../../../../reports/analysis/quorum/latency.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";
import {
  type CheckedQuorum,
  concernsSpeed,
  getRecommendedValues,
  type QuorumRequirements,
  recommendDurableQuorum,
  recommendQuorum,
  waitsForFewer,
} from "../advice.ts";

/** Returns the next setting that needs a client; undefined once the answer is complete. */
export function findSettingWithoutClient(
  rows: readonly QuorumRow[],
  requirements: QuorumRequirements,
): QuorumRow | undefined {
  const { checked, best } = recommendQuorum(rows, requirements);
  const contenders = checked.filter(mayQualify);
  const getLatencyNs = (row: QuorumRow) => computeWeightedLatencyNs(getRecommendedValues(row));
  const couldWin = (row: QuorumRow) => {
    if (contenders.some((other) => waitsForFewer(other.row, row))) return false;
    return !best || waitsForFewer(row, best) || getLatencyNs(row) < getLatencyNs(best);
  };
  const tooSlow = contenders
    .flatMap(({ row, shortfalls }) => (shortfalls.length > 0 && couldWin(row) ? row : []))
    .sort((a, b) => getLatencyNs(a) - getLatencyNs(b));
  const durable = recommendDurableQuorum(rows, requirements).best;
  const named = [findAnswerSetting(rows, requirements), best && durable];
  return [...tooSlow, ...named].find((row) => row !== undefined && row.client === undefined);
}

/** Returns the best setting, or else the closest one if that was only too slow. */
export function findAnswerSetting(
  rows: readonly QuorumRow[],
  requirements: QuorumRequirements,
): QuorumRow | undefined {
  const { best, nearest } = recommendQuorum(rows, requirements);
  return nearest && mayQualify(nearest) ? nearest.row : best;
}

function mayQualify({ shortfalls }: CheckedQuorum): boolean {
  return shortfalls.every(concernsSpeed);
}
