// The specs of `ycsb load` and `ycsb run`: their fields, and the combinations that they allow.

import { listBuiltInEngines } from "../../../../engines/registry.ts";
import { PRESETS } from "../../../../workloads/ycsb/presets.ts";
import { WITHOUT_ACCESS_SETTINGS } from "../../../spec/access.ts";
import { declareAddressFields } from "../../../spec/address-fields.ts";
import { CLUSTER_SETTINGS, type ClusterSpec } from "../../../spec/cluster-fields.ts";
import { type AcceptedSettings, type Field, SpecFields, WITH_CODE } from "../../../spec/fields.ts";
import { UsageError } from "../../../system/usage.ts";
import type { TargetKind } from "../../../targets.ts";

export type PhaseName = "load" | "run";

export const OWN_FIELDS: readonly Field[] = [
  { flag: "--engine <name>", text: "engine to measure; alternatives: --store, --cluster" },
  { flag: "--dir <dir>", text: "data folder of the engine; kept after the run" },
  {
    flag: "-P <file>",
    text: "a property file; repeatable, later files take precedence",
    isRepeatable: true,
  },
  {
    flag: "-p <name=value>",
    text: "a property; repeatable, overrides property files",
    isRepeatable: true,
  },
  {
    flag: "--preset <name>",
    text: `a built-in workload: ${PRESETS[0]!.name} to ${PRESETS.at(-1)!.name}`,
  },
  { flag: "--threads <n>", text: "logical clients (YCSB: -threads)" },
  { flag: "--target <ops>", text: "operations per second over all clients (YCSB: -target)" },
  { flag: "-s", text: "print a status line on standard error every status.interval" },
  { flag: "-l <label>", text: "prefix for status lines" },
  { flag: "--db <class>", text: "YCSB's binding: not supported, use --store or --engine" },
  { flag: "--load", text: "YCSB's flag for the load phase: only with ycsb load" },
  { flag: "-t", text: "YCSB's flag for the transaction phase: only with ycsb run" },
  { flag: "--watch", text: "print engine metrics every second on standard error" },
];

const LIST = { isList: true } as const;
const SHARED_SETTINGS: AcceptedSettings = {
  store: {},
  durability: LIST,
  cache: LIST,
  memory: {},
  workload: LIST,
  "workload.warmup": { defaultDescription: "none" },
  "workload.compressionRatio": { defaultDescription: "YCSB's random bytes" },
  // YCSB's properties determine these.
  "workload.records": false,
  "workload.value": false,
  "workload.trace": false,
  "workload.operations": false,
  "workload.time": false,
  "workload.warmupTime": false,
  "workload.properties": false,
  ...WITHOUT_ACCESS_SETTINGS,
};
const PHASE_SETTINGS: Readonly<Record<PhaseName, AcceptedSettings>> = {
  load: { ...SHARED_SETTINGS, "workload.cold": false },
  run: {
    ...SHARED_SETTINGS,
    load: LIST,
    "load.clients": false,
    "load.rate": false,
    "load.arrivals": false,
    "load.speed": false,
  },
};

/** The settings of the runs. Cluster settings are read later, when the store is opened. */
export const RUN_SETTINGS = {
  load: new SpecFields("ycsb load", [], PHASE_SETTINGS.load),
  run: new SpecFields("ycsb run", [], PHASE_SETTINGS.run),
};

export const ADDRESS_FIELDS = declareAddressFields("an engine");
const ALL_OWN_FIELDS = [...OWN_FIELDS, WITH_CODE, ...ADDRESS_FIELDS];

/** All fields of each phase. */
export const YCSB_FIELDS = {
  load: new SpecFields("ycsb load", ALL_OWN_FIELDS, {
    ...PHASE_SETTINGS.load,
    ...CLUSTER_SETTINGS,
  }),
  run: new SpecFields("ycsb run", ALL_OWN_FIELDS, { ...PHASE_SETTINGS.run, ...CLUSTER_SETTINGS }),
};

/**
 * A spec with defaults applied. At run time it also holds the fields of `RUN_SETTINGS`. The fields
 * are named after their flags, which `OWN_FIELDS` describes.
 */
export interface YcsbSpec extends ClusterSpec {
  readonly engine?: string;
  readonly dir?: string;
  readonly store?: string;
  readonly cluster?: string;
  readonly tls?: string;
  readonly P: readonly string[];
  readonly p: readonly string[];
  readonly preset?: string;
  readonly compressionRatio?: string;
  readonly threads?: string;
  readonly target?: string;
  readonly s?: true;
  readonly l?: string;
  readonly load?: true;
  readonly t?: true;
  readonly watch?: true;
  /** Whether to embed the source of the user's modules in the result. */
  readonly withCode?: true;
}

/** Whether the store is an external server, which has its own settings. */
export function isServer({ store, cluster }: YcsbSpec): boolean {
  return (store ?? cluster) !== undefined;
}

export function findTargetKind({ store, cluster, nodes }: YcsbSpec): TargetKind {
  if (store !== undefined) return "store";
  if (cluster !== undefined) return "remote";
  return nodes === undefined ? "engine" : "process";
}

/** Throws UsageError for fields that are missing, or that contradict each other. */
export function checkSpec(phase: PhaseName, spec: YcsbSpec): void {
  if (spec.load && phase !== "load") throw new UsageError("-load is valid only with ycsb load");
  if (spec.t && phase !== "run") throw new UsageError("-t is valid only with ycsb run");
  if (spec.store !== undefined) {
    const conflicting = ["engine", "dir", "cluster", "nodes"] as const;
    const other = conflicting.find((name) => spec[name] !== undefined);
    if (other !== undefined)
      throw new UsageError(`--${other} cannot be used with --store; remove one of them`);
  } else if (spec.cluster !== undefined) {
    const other = (["engine", "dir"] as const).find((name) => spec[name] !== undefined);
    if (other !== undefined)
      throw new UsageError(`--${other} cannot be used with --cluster; remove one of them`);
  } else if (spec.engine === undefined) {
    throw new UsageError(`--engine is required; use one of ${listBuiltInEngines().join(", ")}`);
  }
  if (spec.dir === undefined && spec.engine !== "null" && !isServer(spec)) {
    throw new UsageError("--dir is required; set it to the folder for the engine's data");
  }
  if (spec.P.length > 0 && spec.preset !== undefined) {
    throw new UsageError(
      "--preset cannot be used with -P, because both select a workload; remove one of them",
    );
  }
  for (const [flag, given, property] of [
    ["-threads", spec.threads, "threadcount"],
    ["-target", spec.target, "target"],
    ["-l", spec.l, "label"],
  ] as const) {
    const isDuplicate = spec.p.some((text) => text.split("=")[0]!.trim() === property);
    if (given === undefined || !isDuplicate) continue;
    throw new UsageError(`${flag} and -p ${property} set the same property; remove one of them`);
  }
  if (spec.P.length === 0 && spec.p.length === 0 && spec.preset === undefined) {
    throw new UsageError("no workload specified; use -P FILE, -p name=value or --preset NAME");
  }
}
