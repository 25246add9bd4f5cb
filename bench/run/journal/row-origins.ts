// Decides whether a benchmark may reuse the rows in its output directory, and derives the result's
// dates and environment from them.
//
// Invariants:
//  I1. All rows of a result were measured on one machine with one version of the code. Shards
//      apply this rule to each block instead.
//  I2. A repeat (a reproduction of an earlier result) contains only rows that were measured for it.
//  I3. The dates and the environment of a result are derived from its rows, so they do not change
//      when a resumed benchmark measures nothing.

import fs from "node:fs";
import path from "node:path";
import { getResultAddress } from "../../../reports/analysis/address.ts";
import { compareEnvironments } from "../../../reports/analysis/provenance.ts";
import { ReportError } from "../../../reports/model/document.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { parseAnyResult } from "../../../reports/stored/read.ts";
import { readInput } from "../../system/input/input-file.ts";
import { UsageError } from "../../system/usage.ts";
import type { Provenance } from "../benchmark.ts";
import type { Journal, JournalPlan } from "./journal.ts";
import type { JournalSession, Origin } from "./journal-entry.ts";

export interface OpenJournal {
  readonly out: string;
  readonly journal: Journal;
  /** This invocation of the command. */
  readonly session: JournalSession;
}

/** Throws UsageError if a repeat would overwrite a result other than its own earlier attempt. */
export function checkRepeatFolder(out: string, original: Result): void {
  if (!fs.existsSync(path.join(out, "result.json"))) return;
  if (readSavedResult(out)?.repeats !== getResultAddress(original))
    throw createForeignRunsError(out);
}

function createForeignRunsError(out: string): UsageError {
  const problem = `--out ${out} contains runs that were not measured for this repeat`;
  return new UsageError(
    `${problem}, and a repeat must measure every run again; use a new directory`,
  );
}

/** Returns the sessions that measured the completed rows. */
function listRowSessions(journal: Journal): JournalSession[] {
  return [...new Set(journal.listRows().flatMap((row) => journal.findOrigin(row)?.session ?? []))];
}

/** Throws UsageError if the rows in the journal would violate I2 (see the top of this file). */
export function checkRepeatJournal({ out, journal, session }: OpenJournal): void {
  if (listRowSessions(journal).some(({ repeats }) => repeats !== session.repeats))
    throw createForeignRunsError(out);
}

/** Returns a message for the user if adding rows to the journal would violate I1. */
export function findOriginConflict(
  { out, journal, session }: OpenJournal,
  { runs }: JournalPlan,
): string | undefined {
  const sessions = listRowSessions(journal);
  const isFinished = journal.listRows().length === runs?.length;
  const [newest, ...others] = isFinished ? sessions : [session, ...sessions];
  if (newest === undefined) return undefined;
  for (const { environment } of others) {
    const differences = compareEnvironments(environment, newest.environment);
    if (differences.length === 0) continue;
    const list = differences.join("; ");
    const problem = `--out ${out} contains runs from another machine or version (${list})`;
    const fix = "resume where they were measured, or use a new directory to measure all runs here";
    return `${problem}, which cannot be compared with new runs; ${fix}`;
  }
  return undefined;
}

function groupBySession(origins: readonly Origin[]): [JournalSession, Origin[]][] {
  return [...Map.groupBy(origins, ({ session }) => session)].sort(([a], [b]) => {
    return Date.parse(a.startedAt) - Date.parse(b.startedAt);
  });
}

/** Returns the sessions in which rows were measured, oldest first. */
export function listSessions(origins: readonly Origin[]): NonNullable<Result["sessions"]> {
  return groupBySession(origins).map(([{ startedAt, environment, machine }, own]) => ({
    startedAt,
    finishedAt: own
      .map(({ at }) => at)
      .sort()
      .at(-1)!,
    rowCount: own.length,
    loadAverage: environment.loadAverage,
    ...(machine !== undefined && { machine }),
  }));
}

/** Returns when and where the rows were measured (I3). */
export function computeRowProvenance(
  { journal, session: current }: OpenJournal,
  rows: readonly Row[],
  nowMs: number,
): Provenance {
  // The origin of rows that are not in the journal, because they were interrupted or could not be
  // written.
  const unsaved = { session: current, at: new Date(nowMs).toISOString() };
  const origins = rows.map((row) => journal.findOrigin(row) ?? unsaved);
  const sessions = listSessions(origins);
  const environments = groupBySession(origins).map(([{ environment }]) => environment);
  if (environments.length === 0) environments.push(current.environment);
  const warnings = new Set(environments.flatMap((each) => each.warnings));
  const endsMs = sessions.map(({ finishedAt }) => Date.parse(finishedAt));
  return {
    startedAtMs: Date.parse((sessions[0] ?? current).startedAt),
    finishedAtMs: endsMs.length === 0 ? nowMs : Math.max(...endsMs),
    environment: { ...environments[0]!, warnings: [...warnings] },
    sessions,
  };
}

/**
 * Returns undefined if the directory has no result, or a damaged one that the journal can replace.
 */
export function readSavedResult(out: string): Result | undefined {
  const file = path.join(out, "result.json");
  try {
    return fs.existsSync(file) ? parseAnyResult(readInput(file), file) : undefined;
  } catch (error) {
    if (error instanceof ReportError) return undefined;
    throw error;
  }
}
