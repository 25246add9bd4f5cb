// Salvages the data of a damaged store into a new folder. The damaged store is never changed.
//
// Steps:
//  1. Identify the engine from the marker file or, if that is damaged, from the file names.
//  2. Read all files (found-records.ts), and track the newest record of each key. If part of a
//     table is lost, the value files of `lsm` may still have its values.
//  3. Determine which keys are lost or possibly stale because of the gaps, which are the unreadable
//     parts of files (losses.ts).
//  4. Read all files again, and write the newest records through the engine itself. So the new
//     store is consistent, and durable once it is closed.
//
// All keys are held in memory, but not the values. Unreadable pages count as damage. A damaged
// batch may be salvaged in part. Large values of `lsm` whose table is lost count as `older`.

import path from "node:path";
import type { Engine } from "../engine.ts";
import { EngineError, ioError } from "../errors.ts";
import { completeOptions } from "../options.ts";
import { loadEngine } from "../registry.ts";
import type { FileSystem } from "../storage/filesystem.ts";
import { claimFolder, type FolderIdentity, MARKER_NAME } from "../storage/folder.ts";
import { compareKeys } from "../storage/keys.ts";
import { nodeFileSystem, yieldToEventLoop } from "../storage/machine.ts";
import { MANIFEST_NAME } from "../storage/manifest.ts";
import { STORE_FORMATS } from "./check-store.ts";
import { type Gap, type KeyRange, type ScannedRange, scanDamagedFile } from "./found-records.ts";
import { type KeyList, type LocatedGap, type Loss, Losses, type Suspects } from "./losses.ts";
import { NewestRecords } from "./newest-records.ts";
import { listStoreFiles, type StoreFile } from "./store-files.ts";
import { TolerantFileSystem } from "./tolerant-files.ts";
import { type FolderNote, getStoreFormat, readMarker } from "./verify-folder.ts";

export interface RepairNote extends FolderNote {
  /** The keys in a write that a crash interrupted. */
  readonly keys?: readonly Uint8Array[];
}

export interface RepairedStore {
  readonly engine: string;
  /** The number of intact records found, including superseded records and deletes. */
  readonly recordsFound: number;
  readonly recordsSaved: number;
  readonly losses: readonly Loss[];
  /** Keys whose salvaged value may be stale: a later update or delete may have been lost. */
  readonly older: KeyList;
  /** Counts further values that may be stale, because a newer gap holds unidentified keys. */
  readonly suspects: Suspects | undefined;
  readonly notes: readonly RepairNote[];
}

interface RepairOptions {
  readonly dir: string;
  /** The folder to write, which must not exist. After an error it may hold partial output. */
  readonly out: string;
  /** Required if the marker file is damaged and the file names do not identify the engine. */
  readonly engine?: string;
  /** Omits values that may be stale. */
  readonly omitsOlder?: boolean;
  readonly fileSystem?: FileSystem;
  /** Called with the number of bytes of each read. */
  readonly onRead?: (bytes: number) => void;
  readonly signal?: AbortSignal;
}

/** Yield to the event loop after this many groups of records, or this many keys. */
const YIELD_GROUPS = 16;
const YIELD_KEYS = 50_000;
/** The new store is only written, so it needs little memory. */
const CACHE_BYTES = 4 * 1024 * 1024;
const SETTINGS: Readonly<Record<string, Record<string, number>>> = {
  memory: { memoryBytes: 4 * 1024 * 1024 },
};

/**
 * Throws EngineError like `verifyFolder`, and ENGINE_OPTION if the engine cannot be identified or
 * differs from `options.engine`. Damage is reported in the result, never thrown.
 */
export async function repairStore(options: RepairOptions): Promise<RepairedStore> {
  const { dir, fileSystem = nodeFileSystem, onRead = () => {} } = options;
  using files = new TolerantFileSystem(fileSystem, (_file, _at, length) => onRead(length));
  try {
    const { identity, problem } = identify(files, dir, options.engine);
    const repair = new StoreRepair(files, options);
    if (problem === undefined) claimFolder(files, dir, identity, true);
    else {
      files.lockSync(dir);
      repair.notes.push({ file: path.join(dir, MARKER_NAME), message: problem });
    }
    const repaired = await repair.run(identity.engine);
    files.checkStillClosed(dir);
    return repaired;
  } catch (error) {
    if (options.signal?.aborted === true) throw error;
    throw ioError(error, `cannot repair ${dir}`, dir);
  }
}

class StoreRepair {
  readonly #files: FileSystem;
  readonly #options: RepairOptions;
  readonly #newest = new NewestRecords();
  readonly #gaps: LocatedGap[] = [];
  readonly #losses = new Losses(this.#newest);
  readonly notes: RepairNote[] = [];
  #recordsFound = 0;
  #isManifestKnown = true;

  constructor(files: FileSystem, options: RepairOptions) {
    this.#files = files;
    this.#options = options;
  }

  async run(engine: string): Promise<RepairedStore> {
    const found = listStoreFiles(this.#files, this.#options.dir);
    const { valueFiles, manifest } = found;
    this.#isManifestKnown = manifest.isKnown;
    if (manifest.problem !== undefined) this.#reportManifestDamage(manifest.problem);
    await this.#readAll(engine, found.files);
    const hasLostPointers = valueFiles.length > 0 && this.#gaps.some(({ gap }) => gap.range);
    if (hasLostPointers) for (const file of valueFiles) await this.#readOrphanedValues(file);
    const files = hasLostPointers ? [...found.files, ...valueFiles] : found.files;
    await this.#evaluateLosses();
    const { older, suspects } = this.#losses.listStale();
    const losses = this.#losses.list;
    const recordsFound = this.#recordsFound;
    const isTotalLoss = recordsFound === 0 && losses.length > 0;
    const recordsSaved = isTotalLoss ? 0 : await this.#write(engine, files);
    return { engine, recordsFound, recordsSaved, losses, older, suspects, notes: this.notes };
  }

  #reportManifestDamage(problem: string): void {
    const file = path.join(this.#options.dir, MANIFEST_NAME);
    if (this.#isManifestKnown) {
      const message = `${problem}: one byte was changed, and was corrected using the checksum`;
      this.notes.push({ file, message });
      return;
    }
    const unknown = "cannot determine whether any files are missing or truncated";
    this.#losses.addUnidentified(file, `${problem}: ${unknown}`);
  }

  /** Step 2: reads all files, and collects their newest records and their gaps. */
  async #readAll(engine: string, files: readonly StoreFile[]): Promise<void> {
    let newerLogSequence = Number.POSITIVE_INFINITY;
    for (const file of files) {
      const isLog = file.name.endsWith(".log");
      const isOrdered = isLog && (engine !== "hashlog" || file.isLast);
      /**
       * The gaps since the last intact record. The next intact record is newer than all of them.
       */
      const waiting: Gap[] = [];
      let first: number | undefined;
      const locateWaitingGaps = (sequence: number): void => {
        const before = isOrdered ? sequence : Number.POSITIVE_INFINITY;
        for (const gap of waiting.splice(0)) {
          this.#gaps.push({
            file,
            gap,
            before: isLog ? before : this.#computeSequenceBound(file, gap),
          });
        }
      };
      await this.#forEach(file, ({ entries, gap }) => {
        if (entries.length > 0) {
          first ??= entries[0]!.sequence;
          locateWaitingGaps(entries[0]!.sequence);
        }
        for (const entry of entries) this.#newest.add(entry, file.rank, !this.#isManifestKnown);
        this.#recordsFound += entries.length;
        if (gap !== undefined) waiting.push(gap);
      });
      locateWaitingGaps(newerLogSequence);
      if (isLog) newerLogSequence = first ?? newerLogSequence;
    }
  }

  /** Recovers values whose pointers may have been in a gap. They may be stale or deleted. */
  async #readOrphanedValues(file: StoreFile): Promise<void> {
    const ranges = this.#gaps.flatMap(({ gap }) => gap.range ?? []);
    await this.#forEach(file, ({ entries }) => {
      for (const entry of entries) {
        if (!ranges.some((range) => isInRange(range, entry.key))) continue;
        this.#newest.add(entry, file.rank, true);
        this.#recordsFound++;
      }
    });
  }

  /**
   * Returns `LocatedGap.before` for a gap in a table or a snapshot file: among files of the same
   * rank, records below this sequence number are older than the gap. The result is 0 if no other
   * file of that rank can hold the same keys.
   */
  #computeSequenceBound({ name }: StoreFile, { newestSequence }: Gap): number {
    if (this.#isManifestKnown || name.endsWith(".snap")) return 0;
    return newestSequence === undefined ? Number.POSITIVE_INFINITY : newestSequence + 1;
  }

  /** Step 3: evaluates the losses that the gaps cause. */
  async #evaluateLosses(): Promise<void> {
    for (const located of this.#gaps) {
      const { file, gap } = located;
      if (gap.kind !== "torn") this.#losses.add(located);
      else {
        const keys = gap.records.map(({ key }) => key);
        const { offset, bytes } = gap;
        const message = `the last ${bytes} bytes, from offset ${offset}, are ${gap.message}`;
        this.notes.push({ file: file.path, message, keys });
      }
    }
    for (const { file, gap } of this.#losses.harmless) {
      const message = `offset ${gap.offset}: ${gap.message}; no data was lost`;
      this.notes.push({ file: gap.path ?? file.path, message });
    }
    let count = 0;
    for (const id of this.#newest.ids()) {
      this.#losses.checkKey(id);
      if (++count % YIELD_KEYS === 0) await this.#yieldAndCheckAbort();
    }
  }

  /** Step 4: writes the new store. Returns the number of records written. */
  async #write(engine: string, files: readonly StoreFile[]): Promise<number> {
    const { out, fileSystem = nodeFileSystem } = this.#options;
    const module = await loadEngine(engine);
    const settings = SETTINGS[engine] ?? {};
    const store = await module.open(
      // Durability `memory` is enough, because closing the store makes all writes durable.
      completeOptions({
        dir: out,
        fileSystem,
        settings,
        durability: "memory",
        cacheBytes: CACHE_BYTES,
      }),
    );
    let saved = 0;
    try {
      for (const file of files) saved += await this.#copy(file, store);
    } catch (error) {
      await store.close().catch(() => {});
      throw error;
    }
    await store.close();
    return saved;
  }

  async #copy(file: StoreFile, store: Engine): Promise<number> {
    let saved = 0;
    await this.#forEach(file, async ({ entries }) => {
      for (const entry of entries) {
        if (!this.#newest.take(entry, file.rank)) continue;
        if (this.#options.omitsOlder === true && this.#mayBeStale(entry.key)) continue;
        const written = store.put(entry.key, entry.value!);
        if (written !== undefined) await written;
        saved++;
      }
    });
    return saved;
  }

  #mayBeStale(key: Uint8Array): boolean {
    const record = this.#newest.find(key)!;
    return record.mayBeStale || this.#losses.isSuspect(record);
  }

  async #forEach(
    file: StoreFile,
    visit: (found: ScannedRange) => void | Promise<void>,
  ): Promise<void> {
    let count = 0;
    for (const found of scanDamagedFile(this.#files, file)) {
      const visited = visit(found);
      if (visited !== undefined) await visited;
      if (++count % YIELD_GROUPS === 0) await this.#yieldAndCheckAbort();
    }
  }

  async #yieldAndCheckAbort(): Promise<void> {
    await yieldToEventLoop();
    this.#options.signal?.throwIfAborted();
  }
}

function isInRange({ from, to, mayHold }: KeyRange, key: Uint8Array): boolean {
  if (from !== undefined && compareKeys(key, from) < 0) return false;
  return (to === undefined || compareKeys(key, to) <= 0) && mayHold(key);
}

interface IdentifiedEngine {
  readonly identity: FolderIdentity;
  /** Describes the damage to the marker file, if any. */
  readonly problem?: string;
}

/** Step 1: identifies the engine. Throws like `verifyFolder` for a folder that is not ours. */
function identify(
  fileSystem: FileSystem,
  dir: string,
  requested: string | undefined,
): IdentifiedEngine {
  const { file, identity: markerIdentity } = readMarker(fileSystem, dir);
  const names = fileSystem.listSync(dir);
  const detected = markerIdentity?.engine ?? detectEngineFromFiles(names);
  if (requested !== undefined && detected !== undefined && requested !== detected) {
    const problemText = `${dir} holds data of engine ${detected}, not of ${requested}`;
    throw new EngineError("ENGINE_OPTION", `${problemText}; omit --engine`);
  }
  if (markerIdentity !== undefined)
    return { identity: getStoreFormat(dir, markerIdentity.engine).identity };
  const exists = fileSystem.existsSync(file);
  const marker = exists ? fileSystem.readFileSync(file) : new Uint8Array();
  const name = detected ?? requested ?? detectEngineFromMarker(marker);
  const format = STORE_FORMATS.find(({ identity }) => identity.engine === name);
  if (format === undefined) {
    const engineList = STORE_FORMATS.map(({ identity }) => identity.engine).join(", ");
    const problemText =
      `the marker file of ${dir} cannot be read, and the other ` +
      "files do not identify the engine";
    throw new EngineError(
      "ENGINE_OPTION",
      `${problemText}; use --engine with one of: ${engineList}`,
    );
  }
  const state = exists ? "fails verification" : "is missing";
  return {
    identity: format.identity,
    problem: `the marker file ${state}; treating the files as data of engine ${name}`,
  };
}

function detectEngineFromFiles(names: readonly string[]): string | undefined {
  const has = (ending: string): boolean => names.some((name) => name.endsWith(ending));
  if (has(".sst")) return "lsm";
  if (has(".snap")) return "memory";
  return has(".hint") ? "hashlog" : undefined;
}

/** Returns the only engine whose marker line differs from this one in at most one byte, if any. */
function detectEngineFromMarker(marker: Uint8Array): string | undefined {
  const text = new TextDecoder("latin1").decode(marker);
  const found = STORE_FORMATS.filter(({ identity: { engine, format, formatMax = format } }) => {
    return Array.from({ length: formatMax - format + 1 }, (_, i) => format + i).some((number) => {
      const line = `ringbench-engine ${engine} ${number}\n`;
      const differences = [...line].filter((character, i) => character !== text[i]).length;
      return differences <= 1;
    });
  });
  return found.length === 1 ? found[0]!.identity.engine : undefined;
}
