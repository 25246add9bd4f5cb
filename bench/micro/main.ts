// `npm run bench:micro [NAME...]`: runs the suites whose names contain any NAME, or all suites by
// default.

import { Bench } from "tinybench";
import { formatNanoseconds } from "../../reports/text/format.ts";
import { ringBenchmarks, simulationBenchmarks, versionBenchmarks } from "./cluster.bench.ts";
import {
  checkBenchmarks,
  deletesBenchmarks,
  indexBenchmarks,
  levelBenchmarks,
  logBenchmarks,
  recordBenchmarks,
  treeBenchmarks,
  valuesBenchmarks,
} from "./engines.bench.ts";
import { histogramBenchmarks, keyBenchmarks } from "./load.bench.ts";
import type { MicroBenchmark } from "./micro-benchmark.ts";

const SUITES: Readonly<Record<string, () => Promise<readonly MicroBenchmark[]>>> = {
  index: indexBenchmarks,
  record: recordBenchmarks,
  verifying: checkBenchmarks,
  keys: keyBenchmarks,
  histogram: histogramBenchmarks,
  deletes: deletesBenchmarks,
  tree: treeBenchmarks,
  logs: logBenchmarks,
  values: valuesBenchmarks,
  level: levelBenchmarks,
  ring: ringBenchmarks,
  simulation: simulationBenchmarks,
  versions: versionBenchmarks,
};

const wanted = process.argv.slice(2);
for (const [name, makeBenchmarks] of Object.entries(SUITES)) {
  if (wanted.length > 0 && !wanted.some((word) => name.includes(word))) continue;
  const bench = new Bench({ name, time: 500, warmupTime: 100 });
  const benchmarks = await makeBenchmarks();
  for (const each of benchmarks) bench.add(each.name, each.run);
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
