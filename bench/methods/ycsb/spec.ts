// The specs of `ycsb load` and `ycsb run`: their fields, and the combinations that they allow.

import { engineNames } from "../../../engines/registry.ts";
import { PRESETS } from "../../../workloads/ycsb/presets.ts";
import { declareAddressFields } from "../../spec/address-fields.ts";
import { CLUSTER_SETTINGS, type ClusterSpec } from "../../spec/cluster-fields.ts";
import { type Field, SpecFields, type TakenSettings, WITH_CODE } from "../../spec/fields.ts";
import type { TargetKind } from "../../spec/targets.ts";
import { UsageError } from "../../system/usage.ts";

export type PhaseName = "load" | "run";

export const OWN_FIELDS: readonly Field[] = [
  { flag: "--engine <name>", text: "the engine; or give --store, or --cluster" },
  { flag: "--dir <dir>", text: "the folder of its data; it stays" },
  { flag: "-P <file>", text: "a property file; repeatable, later ones win", isRepeatable: true },
  { flag: "-p <name=value>", text: "a property; repeatable, wins over files", isRepeatable: true },
  {
    flag: "--preset <name>",
    text: `one of our own: ${PRESETS[0]!.name} to ${PRESETS.at(-1)!.name}`,
  },
  { flag: "--threads <n>", text: "logical clients (YCSB: -threads)" },
  { flag: "--target <ops>", text: "operations a second over all clients (YCSB: -target)" },
  { flag: "-s", text: "a status line on standard error every status.interval" },
  { flag: "-l <label>", text: "goes in front of status lines" },
  { flag: "--db <class>", text: "YCSB's binding: refused, use --store or --engine" },
  { flag: "--load", text: "YCSB's flag for the load phase: only with ycsb load" },
  { flag: "-t", text: "YCSB's flag for the transaction phase: only with ycsb run" },
  { flag: "--watch", text: "print engine metrics every second on standard error" },
];

const LIST = { isList: true } as const;
const SHARED_SETTINGS: TakenSettings = {
  store: {},
  durability: LIST,
  cache: LIST,
  memory: {},
  workload: LIST,
  "workload.warmup": { otherwise: "none" },
  "workload.compressionRatio": { otherwise: "YCSB's random bytes" },
  // YCSB's properties determine these.
  "workload.records": false,
  "workload.value": false,
  "workload.trace": false,
  "workload.operations": false,
  "workload.time": false,
  "workload.properties": false,
};
const TAKEN: Readonly<Record<PhaseName, TakenSettings>> = {
  load: { ...SHARED_SETTINGS, "workload.cold": false },
  run: {
    ...SHARED_SETTINGS,
    load: LIST,
    "load.clients": false,
    "load.rate": false,
    "load.arrivals": false,
  },
};

/** The settings of the runs. Those of a cluster are read when its store is opened. */
export const RUN_SETTINGS = {
  load: new SpecFields("ycsb load", [], TAKEN.load),
  run: new SpecFields("ycsb run", [], TAKEN.run),
};

export const ADDRESS_FIELDS = declareAddressFields("an engine");
const ALL_OWN_FIELDS = [...OWN_FIELDS, WITH_CODE, ...ADDRESS_FIELDS];

/** All fields of each phase. */
export const YCSB_FIELDS = {
  load: new SpecFields("ycsb load", ALL_OWN_FIELDS, { ...TAKEN.load, ...CLUSTER_SETTINGS }),
  run: new SpecFields("ycsb run", ALL_OWN_FIELDS, { ...TAKEN.run, ...CLUSTER_SETTINGS }),
};

/** A spec with its defaults. It has the fields of `RUN_SETTINGS` too. */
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
  readonly withCode?: true;
}

/** Whether the store is another program, with settings of its own. */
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
  if (spec.load && phase !== "load") throw new UsageError("-load goes with ycsb load");
  if (spec.t && phase !== "run") throw new UsageError("-t goes with ycsb run");
  if (spec.store !== undefined) {
    const others = ["engine", "dir", "cluster", "nodes"] as const;
    const other = others.find((name) => spec[name] !== undefined);
    if (other !== undefined) throw new UsageError(`--${other} and --store: give one of them`);
  } else if (spec.cluster !== undefined) {
    const other = (["engine", "dir"] as const).find((name) => spec[name] !== undefined);
    if (other !== undefined) throw new UsageError(`--${other} and --cluster: give one of them`);
  } else if (spec.engine === undefined) {
    throw new UsageError(`--engine is missing; it is one of ${engineNames().join(", ")}`);
  }
  if (spec.dir === undefined && spec.engine !== "null" && !isServer(spec)) {
    throw new UsageError("--dir is missing: the folder of the data");
  }
  if (spec.P.length > 0 && spec.preset !== undefined) {
    throw new UsageError("--preset and -P both name a workload: give one of them");
  }
  for (const [flag, given, property] of [
    ["-threads", spec.threads, "threadcount"],
    ["-target", spec.target, "target"],
    ["-l", spec.l, "label"],
  ] as const) {
    const isTwice = spec.p.some((text) => text.split("=")[0]!.trim() === property);
    if (given === undefined || !isTwice) continue;
    throw new UsageError(`${flag} and -p ${property} say the same thing: give one of them`);
  }
  if (spec.P.length === 0 && spec.p.length === 0 && spec.preset === undefined) {
    throw new UsageError("no workload: give -P FILE, -p name=value or --preset NAME");
  }
}
