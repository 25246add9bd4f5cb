// Stores the rows of a benchmark in a file, so that an interrupted benchmark can be resumed.
//
//   {"experiment":1,...,"runs":[...]}     the planned runs in order
//   {"index":4,"row":{...}}               a completed run with its row; one line each
//
// A run's line also has `at`, the time when the run ended. The first run of each session (one
// invocation of the command) also has `session`.
//
// If the experiment has changed, the new plan is appended, and the indexes in later lines refer to
// that plan. Runs that are in both plans are not repeated. The other runs stay in the file, in case
// the change is reverted.
//
// The plan of a shard also has `shard`, and lists the runs of all shards. It cannot change. Its
// sessions may be on different machines; `selectReusable` decides which rows count.
//
// Commands such as `engines` use a temporary journal, which is deleted once their result is
// complete. Its first line has the `spec` instead of the runs, and only the same spec can resume
// it:
//
//   {"key":"...","rows":[...]}            a completed trial with its rows; one line each
//
// Secrets and paths are written as placeholders (journal-redaction.ts).
//
// Invariants:
//  I1. A line is synced to the device before the next run begins.
//  I2. An incomplete last line comes from an interrupted write. It is ignored and overwritten.
//  I3. Only one process at a time has the journal open.

import path from "node:path";
import { ioError } from "../../../engines/errors.ts";
import {
  type File,
  type FileSystem,
  type FolderLock,
  LOCK_NAME,
} from "../../../engines/storage/filesystem.ts";
import { RESULT_SCHEMA_VERSION } from "../../../reports/model/document.ts";
import type { Row } from "../../../reports/model/result.ts";
import { toRedactedJson } from "../../../reports/redaction/commands.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import type { SeedRule } from "../../plan/protocol.ts";
import { type CodeFile, listCodeHashes } from "../../plan/user-code.ts";
import { getRingbenchVersion } from "../../system/package-info.ts";
import {
  isCompleteRow,
  type JournalEntry,
  type JournalSession,
  type Origin,
} from "./journal-entry.ts";
import { isSamePlan, JournalRedaction } from "./journal-redaction.ts";

export const JOURNAL_NAME = "runs.jsonl";
const NEWLINE = 10;

/** The indexes of a trial's runs in an experiment's plan or, in a journal with a spec, its name. */
export type TrialKey = readonly number[] | string;

/** For a shard: returns those of its entries that a new session need not measure again. */
type SelectReusable = (entries: readonly JournalEntry[], session: JournalSession) => JournalEntry[];

/** Identifies the benchmark that a journal belongs to. */
export type JournalPlan = (
  | { readonly runs: readonly ExperimentRun[]; readonly spec?: undefined }
  | { readonly runs?: undefined; readonly spec: object }
) & {
  /** Present if only one shard of the runs is measured. `build` is the hash of the source. */
  readonly shard?: { readonly number: number; readonly count: number; readonly build: string };
  readonly selectReusable?: SelectReusable;
  /** For a shard: the hash of this machine's name. */
  readonly machine?: string;
  readonly seeds?: SeedRule;
};

export type JournalLine = PlanLine | RowLine | TrialLine;

export class Journal {
  readonly #file: File;
  readonly #lock: FolderLock;
  readonly #redaction: JournalRedaction;
  readonly #rows = new Map<number | string, readonly Row[]>();
  readonly #origins = new Map<Row, Origin>();
  /** The runs that a shard has recorded, in order. Undefined unless this is a shard's journal. */
  #shard: { readonly select: SelectReusable; readonly entries: JournalEntry[] } | undefined;
  #sizeBytes = 0;
  /**
   * A changed plan is not written until its first row is, so that a rejected resume leaves the file
   * unchanged.
   */
  #unwrittenPlan: string | undefined;
  #writtenSession: JournalSession | undefined;
  #current: { readonly session: JournalSession; readonly nowMs: () => number } | undefined;

  private constructor(file: File, lock: FolderLock, redaction: JournalRedaction) {
    this.#redaction = redaction;
    this.#file = file;
    this.#lock = lock;
  }

  /** Returns whether the directory contains a journal, of any experiment. */
  static isIn(fileSystem: FileSystem, dir: string): boolean {
    return fileSystem.existsSync(path.join(dir, JOURNAL_NAME));
  }

  /**
   * Opens or creates the journal in an existing directory. Returns undefined if the journal belongs
   * to another version of this program, to another spec, or to an experiment that has no run in
   * common with this one. Throws ENGINE_IO or ENGINE_LOCKED.
   */
  static open(
    fileSystem: FileSystem,
    dir: string,
    { runs = [], spec, shard, selectReusable, seeds }: JournalPlan,
    code: readonly CodeFile[] = [],
    redaction = new JournalRedaction({ runs, spec, code }),
  ): Journal | undefined {
    const name = path.join(dir, JOURNAL_NAME);
    const lock = fileSystem.lockSync(dir);
    let journal: Journal | undefined;
    try {
      const isNew = !fileSystem.existsSync(name);
      const text = isNew ? new Uint8Array() : fileSystem.readFileSync(name);
      const origin = { ringbench: getRingbenchVersion(), schemaVersion: RESULT_SCHEMA_VERSION };
      const files = code.length > 0 && { code };
      const rule = seeds === "per-repeat" && { seeds };
      const lines = splitLines(text, redaction);
      // A command that was killed before its first row must not block the directory. A command that
      // left a partial result does block it, so that no other command overwrites that result.
      const isBlank = lines.length === 1 && !fileSystem.existsSync(path.join(dir, "result.json"));
      if (isBlank && "spec" in JSON.parse(lines[0]!.text)) lines.pop();
      // `knowsCosts` marks a journal that can be continued (outdated-journal.ts).
      const header = { experiment: 1, ...origin, ...rule, knowsCosts: true, ...files };
      const plan = toRedactedJson({ ...header, runs, spec, shard });
      if (lines[0] !== undefined && !isFromSameVersion(lines[0], origin)) return undefined;
      const isSame = spec || shard ? isSamePlan(lines[0]?.text, plan) : hasCommonRun(lines, runs);
      if (lines.length > 0 && !isSame) return undefined;
      journal = new Journal(fileSystem.openSync(name, "write"), lock, redaction);
      if (selectReusable !== undefined) journal.#shard = { select: selectReusable, entries: [] };
      const latest = journal.#read(lines, { runs, code });
      if (latest === undefined) journal.#write(plan);
      else if (latest !== plan) journal.#unwrittenPlan = plan;
      if (isNew) fileSystem.syncDirSync(dir);
      return journal;
    } catch (error) {
      journal = undefined;
      throw ioError(error, `cannot open the journal ${name}`, name);
    } finally {
      if (journal === undefined) lock.release();
    }
  }

  /** Returns the rows of a trial if it completed and need not run again. */
  find(key: TrialKey): readonly Row[] | undefined {
    const found = [key].flat().map((each) => this.#rows.get(each));
    return found.every((rows) => rows?.every(isCompleteRow))
      ? (found as Row[][]).flat()
      : undefined;
  }

  /** Returns the rows of all completed trials. */
  listRows(): Row[] {
    return [...this.#rows.values()].filter((rows) => rows.every(isCompleteRow)).flat();
  }

  /** Makes the trials of these rows run again. Their lines stay in the file. */
  discard(discarded: ReadonlySet<Row>): void {
    for (const [key, rows] of this.#rows) {
      if (rows.some((row) => discarded.has(row))) this.#rows.delete(key);
    }
  }

  /** Returns when and where a row was measured; undefined if it is not in the journal. */
  findOrigin(row: Row): Origin | undefined {
    return this.#origins.get(row);
  }

  /**
   * Attributes the rows that are added from now on to this session. A shard restores its rows only
   * now, because the machine of the session determines which of them it can use.
   *
   * @param nowMs returns milliseconds since the epoch
   */
  beginSession(session: JournalSession, nowMs: () => number): void {
    this.#current = { session, nowMs };
    if (this.#shard === undefined) return;
    for (const entry of this.#shard.select(this.#shard.entries, session)) {
      this.#rows.set(entry.index, [entry.row]);
      this.#origins.set(entry.row, entry);
    }
  }

  /** Throws ENGINE_IO or ENGINE_NO_SPACE when the rows cannot be written. */
  add(key: TrialKey, rows: readonly Row[]): void {
    const { session, nowMs } = this.#current ?? {};
    const at = nowMs && new Date(nowMs()).toISOString();
    const entries =
      typeof key === "string" ? [] : key.map((index, i) => ({ index, row: rows[i]! }));
    try {
      if (this.#unwrittenPlan !== undefined) this.#write(this.#unwrittenPlan);
      this.#unwrittenPlan = undefined;
      const isFirst = session !== this.#writtenSession;
      const origin = { at, ...(isFirst && { session }) };
      const lines = entries.map(({ index, row }, i) => ({ index, ...(i ? { at } : origin), row }));
      const all = typeof key === "string" ? [{ key, ...origin, rows }] : lines;
      this.#write(all.map((line) => JSON.stringify(line)).join("\n"));
      this.#writtenSession = session;
    } catch (error) {
      throw ioError(error, `cannot write a run to the journal ${this.#file.path}`, this.#file.path);
    }
    if (typeof key === "string") this.#rows.set(key, rows);
    for (const { index, row } of entries) this.#rows.set(index, [row]);
    if (session && at) for (const row of rows) this.#origins.set(row, { session, at });
  }

  /** Deletes the journal's files. The caller must still call `close`. */
  remove(fileSystem: FileSystem): void {
    const dir = path.dirname(this.#file.path);
    for (const name of [JOURNAL_NAME, LOCK_NAME]) fileSystem.removeSync(path.join(dir, name));
  }

  close(): void {
    this.#file.closeSync();
    this.#lock.release();
  }

  /**
   * Loads the recorded rows of the given runs. Returns the text of the latest plan, or undefined if
   * the journal has no plan.
   */
  #read(lines: readonly Line[], { runs, code }: PlannedRuns): string | undefined {
    const rows = new Map<string, RowLine>();
    let session: JournalSession | undefined;
    let plan: string | undefined;
    let keys: ReadonlyMap<number, string> = new Map();
    for (const { text, endBytes } of lines) {
      const line: JournalLine = JSON.parse(text);
      if ("runs" in line) {
        plan = text;
        keys = computeRunKeys(line.runs, line.code);
      } else {
        session = line.session ?? session;
        if ("key" in line) {
          this.#rows.set(line.key, line.rows);
          for (const row of line.rows) this.#origins.set(row, { session: session!, at: line.at });
        } else if (this.#shard) this.#shard.entries.push({ ...line, session: session! });
        else rows.set(keys.get(line.index)!, { ...line, session });
      }
      this.#sizeBytes = endBytes;
    }
    this.#file.truncateSync(this.#sizeBytes);
    const current = computeRunKeys(runs, code);
    for (const { index, factors, split } of runs) {
      const line = rows.get(current.get(index)!);
      if (line === undefined) continue;
      const { factors: _, split: __, ...measured } = line.row;
      const isVaried = Object.keys(factors).length > 0;
      const row = { ...measured, ...(isVaried && { factors }), ...(split && { split }) };
      this.#rows.set(index, [row]);
      this.#origins.set(row, { session: line.session!, at: line.at });
    }
    return plan;
  }

  #write(text: string): void {
    const lines = text.split("\n").map((line) => `${this.#redaction.hide(line)}\n`);
    const bytes = new TextEncoder().encode(lines.join(""));
    this.#file.truncateSync(this.#sizeBytes);
    this.#file.writeSync(bytes, 0, bytes.length, this.#sizeBytes);
    this.#file.syncSync();
    this.#sizeBytes += bytes.length;
  }
}

interface RowLine {
  readonly index: number;
  readonly at: string;
  readonly session?: JournalSession | undefined;
  readonly row: Row;
}

interface TrialLine {
  readonly key: string;
  readonly at: string;
  readonly session?: JournalSession;
  readonly rows: readonly Row[];
}

interface PlannedRuns {
  readonly runs: readonly ExperimentRun[];
  /** The user's source files that the runs load. Default: none. */
  readonly code?: readonly CodeFile[];
}

interface PlanLine extends PlannedRuns {
  readonly ringbench: string;
  readonly schemaVersion: number;
  readonly knowsCosts?: true;
  /** The flags by the name of their command, followed by the identities of its inputs. */
  readonly spec?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  readonly shard?: JournalPlan["shard"];
}

function isFromSameVersion(
  { text }: Line,
  { ringbench, schemaVersion }: Pick<PlanLine, "ringbench" | "schemaVersion">,
): boolean {
  const plan = JSON.parse(text) as PlanLine;
  return plan.ringbench === ringbench && plan.schemaVersion === schemaVersion;
}

function hasCommonRun(lines: readonly Line[], runs: readonly ExperimentRun[]): boolean {
  const plans = lines.map(({ text }) => JSON.parse(text) as Partial<PlanLine>);
  if (plans[0]?.shard !== undefined) return false;
  const known = new Set(plans.flatMap((plan) => [...computeRunKeys(plan.runs ?? []).values()]));
  return [...computeRunKeys(runs).values()].some((key) => known.has(key));
}

/**
 * Computes the key that identifies each run across plans. It covers all settings and the source of
 * the user's code. It excludes the run's position in the plan, the seed derived from that position,
 * and which settings the plan varies. The seed of the first run represents the experiment's seed.
 */
export function computeRunKeys(
  runs: readonly ExperimentRun[],
  code: readonly CodeFile[] = [],
): Map<number, string> {
  // The runs are in the order in which they execute.
  const inOrder = runs.toSorted((a, b) => a.index - b.index);
  const experimentSeed = inOrder[0]?.seed;
  const seen = new Map<string, number>();
  const keys = inOrder.map(({ index, seed: _, factors: __, split: ___, ...settings }) => {
    const text = toRedactedJson([experimentSeed, settings, listCodeHashes(settings, code)]);
    // Number duplicates, because two parts of an experiment file may plan the same run.
    const number = (seen.get(text) ?? 0) + 1;
    seen.set(text, number);
    return [index, `${number} ${text}`] as const;
  });
  return new Map(keys);
}

interface Line {
  readonly text: string;
  readonly endBytes: number;
}

/** Splits the bytes into lines, dropping an incomplete last line. */
function splitLines(bytes: Uint8Array, redaction: JournalRedaction): Line[] {
  const lines: Line[] = [];
  let start = 0;
  for (let end = bytes.indexOf(NEWLINE); end >= 0; end = bytes.indexOf(NEWLINE, start)) {
    const text = new TextDecoder().decode(bytes.subarray(start, end));
    lines.push({ text: redaction.restore(text), endBytes: end + 1 });
    start = end + 1;
  }
  return lines;
}
