// Predicts latency and staleness for N, R and W from a model, without a cluster.

import type { QuorumPrediction } from "../../../reports/model/commands/quorum.ts";
import type { Spec } from "../../spec/fields.ts";
import { loadLatencyModel } from "../../spec/latency-model.ts";
import { parseCount } from "../../spec/numbers.ts";
import {
  computeKStalenessProbability,
  DRAWS_MAX,
  getDefaultSampleCount,
  type PredictionProgress,
  type PredictionRow,
  predictStaleness,
  REPLICAS_MAX,
} from "../../staleness/prediction.ts";
import { completeSpec, QUORUM_FIELDS } from "./spec.ts";

/** Values of k for the probability that a read sees one of the last k versions. */
export const VERSIONS = [1, 2, 3, 10] as const;

export interface PredictionState extends PredictionProgress {
  /** The total number of samples to draw, and of rows (pairs of R and W) to compute. */
  readonly samples: number;
  readonly rows: number;
}

interface PredictOptions {
  /** The value of `--samples`, unparsed. The default depends on the number of replicas. */
  readonly samples?: string | undefined;
  readonly onProgress?: (state: PredictionState) => void;
}

/** Uses the fields `n`, `latency` and `seed` of the spec. Throws UsageError. */
export function predictQuorums(spec: Spec, options: PredictOptions): QuorumPrediction {
  const { n, latency, workload } = completeSpec(spec);
  const { seed } = QUORUM_FIELDS.readSettings(spec, { workload: { name: workload } });
  const replicas = parseCount("--n", n, { min: 1, max: REPLICAS_MAX });
  const samples =
    options.samples === undefined
      ? getDefaultSampleCount(replicas)
      : parseCount("--samples", options.samples, {
          min: 1000,
          max: Math.floor(DRAWS_MAX / replicas),
        });
  const model = loadLatencyModel(latency);
  const onProgress = (progress: PredictionProgress) => {
    options.onProgress?.({ ...progress, samples, rows: replicas * replicas });
  };
  const rows = predictStaleness({ model, replicas, samples, seed, onProgress });
  return {
    schemaVersion: 1,
    latency,
    description: model.description,
    seed,
    samples,
    rows: rows.map((row) => ({ ...row, withinVersions: computeWithinVersions(row) })),
  };
}

function computeWithinVersions({ n, r, w }: PredictionRow): Record<string, number> {
  return Object.fromEntries(VERSIONS.map((k) => [k, 1 - computeKStalenessProbability(n, r, w, k)]));
}
