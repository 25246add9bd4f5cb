// Opens the journal in a benchmark's output directory, so that an interrupted benchmark can resume.

import fs from "node:fs";
import path from "node:path";
import { nodeFileSystem, wallClockMs } from "../../../engines/storage/machine.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { SeedRule } from "../../plan/protocol.ts";
import { hashInputs } from "../../plan/user-modules.ts";
import { makeFolders } from "../../system/data-dir.ts";
import { checkReportFolder } from "../../system/folders.ts";
import { removeFolders } from "../../system/process/resources.ts";
import { isSameRedacted } from "../../system/redaction.ts";
import { UsageError } from "../../system/usage.ts";
import type { Benchmark, Session } from "../benchmark.ts";
import { JOURNAL_NAME, Journal, type JournalPlan } from "./journal.ts";
import type { JournalSession } from "./journal-entry.ts";
import { JournalRedaction } from "./journal-redaction.ts";
import {
  checkRepeatJournal,
  computeRowProvenance,
  findOriginConflict,
  type OpenJournal,
  readSavedResult,
} from "./row-origins.ts";

/** Throws UsageError unless the directory can take a new result or has a journal to resume from. */
export function checkResumableFolder(out: string | undefined): void {
  if (out === undefined || !Journal.isIn(nodeFileSystem, out)) checkReportFolder(out);
}

/** Returns the runs of the first plan in the directory's journal, if it has one. */
function readPlannedRuns(out: string | undefined): readonly PlannedRun[] {
  if (out === undefined || !Journal.isIn(nodeFileSystem, out)) return [];
  const bytes = nodeFileSystem.readFileSync(path.join(out, JOURNAL_NAME));
  const [first = ""] = new TextDecoder().decode(bytes).split("\n", 1);
  try {
    return JSON.parse(first).runs ?? [];
  } catch {
    // `Journal.open` reports the damage.
    return [];
  }
}

/**
 * Returns the runs whose stores the journal in `out` has not planned. The others may be finished,
 * and then need no space.
 */
export function listUnplannedRuns(runs: readonly PlannedRun[], out: string | undefined) {
  const identify = ({ target, engine, cluster, workload }: PlannedRun) => {
    return JSON.stringify([target, engine, cluster, workload]);
  };
  const planned = new Set(readPlannedRuns(out).map(identify));
  return planned.size === 0 ? runs : runs.filter((run) => !planned.has(identify(run)));
}

/** Returns the size and modification time of those paths that are files. */
export function statFiles(paths: readonly string[]) {
  return paths.filter(fs.existsSync).flatMap((path) => {
    const stats = fs.statSync(path);
    return stats.isFile() ? { path, sizeBytes: stats.size, modifiedMs: stats.mtimeMs } : [];
  });
}

/**
 * Returns the rule for the seeds. A result is repeated with its own seeds.
 *
 * @param former the rule of this command before results recorded their protocols
 */
export function findSeedRule({ earlier }: Session, former: SeedRule): SeedRule {
  const isFormer = earlier && !earlier.protocols?.some(({ seeds }) => seeds === "per-repeat");
  return isFormer ? former : "per-repeat";
}

/** A repeated result records its costs, unless its nodes had none. Returns undefined for others. */
export function findDefaultCosts({ earlier }: Pick<Session, "earlier">): "none" | undefined {
  return earlier && "none";
}

/** Clusters that began with the former default keep it, because their runs would be lost. */
export function findDefaultDurability(out: string | undefined): "os" | undefined {
  const clusters = readPlannedRuns(out).filter(({ cluster }) => cluster !== undefined);
  const isUnsynced = clusters.length > 0 && clusters.every(({ durability }) => durability === "os");
  return isUnsynced ? "os" : undefined;
}

/** Returns whether the benchmark may replace the saved result; true if there is no saved result. */
function isOwnResult(saved: Result | undefined, plan: JournalPlan, spec: object): boolean {
  if (saved === undefined) return true;
  if (plan.spec === undefined) return saved.kind === "experiment";
  return saved.partial && isSameRedacted(saved.experiment, spec);
}

export class Resume {
  readonly #open: OpenJournal;
  /**
   * Whether the journal is deleted once the result is complete. An experiment's journal is kept.
   */
  readonly #isTemporary: boolean;
  readonly #isResumed: boolean;
  #isFinished = false;

  private constructor(open: OpenJournal, isTemporary: boolean) {
    this.#open = open;
    this.#isTemporary = isTemporary;
    this.#isResumed = open.journal.listRows().length > 0;
  }

  /**
   * Returns undefined if the benchmark is not resumable or has no output directory. Throws
   * UsageError if the directory has the rows of another benchmark.
   */
  static open(
    { journal: plan, plan: { runs }, engines, spec }: Benchmark<unknown>,
    { out, earlier, defer }: Session,
    session: JournalSession,
  ): Resume | undefined {
    if (plan === undefined || out === undefined) return undefined;
    checkResumableFolder(out);
    const createdFolders = makeFolders(out);
    defer(() => removeFolders(createdFolders));
    const code = hashInputs(engines, plan.runs ?? runs);
    const redaction = new JournalRedaction({ runs, spec: plan.spec, code });
    const journal = Journal.open(nodeFileSystem, out, plan, code, redaction);
    if (journal === undefined) {
      throw new UsageError(
        `--out ${out} contains the runs of another experiment or another version; use ` +
          "another directory, or remove this one",
      );
    }
    const open = { out, journal, session };
    const resume = new Resume(open, plan.spec !== undefined);
    defer(() => resume.#close());
    // Another command may have written its own result to the journal's directory.
    if (!isOwnResult(readSavedResult(out), plan, spec)) checkReportFolder(out);
    if (plan.shard === undefined && earlier !== undefined) checkRepeatJournal(open);
    journal.beginSession(session, wallClockMs);
    return resume;
  }

  get journal(): Journal {
    return this.#open.journal;
  }

  /**
   * A temporary journal records only complete trials, so it may be empty despite a partial result.
   */
  get isWorthResuming(): boolean {
    return !this.#isTemporary || this.journal.listRows().length > 0;
  }

  /** Returns the reason why rows of this invocation cannot join those of the journal, if any. */
  findConflict(plan: JournalPlan): string | undefined {
    return plan.shard === undefined ? findOriginConflict(this.#open, plan) : undefined;
  }

  /** Whether the journal has rows that no result has, because their command was killed. */
  hasUnsavedRows(): boolean {
    const { out, journal } = this.#open;
    const { partial = true, finishedAt = "" } = readSavedResult(out) ?? {};
    const ends = journal.listRows().flatMap((row) => journal.findOrigin(row)?.at ?? []);
    return partial && ends.some((at) => at > finishedAt);
  }

  /** Returns when and where the rows were measured; undefined if all come from this invocation. */
  computeProvenance(rows: readonly Row[]): ReturnType<typeof computeRowProvenance> | undefined {
    if (this.#isTemporary && !this.#isResumed) return undefined;
    return computeRowProvenance(this.#open, rows, wallClockMs());
  }

  /** Call after the complete result has been written. */
  finish(): void {
    this.#isFinished = true;
  }

  #close(): void {
    const { journal, out } = this.#open;
    try {
      // Keep the journal if a partial result was saved, even if the journal has no rows: without
      // it, the next command would refuse to write to the directory.
      const hasResult = nodeFileSystem.existsSync(path.join(out, "result.json"));
      const isNeeded = !this.#isFinished && (hasResult || journal.listRows().length > 0);
      if (this.#isTemporary && !isNeeded) journal.remove(nodeFileSystem);
    } finally {
      journal.close();
    }
  }
}
