// Finds out whether time slices favour one version. They may cost both a little, but a version that
// gains more from its pauses than the other could hide a regression, or feign one. The stretches
// without a pause of a single run are too short to show that, so all runs are compared together.

import { type CompareOptions, compare } from "../../../../reports/analysis/statistics/compare.ts";
import { poolNoise, type Samples } from "../../../../reports/analysis/statistics/noise.ts";
import { geometricMean } from "../../../../reports/analysis/statistics/ranking.ts";
import type { Row } from "../../../../reports/model/result.ts";

/** Rows with the same `run` were measured together. */
export function isFavoured(
  own: readonly Row[],
  other: readonly Row[],
  evidence: Pick<CompareOptions, "margin" | "errorRate">,
): boolean {
  const gains = [own, other].map(readGains);
  const options = { ...evidence, noise: poolNoise(gains), isModerated: true };
  return compare(gains[0]!, gains[1]!, options).verdict === "better";
}

/** Returns the rate in slices over the rate without a pause, by round. */
function readGains(rows: readonly Row[]): Samples {
  const gains = rows.flatMap(({ run, slices }) => {
    const { slicedOpsPerSec: sliced, unpausedOpsPerSec: unpaused, contradicted } = slices ?? {};
    // The ringbench of a7e8d315 has measured such a run again without slices.
    if (contradicted) return { run, gain: 1 };
    return sliced && unpaused ? { run, gain: sliced / unpaused } : [];
  });
  const rounds = [...Map.groupBy(gains, ({ run }) => run)];
  return new Map(rounds.map(([run, own]) => [run, geometricMean(own.map(({ gain }) => gain))]));
}
