// Filled stores that stay in a folder of the user, for later commands: `--keep DIR`.
//
//  I1. A folder with files of others is refused. In a folder of ours, only stores with a
//      description are ever changed or removed.
//  I2. One command uses the folder at a time. The lock ends with its process.
//  I3. A store is described as filled only once its load was flushed. Whatever changes its records
//      is described before it begins. So a process may end at any time.
//  I4. Engines are measured as in a folder that ends with its run, where they sync only what they
//      are asked to. So a store that was open when the machine lost power is not used again.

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

/** Marks the folder as made by ringbench. */
const MARK = "ringbench-stores";
const DESCRIPTION = "ringbench-store.json";
const DATA = "data";

/** What became of the loaded records: each state is further from them than the one before. */
const STATES = ["filled", "updated", "changed", "loading"] as const;
type State = (typeof STATES)[number];

interface Description {
  readonly state: State;
  /** What makes the files of the store, by the words for people. */
  readonly contents: Readonly<Record<string, string | number>>;
  /** Of some records, which differ by all other properties of a workload. */
  readonly digest: string;
  /** That of the load, which decides how large the files of some engines are. */
  readonly cacheBytes?: number;
  /** The start of the machine since which not all of its files are synced; absent if they are. */
  readonly openSince?: number | undefined;
}

interface FoundStore extends Description {
  readonly dir: string;
}

/** What decides which store a run can use: not what it measures, nor for how long. */
type Filling = Pick<
  PlannedRun,
  "engine" | "engineSettings" | "durability" | "cacheBytes" | "workload" | "clients"
>;

interface Command {
  /** That of the whole command, since each run may have one of its own. */
  readonly seed: number;
  /** Tells the user one line. */
  readonly tell: (line: string) => void;
}

export interface KeptStore extends KeptFolder {
  /** Whether it has been used as the run will use it: the first updates change its speed. */
  readonly isWorn: boolean;
}

export class KeptStores {
  readonly #dir: string;
  readonly #lock: FolderLock;
  /** Folders of the stores that are in use. */
  readonly #taken = new Set<string>();

  /**
   * Makes the folder if necessary. Throws UsageError for one that has files of others, or that
   * another command uses.
   */
  constructor(dir: string) {
    this.#dir = dir;
    makeFolders(dir);
    const there = fs.readdirSync(dir).filter((name) => name !== LOCK_NAME);
    if (there.length > 0 && !there.includes(MARK)) {
      const what = `--keep ${dir} has files that ringbench did not put there`;
      throw new UsageError(`${what}: name a new folder`);
    }
    this.#lock = lockFolder(dir);
    saveFile(path.join(dir, MARK), "Stores of `ringbench --keep`, each in a folder of its own.\n");
  }

  /**
   * Returns a store with the records of the run, or an empty one for them, which nobody else gets
   * before its `release`. Undefined for an engine that keeps nothing.
   */
  async take(run: Filling, { seed, tell }: Command): Promise<KeptStore | undefined> {
    const engine = await loadMeasured(run.engine);
    if (!engine.supports.persistent) {
      tell(`${run.engine} keeps nothing in files, and is loaded each time`);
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
    // Its last process was killed.
    if (found.openSince !== undefined) closeStore({ dir: data });
    const isUpdated = found.state === "updated";
    const { cacheBytes = run.cacheBytes } = found;
    const notes = [
      ...(isUpdated ? [NOT_FRESH] : []),
      ...(cacheBytes === run.cacheBytes ? [] : [`loaded with ${formatBytes(cacheBytes)} of cache`]),
    ];
    tell([`${run.engine} has its records in ${dir}`, ...notes].join("; "));
    const isWorn = isUpdated || stateAfter(workload) === "filled";
    return { dir: data, changes: { inserted: 0, deleted: 0 }, notes, isWorn };
  }

  release({ dir }: KeptFolder): void {
    this.#taken.delete(path.dirname(dir));
  }

  /** Executes a start of an engine on its store, unless that begins empty. */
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
   * Removes stores whose load did not end, and lets other commands use the folder. Returns what is
   * in it, for people.
   */
  close(): string {
    const stores = this.#stores();
    const whole = stores.filter(({ state }) => state !== "loading");
    for (const { dir, state } of stores) if (state === "loading") remove(dir);
    this.#lock.release();
    const bytes = formatBytes(sizeOf(this.#dir)).replaceAll("\u202f", " ");
    const count = whole.length === 1 ? "1 store" : `${whole.length} stores`;
    return `${this.#dir} keeps ${count}, ${bytes}`;
  }

  #stores(): FoundStore[] {
    return fs.readdirSync(this.#dir).flatMap((name) => {
      const dir = path.join(this.#dir, name);
      const description = readDescription(dir);
      return description === undefined ? [] : [{ dir, ...description }];
    });
  }

  /** Makes a folder for a new store, in the place of those that nobody can use any more. */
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
      tell(`${engine} is loaded anew: ${store.dir} ${why}`);
    }
    for (const store of free) if (!isUsable(store)) remove(store.dir);
    // The user's own engine is named by its file.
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
  changed: "has inserts or deletes of a run",
  loading: "was not loaded to its end",
};

function explainUnusable({ state, openSince }: Description): string {
  // Without a boot id, as on macOS, a killed run cannot be told from a loss of power.
  const isUnknown = SPENT[state] === CUT && openSince === 0;
  return isUnknown ? "was left open, and the machine may have lost power since" : SPENT[state];
}

function isUsable({ state, openSince }: Description): boolean {
  // 0 stands for an unknown start.
  const isWhole =
    openSince === undefined || (openSince > 0 && openSince === bootOf(nodeFileSystem));
  return isWhole && (state === "filled" || state === "updated");
}

/** In what the contents of a store differ from those that are asked for, for people. */
function differences(
  { contents, digest }: Omit<Description, "state">,
  asked: Omit<Description, "state">,
): string[] {
  const named = Object.keys({ ...asked.contents, ...contents })
    .filter((what) => contents[what] !== asked.contents[what])
    .map(
      (what) => `${what} ${contents[what] ?? "default"}, not ${asked.contents[what] ?? "default"}`,
    );
  return named.length > 0 || digest === asked.digest ? named : ["other keys or values"];
}

const SAMPLES = 1000;

/** Of records from all parts of the load. */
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
    throw new UsageError(`${what}: wait for its end, or name another folder`);
  }
}

/** Undefined for a folder that is no store of ours. */
function readDescription(dir: string): Description | undefined {
  const file = path.join(dir, DESCRIPTION);
  if (!fs.existsSync(file)) return undefined;
  return JSON.parse(fs.readFileSync(file, "utf8")) as Description;
}

function describe(dir: string, description: Description): void {
  saveFile(path.join(dir, DESCRIPTION), `${JSON.stringify(description, null, 2)}\n`);
}

/** The description goes last, since without it nobody would know that the rest is ours. */
function remove(dir: string): void {
  fs.rmSync(path.join(dir, DATA), { recursive: true, force: true });
  fs.rmSync(dir, { recursive: true });
}

// In the process that uses a store. A folder that ends with its command has no description.

/**
 * Call before an engine opens the store. Empties one that is about to be loaded.
 *
 * @param isSynced whether what the engine flushes survives a loss of power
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
