// Turns the measurements into the tables of the report. A cell has the median of the runs, and
// their range. A ratio is computed within each run.

import type { Table } from "../../reports/text/layout/table.ts";
import {
  type Measurement,
  type MeasurementName,
  OTHER_STORES,
  type TrialMeasurement,
} from "./results.ts";

export interface ReportData {
  /** The names of the checkouts; the last one is the base of the ratios. */
  readonly checkouts: readonly string[];
  readonly runs: number;
  readonly measurements: readonly TrialMeasurement[];
}

type Metric = (measurement: TrialMeasurement, data: ReportData) => number | undefined;
/** A row or a column. A duration is a lower bound if its phase was cut. */
type Line = readonly [title: string, name: MeasurementName, metric: Metric];

const getSeconds: Metric = ({ seconds }) => seconds;
const getP99Ms: Metric = ({ p99Ms }) => p99Ms;
const getP99Multiple: Metric = ({ p99Ms, healthyP99Ms }) => p99Ms && p99Ms / healthyP99Ms!;
const getMibPerSecond: Metric = ({ copiedBytes, seconds }) => copiedBytes! / 2 ** 20 / seconds;
const getRate: Metric = (measurement) => countSuccesses(measurement) / measurement.seconds;
const getCpuUs: Metric = (measurement) =>
  (1e6 * measurement.serverCpuSeconds!) / countSuccesses(measurement);

const MOVING_LINES: readonly Line[] = [
  ["healthy p99, ms", "healthy", getP99Ms],
  ["join: p99, as a multiple of the healthy p99", "join", getP99Multiple],
  ["join: MiB/s", "join", getMibPerSecond],
  ["join: seconds", "join", getSeconds],
  ["rebuild of the index: p99, as a multiple", "index", getP99Multiple],
  ["rebuild of the index: seconds", "index", getSeconds],
  ["lost disk: p99, as a multiple", "disk", getP99Multiple],
  ["lost disk: MiB/s", "disk", getMibPerSecond],
  ["lost disk: seconds", "disk", getSeconds],
  ["kill: seconds until the node can repair", "kill", getSeconds],
  [
    "repair of 1 %: bytes sent, as a multiple of those missing",
    "repair",
    ({ dataBytes, treeBytes, missingBytes }) => (dataBytes! + treeBytes!) / missingBytes!,
  ],
  [
    "repair of 1 %: the same, without the search for differences",
    "repair",
    ({ dataBytes, missingBytes }) => dataBytes! / missingBytes!,
  ],
  ["join without load or limit: MiB/s", "fast-join", getMibPerSecond],
];

const getRateAgainstBase = createRatio(getRate, (data) => ({ system: data.checkouts.at(-1)! }));
const getCpuAgainstQuorum = createRatio(getCpuUs, () => ({ name: "c64" }));

const RATIO_LINES: readonly Line[] = [
  ["reads of one client, relative rate", "c1", getRateAgainstBase],
  ["YCSB C with 64 clients, relative rate", "c64", getRateAgainstBase],
  ["YCSB A with 64 clients, relative rate", "a64", getRateAgainstBase],
  ["CPU of a read at ONE, as a share of one at QUORUM", "one", getCpuAgainstQuorum],
  ["the same with fan-out r and hedging", "one-r", getCpuAgainstQuorum],
];

const CELL_TITLES = {
  c1: "C, 1 client",
  c64: "C, 64 clients",
  a64: "A, 64 clients",
  one: "C, 64, weak reads",
  "one-r": "C, 64, weak reads, fan-out r",
} as const;

const SPEED_LINES: readonly Line[] = Object.entries(CELL_TITLES).flatMap(([name, title]) => [
  [`${title}: operations/s`, name as MeasurementName, getRate],
  [`${title}: server CPU per operation, µs`, name as MeasurementName, getCpuUs],
]);

const GUARANTEES = {
  ringbench: [
    "QUORUM: sees every acknowledged write; not linearizable",
    "ONE: may be stale",
    "in 2 of 3 logs; concurrent ones are kept, so an update reads first",
  ],
  redis: [
    "from the primary: current until a failover",
    "from a replica: may be stale",
    "on the primary and 1 of 2 replicas (WAIT 1); a failover may lose them",
  ],
  etcd: ["linearizable", "serializable: may be stale", "in 2 of 3 logs; linearizable"],
} as const;

export function buildMovingTable(data: ReportData, title: string): Table {
  const { checkouts } = data;
  const names = MOVING_LINES.map(([, name]) => name);
  const rows = buildRows(data, checkouts, MOVING_LINES);
  if (rows.length > 0) {
    const lost = checkouts.map((system) => sumOver(data, system, names, (m) => m.lostKeys ?? 0));
    rows.push(buildFailureRow(data, checkouts, names), [
      "lost keys, in all runs",
      ...lost.map(String),
    ]);
  }
  return { head: [title, ...checkouts], rows };
}

export function buildRatioTable(data: ReportData, title: string): Table {
  const { checkouts } = data;
  const hasBase = checkouts.length > 1;
  const lines = RATIO_LINES.filter(([, , metric]) => hasBase || metric !== getRateAgainstBase);
  return { head: [title, ...checkouts], rows: buildRows(data, checkouts, lines) };
}

export function buildSpeedTable(data: ReportData, title: string): Table {
  const systems = listSpeedSystems(data);
  const rows = buildRows(data, systems, SPEED_LINES);
  const names = SPEED_LINES.map(([, name]) => name);
  if (rows.length > 0) rows.push(buildFailureRow(data, systems, names));
  return { head: [title, ...systems.map((system) => getSystemTitle(data, system))], rows };
}

export function buildGuaranteeTable(data: ReportData): Table {
  const systems = listSpeedSystems(data);
  const stores = OTHER_STORES.filter((store) => systems.includes(store));
  const rows = stores.map((store) => [getSystemTitle(data, store), ...GUARANTEES[store]]);
  if (systems.length > stores.length) rows.unshift(["ringbench", ...GUARANTEES.ringbench]);
  const head = ["guarantees", "reads", "weak reads", "acknowledged writes, none of them synced"];
  return { head, rows, textColumns: [0, 1, 2, 3] };
}

function listSpeedSystems(data: ReportData): string[] {
  const systems = [...data.checkouts, ...OTHER_STORES];
  return systems.filter((system) => select(data, system, ["c64"]).length > 0);
}

function getSystemTitle(data: ReportData, system: string): string {
  return select(data, system, ["c64"])[0]!.version ?? system;
}

/** Leaves out the lines that were not measured. */
function buildRows(
  data: ReportData,
  systems: readonly string[],
  lines: readonly Line[],
): string[][] {
  return lines.flatMap((line) => {
    const cells = systems.map((system) => formatSummary(data, system, line));
    return cells.some((cell) => cell !== "") ? [[line[0], ...cells]] : [];
  });
}

function buildFailureRow(
  data: ReportData,
  systems: readonly string[],
  names: readonly MeasurementName[],
): string[] {
  const cells = systems.map((system) => {
    const failed = sumOver(data, system, names, countFailures);
    const all = sumOver(data, system, names, ({ operations }) => operations);
    return `${failed.toLocaleString("en")} of ${all.toLocaleString("en")}`;
  });
  return ["failed operations, in all runs", ...cells];
}

function formatSummary(data: ReportData, system: string, [, name, metric]: Line): string {
  const measurements = select(data, system, [name]);
  const values = measurements.flatMap((each) => metric(each, data) ?? []).sort((a, b) => a - b);
  if (values.length === 0) return "";
  const median = (values[(values.length - 1) >> 1]! + values[values.length >> 1]!) / 2;
  const isBound = metric === getSeconds && measurements.some(({ isCut }) => isCut);
  const [lowest, highest] = [values[0]!, values.at(-1)!].map(formatDigits);
  const range = lowest === highest ? "" : ` (${lowest} to ${highest})`;
  // The healthy phase is measured once for each cluster, so it has several values in a run.
  const runs = new Set(measurements.map(({ run }) => run)).size;
  const missing = runs < data.runs ? `, in ${runs} of ${data.runs} runs` : "";
  return `${isBound ? "over " : ""}${formatDigits(median)}${range}${missing}`;
}

function formatDigits(value: number): string {
  return value.toLocaleString("en", { maximumSignificantDigits: 3 });
}

/** Divides by the metric of the same run that differs only in the fields that `getBase` returns. */
function createRatio(
  metric: Metric,
  getBase: (data: ReportData) => Partial<Pick<TrialMeasurement, "system" | "name">>,
): Metric {
  return (measurement, data) => {
    const { system, name, run } = { ...measurement, ...getBase(data) };
    const base = select(data, system, [name]).find((each) => each.run === run);
    return base && metric(measurement, data)! / metric(base, data)!;
  };
}

function select(
  { measurements }: ReportData,
  system: string,
  names: readonly MeasurementName[],
): TrialMeasurement[] {
  return measurements.filter((each) => each.system === system && names.includes(each.name));
}

function sumOver(
  data: ReportData,
  system: string,
  names: readonly MeasurementName[],
  count: (measurement: Measurement) => number,
): number {
  return select(data, system, names).reduce((sum, each) => sum + count(each), 0);
}

function countFailures({ failures }: Measurement): number {
  return Object.values(failures).reduce((sum, count) => sum + count, 0);
}

function countSuccesses(measurement: Measurement): number {
  return measurement.operations - countFailures(measurement);
}
