// Builds the `config` field of an `engines` result: all settings, including their defaults.

import type { ClusterSettings } from "../../../reports/model/result.ts";
import { isSteadyWorkload } from "../../../workloads/catalogue.ts";
import { measureCompression } from "../../../workloads/compression.ts";
import { getReplaySpeed } from "../../measure/loops/load-model.ts";
import { makeWorkload } from "../../measure/shared-workload.ts";
import type { RunSettings } from "../../plan/combinations.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { buildCompressionConfig, mergeConfigs, unwrapSingle } from "../../run/config.ts";
import { toSharedWorkload } from "../../targets/run-target.ts";
import type { SuiteRequest } from "./spec.ts";

const DEFAULT_WARMUP = "5 % of the operations, at most 20000";

interface ComparisonSetup {
  /** The settings of each requested combination, whether or not it was skipped. */
  readonly requested: readonly RunSettings[];
  /** The first run of the first store; absent if all stores were skipped. */
  readonly first: PlannedRun | undefined;
  /** The settings of the measured clusters, by the name of the store. */
  readonly clusters: ReadonlyMap<string, ClusterSettings>;
  /** Whether time alone limits the steady benchmarks. */
  readonly isTimed: boolean;
}

export function describeConfig(
  { suite, part, benchmarks, traces }: SuiteRequest,
  { requested, first, clusters, isTimed }: ComparisonSetup,
): Record<string, unknown> {
  const sample = first && makeWorkload(toSharedWorkload(first), undefined, traces.open);
  // A trace defines its own records, regardless of the flags.
  const traceSizes = { records: sample?.recordCount, valueBytes: sample?.recordBytesMax };
  const { warmup, warmupTime } = part.workload[0]!;
  const warmups = warmupTime?.map((ms) => `${ms} ms`) ?? warmup;
  const defaultWarmup = getReplaySpeed(first?.offer) === undefined ? DEFAULT_WARMUP : "0";
  // An engine's `own` field holds its engine-specific settings.
  const engineSettings = part.engine.flatMap(({ name, own, as = name }) => {
    const lists = Object.entries(own).map(([setting, values]) => [setting, unwrapSingle(values)]);
    return lists.length === 0 ? [] : [[as, Object.fromEntries(lists)]];
  });
  return {
    suite: suite.name,
    engines: part.engine.map(({ name }) => name),
    repeat: part.repeat,
    benchmarks,
    seed: part.seed,
    ...mergeConfigs(requested.map(describeSettings)),
    ...(isTimed && describeTimedBenchmarks(benchmarks, part.workload[0]!.records)),
    ...(first?.workload.trace !== undefined && benchmarks.length === 1 && traceSizes),
    warmupOperations: first?.cold
      ? "none: the store is cold"
      : `${warmups?.join(", ") ?? defaultWarmup}: ${suite.warmupScope}`,
    engineSettings: Object.fromEntries(engineSettings),
    ...(clusters.size > 0 && { cluster: Object.fromEntries(clusters) }),
    // A workload file may write any values.
    ...(sample !== undefined &&
      sample.stepNames === undefined && {
        compression: buildCompressionConfig(measureCompression(sample)),
      }),
  };
}

/** `operations` is then the number for the other benchmarks. */
function describeTimedBenchmarks(benchmarks: readonly string[], records: readonly number[]) {
  const operations = benchmarks.every(isSteadyWorkload) ? 0 : unwrapSingle(records);
  return { timedBenchmarks: benchmarks.filter(isSteadyWorkload), operations };
}

/** Fields to omit, because the rows have them or the configuration uses another name for them. */
const OMITTED_FIELDS: ReadonlySet<string> = new Set([
  ...["target", "engine", "engineSettings", "cluster", "store", "cores", "rival", "faults"],
  ...["name", "warmupOperations", "warmupSeconds", "conditions"],
]);

function describeSettings({ workload, offer, ...settings }: RunSettings): Record<string, unknown> {
  const { seconds: maxSeconds = "none", properties, ...sizes } = workload;
  const propertiesField = Object.keys(properties).length === 0 ? {} : { properties };
  const all = { ...sizes, ...settings, ...propertiesField, maxSeconds, loop: offer };
  return Object.fromEntries(Object.entries(all).filter(([name]) => !OMITTED_FIELDS.has(name)));
}
