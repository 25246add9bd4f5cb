// Creates a row with a run's settings but no measurements, for a run that failed or measured
// nothing.

import type { Loop, Row } from "../../reports/model/result.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import { isAttached } from "../targets.ts";
import { toRowFaults } from "./command-faults.ts";
import { describeClusterForRows } from "./row-names.ts";
import { describeEngineForRows } from "./run-target.ts";

export function createEmptyRow(run: PlannedRun): Row {
  const { workload, clients, offer: loadModel, faults, engineSettings } = run;
  // The settings of a running cluster are unknown without a connection.
  const cluster = isAttached(run) ? undefined : run.cluster;
  const loop: Loop =
    loadModel.kind === "closed"
      ? { ...loadModel, clients }
      : {
          kind: "open",
          arrivals: loadModel.arrivals,
          ratePerSec: loadModel.ratePerSec,
          ...(loadModel.speed !== undefined && { speed: loadModel.speed }),
          clients,
          invalid: false,
        };
  const names = cluster === undefined ? undefined : describeClusterForRows(run, cluster);
  const { name, store } = names ?? describeEngineForRows(run);
  return {
    engine: name,
    store,
    engineVersion: "",
    benchmark: workload.name,
    run: run.repeat,
    durability: run.durability,
    records: workload.records,
    operations: 0,
    concurrency: clients,
    valueBytes: workload.valueBytes,
    ...(workload.conditions && { conditions: workload.conditions }),
    cacheBytes: run.cacheBytes,
    ...(run.memoryBytes !== undefined && { memoryBytes: run.memoryBytes }),
    engineSettings,
    ...(names === undefined ? {} : { cluster: names.cluster }),
    target: run.target,
    ...(faults.length === 0 ? {} : { faults: toRowFaults(faults) }),
    loop,
    elapsedNs: 0,
    opsPerSec: 0,
    errors: 0,
    warmup: { operations: 0, ms: 0 },
    partial: false,
    notes: [],
    perOperation: [],
    intervals: [],
    stats: {},
  };
}
