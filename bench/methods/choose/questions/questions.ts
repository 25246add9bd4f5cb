// Converts the spec of `choose` into questions. A question is one description of the user's traffic
// together with how to measure it; a spec with lists yields one question per combination.

import path from "node:path";
import { removeDriverVersion } from "../../../../engines/drivers/catalog.ts";
import { LOGGED_VALUE_BYTES_MAX } from "../../../../engines/storage/record.ts";
import { LEFT_OUT_SHARE_MAX } from "../../../../reports/analysis/left-out.ts";
import { formatProperties } from "../../../../reports/analysis/properties.ts";
import { formatBytes } from "../../../../reports/format.ts";
import { listAccessConditions } from "../../../../reports/stored/conditions.ts";
import { namePipedTrace } from "../../../../reports/text/names/trace-name.ts";
import { DEFAULT_COMPRESSION_RATIO } from "../../../../workloads/buffers.ts";
import { hasValueSizes } from "../../../../workloads/catalogue.ts";
import { FEED } from "../../../../workloads/patterns/mix.ts";
import { TRACE } from "../../../../workloads/patterns/trace.ts";
import type { OperationKind } from "../../../../workloads/workload.ts";
import { SettingsValidator } from "../../../plan/settings-validator.ts";
import { PROBING_PASSES } from "../../../plan/trace-passes.ts";
import { CACHE_MEMORY_FRACTION } from "../../../run/memory-limits.ts";
import { combineFlags } from "../../../spec/combine-lists.ts";
import { listDurabilities } from "../../../spec/default-durability.ts";
import { parseSettings } from "../../../spec/engine-list.ts";
import type { StoreAddressFlags } from "../../../spec/external-stores.ts";
import { getStoreAddressFlags } from "../../../spec/external-stores.ts";
import type { Spec } from "../../../spec/fields.ts";
import { parseBytes, parseTimeIn } from "../../../spec/numbers.ts";
import { TRAFFIC_KINDS, type Traffic } from "../../../spec/traffic.ts";
import {
  DEFAULT_KEY_BYTES,
  explainBareOnes,
  findTrafficFlag,
  hasShares,
  isTrafficList,
  parseData,
  readTraffic,
} from "../../../spec/traffic-fields.ts";
import {
  applyValueSize,
  computeMeanBytes,
  isSizeRange,
  parseValueFlag,
  SIZE_RANGE_PROBLEM,
  type ValueSize,
} from "../../../spec/value-size.ts";
import {
  mergeSizes,
  omitFileSizes,
  parseWorkloadFlag,
  type WorkloadSource,
} from "../../../spec/workload-source.ts";
import { planDraw, readModelSize } from "../../../system/input/trace-source.ts";
import { parseChoice, parseList, UsageError } from "../../../system/usage.ts";
import { parseRequirements } from "../choice/requirements.ts";
import type { ScratchRisk } from "../choice/scratch.ts";
import { describeWorkloadConfig, readTrialSettings, type SharedSettings } from "./config.ts";
import { type ComparedEngine, listComparedEngines } from "./experiment.ts";
import { type SizedQuestion, scaleQuestion } from "./limits.ts";
import { CHOOSE_FIELDS, type ChooseSpec } from "./spec.ts";
import {
  checkAccess,
  createSample,
  hasWrites,
  measureLoad,
  selectWorkload,
  toRepeatable,
  warnOfUnusedAccess,
} from "./workload.ts";

/** Fields that apply to all questions, and are not expanded even if they contain commas. */
const UNEXPANDED_FIELDS: ReadonlySet<string> = new Set([
  "engines",
  "setting",
  "memory",
  "need",
  "trace",
  "seconds",
  "deadline",
  "seed",
  "profiles",
  "scaleTo",
  "growth",
]);

/** The fields that distinguish a question from the others, with their values as specified. */
type Factors = Readonly<Record<string, string>>;

export interface Question extends QuestionSettings {
  readonly factors: Factors;
  /** Warnings about values that can be read in two ways. */
  readonly ambiguities: readonly string[];
}

/** Returns one question per combination of the listed field values. Throws UsageError. */
export function listQuestions(given: Spec, dataParent: string): Question[] {
  const complete = CHOOSE_FIELDS.withDefaults<ChooseSpec>(given);
  const validator = new SettingsValidator(dataParent);
  return combineFlags(complete, isList).map(({ flags: spec, differing: factors }) => {
    const source = readSource(spec);
    // The sizes of a YCSB file replace only the defaults.
    const sizes = source?.kind === "ycsb" ? mergeSizes([source], given) : {};
    const settings = readQuestion({ ...spec, ...sizes }, source, { dataParent, validator });
    const limits = settings.requirements.flatMap(({ warning }) => warning ?? []);
    const unused = source?.kind === "code" ? [] : warnOfUnusedAccess(settings.workload);
    const ambiguities = [...explainBareOnes(spec), ...limits, ...unused];
    const question = { ...settings, factors, ambiguities };
    checkTryOptions(spec, question);
    checkRateOptions(spec, question);
    checkAccess(question, source);
    const { scaleTo } = spec;
    return scaleTo === undefined
      ? question
      : scaleQuestion(question, parseBytes("--scale-to", scaleTo, { min: 1 }));
  });
}

/** Resolves `--workload`, and rejects the flags that describe the traffic in another way. */
function readSource(spec: ChooseSpec): WorkloadSource | undefined {
  const { workload, property, trace } = spec;
  if (workload === undefined) {
    if (property.length === 0) return undefined;
    throw new UsageError("--property requires --workload, such as --workload mix");
  }
  const unused = findTrafficFlag(spec) ?? (trace && "trace");
  if (unused === undefined) return parseWorkloadFlag(workload, property);
  throw new UsageError(`--workload defines the operations and keys; remove --${unused}`);
}

/** Throws UsageError if the spec combines `--try` with options that it does not support. */
function checkTryOptions(spec: ChooseSpec, { servers, bounds }: QuestionSettings): void {
  if (spec.try === undefined) {
    if (spec.profiles !== undefined) throw new UsageError("--profiles requires --try");
    return;
  }
  if (servers.length > 0)
    throw new UsageError("--try is not supported for external databases; remove --store");
  if (bounds.length > 1) throw new UsageError("--try supports only one --memory value");
  if (spec.growth === "on")
    throw new UsageError("--try measures only one data size; remove --growth");
}

/** Returns the rate of `--rate`, or undefined for a closed loop. */
export function getFixedRate({ run: { load } }: QuestionSettings): number | undefined {
  return load.offer.kind === "open" ? load.offer.ratePerSec : undefined;
}

/** Throws UsageError if the spec combines `--rate` with options that it does not support. */
function checkRateOptions(spec: ChooseSpec, { run, requirements }: QuestionSettings): void {
  if (run.load.offer.kind === "closed") {
    if (spec.arrivals === "poisson") throw new UsageError("--arrivals requires --rate");
    return;
  }
  if (spec.try)
    throw new UsageError(
      "--try ranks profiles by throughput, which --rate fixes; tune without --rate, and then " +
        "compare the saved settings with `choose FILE --rate`",
    );
  for (const { text, metric } of requirements) {
    if (metric.kind === "rate")
      throw new UsageError(`--rate fixes the throughput; remove "${text}" from --need`);
    if (metric.name !== "cpuNs") continue;
    throw new UsageError(
      "with --rate, the load generator spins in the engine's process, so the engine's own " +
        `processor time is unknown; remove "${text}" from --need`,
    );
  }
}

function isList(name: string, text: string): boolean {
  return name === "skew" ? isTrafficList(name, text) : !UNEXPANDED_FIELDS.has(name);
}

export interface QuestionSettings extends SizedQuestion {
  readonly traffic: Traffic;
  /** Notes on how a trace or another file was interpreted. */
  readonly notes: readonly string[];
  /** The share of a trace's data commands that is not replayed, if it rules out an answer. */
  readonly leftOutShare?: number;
  /** The mean size of the loaded values, if the workload determines it. */
  readonly meanValueBytes?: number;
  /** Compressed size / original size of the values, whether it was given or is the default. */
  readonly compressionRatio: number;
  readonly run: SharedSettings;
  readonly validator: SettingsValidator;
  readonly engines: readonly ComparedEngine[];
  readonly servers: readonly StoreAddressFlags[];
  readonly seconds: number;
  readonly scratchRisk: ScratchRisk;
  /** Whether to also measure a smaller store. If undefined, it depends on the data size. */
  readonly hasGrowth: boolean | undefined;
}

function readQuestion(
  spec: ChooseSpec,
  source: WorkloadSource | undefined,
  { dataParent, validator }: Pick<QuestionSettings, "dataParent" | "validator">,
): QuestionSettings {
  const [store] = spec.store;
  const trace = source?.trace ?? spec.trace;
  const part = CHOOSE_FIELDS.readSettings(
    { ...spec, store },
    { workload: { name: trace === undefined ? "mix" : TRACE.name } },
    // Every setting that applies to an external store also applies to engines.
    store === undefined ? "engine" : "store",
  );
  const given = spec.cache === undefined ? undefined : part.cache[0];
  const [first, ...others] = part.memory ?? [];
  const memory = first === undefined ? [] : [first, ...others.toSorted((a, b) => b - a)];
  const bounds = memory.map((memoryBytes) => {
    return { memoryBytes, cacheBytes: given ?? Math.floor(memoryBytes * CACHE_MEMORY_FRACTION) };
  });
  const { workload: settings, ...trialSettings } = readTrialSettings(part);
  const size = readValueSize(spec, trace === undefined ? (source?.name ?? "mix") : TRACE.name);
  const valueBytes = computeMeanBytes(size);
  const baseWorkload = { ...settings, valueBytes };
  const { clients } = trialSettings.load;
  const { dataBytes, workload, ...described } =
    trace !== undefined
      ? readTraceTraffic(spec, trace, { clients, valueBytes }, validator)
      : source === undefined
        ? readMix(spec, valueBytes)
        : readWorkload(spec, source, baseWorkload, clients);
  if (
    (trialSettings.load.cores ?? 1) > 1 &&
    Number(workload.properties.deleteproportion ?? 0) > 0
  ) {
    throw new UsageError(
      "--deletes is not supported with several threads, which would " +
        "delete the same records; remove --cores",
    );
  }
  const { need = "none" } = spec;
  const requirements = need === "none" ? [] : parseRequirements(need);
  if ("error" in requirements) throw new UsageError(`--need: ${requirements.error}`);
  return {
    ...described,
    workload: { ...baseWorkload, ...workload, ...applyValueSize(size, workload.properties) },
    dataBytes,
    bounds,
    requirements,
    scratchRisk: spec.allowScratch ? "accepted" : "declined",
    compressionRatio: baseWorkload.compressionRatio ?? DEFAULT_COMPRESSION_RATIO,
    run: {
      durability: listDurabilities(part, "engine")[0]!,
      ...trialSettings,
      seed: part.seed,
      cacheBytes: bounds[0]?.cacheBytes ?? given ?? CACHE_BYTES,
    },
    servers: spec.store.map((address) => ({ ...getStoreAddressFlags(part), store: address })),
    engines: readEngines(spec).map((engine) => {
      const exceedsMemory = bounds.some(({ memoryBytes }) => memoryBytes < dataBytes);
      return exceedsMemory ? withoutReadAhead(engine) : engine;
    }),
    seconds: parseTimeIn("s", "--seconds", spec.seconds, { min: 1, max: 7 * 86_400 }),
    dataParent,
    validator,
    hasGrowth: hasGrowth(spec, trace),
  };
}

function readValueSize({ value }: ChooseSpec, workload: string): ValueSize {
  const size = parseValueFlag(value, { min: 1, max: LOGGED_VALUE_BYTES_MAX });
  if (!isSizeRange(size) || hasValueSizes(workload)) return size;
  throw new UsageError(`--value: ${SIZE_RANGE_PROBLEM}`);
}

function hasGrowth({ growth }: ChooseSpec, trace: string | undefined): boolean | undefined {
  if (growth === undefined) return trace === undefined ? undefined : false;
  if (parseChoice("--growth", growth, ["on", "off"]) === "off") return false;
  if (trace === undefined) return true;
  throw new UsageError("a trace has a fixed data size; remove --growth");
}

/** The default cache size without `--memory`, the same as in the other commands. */
const CACHE_BYTES = 32 * 2 ** 20;

type TrafficSettings = Pick<
  QuestionSettings,
  "traffic" | "dataBytes" | "workload" | "notes" | "meanValueBytes" | "leftOutShare"
>;

const DEFAULT_SIZES = { key: String(DEFAULT_KEY_BYTES), data: "256MB" };

/** Returns the defaults that depend on other fields, to be recorded in the result. */
export function deriveDefaults(spec: ChooseSpec) {
  const { trace, like, memory, workload, property } = spec;
  const cache = memory === undefined && { cache: String(CACHE_BYTES) };
  if (workload !== undefined) {
    const sources = parseList("--workload", workload).map((x) => parseWorkloadFlag(x, property));
    const hasOwnSize = sources.some(({ trace, sizes }) => (trace ?? sizes.records) !== undefined);
    return {
      ...cache,
      ...(!hasOwnSize && { data: DEFAULT_SIZES.data }),
      ...omitFileSizes(sources),
    };
  }
  const hasExplicitMix = hasShares(spec) || like !== undefined;
  return {
    ...cache,
    ...(trace === undefined && DEFAULT_SIZES),
    ...(trace === undefined && !hasExplicitMix && { reads: "50%", updates: "50%" }),
  };
}

function readMix(spec: ChooseSpec, valueBytes: number): TrafficSettings {
  const traffic = readTraffic(spec);
  const recordBytes = valueBytes + Number(traffic.properties.keysize);
  const dataBytes = parseData(spec.data ?? DEFAULT_SIZES.data, recordBytes);
  const records = Math.round(dataBytes / recordBytes);
  const { properties } = traffic;
  const workload = { name: "mix", valueBytes, properties, records };
  return { traffic, dataBytes, workload, notes: [] };
}

function describeSource({ given, name, properties }: WorkloadSource): string {
  const isPlainFeed = name === FEED.name && Object.keys(properties).length === 0;
  return isPlainFeed
    ? "80 % scans of a user's newest ten, 20 % inserts"
    : `the operations of ${given}`;
}

/** The size of a workload file is provisional until `fitToWorkloadFile` has run its load. */
function readWorkload(
  spec: ChooseSpec,
  source: WorkloadSource,
  baseWorkload: QuestionSettings["workload"],
  clients: number,
): TrafficSettings {
  const { given, kind, sizes, warnings } = source;
  const recordBytes = baseWorkload.valueBytes + Number(DEFAULT_SIZES.key);
  const ownRecords = spec.data === undefined ? Number(sizes.records) : 0;
  // Half a record is rounded up to one.
  const dataBytes = parseData(spec.data ?? DEFAULT_SIZES.data, ownRecords ? 0 : recordBytes / 2);
  const records = ownRecords || Math.round(dataBytes / recordBytes);
  const workload = { ...baseWorkload, ...selectWorkload(source), records };
  const traffic = { properties: {}, isWriting: true, text: describeSource(source) };
  if (kind === "code") return { traffic, dataBytes, workload, notes: [] };
  const sample = createSample(workload, clients);
  const isWriting = hasWrites(sample.kinds);
  const load = measureLoad(sample);
  const fitted = ownRecords || Math.max(1, Math.round((records * dataBytes) / load.dataBytes));
  const unused = `${given}: choose ignores operationcount and maxexecutiontime; see --seconds`;
  return {
    traffic: { ...traffic, isWriting },
    dataBytes: ownRecords ? load.dataBytes : dataBytes,
    meanValueBytes: load.meanValueBytes,
    workload: { ...workload, records: fitted },
    notes: [...warnings, ...((sizes.operations ?? sizes.time) === undefined ? [] : [unused])],
  };
}

const TOO_PARTIAL =
  `trace: over ${100 * LEFT_OUT_SHARE_MAX} % of the data commands are left out, so no engine can ` +
  "be recommended; to decide on the rest alone, remove those commands from the file";

/** Reads the traffic from a trace file, which determines the operations, keys and sizes. */
function readTraceTraffic(
  spec: ChooseSpec,
  file: string,
  { clients, valueBytes }: { readonly clients: number; readonly valueBytes: number },
  { traces }: SettingsValidator,
): TrafficSettings {
  const unused = findTrafficFlag(spec) ?? (spec.data && "data") ?? (spec.property[0] && "property");
  if (unused !== undefined) {
    const subject = spec.trace === undefined ? `the trace ${file}` : "--trace";
    throw new UsageError(`${subject} defines the operations and records; remove --${unused}`);
  }
  const model = readModelSize(file);
  const draw = model && planDraw(file, 0, model.records);
  const trace = toRepeatable(traces.open(file, draw), file);
  const { kinds, notes, leftOutShare } = trace;
  const records = trace.listKeysToLoad(clients, true).length;
  const dataBytes = trace.countValueBytes(valueBytes);
  const isTooPartial = leftOutShare > LEFT_OUT_SHARE_MAX;
  const isWriting = hasWrites([...new Set(kinds)] as OperationKind[]);
  const text = `the operations of ${namePipedTrace(file) ?? path.basename(file)}`;
  return {
    traffic: { properties: {}, isWriting, text },
    dataBytes,
    meanValueBytes: trace.computeMeanValueBytes(valueBytes),
    notes: [...notes, ...(isTooPartial ? [TOO_PARTIAL] : [])],
    ...(isTooPartial && { leftOutShare }),
    workload: {
      name: TRACE.name,
      valueBytes,
      properties: {},
      records,
      trace: file,
      passOperations: PROBING_PASSES.passOperations,
      ...(draw && { draw }),
    },
  };
}

/**
 * Disables read-ahead, as LMDB recommends for data larger than memory: otherwise each page read
 * would pull in megabytes and evict other pages.
 */
function withoutReadAhead(engine: ComparedEngine): ComparedEngine {
  if (!["lmdb", "lmdb-native"].includes(removeDriverVersion(engine.engine))) return engine;
  return { ...engine, settings: { readAhead: false, ...engine.settings } };
}

/** Parses `--engines`. An engine may be listed twice, to show the noise level of this machine. */
function readEngines(spec: ChooseSpec): ComparedEngine[] {
  const names = parseList("--engines", spec.engines).map((name) =>
    name.replace(/\s+(?=\w+=)/g, " "),
  );
  const engines = listComparedEngines(names);
  const shared = parseSettings(spec.setting, [...new Set(engines.map(({ engine }) => engine))]);
  return engines.map((each) => {
    return { ...each, settings: { ...shared.get(each.engine), ...each.settings } };
  });
}

export function formatTitle(question: QuestionSettings): string {
  const {
    traffic,
    dataBytes,
    workload,
    meanValueBytes: valueBytes = workload.valueBytes,
  } = question;
  const data = `${formatBytes(dataBytes)} in values of ${formatBytes(valueBytes)}`;
  const { keysize = DEFAULT_SIZES.key, scanlength, ...others } = pickChangedProperties(question);
  // A workload's `keysize` may be a distribution.
  const keys = Number.isNaN(Number(keysize)) ? keysize : formatBytes(Number(keysize));
  const properties = [
    keysize !== DEFAULT_SIZES.key && `keys of ${keys}`,
    scanlength && `scans of ${scanlength}`,
    formatProperties({ properties: others }),
  ];
  return [traffic.text, data, ...properties, ...listAccessConditions(workload.conditions)]
    .filter(Boolean)
    .join(", ");
}

/** Leaves out the properties that every mix has, and that the text of its traffic describes. */
export function pickChangedProperties({ traffic, workload }: QuestionSettings) {
  const changed = Object.entries(workload.properties).filter(([name, value]) => {
    if (!Object.hasOwn(traffic.properties, name)) return true;
    if (name === "keysize") return value !== DEFAULT_SIZES.key;
    return !TRAFFIC_KINDS.some(({ property }) => property === name);
  });
  return Object.fromEntries(changed);
}

/** Returns the user's settings, for display in the report. */
export function describeConfig({
  traffic,
  workload,
  run,
  dataBytes,
  bounds,
  requirements,
}: QuestionSettings) {
  const [bound] = bounds;
  // The text of a mix already describes its properties.
  const hasOwnProperties = Object.keys(workload.properties).some((x) => !(x in traffic.properties));
  // The load model is omitted because the rows already record it.
  const { load, part: __, ...others } = run;
  const { offer: _, ...loadSettings } = load;
  return {
    traffic: traffic.text,
    dataBytes,
    ...describeWorkloadConfig(workload),
    ...(hasOwnProperties && { properties: workload.properties }),
    ...others,
    ...loadSettings,
    ...(bound === undefined ? {} : { memoryBytes: bound.memoryBytes }),
    ...(requirements.length === 0 ? {} : { needs: requirements.map(({ text }) => text) }),
  };
}
