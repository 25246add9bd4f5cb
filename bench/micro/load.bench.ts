// The load generator's work per operation.

import { systemClock } from "../../engines/storage/machine.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import { DbBenchWorkload } from "../../workloads/db-bench/db-bench-workload.ts";
import { Random } from "../../workloads/random.ts";
import type { WorkloadClient } from "../../workloads/workload.ts";
import { resolveProperties } from "../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../workloads/ycsb/core-workload.ts";
import { findPreset, toPresetOverrides } from "../../workloads/ycsb/presets.ts";
import { Recorder } from "../measure/record/recorder.ts";
import { newOperation, Outcome } from "../measure/target.ts";
import type { MicroBenchmark } from "./micro-benchmark.ts";

const OPERATIONS = 10_000;
const RECORDS = 1_000_000;

/** Generating keys and operations. */
export async function createKeyBenchmarks(): Promise<MicroBenchmark[]> {
  const ycsb = ["workloada", "workloadc", "workloadd"].map((name) =>
    createBenchmark(`YCSB ${name}`, createCoreClient(name)),
  );
  const random = new DbBenchWorkload({
    benchmark: "readrandom",
    records: RECORDS,
    operations: OPERATIONS,
    seed: 1,
  });
  return [...ycsb, createBenchmark("db_bench readrandom", random.runClient(0, 1))];
}

function createCoreClient(preset: string): WorkloadClient {
  const sizes = [`recordcount=${RECORDS}`, `operationcount=${RECORDS}`];
  const resolved = resolveProperties([], [...toPresetOverrides(findPreset(preset)), ...sizes]);
  return new CoreWorkload(resolved, { name: preset }).runClient(0, 1);
}

function createBenchmark(name: string, client: WorkloadClient): MicroBenchmark {
  const operation = newOperation();
  return {
    name,
    operations: OPERATIONS,
    run() {
      for (let i = 0; i < OPERATIONS; i++) client.next(operation);
    },
  };
}

const RECORDINGS = 10_000;

/** Recording a latency. */
export async function createHistogramBenchmarks(): Promise<MicroBenchmark[]> {
  const random = new Random(1);
  const values = Float64Array.from({ length: RECORDINGS }, () => 100 / (1 - random.nextDouble()));
  const histogram = new Histogram();
  const options = { latency: true, openLoop: false, startNs: 0, notFoundFails: true };
  const recorder = new Recorder(options);
  return [
    {
      name: "record a value in a histogram",
      operations: RECORDINGS,
      run() {
        for (let i = 0; i < RECORDINGS; i++) histogram.record(values[i]!);
      },
    },
    {
      name: "record an operation, with two clock reads",
      operations: RECORDINGS,
      run() {
        for (let i = 0; i < RECORDINGS; i++) {
          const sentNs = systemClock.now();
          const doneNs = systemClock.now();
          recorder.record(0, Outcome.ok, sentNs, sentNs, doneNs);
        }
      },
    },
  ];
}
