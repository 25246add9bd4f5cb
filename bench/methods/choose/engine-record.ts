// A comparison keeps one record for each engine, with its trials, stores and part in the race.

import type { Capabilities } from "../../../engines/engine.ts";
import type { Row } from "../../../reports/model/result.ts";
import { countWrites } from "../../measure/result.ts";
import type { RecordChanges } from "../../plan/planned-run.ts";
import type { TracePasses } from "../../plan/trace-passes.ts";
import type { MemoryGroup } from "../../system/memory-group.ts";
import type { ComparedEngine } from "./experiment.ts";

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
  /** The records that runs have inserted and deleted; absent until the store has been loaded. */
  changes?: RecordChanges | undefined;
  /** How the next trial replays a trace; absent until a trial has shown the engine's speed. */
  passes?: TracePasses;
  /** The workloads that later rounds do not measure. */
  stopped?: ReadonlySet<string>;
  /** How long a new store takes to load and age; absent unless this command has loaded one. */
  loadMs?: number;
  /** The first round on each of its stores. */
  loadRounds?: number[];
  /** Whether its next trial gets a new store. */
  isReloadDue?: boolean;
  /** Present for a leader. It has no sample if a deadline or an interrupt left none. */
  sustained?: { readonly sample?: TrialSample | undefined; readonly isCut: boolean };
}

/** Returns the number of the round that a trial was part of. */
export function getRound({ rows }: TrialSample): number {
  return rows.values().next().value?.run ?? 0;
}

/** Returns whether the engine's trials write to its store. */
export function hasWritten({ starts }: EngineRecord): boolean {
  return [...(starts[0]?.rows.values() ?? [])].some((row) => countWrites(row) > 0);
}
