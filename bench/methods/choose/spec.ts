// The fields of the spec of `choose`. `choose --help` loads this file, so it imports little;
// questions.ts reads the values.

import { DEFAULT_COMPRESSION_RATIO } from "../../../workloads/buffers.ts";
import { type Field, SpecFields, type TakenSettings, WITH_CODE } from "../../spec/fields.ts";

/** The settings that `choose` and `start` share: a workload and its load, without their length. */
export const SIDE_BY_SIDE: TakenSettings = {
  workload: {},
  "workload.records": false,
  "workload.value": false,
  "workload.trace": false,
  "workload.operations": false,
  "workload.warmup": false,
  "workload.time": false,
  "workload.properties": false,
  load: {},
  "load.rate": false,
  "load.arrivals": false,
};

const OWN_FIELDS: readonly Field[] = [
  { flag: "--reads <share>", text: "reads of one record, as 80%" },
  { flag: "--updates <share>", text: "writes of existing records" },
  { flag: "--inserts <share>", text: "writes of new records" },
  { flag: "--scans <share>", text: "reads of several records in key order" },
  { flag: "--deletes <share>", text: "deletes of the oldest records" },
  { flag: "--scan-length <n>", text: "records that a scan reads (default: 50)" },
  { flag: "--key <bytes>", text: "size of a key (default: 16)" },
  { flag: "--value <bytes>", text: "size of a value", default: "400" },
  { flag: "--skew <n>", text: "zipfian exponent (0: uniform), or latest (default: 0.99)" },
  { flag: "--like <workload>", text: "default shares: those of workloada to workloadf" },
  { flag: "--trace <file>", text: "your own operations instead, as CSV: operation,key,size" },
  { flag: "--data <bytes>", text: "keys and values in the store (default: 256MB)" },
  {
    flag: "--need <limit,...>",
    text: 'what the engine must keep, as "read p99 < 1 ms, memory < 500 MB" (default: none)',
  },
  { flag: "--scale-to <bytes>", text: "measure so much data, with as much less --memory" },
  {
    flag: "--growth <on|off>",
    text: "also measure a quarter of the data (default: on from 128MB)",
  },
  {
    flag: "--engines <name,...>",
    text: 'which, as "lsm,lsm compress=false"',
    default: "hashlog,lsm,memory,leveldb,rocksdb,lmdb,sqlite",
  },
  { flag: "--try", text: "find the best settings of one engine, among its profiles" },
  { flag: "--profiles <name,...>", text: "only these profiles, with --try (default: all)" },
  {
    flag: "--store <address>",
    text: "another database, or redis to start one; repeatable",
    isRepeatable: true,
  },
  {
    flag: "--setting <engine.name=value>",
    text: "a setting of one engine; repeatable",
    isRepeatable: true,
  },
  { flag: "--seconds <n>", text: "approximate time to measure after loading", default: "120" },
  WITH_CODE,
];

export const CHOOSE_FIELDS = new SpecFields("choose", OWN_FIELDS, {
  ...SIDE_BY_SIDE,
  seed: {},
  durability: {},
  store: {},
  "workload.compressionRatio": { otherwise: String(DEFAULT_COMPRESSION_RATIO) },
  cache: { otherwise: "a quarter of --memory, or 32MiB" },
  "load.clients": { default: "1" },
  memory: { isList: true },
});

/** A spec with its defaults. It lists only the fields that `choose` reads by itself. */
export interface ChooseSpec {
  readonly reads?: string;
  readonly updates?: string;
  readonly inserts?: string;
  readonly scans?: string;
  readonly deletes?: string;
  readonly scanLength?: string;
  readonly key?: string;
  readonly value: string;
  readonly skew?: string;
  readonly like?: string;
  readonly trace?: string;
  readonly data?: string;
  readonly need?: string;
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
  readonly memory?: string;
  readonly withCode?: true;
}
