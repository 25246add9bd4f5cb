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
import { EngineError } from "../../engines/errors.ts";
import { type FolderLock, LOCK_NAME } from "../../engines/storage/filesystem.ts";
import { bootOf } from "../../engines/storage/log-file.ts";
import { nodeFileSystem } from "../../engines/storage/machine.ts";
import { saveFile } from "../../engines/storage/save-file.ts";
import { hash64 } from "../../engines/storage/xxhash.ts";
import type { Row } from "../../reports/model/result.ts";
import { formatBytes } from "../../reports/text/format.ts";
import { OperationKind, type Workload } from "../../workloads/workload.ts";
import { makeWorkload } from "../measure/shared-workload.ts";
import { newOperation } from "../measure/target.ts";
import type { KeptFolder, PlannedRun, PlannedStart } from "../plan/planned-run.ts";
import { combineHashes, hashCode } from "../plan/user-modules.ts";
import { loadMeasured } from "../stores/measured-engine.ts";
import { makeFolders } from "../system/data-dir.ts";
import { UsageError } from "../system/usage.ts";
import { sharedWorkloadOf, withSettings } from "../targets/run-target.ts";
import { sizeOf, syncFiles } from "./data-files.ts";

/** The file that marks the directory as created by ringbench. */
const MARK = "ringbench-stores";
const DESCRIPTION = "ringbench-store.json";
const DATA = "data";

/**
 * The state of a store's records, ordered from most to least like a fresh load. "changed" means
 * that records were inserted or deleted.
 */
const STATES = ["filled", "updated", "changed", "loading"] as const;
type State = (typeof STATES)[number];

interface Description {
  readonly state: State;
  /** The parameters that determine the store's files. The keys appear in messages to the user. */
  readonly contents: Readonly<Record<string, string | number>>;
  /** A hash of sampled records, which detects differences in all other workload properties. */
  readonly digest: string;
  /** The cache size during the load, which determines the file sizes of some engines. */
  readonly cacheBytes?: number;
  /**
   * Identifies the boot in which the store was left with unsynced files; absent if all files are
   * synced.
   */
  readonly openSince?: number | undefined;
}

interface FoundStore extends Description {
  readonly dir: string;
}

/** The settings that determine which stores a run can reuse. */
type Filling = Pick<
  PlannedRun,
  "engine" | "engineSettings" | "durability" | "cacheBytes" | "workload" | "clients"
>;

interface Command {
  /**
   * The seed of the whole command. A run's own seed would not do, because it may differ per run.
   */
  readonly seed: number;
  /** Shows the user a one-line message. */
  readonly tell: (line: string) => void;
}

export interface KeptStore extends KeptFolder {
  /**
   * Whether the store has already seen the kind of use that the run will make of it. This matters
   * because the first updates change a store's speed.
   */
  readonly isWorn: boolean;
}

export class KeptStores {
  readonly #dir: string;
  readonly #lock: FolderLock;
  /** The directories of the stores that are in use. */
  readonly #taken = new Set<string>();

  /**
   * Creates the directory if necessary. Throws UsageError if it contains foreign files or is in use
   * by another command.
   */
  constructor(dir: string) {
    this.#dir = dir;
    makeFolders(dir);
    const there = fs.readdirSync(dir).filter((name) => name !== LOCK_NAME);
    if (there.length > 0 && !there.includes(MARK)) {
      const what = `--keep ${dir} contains files that ringbench did not create`;
      throw new UsageError(`${what}; use a new or empty directory`);
    }
    this.#lock = lockFolder(dir);
    saveFile(path.join(dir, MARK), "Stores of `ringbench --keep`, each in a folder of its own.\n");
  }

  /**
   * Returns a store that has the run's records, or an empty store to load them into. The caller has
   * exclusive use of it until `release`. Returns undefined for a non-persistent engine.
   */
  async take(run: Filling, { seed, tell }: Command): Promise<KeptStore | undefined> {
    const engine = await loadMeasured(run.engine);
    if (!engine.supports.persistent) {
      tell(`${run.engine} is not persistent, so it is loaded each time`);
      return undefined;
    }
    const workload = makeWorkload(sharedWorkloadOf({ ...run, seed }));
    const { compressionRatio } = run.workload;
    const code = hashCode([run]);
    const asked = {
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
        // An edited engine or policy may write other files.
        ...(code.length > 0 && { code: combineHashes(code).slice(0, 10) }),
      },
      digest: digestOf(workload),
      cacheBytes: run.cacheBytes,
    };
    const free = this.#stores().filter(({ dir }) => !this.#taken.has(dir));
    const found = free.find((store) => isUsable(store) && differences(store, asked).length === 0);
    const dir = found?.dir ?? this.#replace(free, asked, tell);
    this.#taken.add(dir);
    const data = path.join(dir, DATA);
    if (found === undefined) return { dir: data, isWorn: false };
    // The last process that used the store was killed, so sync its files now.
    if (found.openSince !== undefined) closeStore({ dir: data });
    const isUpdated = found.state === "updated";
    const { cacheBytes = run.cacheBytes } = found;
    const notes = [
      ...(isUpdated ? [NOT_FRESH] : []),
      ...(cacheBytes === run.cacheBytes ? [] : [`loaded with ${formatBytes(cacheBytes)} of cache`]),
    ];
    tell([`${run.engine} reuses the store in ${dir}`, ...notes].join("; "));
    const isWorn = isUpdated || stateAfter(workload) === "filled";
    return { dir: data, changes: { inserted: 0, deleted: 0 }, notes, isWorn };
  }

  release({ dir }: KeptFolder): void {
    this.#taken.delete(path.dirname(dir));
  }

  /**
   * Executes an engine's trial on a kept store, unless the trial must start with an empty store.
   */
  async *on(
    start: PlannedStart,
    command: Command,
    execute: (start: PlannedStart) => AsyncGenerator<Row, void, undefined>,
  ): AsyncGenerator<Row, void, undefined> {
    const [first] = start.runs;
    const kept = first?.finds === "empty" ? undefined : await this.take(first!, command);
    try {
      yield* execute(kept === undefined ? start : { ...start, kept });
    } finally {
      if (kept !== undefined) this.release(kept);
    }
  }

  /**
   * Removes incompletely loaded stores and unlocks the directory. Returns a summary of its contents
   * for the user.
   */
  close(): string {
    const stores = this.#stores();
    const whole = stores.filter(({ state }) => state !== "loading");
    for (const { dir, state } of stores) if (state === "loading") remove(dir);
    this.#lock.release();
    const bytes = formatBytes(sizeOf(this.#dir)).replaceAll("\u202f", " ");
    const count = whole.length === 1 ? "1 store" : `${whole.length} stores`;
    return `${this.#dir} contains ${count}, ${bytes}`;
  }

  #stores(): FoundStore[] {
    return fs.readdirSync(this.#dir).flatMap((name) => {
      const dir = path.join(this.#dir, name);
      const description = readDescription(dir);
      return description === undefined ? [] : [{ dir, ...description }];
    });
  }

  /** Creates the directory for a new store, and removes the stores that are no longer usable. */
  #replace(
    free: readonly FoundStore[],
    asked: Omit<Description, "state">,
    tell: Command["tell"],
  ): string {
    const { engine } = asked.contents;
    const [nearest] = free
      .filter(({ contents }) => contents.engine === engine)
      .map((store) => ({ store, reasons: differences(store, asked) }))
      .toSorted((a, b) => a.reasons.length - b.reasons.length);
    if (nearest !== undefined) {
      const { store, reasons } = nearest;
      const why = reasons.length > 0 ? `has ${reasons.join(", ")}` : explainUnusable(store);
      tell(`reloading ${engine}: ${store.dir} ${why}`);
    }
    for (const store of free) if (!isUsable(store)) remove(store.dir);
    // The name of a user-supplied engine is a file path.
    const prefix = path.join(this.#dir, path.basename(String(engine)));
    let number = 1;
    while (fs.existsSync(`${prefix}-${number}`)) number++;
    const dir = `${prefix}-${number}`;
    fs.mkdirSync(dir);
    describe(dir, { ...asked, state: "loading" });
    return dir;
  }
}

const NOT_FRESH = "not fresh: earlier runs have updated its records";

const CUT = "was open when the machine lost power";
const SPENT: Readonly<Record<State, string>> = {
  filled: CUT,
  updated: CUT,
  changed: "was changed by a run's inserts or deletes",
  loading: "was not completely loaded",
};

function explainUnusable({ state, openSince }: Description): string {
  // Without a boot id, as on macOS, a killed run cannot be distinguished from a power loss.
  const isUnknown = SPENT[state] === CUT && openSince === 0;
  return isUnknown ? "was left open, and the machine may have lost power since" : SPENT[state];
}

function isUsable({ state, openSince }: Description): boolean {
  // 0 means that the boot id is unknown.
  const isWhole =
    openSince === undefined || (openSince > 0 && openSince === bootOf(nodeFileSystem));
  return isWhole && (state === "filled" || state === "updated");
}

/** Describes for the user how the contents of a store differ from the requested contents. */
function differences(
  { contents, digest }: Omit<Description, "state">,
  asked: Omit<Description, "state">,
): string[] {
  const named = Object.keys({ ...asked.contents, ...contents })
    .filter((what) => contents[what] !== asked.contents[what])
    .map(
      (what) => `${what} ${contents[what] ?? "default"}, not ${asked.contents[what] ?? "default"}`,
    );
  return named.length > 0 || digest === asked.digest ? named : ["different keys or values"];
}

const SAMPLES = 1000;

/** Hashes about SAMPLES records, taken from all parts of the load. */
function digestOf(workload: Workload): string {
  const count = Math.ceil(workload.loadCount(0, 1) / SAMPLES);
  const client = workload.loadClient(0, count);
  const operation = newOperation();
  let digest = 0n;
  for (let left = workload.loadCount(0, count); left > 0; left--) {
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
    const what = `--keep ${dir} is in use by another command`;
    throw new UsageError(`${what}; wait for it to finish, or use another directory`);
  }
}

/** Returns undefined if the directory is not a kept store. */
function readDescription(dir: string): Description | undefined {
  const file = path.join(dir, DESCRIPTION);
  if (!fs.existsSync(file)) return undefined;
  return JSON.parse(fs.readFileSync(file, "utf8")) as Description;
}

function describe(dir: string, description: Description): void {
  saveFile(path.join(dir, DESCRIPTION), `${JSON.stringify(description, null, 2)}\n`);
}

/**
 * Removes a store. The description is removed last, because it is what identifies the remaining
 * files as ringbench's.
 */
function remove(dir: string): void {
  fs.rmSync(path.join(dir, DATA), { recursive: true, force: true });
  fs.rmSync(dir, { recursive: true });
}

// The following functions run in the process that uses a store. A temporary store has no
// description, so for such a store they record nothing.

/**
 * Call before an engine opens the store. Empties a store that is about to be loaded.
 *
 * @param isSynced whether the data that the engine flushes survives a power loss
 */
export function openStore({ dir, changes }: KeptFolder, isSynced: boolean): void {
  const openSince = isSynced ? undefined : bootOf(nodeFileSystem);
  update(dir, ({ state }) => ({ state: changes === undefined ? "loading" : state, openSince }));
  if (changes === undefined) fs.rmSync(dir, { recursive: true, force: true });
}

/** Call after the engine has closed the store. */
export function closeStore({ dir }: KeptFolder): void {
  syncFiles(dir);
  update(dir, () => ({ openSince: undefined }));
}

/** Call when all records are loaded and flushed. */
export function endLoad({ dir }: KeptFolder): void {
  update(dir, () => ({ state: "filled" }));
}

/** Call before a workload runs on the store. */
export function beginRun({ dir }: KeptFolder, workload: Workload, hasWriter: boolean): void {
  const after = STATES.indexOf(hasWriter ? "updated" : "filled");
  update(dir, ({ state }) => {
    const places = [after, STATES.indexOf(state), STATES.indexOf(stateAfter(workload))];
    return { state: STATES[Math.max(...places)]! };
  });
}

function stateAfter({ kinds }: Workload): State {
  const { insert, delete: remove, update, readModifyWrite } = OperationKind;
  if (kinds.includes(insert) || kinds.includes(remove)) return "changed";
  return kinds.includes(update) || kinds.includes(readModifyWrite) ? "updated" : "filled";
}

function update(data: string, changed: (before: Description) => Partial<Description>): void {
  const dir = path.dirname(data);
  const description = readDescription(dir);
  if (description !== undefined) describe(dir, { ...description, ...changed(description) });
}
