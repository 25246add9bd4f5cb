// Identifies the machine and the code that measured a row, and recognises rows that were copied.

import { hashJsonValue, roundMeasurement } from "../model/digest.ts";
import type { Environment, Result, Row } from "../model/result.ts";

/** Changes to other files of a checkout, such as experiments and docs, do not affect rows. */
const SOURCES = /^(?:(?:bench|cluster|engines|reports|workloads)\/.*\.ts|package-lock\.json)$/;

/**
 * Returns the properties that must be equal for rows to belong to one result. The keys appear in
 * messages, and both keys and values are hashed into `measuredOn`.
 */
export function describeEnvironment(environment: Environment): Record<string, string | number> {
  const { cpuModel, cores, memoryBytes, platform, kernel, node, ringbench } = environment;
  const { fileSystem = "unknown", governor = "unknown", hugePages = "unknown" } = environment;
  const { gitCommit = "none", gitChanges = {} } = environment;
  const changes = Object.entries(gitChanges).filter(([file]) => SOURCES.test(file));
  return {
    CPU: cpuModel,
    cores,
    // Rounded, because the kernel reserves a varying amount of memory at each boot.
    memory: `${Math.round(memoryBytes / 2 ** 30)} GiB`,
    platform,
    kernel,
    "file system": fileSystem,
    "CPU governor": governor,
    "huge pages": hugePages,
    Node: node,
    ringbench,
    commit: gitCommit.slice(0, 10),
    "uncommitted changes": changes.length === 0 ? "none" : hashJsonValue(changes).slice(0, 10),
  };
}

/** Lists the differences between two environments, such as `cores 2, not 8`. */
export function compareEnvironments(previous: Environment, current: Environment): string[] {
  const currentProperties = describeEnvironment(current);
  return Object.entries(describeEnvironment(previous))
    .filter(([name, value]) => value !== currentProperties[name])
    .map(([name, value]) => `${name} ${value}, not ${currentProperties[name]}`);
}

/**
 * Adds `measuredOn`, a hash of the machine and the code, to a row that has just been measured in
 * real time.
 */
export function addEnvironmentHash(row: Row, environment: Environment): Row {
  if (row.measuredAt === undefined || row.measuredOn !== undefined) return row;
  return { ...row, measuredOn: hashJsonValue(describeEnvironment(environment)).slice(0, 10) };
}

/**
 * Returns a hash of each row of a result. If another result has the same hash, it has copied that
 * row, since no two real-time runs have the same duration and latencies. Publishing a result does
 * not change the hashes.
 */
export function fingerprintRows({ kind, rows, sessions = [] }: Result): string[] {
  const complete = rows.filter(({ failure }) => failure === undefined);
  const isVirtual = ({ target }: Row) => target === "sim" || target === "computed";
  const real = complete.filter((row) => !isVirtual(row) && row.elapsedNs > 0);
  if (real.length > 0) return real.map(fingerprintRow);
  // A genuine rerun in virtual time produces identical rows, so equal hashes prove nothing. Such
  // rows are only hashed if the result has more rows than its `sessions` (the invocations that
  // measured or resumed it) produced. That indicates that they were copied from the original
  // result's journal.
  const recorded = sessions.reduce((sum, { rowCount }) => sum + rowCount, 0);
  return kind === "experiment" && recorded < rows.length ? complete.map(fingerprintRow) : [];
}

function fingerprintRow({ benchmark, run, operations, elapsedNs, latencyNs }: Row): string {
  const { mean, p50, p99, max } = latencyNs ?? {};
  const values = [benchmark, run, operations, elapsedNs, mean, p50, p99, max];
  return hashJsonValue(values.map(roundMeasurement)).slice(0, 12);
}
