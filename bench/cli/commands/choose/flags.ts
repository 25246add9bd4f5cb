// The flags of `ringbench choose`: the reader's traffic, and how to measure it.

import path from "node:path";
import { Command } from "commander";
import { LOGGED_VALUE_BYTES_MAX } from "../../../../engines/storage/record.ts";
import { formatBytes } from "../../../../reports/text/format.ts";
import { DEFAULT_COMPRESSION_RATIO } from "../../../../workloads/buffers.ts";
import { TRACE } from "../../../../workloads/patterns/trace.ts";
import { OperationKind } from "../../../../workloads/workload.ts";
import { workloadConfig } from "../../../methods/choose/config.ts";
import { parseWishes } from "../../../methods/choose/requirements.ts";
import type { ComparedEngine, SideBySideOptions } from "../../../methods/choose/trials.ts";
import { type Traffic, trafficOf } from "../../../plan/traffic.ts";
import { dataFolder, KEEP } from "../../../run/kept-folder.ts";
import { CACHE_SHARE } from "../../../run/memory-limits.ts";
import { type StoreAddressFlags, storeIn } from "../../../run/store-address.ts";
import { combineFlags } from "../../../spec/combine-lists.ts";
import { checkEngineFile, parseSettings, parseVariant } from "../../../spec/engine-list.ts";
import { parseBytes, parseCount, parseNumber, parseTimeIn } from "../../../spec/numbers.ts";
import { readTrace } from "../../../system/trace-file.ts";
import { oneOf, parseList, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { WITH_CODE } from "../../flags/repeatable.ts";
import { collect, SettingFlags } from "../../flags/setting-flags.ts";
import { type Sized, scaledTo } from "./limits.ts";
import { askedOfStarts, SIDE_BY_SIDE } from "./side-by-side-run.ts";

const DEFAULT_ENGINES = "hashlog,lsm,memory,leveldb,rocksdb,lmdb,sqlite";

const CHOOSE_SETTINGS = new SettingFlags({
  ...{ ...SIDE_BY_SIDE, seed: {}, durability: {}, store: {} },
  "workload.compressionRatio": { otherwise: String(DEFAULT_COMPRESSION_RATIO) },
  cache: { otherwise: "a quarter of --memory, or 32MiB" },
  ...{ "load.clients": { default: "1" }, memory: { isList: true } },
});

const EXAMPLE = `
Examples:
  $ ringbench choose --reads 80% --value 400 --data 2GB --clients 16
  $ ringbench choose --like workloada --engines lsm,rocksdb --seconds 60
  $ ringbench choose --reads 95% --need "read p99 < 1 ms, memory < 500 MB" --json
  $ ringbench choose --value 400,4KiB --clients 1,16
  $ ringbench choose --engines "lsm,lsm compaction=tiered,rocksdb memtableBytes=64MiB"
  $ ringbench choose --engines lsm --try --reads 20% --data 100MB

Several values, as 400,4KiB, give one answer for each, and for each combination of them.
The rest counts as reads, or as updates if --reads is given. Without shares it is half and half.
Needs: operations, read p99, write p99, cpu, memory, disk, open or any other metric; with < or >.`;

export interface ChooseFlags {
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
  readonly setting: string[];
  readonly cache?: string;
  readonly cacheBytes?: string;
  readonly seconds: string;
  readonly dir?: string;
  readonly keep?: string;
  readonly out?: string;
  readonly json?: true;
}

/** The command without its action. */
export function chooseCommand(): Command {
  return CHOOSE_SETTINGS.addTo(
    new Command("choose")
      .argument("[file]", "an experiment file that --save has written")
      .option("--reads <share>", "reads of one record, as 80%")
      .option("--updates <share>", "writes of existing records")
      .option("--inserts <share>", "writes of new records")
      .option("--scans <share>", "reads of several records in key order")
      .option("--deletes <share>", "deletes of the oldest records")
      .option("--scan-length <n>", "records that a scan reads (default: 50)")
      .option("--key <bytes>", "size of a key (default: 16)")
      .option("--value <bytes>", "size of a value", "400")
      .option("--skew <n>", "zipfian exponent (0: uniform), or latest (default: 0.99)")
      .option("--like <workload>", "default shares: those of workloada to workloadf")
      .option("--trace <file>", "your own operations instead, as CSV: operation,key,size")
      .option("--data <bytes>", "keys and values in the store (default: 256MB)")
      .option(
        "--need <limit,...>",
        'what the engine must keep, as "read p99 < 1 ms, memory < 500 MB" (default: none)',
      )
      .option("--scale-to <bytes>", "measure so much data, with as much less --memory")
      .option("--growth <on|off>", "also measure a quarter of the data (default: on from 128MB)")
      .option("--engines <name,...>", 'which, as "lsm,lsm compress=false"', DEFAULT_ENGINES)
      .option("--try", "find the best settings of one engine, among its profiles")
      .option("--profiles <name,...>", "only these profiles, with --try (default: all)")
      .option(
        "--store <address>",
        "another database, or redis to start one; repeatable",
        collect,
        [],
      )
      .option("--setting <engine.name=value>", "a setting of one engine; repeatable", collect, [])
      .option("--seconds <n>", "approximate time to measure after loading", "120")
      .option("--dir <dir>", "where the data goes, removed at the end (default: results)")
      .option(...KEEP)
      .option("--save <file>", "save the command as an experiment file")
      .option(...WITH_CODE)
      .option("--out <dir>", "write the report there")
      .option("--json", "one JSON document on standard output")
      .addHelpText("after", EXAMPLE),
  );
}

/** Flags with one meaning for all answers. Their commas are not between values, or not for each. */
const SHARED: ReadonlySet<string> = new Set([
  ...["engines", "setting", "memory", "need", "trace", "seconds", "seed"],
  ...["profiles", "scaleTo", "growth"],
  ...["dir", "keep", "save", "out", "json"],
]);

/** What one answer is for, where there are several: the flags that differ, as they were given. */
type Factors = Readonly<Record<string, string>>;

export interface Question extends Asked {
  readonly factors: Factors;
}

/** Combines one value of each flag with one of every other. Throws UsageError. */
export function questionsOf(context: CliContext, flags: ChooseFlags): Question[] {
  return combineFlags(flags, isList).map(({ flags, differing: factors }) => {
    const asked = { ...askedOf(context, flags), factors };
    checkTrial(flags, asked);
    const { scaleTo } = flags;
    return scaleTo === undefined
      ? asked
      : scaledTo(asked, parseBytes("--scale-to", scaleTo, { min: 1 }));
  });
}

/** Throws UsageError for what `--try` cannot do. */
function checkTrial(flags: ChooseFlags, { engines, servers, bounds }: Asked): void {
  if (flags.try === undefined) {
    if (flags.profiles !== undefined) throw new UsageError("--profiles are for --try: add it");
    return;
  }
  if (engines.length > 1)
    throw new UsageError("--try is for one engine: name it, as --engines lsm");
  if (servers.length > 0) throw new UsageError("--try is for an engine: leave --store out");
  if (bounds.length > 1) throw new UsageError("--try answers for one --memory: keep one");
  if (flags.growth === "on") throw new UsageError("--try measures one size: leave --growth out");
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

function askedOf(context: CliContext, flags: ChooseFlags): Asked {
  const [store] = flags.store;
  const part = CHOOSE_SETTINGS.read(
    { ...flags, store },
    { workload: { name: flags.trace === undefined ? "mix" : TRACE.name } },
    // Engines know all that a store does.
    store === undefined ? "engine" : "store",
  );
  const given = (flags.cache ?? flags.cacheBytes) === undefined ? undefined : part.cache[0];
  const [first, ...others] = part.memory ?? [];
  const memory = first === undefined ? [] : [first, ...others.toSorted((a, b) => b - a)];
  const bounds = memory.map((memoryBytes) => {
    return { memoryBytes, cacheBytes: given ?? Math.floor(memoryBytes * CACHE_SHARE) };
  });
  const { workload: own, ...how } = askedOfStarts(part);
  const { traffic, dataBytes, workload, notes } =
    flags.trace === undefined ? mixOf(flags) : traceOf(flags, flags.trace, how.load.clients);
  if ((how.load.cores ?? 1) > 1 && Number(workload.properties.deleteproportion ?? 0) > 0) {
    throw new UsageError("--deletes: several threads would delete the same; leave --cores out");
  }
  const { need = "none" } = flags;
  const wishes = need === "none" ? [] : parseWishes(need);
  if ("wrong" in wishes) throw new UsageError(`--need: ${wishes.wrong}`);
  return {
    ...{ traffic, workload: { ...own, ...workload }, dataBytes, bounds, wishes, notes },
    compressionRatio: own.compressionRatio ?? DEFAULT_COMPRESSION_RATIO,
    run: {
      ...{ durability: part.durability[0]!, ...how },
      seed: part.seed,
      cacheBytes: bounds[0]?.cacheBytes ?? given ?? CACHE_BYTES,
    },
    servers: flags.store.map((address) => ({ ...storeIn(part), store: address })),
    engines: enginesOf(flags).map((engine) => {
      const isBeyond = bounds.some(({ memoryBytes }) => memoryBytes < dataBytes);
      return isBeyond ? withoutReadAhead(engine) : engine;
    }),
    seconds: parseTimeIn("s", "--seconds", flags.seconds, { min: 1, max: 7 * 86_400 }),
    dataParent: dataFolder(context, flags),
    hasGrowth: hasGrowth(flags),
  };
}

function hasGrowth({ growth, trace }: ChooseFlags): boolean | undefined {
  if (growth === undefined) return trace === undefined ? undefined : false;
  if (oneOf("--growth", growth, ["on", "off"]) === "off") return false;
  if (trace === undefined) return true;
  throw new UsageError("--trace has one size of the data: leave --growth out");
}

/** The default without `--memory`, as that of the other commands. */
const CACHE_BYTES = 32 * 2 ** 20;

type AskedTraffic = Pick<Asked, "traffic" | "dataBytes" | "workload" | "notes">;

const STANDARD = { key: "16", data: "256MB" };

/** Defaults that depend on other flags, for the result. */
export function standardFlags(flags: ChooseFlags & { readonly memory?: string }) {
  const { trace, like, memory } = flags;
  const isMixed = KINDS.some((kind) => flags[kind] !== undefined) || like !== undefined;
  return {
    ...(memory === undefined && { cache: String(CACHE_BYTES) }),
    ...(trace === undefined && STANDARD),
    ...(trace === undefined && !isMixed && { reads: "50%", updates: "50%" }),
  };
}

function mixOf(flags: ChooseFlags): AskedTraffic {
  const { key, data } = { ...STANDARD, ...flags };
  const traffic = trafficOf({
    percent: percentOf(flags),
    ...(flags.like === undefined ? {} : { like: flags.like }),
    ...(flags.scanLength === undefined
      ? {}
      : { scanLength: parseCount("--scan-length", flags.scanLength, { min: 1 }) }),
    keyBytes: parseBytes("--key", key, { min: 8, max: 65_534 }),
    ...(flags.skew === undefined ? {} : { skew: skewOf(flags.skew) }),
  });
  const valueBytes = parseBytes("--value", flags.value, { min: 1, max: LOGGED_VALUE_BYTES_MAX });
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
function traceOf(flags: ChooseFlags, file: string, clients: number): AskedTraffic {
  const { like, scanLength, skew, key, data } = flags;
  const others = { ...percentOf(flags), like, "scan-length": scanLength, skew, key, data };
  const unused = Object.entries(others).find(([, value]) => value !== undefined);
  if (unused !== undefined) {
    throw new UsageError(`--trace has its own operations and records: leave --${unused[0]} out`);
  }
  const trace = readTrace(file);
  const { kinds, notes } = trace;
  const records = trace.keysToLoad(clients).length;
  const valueBytes = parseBytes("--value", flags.value, { min: 1, max: LOGGED_VALUE_BYTES_MAX });
  const dataBytes = trace.countValueBytes(valueBytes);
  const isWriting = kinds.some(
    (kind) => kind !== OperationKind.read && kind !== OperationKind.scan,
  );
  const text = `the operations of ${path.basename(file)}`;
  return {
    ...{ traffic: { properties: {}, isWriting, text }, dataBytes, notes },
    workload: { name: TRACE.name, valueBytes, properties: {}, records, trace: file },
  };
}

const KINDS = ["reads", "updates", "inserts", "scans", "deletes"] as const;

function percentOf(flags: ChooseFlags) {
  const given = KINDS.filter((kind) => flags[kind] !== undefined);
  return Object.fromEntries(given.map((kind) => [kind, shareOf(`--${kind}`, flags[kind]!)]));
}

function shareOf(flag: string, text: string): number {
  const share = parseNumber(flag, text.trim().replace(/\s*%$/, ""), { min: 0, max: 100 });
  if (share > 0 && share < 1 && !text.includes("%")) {
    throw new UsageError(`${flag} ${text} is less than one percent: write ${100 * share}%`);
  }
  return share;
}

function skewOf(text: string): number | "latest" {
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
function enginesOf(flags: ChooseFlags): ComparedEngine[] {
  const names = parseList("--engines", flags.engines).map((name) =>
    name.replace(/\s+(?=\w+=)/g, " "),
  );
  const variants = names.map(parseVariant);
  const engines = variants.map(({ engine }) => engine);
  for (const engine of engines) checkEngineFile(engine);
  const shared = parseSettings(flags.setting, [...new Set(engines)]);
  return variants.map(({ engine, settings }, i) => {
    const number = names.slice(0, i + 1).filter((each) => each === names[i]).length;
    const name = number === 1 ? names[i]! : `${names[i]}#${number}`;
    return { name, engine, settings: { ...shared.get(engine), ...settings } };
  });
}

export function titleOf({ traffic, dataBytes, workload }: Asked): string {
  const { valueBytes } = workload;
  return `${traffic.text}, ${formatBytes(dataBytes)} in values of ${formatBytes(valueBytes)}`;
}

/** Lists for the report what the reader set. */
export function configOf({ traffic, workload, run, dataBytes, bounds, wishes }: Asked) {
  const [bound] = bounds;
  // Its rows say how the clients ask.
  const { load, ...others } = run;
  const { offer: _, ...asked } = load;
  return {
    ...{ traffic: traffic.text, dataBytes, ...workloadConfig(workload), ...others, ...asked },
    ...(bound === undefined ? {} : { memoryBytes: bound.memoryBytes }),
    ...(wishes.length === 0 ? {} : { needs: wishes.map(({ text }) => text) }),
  };
}
