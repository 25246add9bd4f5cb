// A journal records when and where each run was measured. These types describe that record.

import type { Environment, Row } from "../../../reports/model/result.ts";

/** One invocation of a command. */
export interface JournalSession {
  /** ISO 8601, UTC. */
  readonly startedAt: string;
  readonly environment: Environment;
  /** The ID of the earlier result that this session reproduces. */
  readonly repeats?: string | undefined;
  /** For a shard: the hash of the machine's name. */
  readonly machine?: string | undefined;
}

export interface Origin {
  readonly session: JournalSession;
  /** When the run ended: ISO 8601, UTC. */
  readonly at: string;
}

export interface JournalEntry extends Origin {
  /** The index of the planned run. */
  readonly index: number;
  readonly row: Row;
}

/** Returns whether a run completed and need not be repeated. */
export function isCompleteRow({ failure, partial }: Row): boolean {
  return failure === undefined && !partial;
}
