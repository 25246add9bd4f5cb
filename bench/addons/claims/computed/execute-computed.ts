// Executes a run on target `computed`, which evaluates a model (key placement, staleness or failure
// detection) instead of running a store. Its result row holds named, calculated values (the stored
// field `figures`) instead of measurements.

import { measureDetection } from "../../../../cluster/simulation/membership/detection.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { Random } from "../../../../workloads/random.ts";
import type { RunProgress } from "../../../measure/progress.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import type { Computation } from "../../../spec/computed.ts";
import { getLatencyModel } from "../../../staleness/latency-model.ts";
import { WarsSamples } from "../../../staleness/wars-samples.ts";
import { createEmptyRow } from "../../../targets/empty-row.ts";
import { computePlacement } from "./placement.ts";

/** Enough samples to estimate the fraction of stale reads to a tenth of a percentage point. */
const SAMPLES = 250_000;

export async function executeComputed(run: PlannedRun, progress: RunProgress): Promise<Row> {
  progress.begin(run.workload.name, true);
  const values = await compute(run.computed!, new Random(run.seed));
  const row = { ...createEmptyRow(run), figures: values };
  progress.end(row);
  return row;
}

async function compute(
  computed: Computation,
  random: Random,
): Promise<Readonly<Record<string, number>>> {
  if (computed.kind === "placement") return computePlacement(computed, random);
  if (computed.kind === "staleness") {
    const { latency, n, r, w } = computed;
    const model = getLatencyModel(latency);
    const options = { model, replicas: n, samples: SAMPLES, random, onDrawn: () => {} };
    // WARS is the latency model of Probabilistically Bounded Staleness (Bailis et al., 2012).
    const wars = new WarsSamples(options);
    // The probability that a read is stale if it starts immediately after the write completes.
    return { staleAtOnce: wars.selectMisses(r, w).computeProbability(0) };
  }
  return { ...(await measureDetection({ ...computed, random })) };
}
