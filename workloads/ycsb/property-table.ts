// All properties of YCSB's client, measurements and core workload, and those that ringbench adds.
// Each has its default and its valid values or, if ringbench does not support it, the reason.

import {
  booleanProperty,
  choiceProperty,
  INT_MAX,
  integerProperty,
  numberProperty,
  type PropertySpec,
  refusedProperty,
  textProperty,
} from "../properties.ts";
import { ZERO_PADDING_MAX } from "./key.ts";

const CORE_WORKLOAD = "site.ycsb.workloads.CoreWorkload";
const TEXT_EXPORTER = "site.ycsb.measurements.exporter.TextMeasurementsExporter";
/** Lists the exporter classes of a Java package. Older versions of YCSB use com.yahoo.ycsb. */
const listExporterClasses = (javaPackage: string) =>
  ["Text", "JSON", "JSONArray"].map(
    (format) => `${javaPackage}.measurements.exporter.${format}MeasurementsExporter`,
  );
const HDR_HISTOGRAM_ONLY =
  "latencies are always recorded in an HdrHistogram; other measurement types are not supported";

const YCSB_PROPERTIES = {
  // Data in the store.
  workload: choiceProperty(
    CORE_WORKLOAD,
    CORE_WORKLOAD,
    "com.yahoo.ycsb.workloads.CoreWorkload",
    // go-ycsb's workload files use this name.
    "core",
  ),
  table: refusedProperty(
    "usertable",
    "a store holds a single table; use a separate folder for each store",
  ),
  recordcount: integerProperty("0"),
  insertstart: integerProperty("0"),
  insertcount: integerProperty(undefined, 1),
  fieldcount: integerProperty("10", 1, 65_536),
  fieldlength: integerProperty("100", 0, INT_MAX),
  minfieldlength: integerProperty("1", 0, INT_MAX),
  fieldlengthdistribution: choiceProperty(
    "constant",
    "constant",
    "uniform",
    "zipfian",
    "histogram",
  ),
  fieldlengthhistogram: textProperty("hist.txt"),
  fieldnameprefix: textProperty("field"),
  insertorder: textProperty("hashed"),
  zeropadding: integerProperty("1", 0, ZERO_PADDING_MAX),
  dataintegrity: booleanProperty("false"),
  // Operations.
  operationcount: integerProperty("0"),
  readproportion: numberProperty("0.95"),
  updateproportion: numberProperty("0.05"),
  insertproportion: numberProperty("0.0"),
  scanproportion: numberProperty("0.0"),
  readmodifywriteproportion: numberProperty("0.0"),
  requestdistribution: choiceProperty(
    "uniform",
    "uniform",
    "zipfian",
    "latest",
    "hotspot",
    "sequential",
    "exponential",
  ),
  hotspotdatafraction: numberProperty("0.2", 0, 1),
  hotspotopnfraction: numberProperty("0.8", 0, 1),
  "exponential.percentile": numberProperty("95", Number.MIN_VALUE, 100 - 1e-9),
  "exponential.frac": numberProperty("0.8571428571", Number.MIN_VALUE),
  minscanlength: integerProperty("1", 1, INT_MAX),
  maxscanlength: integerProperty("1000", 1, INT_MAX),
  scanlengthdistribution: choiceProperty("uniform", "uniform", "zipfian"),
  readallfields: booleanProperty("true"),
  readallfieldsbyname: booleanProperty("false"),
  writeallfields: booleanProperty("false"),
  core_workload_insertion_retry_limit: integerProperty("0", 0, INT_MAX),
  core_workload_insertion_retry_interval: integerProperty("3", 0, INT_MAX),
  core_workload_insertion_keep_going_on_error: booleanProperty("false"),
  // Clients and rate.
  threadcount: integerProperty("1", 1, 1_000_000),
  target: integerProperty("0", 0, INT_MAX),
  maxexecutiontime: integerProperty("0", 0, INT_MAX),
  "spin.sleep": booleanProperty("false"),
  dotransactions: refusedProperty(undefined, "use the load or run command to select the phase"),
  db: refusedProperty(undefined, "use --store, --engine or --cluster to select the store"),
  // Output.
  status: booleanProperty("false"),
  "status.interval": integerProperty("10", 1, 86_400),
  label: textProperty(""),
  exporter: choiceProperty(
    TEXT_EXPORTER,
    ...listExporterClasses("site.ycsb"),
    ...listExporterClasses("com.yahoo.ycsb"),
  ),
  exportfile: textProperty(undefined),
  // YCSB's workload template sets measurementtype=histogram, and YCSB still prints percentiles with
  // it, so that value is accepted too.
  measurementtype: refusedProperty(
    "hdrhistogram",
    HDR_HISTOGRAM_ONLY,
    "histogram",
    "hdrhistogram+histogram",
  ),
  "measurement.interval": choiceProperty("op", "op", "intended", "both"),
  "hdrhistogram.percentiles": textProperty("50,95,99"),
  "hdrhistogram.fileoutput": booleanProperty("false"),
  "hdrhistogram.output.path": textProperty(""),
  "measurement.histogram.verbose": refusedProperty("false", HDR_HISTOGRAM_ONLY),
  "histogram.buckets": refusedProperty("1000", HDR_HISTOGRAM_ONLY),
  "timeseries.granularity": refusedProperty("1000", HDR_HISTOGRAM_ONLY),
  "measurement.raw.output_file": refusedProperty("", HDR_HISTOGRAM_ONLY),
  "measurement.raw.no_summary": refusedProperty("false", HDR_HISTOGRAM_ONLY),
  "measurement.trackjvm": refusedProperty(
    "false",
    "there is no JVM; each store reports its own memory usage",
  ),
  reportlatencyforeacherror: refusedProperty(
    "false",
    "failed operations are counted by status, not timed",
  ),
  latencytrackederrors: refusedProperty("", "failed operations are counted by status, not timed"),

  // The consistency levels of the bindings for Cassandra and ScyllaDB. The store checks the names.
  "cassandra.readconsistencylevel": textProperty(),
  "cassandra.writeconsistencylevel": textProperty(),
  "scylla.readconsistencylevel": textProperty(),
  "scylla.writeconsistencylevel": textProperty(),
} satisfies Record<string, PropertySpec>;

/** Properties that only ringbench has. */
const RINGBENCH_PROPERTIES = {
  /** Seed of all random choices. */
  "ringbench.seed": integerProperty("1"),
  /** Exponent of the zipfian and latest distributions. A value of 1 or more implies `truezipf`. */
  "ringbench.zipfian.theta": numberProperty("0.99", Number.MIN_VALUE, 100),
  /** Whether zipfian and latest requests follow the true Zipf law over the existing keys. */
  "ringbench.truezipf": booleanProperty("false"),
  /**
   * Approximate compressed size as a fraction of the value's size. Default: YCSB's random bytes.
   */
  "ringbench.compressionratio": numberProperty(undefined, 0, 1),
  /** Whether a read-modify-write is retried if another client wrote the record after the read. */
  "ringbench.compareandset": booleanProperty("false"),
  /** Time to live of a record in seconds; 0 disables expiry. */
  "ringbench.expireseconds": integerProperty("0", 0, INT_MAX),
} satisfies Record<string, PropertySpec>;

export type PropertyName = keyof typeof YCSB_PROPERTIES | keyof typeof RINGBENCH_PROPERTIES;

export const PROPERTY_TABLE: Readonly<Record<PropertyName, PropertySpec>> = {
  ...YCSB_PROPERTIES,
  ...RINGBENCH_PROPERTIES,
};
