// A comparison keeps one record for each engine, with its trials, stores and part in the race.

import type { Capabilities } from "../../../engines/engine.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { MemoryGroup } from "../../system/process/memory-group.ts";
import type { ComparedEngine } from "./questions/experiment.ts";

/** The results of one trial of one engine. */
export interface TrialSample {
  /** The rows by workload name. Workloads that the engine cannot or did not run are omitted. */
  readonly rows: ReadonlyMap<string, Row>;
  /** For a trace: the operations of a pass, their share of the trace, and the number of keys. */
  readonly trace?: {
    readonly passOperations: number;
    readonly share: number;
    readonly keyCount: number;
  };
}

export interface EngineRecord {
  readonly engine: ComparedEngine;
  /** One sample per completed trial. */
  readonly starts: TrialSample[];
  /** Absent until the engine's module has been loaded. */
  supports?: Capabilities;
  /** The reason why the engine was dropped from the comparison. */
  failure?: string;
  /** Whether it was dropped only because the deadline stopped its load. */
  notMeasured?: true;
  /** The cgroup that limits the engine's memory, if there is a limit. */
  group?: MemoryGroup | undefined;
  /** The speed at which the last trial replayed a trace. */
  traceOpsPerSec?: number;
  /** The workloads that later rounds do not measure. */
  stopped?: ReadonlySet<string>;
  /** How long a new store takes to load; absent unless this command has loaded one. */
  loadMs?: number;
  /** The first round on each of its stores. An overwritten store counts as a new one. */
  loadRounds?: number[];
  /** Present for a leader. It has no sample if a deadline or an interrupt left none. */
  sustained?: { readonly sample?: TrialSample | undefined; readonly isCut: boolean };
}

/** Returns the engines that have not failed. */
export function listRemaining(records: readonly EngineRecord[]): EngineRecord[] {
  return records.filter(({ failure }) => failure === undefined);
}

/** Returns the number of the round that a trial was part of. */
export function getRound({ rows }: TrialSample): number {
  return rows.values().next().value?.run ?? 0;
}

/** Returns the names of the engines whose load the deadline has stopped. */
export function listUnmeasuredEngines(records: readonly EngineRecord[]): string[] {
  return records.flatMap(({ engine, notMeasured }) => (notMeasured ? engine.name : []));
}

export function hasEveryEngineFailed(records: readonly EngineRecord[]): boolean {
  return records.every(({ failure, notMeasured }) => failure !== undefined && !notMeasured);
}
