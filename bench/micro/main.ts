// `npm run bench:micro [NAME...]`: runs the suites whose names contain any NAME, or all suites by
// default.

import { Bench } from "tinybench";
import { formatNanoseconds } from "../../reports/format.ts";
import {
  createRingBenchmarks,
  createSimulationBenchmarks,
  createVersionBenchmarks,
} from "./cluster.bench.ts";
import {
  createDeleteBenchmarks,
  createIndexBenchmarks,
  createLevelBenchmarks,
  createLsmReadBenchmarks,
  createRecordBenchmarks,
} from "./engines.bench.ts";
import { createHistogramBenchmarks, createKeyBenchmarks } from "./load.bench.ts";
import type { MicroBenchmark } from "./micro-benchmark.ts";

const SUITES: Readonly<Record<string, () => Promise<readonly MicroBenchmark[]>>> = {
  index: createIndexBenchmarks,
  record: createRecordBenchmarks,
  keys: createKeyBenchmarks,
  histogram: createHistogramBenchmarks,
  deletes: createDeleteBenchmarks,
  tree: createLsmReadBenchmarks,
  level: createLevelBenchmarks,
  ring: createRingBenchmarks,
  simulation: createSimulationBenchmarks,
  versions: createVersionBenchmarks,
};

const filters = process.argv.slice(2);
for (const [name, makeBenchmarks] of Object.entries(SUITES)) {
  if (filters.length > 0 && !filters.some((filter) => name.includes(filter))) continue;
  const bench = new Bench({ name, time: 500, warmupTime: 100 });
  const benchmarks = await makeBenchmarks();
  for (const benchmark of benchmarks) bench.add(benchmark.name, benchmark.run);
  await bench.run();
  for (const [i, task] of bench.tasks.entries()) {
    const { result } = task;
    if (!("latency" in result)) throw new Error(`${name}: ${task.name} did not run`);
    // A task runs many operations, which makes the cost of timing negligible.
    const perOperationNs = (result.latency.mean * 1e6) / benchmarks[i]!.operations;
    const median = (result.latency.p50 * 1e6) / benchmarks[i]!.operations;
    const label = `${name}: ${task.name}`.padEnd(48);
    console.log(
      `${label} mean ${formatNanoseconds(perOperationNs)}, median ${formatNanoseconds(median)}, ` +
        `± ${result.latency.rme.toFixed(1)} %`,
    );
  }
}
