// The spec of `quorum`: its fields, and the combinations of them that make no sense.

import { type Spec, SpecFields, WITH_CODE } from "../../spec/fields.ts";
import { LATENCY_MODEL_NAMES } from "../../staleness/latency-model.ts";
import { UsageError } from "../../system/usage.ts";

const LIST = { isList: true } as const;

export const QUORUM_FIELDS = new SpecFields(
  "quorum",
  [
    { flag: "--n <n>", text: "replicas of a key; with --dc in each data centre", default: "3" },
    { flag: "--dc <name:n,...>", text: "data centres with their nodes: levels instead of R and W" },
    { flag: "--read-level <level,...>", text: "only these levels for reads: LOCAL_QUORUM" },
    { flag: "--write-level <level,...>", text: "the same for writes" },
    {
      flag: "--wan <time>",
      text: "one-way latency between data centres in virtual time (default: 0)",
    },
    {
      flag: "--target <target>",
      text: "sim: virtual time; process, processes; or HOST:PORT,... of a cluster that runs",
      default: "sim",
    },
    {
      flag: "--latency <name|file>",
      text: `${LATENCY_MODEL_NAMES.join(", ")}, or a file`,
      default: "lnkd-ssd",
    },
    {
      flag: "--workload <name>",
      text: "as `engines --help --all` lists them",
      default: "write-read",
    },
    { flag: "--engine <name>", text: "under every node", default: "memory" },
    { flag: "--conflicts <mode>", text: "lww, dvv or vector-clock", default: "lww" },
    { flag: "--p99 <ms>", text: "limit for the 99th percentile of reads and writes" },
    { flag: "--read-p99 <ms>", text: "the same for reads only" },
    { flag: "--write-p99 <ms>", text: "the same for writes only" },
    { flag: "--staleness <fraction>", text: "maximum share of stale reads, 0 to 1" },
    {
      flag: "--survive <nodes=n|dc=n>",
      text: "failed replicas, or data centres, that requests must tolerate; repeatable",
      isRepeatable: true,
    },
    { flag: "--durable", text: "acknowledged writes must survive each loss of --survive too" },
    WITH_CODE,
  ],
  {
    seed: {},
    memory: LIST,
    workload: LIST,
    "workload.warmup": false,
    "workload.time": false,
    "workload.trace": false,
    "workload.records": { default: "1000" },
    "workload.operations": { default: "20000" },
    "workload.value": { default: "100" },
    load: LIST,
    "load.rate": false,
    "load.arrivals": false,
    "load.cores": false,
    "load.clients": { default: "64" },
  },
);

/** The command's own fields, with their defaults. The object has the given settings too. */
export interface QuorumValues {
  readonly n: string;
  readonly dc?: string;
  readonly wan?: string;
  readonly target: string;
  readonly latency: string;
  readonly workload: string;
  readonly engine: string;
  readonly conflicts: string;
  readonly readLevel?: string;
  readonly writeLevel?: string;
  readonly p99?: string;
  readonly readP99?: string;
  readonly writeP99?: string;
  readonly staleness?: string;
  readonly survive: readonly string[];
  readonly durable?: true;
  readonly withCode?: true;
}

/** Adds the defaults. Throws UsageError for a field that would have no effect. */
export function completeSpec(spec: Spec): QuorumValues {
  const values = QUORUM_FIELDS.withDefaults<QuorumValues>(spec);
  const { target, dc, wan, durable, survive } = values;
  if (durable && survive.length === 0) {
    throw new UsageError(
      "--durable needs the loss that writes must survive: add --survive nodes=1 or --survive dc=1",
    );
  }
  if (wan !== undefined && dc === undefined) {
    throw new UsageError("--wan is the way between data centres: name them, as --dc eu:3,us:3");
  }
  if (target === "process" && dc !== undefined) {
    throw new UsageError("--target process has one data centre: give sim or processes with --dc");
  }
  if (target !== "sim" && wan !== undefined) {
    throw new UsageError(`--wan is for virtual time: nobody is far on target ${target}`);
  }
  if (target !== "sim" && spec.latency !== undefined) {
    throw new UsageError(
      `--latency is for virtual time: target ${target} has latencies of its own`,
    );
  }
  return values;
}
