// Declares the fields of the `choose` spec; questions.ts parses their values. `choose --help` loads
// this file, so it keeps its imports to a minimum.

import { DEFAULT_COMPRESSION_RATIO } from "../../../../workloads/buffers.ts";
import { ENGINE_DURABILITY } from "../../../spec/default-durability.ts";
import { preferDrivers } from "../../../spec/default-engines.ts";
import { withEngineGroups } from "../../../spec/engine-groups.ts";
import {
  type AcceptedSettings,
  type Field,
  type Spec,
  SpecFields,
  WITH_CODE,
  WORKLOAD,
} from "../../../spec/fields.ts";
import { TRAFFIC_FIELDS, type TrafficFlags } from "../../../spec/traffic-fields.ts";

/** The workload and load settings that `choose` and `start` share, excluding sizes and lengths. */
export const SIDE_BY_SIDE_SETTINGS: AcceptedSettings = {
  workload: {},
  "workload.records": false,
  "workload.value": false,
  "workload.trace": false,
  "workload.operations": false,
  "workload.warmup": false,
  "workload.warmupTime": false,
  "workload.time": false,
  "workload.properties": false,
  load: {},
  "load.rate": false,
  "load.arrivals": false,
  "load.speed": false,
};

const OWN_FIELDS: readonly Field[] = [
  WORKLOAD,
  ...TRAFFIC_FIELDS,
  {
    flag: "--value <bytes>",
    text: "size of a value, or 200..10kB",
    default: "400",
  },
  { flag: "--trace <file>", text: "replay your own traffic: CSV, Redis MONITOR or a model" },
  { flag: "--data <bytes>", text: "total size of keys and values (default: 256MB)" },
  {
    flag: "--need <limit,...>",
    text: 'limits, such as "read p99 < 1 ms" (default: none)',
  },
  {
    flag: "--allow-scratch",
    text: "also recommend engines whose store a power loss can destroy",
  },
  {
    flag: "--scale-to <bytes>",
    text: "scale the data down to this size, and --memory in proportion",
  },
  {
    flag: "--growth <on|off>",
    text: "also measure a quarter of the data (default: on from 128MB)",
  },
  {
    flag: "--engines <name,...>",
    text:
      'engines to compare, such as "lsm,fjall@3.1.9,plain=lsm compress=false", or groups: ' +
      "go, rust, c, native; built drivers replace default bindings",
    default: "hashlog,lsm,memory,leveldb,rocksdb,lmdb,sqlite",
  },
  {
    flag: "--try",
    text: "tune each engine, and compare them at their best",
  },
  { flag: "--profiles <name,...>", text: "with --try, the profiles to try (default: all)" },
  {
    flag: "--store <address>",
    text: "an external database, or redis to start one; repeatable",
    isRepeatable: true,
  },
  {
    flag: "--setting <engine.name=value>",
    text: "a setting of one engine; repeatable",
    isRepeatable: true,
  },
  { flag: "--seconds <n>", text: "rough time to measure an answer", default: "120" },
  {
    flag: "--deadline <time>",
    text: "total time, such as 5min; gives the best answer so far",
  },
  WITH_CODE,
];

export const CHOOSE_FIELDS = new SpecFields("choose", OWN_FIELDS, {
  ...SIDE_BY_SIDE_SETTINGS,
  "workload.properties": {},
  seed: {},
  durability: { defaultDescription: ENGINE_DURABILITY },
  store: {},
  "workload.compressionRatio": { defaultDescription: String(DEFAULT_COMPRESSION_RATIO) },
  cache: { defaultDescription: "a quarter of --memory, or 32MiB" },
  "load.clients": { default: "1" },
  "load.rate": {},
  "load.arrivals": {},
  memory: { isList: true },
});

/** A spec with its defaults applied. It lists only the fields that `choose` reads directly. */
export interface ChooseSpec extends TrafficFlags {
  readonly workload?: string;
  readonly property: readonly string[];
  readonly value: string;
  readonly trace?: string;
  readonly data?: string;
  readonly need?: string;
  readonly allowScratch?: true;
  readonly arrivals?: string;
  readonly engines: string;
  readonly try?: true;
  readonly profiles?: string;
  readonly scaleTo?: string;
  readonly growth?: string;
  readonly store: readonly string[];
  readonly setting: readonly string[];
  readonly cache?: string;
  readonly cacheBytes?: string;
  readonly seconds: string;
  readonly deadline?: string;
  readonly memory?: string;
  readonly withCode?: true;
}

/** Resolves the default engines and the groups, so that a spec records those that were run. */
export function withDefaultEngines(given: Spec): Spec {
  if (given.engines !== undefined) return withEngineGroups(given);
  const { engines, setting } = CHOOSE_FIELDS.withDefaults<ChooseSpec>(given);
  return { ...given, engines: preferDrivers(engines.split(","), setting).join(",") };
}
