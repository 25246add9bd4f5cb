// Loaded stores that are kept in a user-chosen directory for later commands to reuse: `--keep DIR`.
//
// Invariants:
//  I1. A directory with foreign files is rejected. In a directory that ringbench created, only
//      stores with a description file are ever changed or removed.
//  I2. Only one command uses the directory at a time. The lock is released when its process exits.
//  I3. A store is recorded as filled only after its load was flushed, and any change to its records
//      is recorded before it begins. A process can therefore be killed at any time.
//  I4. Engines run as they would in a temporary directory, where they sync only when requested. A
//      store that was open when the machine lost power is therefore never reused.

import fs from "node:fs";
import path from "node:path";
import { EngineError } from "../../../engines/errors.ts";
import { hash64 } from "../../../engines/storage/codecs/xxhash.ts";
import { type FolderLock, LOCK_NAME } from "../../../engines/storage/filesystem.ts";
import { getBootId } from "../../../engines/storage/log/log-file.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { formatBytes } from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { Workload } from "../../../workloads/workload.ts";
import { makeWorkload } from "../../measure/shared-workload.ts";
import { newOperation } from "../../measure/target.ts";
import type { KeptFolder, PlannedRun, PlannedTrial } from "../../plan/planned-run.ts";
import { combineHashes, hashCode, hashOptionsFiles } from "../../plan/user-modules.ts";
import { loadMeasuredEngine } from "../../stores/measured-engine.ts";
import { makeFolders } from "../../system/data-dir.ts";
import { measureDiskUsage } from "../../system/data-files.ts";
import { loadTraceReaders } from "../../system/input/run-trace.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import { UsageError } from "../../system/usage.ts";
import { toSharedWorkload, withSettings } from "../../targets/run-target.ts";
import { getSamplePath } from "../verify/work-check.ts";
import {
  countUpdatingRuns,
  DESCRIPTION_FILE,
  type Description,
  markStoreClosed,
  readDescription,
  type State,
  writeDescription,
} from "./store-state.ts";

/** The file that marks the directory as created by ringbench. */
const MARKER_FILE = "ringbench-stores";
const DATA_FOLDER = "data";

interface FoundStore extends Description {
  readonly dir: string;
}

/** The settings that determine which stores a run can reuse. */
type LoadSettings = Pick<
  PlannedRun,
  "engine" | "engineSettings" | "durability" | "cacheBytes" | "workload" | "clients"
>;

interface CommandContext {
  /**
   * The seed of the whole command. A run's own seed would not do, because it may differ per run.
   */
  readonly seed: number;
  /** Shows the user a one-line message. */
  readonly notify: (line: string) => void;
}

export class KeptStores {
  readonly #dir: string;
  readonly #lock: FolderLock;
  /** The directories of the stores that are in use. */
  readonly #inUse = new Set<string>();

  /**
   * Creates the directory if necessary. Throws UsageError if it contains foreign files or is in use
   * by another command.
   */
  constructor(dir: string) {
    this.#dir = dir;
    makeFolders(dir);
    refuseForeignFiles(dir);
    this.#lock = lockFolder(dir);
    saveFile(
      path.join(dir, MARKER_FILE),
      "Stores of `ringbench --keep`, each in a folder of its own.\n",
    );
  }

  /**
   * Returns a store that has the run's records, or an empty store to load them into. The caller has
   * exclusive use of it until `release`. Returns undefined if the store cannot be kept.
   */
  async take(run: LoadSettings, { seed, notify }: CommandContext): Promise<KeptFolder | undefined> {
    const engine = await loadMeasuredEngine(run.engine, run.engineSettings);
    if (!engine.supports.persistent) {
      notify(`${run.engine} is not persistent, so it is loaded each time`);
      return undefined;
    }
    if (hasWorkloadFile(run)) {
      notify(`${run.workload.name} may change any record, so its store is loaded each time`);
      return undefined;
    }
    await loadTraceReaders([run.workload]);
    const workload = makeWorkload(toSharedWorkload({ ...run, seed }));
    const { compressionRatio, keyShape } = run.workload;
    const code = [...hashCode([run]), ...hashOptionsFiles([run])];
    const requested = {
      contents: {
        engine: run.engine,
        version: engine.version(),
        settings: withSettings("", run.engineSettings).trim() || "none",
        durability: run.durability,
        records: workload.recordCount,
        "bytes of a value": workload.recordBytesMax,
        seed,
        // Absent at the default, as in the stores of earlier releases.
        ...(compressionRatio !== undefined && { "compression ratio": compressionRatio }),
        ...(keyShape !== undefined && { "key shape": keyShape }),
        // An edited engine or policy may write other files.
        ...(code.length > 0 && { code: combineHashes(code).slice(0, 10) }),
      },
      digest: hashSampledRecords(workload),
      cacheBytes: run.cacheBytes,
    };
    const free = this.#listStores().filter(({ dir }) => !this.#inUse.has(dir));
    const found = free.find(
      (store) => isUsable(store) && listDifferences(store, requested).length === 0,
    );
    const dir = found?.dir ?? this.#createStoreFolder(free, requested, notify);
    this.#inUse.add(dir);
    const data = path.join(dir, DATA_FOLDER);
    if (found === undefined) return { dir: data };
    // `release` dates the sample after the description. Older versions rewrite only the latter.
    const sample = getSamplePath({ dir: data });
    if (getModifiedMs(sample) < getModifiedMs(dir, DESCRIPTION_FILE))
      fs.rmSync(sample, { force: true });
    // The last process that used the store was killed, so sync its files now.
    if (found.openSince !== undefined) markStoreClosed({ dir: data });
    const isUpdated = found.state === "updated";
    const { cacheBytes = run.cacheBytes } = found;
    const notes = [
      ...(isUpdated ? [NOT_FRESH] : []),
      ...(cacheBytes === run.cacheBytes
        ? []
        : [`the store was loaded with a cache size of ${formatBytes(cacheBytes)}`]),
    ];
    notify([`${run.engine} reuses the store in ${dir}`, ...notes].join("; "));
    const updated = isUpdated && { updatingRuns: countUpdatingRuns(found) };
    return { dir: data, changes: { inserted: 0, deleted: 0 }, notes, ...updated };
  }

  release({ dir }: KeptFolder): void {
    this.#inUse.delete(path.dirname(dir));
    // The trials of `choose` end with a kill. Unsynced, the store would not outlast this boot.
    const { state, openSince } = readDescription(path.dirname(dir)) ?? {};
    if (openSince !== undefined && (state === "filled" || state === "updated"))
      markStoreClosed({ dir });
    const sample = getSamplePath({ dir });
    const seconds = getModifiedMs(dir, "..", DESCRIPTION_FILE) / 1000 + 0.01;
    if (fs.existsSync(sample)) fs.utimesSync(sample, seconds, seconds);
  }

  /**
   * Executes an engine's trial on a kept store, unless the trial must start with an empty store.
   */
  async *executeOnKeptStore(
    trial: PlannedTrial,
    command: CommandContext,
    execute: (trial: PlannedTrial) => AsyncGenerator<Row, void, undefined>,
  ): AsyncGenerator<Row, void, undefined> {
    const [first] = trial.runs;
    // `finds` is the state that the run requires of the store at its start.
    const kept = first!.finds === "empty" ? undefined : await this.take(first!, command);
    try {
      yield* execute(kept === undefined ? trial : { ...trial, kept });
    } finally {
      if (kept !== undefined) this.release(kept);
    }
  }

  /**
   * Removes incompletely loaded stores and unlocks the directory. Returns a summary of its contents
   * for the user.
   */
  close(): string {
    const stores = this.#listStores();
    const loaded = stores.filter(({ state }) => state !== "loading");
    for (const { dir, state } of stores) if (state === "loading") remove(dir);
    this.#lock.release();
    const { allocatedBytes } = measureDiskUsage(this.#dir);
    const bytes = formatBytes(allocatedBytes).replaceAll("\u202f", " ");
    const count = loaded.length === 1 ? "1 store" : `${loaded.length} stores`;
    return `${this.#dir} contains ${count}, ${bytes}`;
  }

  #listStores(): FoundStore[] {
    return fs.readdirSync(this.#dir).flatMap((name) => {
      const dir = path.join(this.#dir, name);
      const description = readDescription(dir);
      return description === undefined ? [] : [{ dir, ...description }];
    });
  }

  /** Creates the directory for a new store, and removes the stores that are no longer usable. */
  #createStoreFolder(
    free: readonly FoundStore[],
    requested: Omit<Description, "state">,
    notify: CommandContext["notify"],
  ): string {
    const { engine } = requested.contents;
    const [nearest] = free
      .filter(({ contents }) => contents.engine === engine)
      .map((store) => ({ store, reasons: listDifferences(store, requested) }))
      .toSorted((a, b) => a.reasons.length - b.reasons.length);
    if (nearest !== undefined) {
      const { store, reasons } = nearest;
      const reason = reasons.length > 0 ? `has ${reasons.join(", ")}` : explainUnusable(store);
      notify(`reloading ${engine}: ${store.dir} ${reason}`);
    }
    for (const store of free) if (!isUsable(store)) remove(store.dir);
    // The name of a user-supplied engine is a file path.
    const prefix = path.join(this.#dir, path.basename(String(engine)));
    let number = 1;
    while (fs.existsSync(`${prefix}-${number}`)) number++;
    const dir = `${prefix}-${number}`;
    fs.mkdirSync(dir);
    writeDescription(dir, { ...requested, state: "loading" });
    return dir;
  }
}

const NOT_FRESH = "not fresh: earlier runs have updated its records";

const POWER_LOSS = "was open when the machine lost power";
const UNUSABLE_REASONS: Readonly<Record<State, string>> = {
  filled: POWER_LOSS,
  updated: POWER_LOSS,
  changed: "was changed by a run's inserts or deletes",
  loading: "was not completely loaded",
};

function explainUnusable({ state, openSince }: Description): string {
  // Without a boot id, as on macOS, a killed run cannot be distinguished from a power loss.
  const isUnknown = UNUSABLE_REASONS[state] === POWER_LOSS && openSince === 0;
  return isUnknown
    ? "was left open, and the machine may have lost power since"
    : UNUSABLE_REASONS[state];
}

function isUsable({ state, openSince }: Description): boolean {
  // 0 means that the boot id is unknown.
  const isIntact =
    openSince === undefined || (openSince > 0 && openSince === getBootId(nodeFileSystem));
  return isIntact && (state === "filled" || state === "updated");
}

/** Describes for the user how the contents of a store differ from the requested contents. */
function listDifferences(
  { contents, digest }: Omit<Description, "state">,
  requested: Omit<Description, "state">,
): string[] {
  const named = Object.keys({ ...requested.contents, ...contents })
    .filter((parameter) => contents[parameter] !== requested.contents[parameter])
    .map(
      (parameter) =>
        `${parameter} ${contents[parameter] ?? "default"}, not ` +
        `${requested.contents[parameter] ?? "default"}`,
    );
  return named.length > 0 || digest === requested.digest ? named : ["different keys or values"];
}

const SAMPLES = 1000;

/** Hashes about SAMPLES records, taken from all parts of the load. */
function hashSampledRecords(workload: Workload): string {
  const count = Math.ceil(workload.loadCount(0, 1) / SAMPLES);
  const client = workload.loadClient(0, count);
  const operation = newOperation();
  let digest = 0n;
  for (let remaining = workload.loadCount(0, count); remaining > 0; remaining--) {
    client.next(operation);
    digest = hash64(operation.value, hash64(operation.key, digest));
  }
  return String(digest);
}

function lockFolder(dir: string): FolderLock {
  try {
    return nodeFileSystem.lockSync(dir);
  } catch (error) {
    if (!(error instanceof EngineError) || error.code !== "ENGINE_LOCKED") throw error;
    const problem = `--keep ${dir} is in use by another command`;
    throw new UsageError(`${problem}; wait for it to finish, or use another directory`);
  }
}

function getModifiedMs(...parts: string[]): number {
  return fs.statSync(path.join(...parts), { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/**
 * Removes a store. The description is removed last, because it is what identifies the remaining
 * files as ringbench's.
 */
function remove(dir: string): void {
  fs.rmSync(path.join(dir, DATA_FOLDER), { recursive: true, force: true });
  fs.rmSync(dir, { recursive: true });
}

/** Throws UsageError unless an existing folder is empty, or has kept stores. */
export function refuseForeignFiles(dir: string): void {
  const entries = fs.readdirSync(dir).filter((name) => name !== LOCK_NAME);
  if (entries.length === 0 || entries.includes(MARKER_FILE)) return;
  const problem = `--keep ${dir} contains files that ringbench did not create`;
  throw new UsageError(`${problem}; use a new or empty directory`);
}
