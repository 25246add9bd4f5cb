// Turns the spec of `choose` into questions: the user's traffic, and how to measure it.

import path from "node:path";
import { LOGGED_VALUE_BYTES_MAX } from "../../../engines/storage/record.ts";
import { formatBytes } from "../../../reports/text/format.ts";
import { DEFAULT_COMPRESSION_RATIO } from "../../../workloads/buffers.ts";
import { TRACE } from "../../../workloads/patterns/trace.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { type Traffic, trafficOf } from "../../plan/traffic.ts";
import { CACHE_SHARE } from "../../run/memory-limits.ts";
import { type StoreAddressFlags, storeIn } from "../../run/store-address.ts";
import { combineFlags } from "../../spec/combine-lists.ts";
import { checkEngineFile, parseSettings, parseVariant } from "../../spec/engine-list.ts";
import type { Spec } from "../../spec/fields.ts";
import { parseBytes, parseCount, parseNumber, parseTimeIn } from "../../spec/numbers.ts";
import { readTrace } from "../../system/trace-file.ts";
import { oneOf, parseList, UsageError } from "../../system/usage.ts";
import { readTrialSettings, workloadConfig } from "./config.ts";
import { type Sized, scaledTo } from "./limits.ts";
import { parseWishes } from "./requirements.ts";
import { CHOOSE_FIELDS, type ChooseSpec } from "./spec.ts";
import type { ComparedEngine, SideBySideOptions } from "./trials.ts";

/** Fields that are the same for all answers, whether or not they contain commas. */
const SHARED: ReadonlySet<string> = new Set([
  "engines",
  "setting",
  "memory",
  "need",
  "trace",
  "seconds",
  "seed",
  "profiles",
  "scaleTo",
  "growth",
]);

/** What one answer is for, where there are several: the fields that differ, as they were given. */
type Factors = Readonly<Record<string, string>>;

export interface Question extends Asked {
  readonly factors: Factors;
}

/** Combines one value of each field with one of every other. Throws UsageError. */
export function listQuestions(given: Spec, dataParent: string): Question[] {
  const complete = CHOOSE_FIELDS.withDefaults<ChooseSpec>(given);
  return combineFlags(complete, isList).map(({ flags: spec, differing: factors }) => {
    const asked = { ...readQuestion(spec, dataParent), factors };
    checkTry(spec, asked);
    const { scaleTo } = spec;
    return scaleTo === undefined
      ? asked
      : scaledTo(asked, parseBytes("--scale-to", scaleTo, { min: 1 }));
  });
}

/** Throws UsageError for what `--try` cannot do. */
function checkTry(spec: ChooseSpec, { engines, servers, bounds }: Asked): void {
  if (spec.try === undefined) {
    if (spec.profiles !== undefined) throw new UsageError("--profiles are for --try: add it");
    return;
  }
  if (engines.length > 1)
    throw new UsageError("--try is for one engine: name it, as --engines lsm");
  if (servers.length > 0) throw new UsageError("--try is for an engine: leave --store out");
  if (bounds.length > 1) throw new UsageError("--try answers for one --memory: keep one");
  if (spec.growth === "on") throw new UsageError("--try measures one size: leave --growth out");
}

function isList(name: string, text: string): boolean {
  // 0,99 is one exponent.
  const isExponent = name === "skew" && /^\d+,\d+$/.test(text);
  return !SHARED.has(name) && !isExponent;
}

export interface Asked extends Sized {
  readonly traffic: Traffic;
  /** How a trace was interpreted; empty without one. */
  readonly notes: readonly string[];
  /** Compressed size / original size of the values, whether it was given or is the default. */
  readonly compressionRatio: number;
  readonly run: Pick<SideBySideOptions, "durability" | "cacheBytes" | "cold" | "seed" | "load">;
  readonly engines: readonly ComparedEngine[];
  readonly servers: readonly StoreAddressFlags[];
  readonly seconds: number;
  /** Whether a smaller store is measured too; by default if the data are large enough to tell. */
  readonly hasGrowth: boolean | undefined;
}

function readQuestion(spec: ChooseSpec, dataParent: string): Asked {
  const [store] = spec.store;
  const part = CHOOSE_FIELDS.readSettings(
    { ...spec, store },
    { workload: { name: spec.trace === undefined ? "mix" : TRACE.name } },
    // Engines know all that a store does.
    store === undefined ? "engine" : "store",
  );
  const given = (spec.cache ?? spec.cacheBytes) === undefined ? undefined : part.cache[0];
  const [first, ...others] = part.memory ?? [];
  const memory = first === undefined ? [] : [first, ...others.toSorted((a, b) => b - a)];
  const bounds = memory.map((memoryBytes) => {
    return { memoryBytes, cacheBytes: given ?? Math.floor(memoryBytes * CACHE_SHARE) };
  });
  const { workload: own, ...how } = readTrialSettings(part);
  const { traffic, dataBytes, workload, notes } =
    spec.trace === undefined ? readMix(spec) : readTraceTraffic(spec, spec.trace, how.load.clients);
  if ((how.load.cores ?? 1) > 1 && Number(workload.properties.deleteproportion ?? 0) > 0) {
    throw new UsageError("--deletes: several threads would delete the same; leave --cores out");
  }
  const { need = "none" } = spec;
  const wishes = need === "none" ? [] : parseWishes(need);
  if ("wrong" in wishes) throw new UsageError(`--need: ${wishes.wrong}`);
  return {
    traffic,
    workload: { ...own, ...workload },
    dataBytes,
    bounds,
    wishes,
    notes,
    compressionRatio: own.compressionRatio ?? DEFAULT_COMPRESSION_RATIO,
    run: {
      durability: part.durability[0]!,
      ...how,
      seed: part.seed,
      cacheBytes: bounds[0]?.cacheBytes ?? given ?? CACHE_BYTES,
    },
    servers: spec.store.map((address) => ({ ...storeIn(part), store: address })),
    engines: readEngines(spec).map((engine) => {
      const isBeyond = bounds.some(({ memoryBytes }) => memoryBytes < dataBytes);
      return isBeyond ? withoutReadAhead(engine) : engine;
    }),
    seconds: parseTimeIn("s", "--seconds", spec.seconds, { min: 1, max: 7 * 86_400 }),
    dataParent,
    hasGrowth: hasGrowth(spec),
  };
}

function hasGrowth({ growth, trace }: ChooseSpec): boolean | undefined {
  if (growth === undefined) return trace === undefined ? undefined : false;
  if (oneOf("--growth", growth, ["on", "off"]) === "off") return false;
  if (trace === undefined) return true;
  throw new UsageError("--trace has one size of the data: leave --growth out");
}

/** The default without `--memory`, as that of the other commands. */
const CACHE_BYTES = 32 * 2 ** 20;

type AskedTraffic = Pick<Asked, "traffic" | "dataBytes" | "workload" | "notes">;

const STANDARD = { key: "16", data: "256MB" };

/** Defaults that depend on other fields, for the result. */
export function deriveDefaults(spec: ChooseSpec) {
  const { trace, like, memory } = spec;
  const isMixed = KINDS.some((kind) => spec[kind] !== undefined) || like !== undefined;
  return {
    ...(memory === undefined && { cache: String(CACHE_BYTES) }),
    ...(trace === undefined && STANDARD),
    ...(trace === undefined && !isMixed && { reads: "50%", updates: "50%" }),
  };
}

function readMix(spec: ChooseSpec): AskedTraffic {
  const { key, data } = { ...STANDARD, ...spec };
  const traffic = trafficOf({
    percent: readShares(spec),
    ...(spec.like === undefined ? {} : { like: spec.like }),
    ...(spec.scanLength === undefined
      ? {}
      : { scanLength: parseCount("--scan-length", spec.scanLength, { min: 1 }) }),
    keyBytes: parseBytes("--key", key, { min: 8, max: 65_534 }),
    ...(spec.skew === undefined ? {} : { skew: parseSkew(spec.skew) }),
  });
  const valueBytes = parseBytes("--value", spec.value, { min: 1, max: LOGGED_VALUE_BYTES_MAX });
  const dataBytes = parseBytes("--data", data, { min: 1 });
  const recordBytes = valueBytes + Number(traffic.properties.keysize);
  if (dataBytes < recordBytes) {
    throw new UsageError(`--data ${data} is less than one record: write a unit, as 200MB`);
  }
  const records = Math.max(1, Math.round(dataBytes / recordBytes));
  const { properties } = traffic;
  const needsScan = Number(properties.scanproportion) > 0;
  const workload = { name: "mix", valueBytes, properties, records, needsScan };
  return { traffic, dataBytes, workload, notes: [] };
}

/** The file says which operations there are, on which keys and with which sizes. */
function readTraceTraffic(spec: ChooseSpec, file: string, clients: number): AskedTraffic {
  const { like, scanLength, skew, key, data } = spec;
  const others = { ...readShares(spec), like, "scan-length": scanLength, skew, key, data };
  const unused = Object.entries(others).find(([, value]) => value !== undefined);
  if (unused !== undefined) {
    throw new UsageError(`--trace has its own operations and records: leave --${unused[0]} out`);
  }
  const trace = readTrace(file);
  const { kinds, notes } = trace;
  const records = trace.keysToLoad(clients).length;
  const valueBytes = parseBytes("--value", spec.value, { min: 1, max: LOGGED_VALUE_BYTES_MAX });
  const dataBytes = trace.countValueBytes(valueBytes);
  const isWriting = kinds.some(
    (kind) => kind !== OperationKind.read && kind !== OperationKind.scan,
  );
  const text = `the operations of ${path.basename(file)}`;
  return {
    traffic: { properties: {}, isWriting, text },
    dataBytes,
    notes,
    workload: { name: TRACE.name, valueBytes, properties: {}, records, trace: file },
  };
}

const KINDS = ["reads", "updates", "inserts", "scans", "deletes"] as const;

function readShares(spec: ChooseSpec) {
  const given = KINDS.filter((kind) => spec[kind] !== undefined);
  return Object.fromEntries(given.map((kind) => [kind, parseShare(`--${kind}`, spec[kind]!)]));
}

function parseShare(flag: string, text: string): number {
  const share = parseNumber(flag, text.trim().replace(/\s*%$/, ""), { min: 0, max: 100 });
  if (share > 0 && share < 1 && !text.includes("%")) {
    throw new UsageError(`${flag} ${text} is less than one percent: write ${100 * share}%`);
  }
  return share;
}

function parseSkew(text: string): number | "latest" {
  return text === "latest" ? text : parseNumber("--skew", text, { min: 0, max: 10 });
}

/**
 * LMDB's own advice for data beyond the memory: each read of a page would otherwise bring megabytes
 * that push out others.
 */
function withoutReadAhead(engine: ComparedEngine): ComparedEngine {
  if (engine.engine !== "lmdb") return engine;
  return { ...engine, settings: { readAhead: false, ...engine.settings } };
}

/** An engine may be listed twice, which shows how well this machine can tell engines apart. */
function readEngines(spec: ChooseSpec): ComparedEngine[] {
  const names = parseList("--engines", spec.engines).map((name) =>
    name.replace(/\s+(?=\w+=)/g, " "),
  );
  const variants = names.map(parseVariant);
  const engines = variants.map(({ engine }) => engine);
  for (const engine of engines) checkEngineFile(engine);
  const shared = parseSettings(spec.setting, [...new Set(engines)]);
  return variants.map(({ engine, settings }, i) => {
    const number = names.slice(0, i + 1).filter((each) => each === names[i]).length;
    const name = number === 1 ? names[i]! : `${names[i]}#${number}`;
    return { name, engine, settings: { ...shared.get(engine), ...settings } };
  });
}

export function formatTitle({ traffic, dataBytes, workload }: Asked): string {
  const { valueBytes } = workload;
  return `${traffic.text}, ${formatBytes(dataBytes)} in values of ${formatBytes(valueBytes)}`;
}

/** Lists for the report what the reader set. */
export function describeConfig({ traffic, workload, run, dataBytes, bounds, wishes }: Asked) {
  const [bound] = bounds;
  // Its rows say how the clients ask.
  const { load, ...others } = run;
  const { offer: _, ...asked } = load;
  return {
    traffic: traffic.text,
    dataBytes,
    ...workloadConfig(workload),
    ...others,
    ...asked,
    ...(bound === undefined ? {} : { memoryBytes: bound.memoryBytes }),
    ...(wishes.length === 0 ? {} : { needs: wishes.map(({ text }) => text) }),
  };
}
