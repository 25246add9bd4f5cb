// Builds the `config` field of an `engines` result: all settings, including their defaults.

import { measureCompression } from "../../../workloads/compression.ts";
import { getReplaySpeed } from "../../measure/load-model.ts";
import { describeTimedBenchmarks } from "../../plan/timed-runs.ts";
import {
  buildClusterConfig,
  buildCompressionConfig,
  mergeConfigs,
  unwrapSingle,
} from "../../run/config.ts";
import {
  type ComparedStore,
  getSampleWorkload,
  planSuite,
  type Suite,
  type SuiteSettings,
} from "../../run/suite.ts";
import type { PartSettings } from "../../spec/table.ts";

const DEFAULT_WARMUP = "5 % of the operations, at most 20000";

interface ComparisonSetup {
  readonly suite: Suite;
  /** The requested runs: one entry per combination of store and settings. */
  readonly asked: readonly SuiteSettings[];
  /** The comparison as one part of an experiment, with a list of values per setting. */
  readonly part: PartSettings;
}

/** @param stores the stores that took part in the comparison */
export function describeConfig(
  { suite, asked, part }: ComparisonSetup,
  stores: readonly ComparedStore[],
): Record<string, unknown> {
  const [settings] = asked as readonly [SuiteSettings];
  const sample = getSampleWorkload(settings, planSuite(suite, settings, 1).runs[0]!);
  const { benchmarks, workload } = settings;
  // A trace defines its own records, regardless of the flags.
  const traceSizes = { records: sample.recordCount, valueBytes: sample.recordBytesMax };
  const { warmup } = part.workload[0]!;
  const defaultWarmup = getReplaySpeed(settings.offer) === undefined ? DEFAULT_WARMUP : "0";
  // An engine's `own` field holds its engine-specific settings.
  const engineSettings = part.engine.flatMap(({ name, own }) => {
    const lists = Object.entries(own).map(([setting, values]) => [setting, unwrapSingle(values)]);
    return lists.length === 0 ? [] : [[name, Object.fromEntries(lists)]];
  });
  return {
    suite: suite.name,
    engines: part.engine.map(({ name }) => name),
    repeat: part.repeat,
    ...mergeConfigs(asked.map(describeSettings)),
    ...(workload.trace !== undefined && benchmarks.length === 1 && traceSizes),
    warmupOperations: settings.cold
      ? "none: the store is cold"
      : `${warmup?.join(", ") ?? defaultWarmup}: ${suite.warmupScope}`,
    engineSettings: Object.fromEntries(engineSettings),
    ...buildClusterConfig(stores),
    // A workload file may write any values.
    ...(sample.stepNames === undefined && {
      compression: buildCompressionConfig(measureCompression(sample)),
    }),
  };
}

/** Fields to omit, because the rows have them or the configuration uses another name for them. */
const OMITTED_FIELDS: ReadonlySet<string> = new Set([
  ...["target", "engine", "engineSettings", "cluster", "store", "cores", "factors", "faults"],
  ...["name", "warmupOperations", "conditions"],
]);

function describeSettings(given: SuiteSettings): Record<string, unknown> {
  const { workload, offer, ...settings } = given;
  const { seconds: maxSeconds = "none", properties, ...sizes } = workload;
  const propertiesField = Object.keys(properties).length === 0 ? {} : { properties };
  const all = { ...sizes, ...settings, ...propertiesField, maxSeconds, loop: offer };
  Object.assign(all, describeTimedBenchmarks(given));
  return Object.fromEntries(Object.entries(all).filter(([name]) => !OMITTED_FIELDS.has(name)));
}
