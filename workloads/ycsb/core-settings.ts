// The settings of YCSB's core workload and of its client, typed and validated together.

import { createPropertyValueError, mergeProperties, PropertyReader } from "../properties.ts";
import { OperationKind } from "../workload.ts";
import { PROPERTY_TABLE, type PropertyName } from "./property-table.ts";

export interface ResolvedProperties {
  readonly core: CoreSettings;
  readonly client: ClientProperties;
  readonly levels: YcsbLevels;
  /** All properties with their effective values, including defaults. */
  readonly inForce: Readonly<Record<string, string>>;
  /** One-line warnings about YCSB behaviour that may surprise the user. */
  readonly warnings: readonly string[];
}

/** The consistency levels that the properties ask for. */
export type YcsbLevels = Readonly<Partial<Record<"read" | "write", string | undefined>>>;

export interface CoreSettings {
  readonly recordCount: number;
  /** Number of operations; 0 means until a time limit. */
  readonly operationCount: number;
  /** The first key number of the load phase. `insertCount` is the number of keys, at least 1. */
  readonly insertStart: number;
  readonly insertCount: number;
  readonly fieldCount: number;
  /** Bytes of a field; the maximum if `fieldLengthDistribution` is uniform or zipfian. */
  readonly fieldLengthBytes: number;
  readonly fieldLengthMinBytes: number;
  readonly fieldLengthDistribution: "constant" | "uniform" | "zipfian" | "histogram";
  /** The histogram file, if `fieldLengthDistribution` is histogram. */
  readonly fieldLengthHistogramFile: string | undefined;
  readonly fieldNamePrefix: string;
  readonly hashedInserts: boolean;
  readonly zeroPadding: number;
  readonly dataIntegrity: boolean;
  /** The weights of the operation kinds, in YCSB's order. At least one is above 0. */
  readonly proportions: readonly { readonly value: OperationKind; readonly weight: number }[];
  readonly insertProportion: number;
  readonly requestDistribution: RequestDistribution;
  readonly hotspotDataFraction: number;
  readonly hotspotOperationFraction: number;
  readonly exponentialPercentile: number;
  readonly exponentialFraction: number;
  readonly scanLengthMin: number;
  readonly scanLengthMax: number;
  readonly scanLengthDistribution: "uniform" | "zipfian";
  readonly readAllFields: boolean;
  readonly writeAllFields: boolean;
  readonly seed: number;
  /** The exponent of the zipfian and latest distributions. */
  readonly theta: number;
  /** Whether to use the exact Zipf distribution instead of YCSB's approximation. */
  readonly trueZipf: boolean;
  /** If undefined, values are YCSB's own random bytes. */
  readonly compressionRatio: number | undefined;
}

type RequestDistribution =
  "uniform" | "zipfian" | "latest" | "hotspot" | "sequential" | "exponential";

export interface ClientProperties {
  /** Number of logical clients, at least 1, not yet limited to the number of operations. */
  readonly threadCount: number;
  /** Operations per second over all clients; 0 means without a limit. */
  readonly targetOpsPerSec: number;
  /** Time limit in seconds; 0 means none. */
  readonly maxExecutionTimeSec: number;
  /** Whether to wait for the next operation by spinning instead of sleeping. */
  readonly spinSleep: boolean;
  /** Whether to print a status line every `statusIntervalSec`. */
  readonly status: boolean;
  /** Seconds between status lines, at least 1. */
  readonly statusIntervalSec: number;
  /** Prefix of status lines; "" for none. */
  readonly label: string;
  readonly exporter: "text" | "json" | "json-array";
  /** The output file for the measurements; undefined for standard output. */
  readonly exportFile: string | undefined;
  /**
   * Where latency is measured from: the actual send time (`op`), the intended send time, or both.
   */
  readonly measurementInterval: "op" | "intended" | "both";
  /** Percentiles to print in the given order, each above 0 and up to 100. */
  readonly percentiles: readonly number[];
  /** Whether to write an interval log per operation, `<output path><operation>.hdr`. */
  readonly histogramFileOutput: boolean;
  readonly histogramOutputPath: string;
  /** Number of retries for a failed insert of the load phase. */
  readonly insertRetryLimit: number;
  /** Mean seconds before a retry; YCSB draws each pause from 0.8 to 1.2 times this. */
  readonly insertRetryIntervalSec: number;
  /** Whether the load continues after an insert failed all retries. */
  readonly insertKeepGoing: boolean;
}

/** YCSB's replacement for a recordcount of 0. */
const RECORD_COUNT_UNSET = 2 ** 31 - 1;

/**
 * The maximum record size in bytes: far above any engine's limit, and far below the maximum array
 * length.
 */
const RECORD_BYTES_MAX = 2 ** 30;

/** The kinds in YCSB's order, each with the property that gives its weight. */
const PROPORTIONS: readonly (readonly [PropertyName, OperationKind])[] = [
  ["readproportion", OperationKind.read],
  ["updateproportion", OperationKind.update],
  ["insertproportion", OperationKind.insert],
  ["scanproportion", OperationKind.scan],
  ["readmodifywriteproportion", OperationKind.readModifyWrite],
];

/**
 * Merges the texts of property files and "name=value" overrides, later ones winning, and validates
 * them. No property is ignored.
 *
 * Throws WorkloadError: WORKLOAD_PROPERTY_SYNTAX, _UNKNOWN, _REFUSED or _VALUE.
 */
export function resolveProperties(
  texts: readonly string[],
  overrides: readonly string[] = [],
): ResolvedProperties {
  const reader = new PropertyReader(mergeProperties(texts, overrides), PROPERTY_TABLE);
  const core = readCoreSettings(reader);
  const inForce = reader.getEffectiveValues();
  inForce.recordcount = String(core.recordCount);
  inForce.insertcount = String(core.insertCount);
  const readLevel = (side: "read" | "write") => {
    const name = `${side}consistencylevel` as const;
    return (reader.text(`cassandra.${name}`) ?? reader.text(`scylla.${name}`))?.toUpperCase();
  };
  const levels = { read: readLevel("read"), write: readLevel("write") };
  const client = readClientProperties(reader);
  return { core, client, levels, inForce, warnings: collectWarnings(reader) };
}

function readCoreSettings(reader: PropertyReader<PropertyName>): CoreSettings {
  return {
    ...readRange(reader),
    ...readFields(reader),
    ...readMix(reader),
    ...readRequests(reader),
    operationCount: reader.number("operationcount"),
    hashedInserts: reader.text("insertorder") === "hashed",
    zeroPadding: reader.number("zeropadding"),
    readAllFields: reader.boolean("readallfields"),
    writeAllFields: reader.boolean("writeallfields"),
    seed: reader.number("ringbench.seed"),
  };
}

function readRange(reader: PropertyReader<PropertyName>) {
  const recordCount = reader.number("recordcount") || RECORD_COUNT_UNSET;
  const insertStart = reader.number("insertstart");
  const insertCount = reader.has("insertcount")
    ? reader.number("insertcount")
    : recordCount - insertStart;
  if (insertStart >= recordCount) {
    throw createPropertyValueError(
      "insertstart",
      String(insertStart),
      `must be less than recordcount (${recordCount})`,
    );
  }
  if (insertStart + insertCount > recordCount) {
    const problem = `plus insertstart (${insertStart}) exceeds recordcount (${recordCount})`;
    throw createPropertyValueError("insertcount", String(insertCount), problem);
  }
  return { recordCount, insertStart, insertCount };
}

function readFields(reader: PropertyReader<PropertyName>) {
  const fieldCount = reader.number("fieldcount");
  const fieldLengthBytes = reader.number("fieldlength");
  const fieldLengthMinBytes = reader.number("minfieldlength");
  const distribution = reader.text(
    "fieldlengthdistribution",
  ) as CoreSettings["fieldLengthDistribution"];
  const ranged = distribution === "uniform" || distribution === "zipfian";
  if (ranged && fieldLengthMinBytes > fieldLengthBytes) {
    const problem = `must not exceed fieldlength (${fieldLengthBytes})`;
    throw createPropertyValueError("minfieldlength", String(fieldLengthMinBytes), problem);
  }
  if (fieldCount * fieldLengthBytes > RECORD_BYTES_MAX) {
    const problem =
      `times fieldcount (${fieldCount}) exceeds the limit ` + `of ${RECORD_BYTES_MAX} bytes`;
    throw createPropertyValueError("fieldlength", String(fieldLengthBytes), problem);
  }
  const dataIntegrity = reader.boolean("dataintegrity");
  if (dataIntegrity && distribution !== "constant") {
    const problem = "requires fieldlengthdistribution=constant";
    throw createPropertyValueError("dataintegrity", "true", problem);
  }
  const compressionRatio = reader.number("ringbench.compressionratio");
  if (dataIntegrity && !Number.isNaN(compressionRatio)) {
    const problem =
      "cannot be used with dataintegrity=true, which determines every byte of a value";
    throw createPropertyValueError("ringbench.compressionratio", String(compressionRatio), problem);
  }
  return {
    fieldCount,
    fieldLengthBytes,
    fieldLengthMinBytes,
    fieldLengthDistribution: distribution,
    fieldLengthHistogramFile:
      distribution === "histogram" ? reader.text("fieldlengthhistogram") : undefined,
    fieldNamePrefix: reader.text("fieldnameprefix")!,
    dataIntegrity,
    compressionRatio: Number.isNaN(compressionRatio) ? undefined : compressionRatio,
  };
}

function readMix(reader: PropertyReader<PropertyName>) {
  const proportions = PROPORTIONS.map(([name, value]) => ({ value, weight: reader.number(name) }));
  if (!proportions.some(({ weight }) => weight > 0)) {
    throw createPropertyValueError(
      "readproportion",
      reader.text("readproportion")!,
      "and all other proportions sum to 0; at least one must be greater than 0",
    );
  }
  const scanLengthMin = reader.number("minscanlength");
  const scanLengthMax = reader.number("maxscanlength");
  if (scanLengthMin > scanLengthMax) {
    const problem = `must not exceed maxscanlength (${scanLengthMax})`;
    throw createPropertyValueError("minscanlength", String(scanLengthMin), problem);
  }
  return {
    proportions,
    insertProportion: reader.number("insertproportion"),
    scanLengthMin,
    scanLengthMax,
    scanLengthDistribution: reader.text("scanlengthdistribution") as "uniform" | "zipfian",
  };
}

function readRequests(reader: PropertyReader<PropertyName>) {
  const requestDistribution = reader.text("requestdistribution") as RequestDistribution;
  const skewed = requestDistribution === "zipfian" || requestDistribution === "latest";
  for (const name of ["ringbench.zipfian.theta", "ringbench.truezipf"] as const) {
    if (skewed || reader.isDefault(name)) continue;
    const problem = `has no effect with requestdistribution=${requestDistribution}`;
    throw createPropertyValueError(name, reader.text(name)!, problem);
  }
  const theta = reader.number("ringbench.zipfian.theta");
  return {
    requestDistribution,
    theta,
    trueZipf: reader.boolean("ringbench.truezipf") || theta >= 1,
    hotspotDataFraction: reader.number("hotspotdatafraction"),
    hotspotOperationFraction: reader.number("hotspotopnfraction"),
    exponentialPercentile: reader.number("exponential.percentile"),
    exponentialFraction: reader.number("exponential.frac"),
  };
}

function collectWarnings(reader: PropertyReader<PropertyName>): string[] {
  const warnings: string[] = [];
  if (reader.number("recordcount") === 0) {
    warnings.push(`recordcount is not set; using YCSB's default of ${RECORD_COUNT_UNSET} records`);
  }
  const set = PROPORTIONS.filter(([name]) => reader.has(name));
  for (const name of ["readproportion", "updateproportion"] as const) {
    if (set.length === 0 || reader.has(name)) continue;
    warnings.push(
      `${name} is not set, but other proportions are; as in YCSB, it defaults to ` +
        `${reader.text(name)}`,
    );
  }
  if (!reader.isDefault("measurementtype")) {
    const given = `measurementtype=${reader.text("measurementtype")}`;
    warnings.push(`${given}: printing HdrHistogram percentiles instead of 1 ms buckets`);
  }
  const order = reader.text("insertorder")!;
  if (order !== "hashed" && order !== "ordered") {
    warnings.push(
      `insertorder=${order} is neither hashed nor ordered; treating it as ordered, as YCSB does`,
    );
  }
  if (reader.number("ringbench.zipfian.theta") >= 1 && !reader.boolean("ringbench.truezipf")) {
    warnings.push(
      "YCSB's zipfian generator requires theta < 1; using the exact Zipf distribution instead",
    );
  }
  return warnings;
}

/** Throws WORKLOAD_PROPERTY_VALUE for an invalid list of percentiles. */
function readClientProperties(reader: PropertyReader<PropertyName>): ClientProperties {
  const exporter = reader.text("exporter")!;
  const exportFile = reader.text("exportfile");
  return {
    threadCount: reader.number("threadcount"),
    targetOpsPerSec: reader.number("target"),
    maxExecutionTimeSec: reader.number("maxexecutiontime"),
    spinSleep: reader.boolean("spin.sleep"),
    status: reader.boolean("status"),
    statusIntervalSec: reader.number("status.interval"),
    label: reader.text("label")!,
    exporter: /JSONArray/.test(exporter) ? "json-array" : /JSON/.test(exporter) ? "json" : "text",
    exportFile: exportFile === "" ? undefined : exportFile,
    measurementInterval: reader.text("measurement.interval") as "op" | "intended" | "both",
    percentiles: parsePercentiles(reader),
    histogramFileOutput: reader.boolean("hdrhistogram.fileoutput"),
    histogramOutputPath: reader.text("hdrhistogram.output.path")!,
    insertRetryLimit: reader.number("core_workload_insertion_retry_limit"),
    insertRetryIntervalSec: reader.number("core_workload_insertion_retry_interval"),
    insertKeepGoing: reader.boolean("core_workload_insertion_keep_going_on_error"),
  };
}

function parsePercentiles(reader: PropertyReader<PropertyName>): number[] {
  const text = reader.text("hdrhistogram.percentiles")!;
  return text.split(",").map((part) => {
    const percentile = part.trim() === "" ? Number.NaN : Number(part);
    if (percentile > 0 && percentile <= 100) return percentile;
    throw createPropertyValueError(
      "hdrhistogram.percentiles",
      text,
      "must be a list of numbers greater than 0 and at most 100",
    );
  });
}
