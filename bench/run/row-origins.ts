// Decides whether a benchmark may use the rows in its folder, and dates the result by them.
//
//  I1. All rows of a result were measured on one machine with one version of the code. The only
//      exception are rows of earlier releases, whose origin is unknown: a warning says so.
//  I2. A repeat has only rows that were measured for it.
//  I3. The dates and the environment of a result follow from its rows, so they stay the same when
//      nothing is measured.

import fs from "node:fs";
import path from "node:path";
import { addressOf } from "../../reports/analysis/address.ts";
import { machineKey } from "../../reports/analysis/groups.ts";
import { compareEnvironments, fingerprintRows } from "../../reports/analysis/provenance.ts";
import { ReportError } from "../../reports/model/document.ts";
import { parseAnyResult } from "../../reports/model/published.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import type { ResultFacts } from "../measure/result.ts";
import { readInput } from "../system/input-file.ts";
import { UsageError } from "../system/usage.ts";
import type { Journal, JournalPlan, JournalSession } from "./journal.ts";

export interface OpenJournal {
  readonly out: string;
  readonly journal: Journal;
  /** This invocation of the command. */
  readonly session: JournalSession;
}

/** Throws UsageError if a repeat would replace a result, unless that is an earlier part of it. */
export function checkRepeatFolder(out: string, original: Result): void {
  if (!fs.existsSync(path.join(out, "result.json"))) return;
  if (readSavedResult(out)?.repeats !== addressOf(original)) throw notOfRepeat(out);
}

function notOfRepeat(out: string): UsageError {
  const what = `--out ${out} holds runs that were not measured for this repeat`;
  return new UsageError(`${what}, and a repeat measures every run anew: choose a new folder`);
}

/**
 * Throws UsageError if the rows in the journal would break I1 or I2.
 *
 * @param original the result that is repeated, if there is one
 */
export function checkResume(resume: OpenJournal, { runs }: JournalPlan, original?: Result): void {
  const { out, journal, session } = resume;
  const done = journal.listRows();
  const sessions = [...new Set(done.flatMap((row) => journal.originOf(row)?.session ?? []))];
  const unknown = done.filter((row) => journal.isOfEarlierRelease(row));
  if (original !== undefined) {
    const theirs = new Set(fingerprintRows(original));
    // Rows in virtual time are equal in any case.
    const own = fingerprintRows({ ...original, kind: "engines", rows: unknown });
    const isForeign = sessions.some(({ repeats }) => repeats !== session.repeats);
    if (isForeign || own.some((each) => theirs.has(each))) throw notOfRepeat(out);
  }
  const isFinished = done.length === runs?.length;
  const [newest, ...others] = isFinished ? sessions : [session, ...sessions];
  if (newest === undefined) return;
  const environments = others.map(({ environment }) => environment);
  // After an upgrade the code always differs, so only the machine counts for these rows.
  const saved = unknown.length > 0 ? readSavedResult(out)?.environment : undefined;
  if (saved && machineKey(saved) !== machineKey(newest.environment)) environments.push(saved);
  for (const environment of environments) {
    const differences = compareEnvironments(environment, newest.environment);
    if (differences.length === 0) continue;
    const list = differences.join("; ");
    const what = `--out ${out} holds runs of another machine or version (${list})`;
    const fix =
      "continue where they were measured, or choose a new folder to measure all runs here";
    throw new UsageError(`${what}, which cannot be compared with new ones: ${fix}`);
  }
}

type Provenance = Pick<ResultFacts, "startedAtMs" | "finishedAtMs" | "environment" | "sessions">;

/** When and where the rows were measured (I3). Call it before the result is saved. */
export function traceRows(resume: OpenJournal, rows: readonly Row[], nowMs: number): Provenance {
  const { out, journal, session: current } = resume;
  // The journal lacks a row that was interrupted, or that it could not write.
  const unsaved = { session: current, at: new Date(nowMs).toISOString() };
  const known = rows.filter((row) => !journal.isOfEarlierRelease(row));
  const origins = known.map((row) => journal.originOf(row) ?? unsaved);
  const bySession = [...Map.groupBy(origins, ({ session }) => session)].sort(([a], [b]) => {
    return Date.parse(a.startedAt) - Date.parse(b.startedAt);
  });
  const sessions = bySession.map(([{ startedAt, environment }, its]) => {
    const finishedAt = its
      .map(({ at }) => at)
      .toSorted()
      .at(-1)!;
    return { startedAt, finishedAt, rowCount: its.length, loadAverage: environment.loadAverage };
  });
  const unknownCount = rows.length - origins.length;
  // For rows of an earlier release, the result that it saved is the only record.
  const saved = unknownCount > 0 ? readSavedResult(out) : undefined;
  const periods = [saved ?? [], sessions].flat();
  const environments = bySession.map(([{ environment }]) => environment);
  if (environments.length === 0) environments.push((saved ?? current).environment);
  const warnings = new Set(environments.flatMap((each) => each.warnings));
  if (unknownCount > 0 && (saved === undefined || sessions.length > 0)) {
    warnings.add(unknownOriginWarning(unknownCount));
  }
  const endsMs = periods.map(({ finishedAt }) => Date.parse(finishedAt));
  return {
    startedAtMs: Date.parse((periods[0] ?? current).startedAt),
    finishedAtMs: endsMs.length === 0 ? nowMs : Math.max(...endsMs),
    environment: { ...environments[0]!, warnings: [...warnings] },
    sessions,
  };
}

function unknownOriginWarning(count: number): string {
  const rows = count === 1 ? "1 row comes" : `${count} rows come`;
  return `${rows} from an earlier release, which recorded no date, machine or commit for its runs`;
}

/** Undefined if the folder has no result, or a damaged one, which the journal can replace. */
export function readSavedResult(out: string): Result | undefined {
  const file = path.join(out, "result.json");
  try {
    return fs.existsSync(file) ? parseAnyResult(readInput(file), file) : undefined;
  } catch (error) {
    if (error instanceof ReportError) return undefined;
    throw error;
  }
}
