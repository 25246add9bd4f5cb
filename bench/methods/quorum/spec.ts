// Declares the fields of `quorum`, and rejects invalid combinations of them.

import { CONFLICT_MODES } from "../../../cluster/keyspace.ts";
import { CLUSTER_DEFAULTS } from "../../../cluster/node-defaults.ts";
import { type Spec, SpecFields, WITH_CODE, WORKLOAD } from "../../spec/fields.ts";
import { isCassandraAddress } from "../../spec/store-addresses.ts";
import {
  DATA_FIELD,
  findTrafficFlag,
  TRAFFIC_FIELDS,
  type TrafficFlags,
} from "../../spec/traffic-fields.ts";
import { LATENCY_MODEL_NAMES } from "../../staleness/latency-model.ts";
import { parseList, toFlag, UsageError } from "../../system/usage.ts";
import {
  hasSeparateNodes,
  isInProcess,
  isSimulated,
  listTargets,
  startsRealNodes,
} from "../../targets.ts";
import { DEFAULT_CLIENTS, DEFAULT_OPERATIONS } from "./rate.ts";

/** The clusters that ringbench starts, which `--target` selects by name. */
export const OWN_CLUSTERS = listTargets(
  ({ store, place }) => store === "cluster" && place !== "elsewhere",
);

export const DEFAULT_VALUE = "100";

const LIST = { isList: true } as const;

function declareRateDefault(count: number, exception = "") {
  return {
    default: `${count}`,
    defaultDescription: `${count}, ${exception}or more if --rate needs it`,
  };
}

export const QUORUM_FIELDS = new SpecFields(
  "quorum",
  [
    {
      flag: "--n <n>",
      text: "replicas per key and data centre",
      default: `${CLUSTER_DEFAULTS.replicas}`,
    },
    {
      flag: "--dc <name:n,...>",
      text: "data centres, each with its nodes or else --nodes; compares levels",
    },
    {
      flag: "--level <level,...>",
      text: "levels of both reads and writes: ONE,QUORUM,ALL",
    },
    { flag: "--consistency <level,...>", text: "", isHidden: true },
    {
      flag: "--read-level <level,...>",
      text: "measure only these read levels, such as LOCAL_QUORUM",
    },
    { flag: "--write-level <level,...>", text: "measure only these write levels" },
    {
      flag: "--wan <time>",
      text: "one-way latency between data centres, or of each pair: a-b:2ms,a-c:70ms,b-c:70ms",
    },
    { flag: "--client-dc <name,...>", text: "where the application runs (default: in all)" },
    {
      flag: "--target <target>",
      text: "sim (virtual time), process, processes, HOST:PORT,..., or cassandra://HOST:PORT",
      default: "sim",
      choices: OWN_CLUSTERS,
    },
    {
      flag: "--latency <name|file>",
      text: `${LATENCY_MODEL_NAMES.join(", ")}, or a file`,
      default: "lnkd-ssd",
    },
    { ...WORKLOAD, default: "write-read" },
    ...TRAFFIC_FIELDS,
    DATA_FIELD,
    {
      // With `<name,...>`, a repeated flag would add an engine; earlier releases keep the last.
      flag: "--engine <name>",
      text: "engines of the nodes, or a group",
      default: CLUSTER_DEFAULTS.engine,
    },
    {
      flag: "--conflicts <mode>",
      text: `${CONFLICT_MODES.join(", ")}, or a list to compare`,
      default: CLUSTER_DEFAULTS.conflicts,
      choices: CONFLICT_MODES,
    },
    { flag: "--p99 <ms>", text: "limit for the 99th percentile of reads and writes" },
    { flag: "--read-p99 <ms>", text: "the same limit, for reads only" },
    { flag: "--write-p99 <ms>", text: "the same limit, for writes only" },
    {
      flag: "--staleness <fraction>",
      text: "maximum fraction of stale reads, 0 to 1 (default: 0)",
    },
    { flag: "--lost-updates <fraction>", text: "maximum fraction of lost updates, 0 to 1" },
    {
      flag: "--survive <nodes=n|dc=n>",
      text: "failed replicas, or data centres, that requests and writes must survive; repeatable",
      isRepeatable: true,
    },
    { flag: "--durable", text: "acknowledged writes must survive those failures (the default)" },
    { flag: "--allow-lost-writes", text: "only requests must survive those failures" },
    { flag: "--repeat <n>", text: "fresh clusters on which each setting is measured (default: 1)" },
    WITH_CODE,
  ],
  {
    seed: {},
    durability: LIST,
    memory: LIST,
    "cluster.nodes": { ...LIST, defaultDescription: "--n" },
    "cluster.costs": {},
    "cluster.slow": LIST,
    "consistency.hedge": LIST,
    "consistency.repair": {},
    workload: LIST,
    "workload.warmup": false,
    "workload.warmupTime": false,
    "workload.time": { defaultDescription: "none; --operations ends a run" },
    "workload.trace": false,
    "workload.records": { default: "1000" },
    "workload.operations": declareRateDefault(
      DEFAULT_OPERATIONS,
      "fewer in a simulation of large values, ",
    ),
    "workload.value": { default: DEFAULT_VALUE },
    load: LIST,
    "load.speed": false,
    "load.cores": false,
    "load.clients": declareRateDefault(DEFAULT_CLIENTS),
  },
);

/**
 * The command's own fields, with defaults applied. At run time the object also holds any other
 * settings that were given.
 */
export interface QuorumValues extends TrafficFlags {
  readonly n: string;
  readonly dc?: string;
  readonly wan?: string;
  readonly clientDc?: string;
  readonly data?: string;
  readonly target: string;
  readonly latency: string;
  readonly workload: string;
  readonly property: readonly string[];
  readonly engine: string;
  readonly nodes?: string;
  readonly durability?: string;
  readonly costs?: string;
  readonly slow?: string;
  readonly hedge?: string;
  readonly rate?: string;
  readonly time?: string;
  readonly conflicts: string;
  readonly repeat?: string;
  readonly repair?: string;
  readonly level?: string;
  readonly readLevel?: string;
  readonly writeLevel?: string;
  readonly p99?: string;
  readonly readP99?: string;
  readonly writeP99?: string;
  readonly staleness?: string;
  readonly survive: readonly string[];
  readonly lostUpdates?: string;
  readonly durable?: true;
  readonly allowLostWrites?: true;
  /** Whether to embed the source of the user's modules in the result. */
  readonly withCode?: true;
}

/** Adds the defaults. Throws UsageError for a field that would have no effect. */
export function completeSpec(given: Spec): QuorumValues {
  const spec = resolveLevelAlias(given);
  const mix = findTrafficFlag(spec) !== undefined && { workload: "mix" };
  const values = QUORUM_FIELDS.withDefaults<QuorumValues>({ ...mix, ...spec });
  if (values.level !== undefined && (values.readLevel ?? values.writeLevel) !== undefined) {
    const flag = values.readLevel === undefined ? "--write-level" : "--read-level";
    throw new UsageError(`--level sets the level of both reads and writes; remove it, or ${flag}`);
  }
  const { target } = values;
  if (isCassandraAddress(target)) checkCassandraSpec(spec);
  checkLossFlags(values);
  checkTopologyFlags(values);
  if (!isSimulated(target) && spec.latency !== undefined) {
    throw new UsageError(
      `--latency is not supported on target ${target}, which has real latencies; use --target sim`,
    );
  }
  checkClusterFlags(values);
  if (spec.time !== undefined) checkTime(spec, target);
  if (spec.arrivals !== undefined && spec.rate === undefined)
    throw new UsageError("--arrivals spaces the operations of a fixed rate; add --rate");
  return values;
}

function checkLossFlags({ durable, allowLostWrites, survive }: QuorumValues): void {
  if (durable && allowLostWrites)
    throw new UsageError("--durable and --allow-lost-writes contradict each other; remove one");
  if (!(durable || allowLostWrites) || survive.length > 0) return;
  const flag = durable ? "--durable" : "--allow-lost-writes";
  throw new UsageError(`${flag} applies to a loss; add --survive nodes=1 or --survive dc=1`);
}

function checkTopologyFlags({ target, dc, wan, clientDc }: QuorumValues): void {
  if (wan !== undefined && dc === undefined) {
    throw new UsageError(
      "--wan sets the latency between data centres and requires --dc, such as --dc eu:3,us:3",
    );
  }
  // A running cluster knows its own data centres.
  if (clientDc !== undefined && dc === undefined && !target.includes(":"))
    throw new UsageError("--client-dc requires data centres, such as --dc main:3,standby:3");
  if (isInProcess(target) && dc !== undefined) {
    throw new UsageError(
      "--target process supports only one data centre; use --target sim or processes with --dc",
    );
  }
  if (!hasSeparateNodes(target) && wan !== undefined) {
    throw new UsageError(
      `--wan is not supported on target ${target}; use --target sim or processes, or start the ` +
        "cluster with `cluster up --wan`",
    );
  }
}

/** The fields that describe our own nodes. */
const OWN_NODE_FIELDS =
  "engine nodes n dc wan clientDc latency conflicts slow hedge repair costs memory durability";

function checkCassandraSpec(spec: Spec): void {
  const name = OWN_NODE_FIELDS.split(" ").find((each) => spec[each] !== undefined);
  if (name !== undefined)
    throw new UsageError(
      `${toFlag(name)} describes ringbench's own nodes, not Cassandra's; remove it`,
    );
}

function checkTime(spec: Spec, target: string): void {
  if (!startsRealNodes(target))
    throw new UsageError("--time requires --target process or processes; or use --operations");
  const other = (spec.operations && "--operations") || (spec.rate && "--rate");
  if (other) throw new UsageError(`--time cannot be combined with ${other}; remove one of them`);
}

function resolveLevelAlias({ consistency, ...spec }: Spec): Spec {
  if (consistency === undefined) return spec;
  if (spec.level === undefined) return { ...spec, level: consistency };
  throw new UsageError("--level and --consistency are aliases; use only one of them");
}

function checkClusterFlags(values: QuorumValues): void {
  const { target, dc, engine, nodes, durability, slow, costs } = values;
  const centres = dc === undefined ? undefined : parseList("--dc", dc);
  if (nodes !== undefined && centres?.every((centre) => centre.includes(":"))) {
    const names = centres.map((centre) => centre.split(":")[0]);
    throw new UsageError(
      `--dc already sets the nodes of each data centre; remove --nodes, or write --dc ${names}`,
    );
  }
  if (slow !== undefined && costs === "none")
    throw new UsageError("nodes without costs take no CPU time; remove --slow or --costs none");
  const hasEngines = parseList("--engine", engine).length > 1 || engine.includes("=");
  const flag = (hasEngines && "--engine") || (nodes && "--nodes") || (durability && "--durability");
  if (target.includes(":") && flag)
    throw new UsageError(`${flag} cannot change a running cluster; remove it, or --target`);
}
