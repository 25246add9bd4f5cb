// Checks every byte of a closed store, file by file, in bounded memory regardless of the size of
// the store.
//
// Steps:
//  1. The manifest lists the files. A missing file, or one with the wrong length, counts as damage.
//     If the manifest itself is damaged, the files are found as for a repair (store-files.ts).
//  2. Each log is scanned, and each table read block by block. Only the last log may have a torn
//     tail.
//  3. In an intact store, the tail and the files that the next open would remove are listed.
//  4. Live keys are counted (live-keys.ts).

import path from "node:path";
import type { EngineOptions, VerifyProblem, VerifyReport } from "../engine.ts";
import { EngineError } from "../errors.ts";
import { checkHintFiles } from "../hashlog/check-hint-files.ts";
import { readHintCoveredBytes } from "../hashlog/hint.ts";
import { LIVE_NAME } from "../hashlog/live-file.ts";
import { HASHLOG_IDENTITY } from "../hashlog/segments.ts";
import { LSM_IDENTITY } from "../lsm/recovery.ts";
import { OfflineTableVerifier } from "../lsm/verify.ts";
import { MEMORY_IDENTITY } from "../memory/memory.ts";
import type { File } from "../storage/filesystem.ts";
import type { FolderIdentity } from "../storage/folder.ts";
import { LOG_HEADER_BYTES, LogWindow, replayLog } from "../storage/log/log-file.ts";
import {
  checkListed,
  listOrphans,
  MANIFEST_NAME,
  type ManifestEntry,
  readListedFiles,
} from "../storage/manifest.ts";
import {
  keyLengthAt,
  kindAt,
  RECORD_HEADER_BYTES,
  type RecordBuffer,
  RecordKind,
  recordBytes,
  sequenceAt,
  valueLengthAt,
} from "../storage/record.ts";
import { LiveKeys } from "./live-keys.ts";
import { type KnownEntries, recoverManifestEntries } from "./store-files.ts";

/** An engine that uses our file formats, and the name pattern of the data files in its manifest. */
export interface StoreFormat {
  readonly identity: FolderIdentity;
  readonly dataFile: RegExp;
}

export const STORE_FORMATS: readonly StoreFormat[] = [
  { identity: HASHLOG_IDENTITY, dataFile: /^(\d{6,9})\.log$/ },
  { identity: MEMORY_IDENTITY, dataFile: /^(\d{6,9})\.(?:log|snap)$/ },
  { identity: LSM_IDENTITY, dataFile: /^(\d{6,10})\.(?:log|sst|val)$/ },
];

export interface CheckedLog {
  readonly file: File;
  /** The offset after the last complete record. */
  readonly end: number;
  /** The length of the incomplete record after `end`, without preallocated space. */
  readonly tornBytes: number;
}

interface StoreReport extends VerifyReport {
  /** Undefined when the store is damaged. */
  readonly liveRecords: number | undefined;
  /** Damage in optional files, such as hint files, which only speed up opening. */
  readonly sideProblems: readonly VerifyProblem[];
  /** The files that the next open would remove; none in a damaged store. */
  readonly orphans: readonly string[];
  /** The log that the next open would truncate, if any. */
  readonly tornLog: CheckedLog | undefined;
}

/**
 * Reports the first damage in each file, and throws on other failures. `keys` is the table for
 * counting live keys; a smaller table needs more passes over the files.
 */
export async function checkStore(
  format: StoreFormat,
  options: EngineOptions,
  keys = new LiveKeys(),
): Promise<StoreReport> {
  return await new StoreCheck(format, options, keys).run();
}

class StoreCheck {
  readonly #format: StoreFormat;
  readonly #options: EngineOptions;
  readonly #keys: LiveKeys;
  readonly #tables = new OfflineTableVerifier();
  readonly #logs: CheckedLog[] = [];
  readonly #problems: VerifyProblem[] = [];
  #recordsChecked = 0;
  #bytesChecked = 0;

  constructor(format: StoreFormat, options: EngineOptions, keys: LiveKeys) {
    this.#format = format;
    this.#options = options;
    this.#keys = keys;
  }

  async run(): Promise<StoreReport> {
    const { entries: listed, manifest } = await this.#listFiles();
    for (const [i, entry] of listed.entries()) {
      const isLast = manifest.isKnown && i === listed.length - 1;
      await this.#catchDamage(entry.name, () => this.#checkFile(entry, isLast));
    }
    const isIntact = this.#problems.length === 0;
    const { fileSystem, dir } = this.#options;
    // Only hashlog has optional files: a hint file (key index) per segment, and `LIVE_NAME`, which
    // lists the live keys at a clean close.
    const side = this.#isHashlog
      ? checkHintFiles(fileSystem, dir, isIntact ? listed : undefined)
      : { problems: [], keys: undefined };
    const liveRecords = isIntact ? this.#countLive() : undefined;
    const sideProblems = [...side.problems];
    if (isIntact && side.keys !== undefined && side.keys !== liveRecords) {
      const message = `the file lists ${side.keys} keys, but the store has ${liveRecords}`;
      sideProblems.push({ file: path.join(dir, LIVE_NAME), offset: 16, message });
    }
    return {
      filesChecked: listed.length,
      recordsChecked: this.#recordsChecked,
      bytesChecked: this.#bytesChecked,
      liveRecords,
      problems: this.#problems,
      sideProblems,
      orphans: isIntact ? this.#listOrphans(listed) : [],
      tornLog: isIntact ? this.#logs.find(({ tornBytes }) => tornBytes > 0) : undefined,
    };
  }

  async #listFiles(): Promise<KnownEntries> {
    let listed: KnownEntries | undefined;
    await this.#catchDamage(MANIFEST_NAME, async () => {
      const entries = readListedFiles(this.#options, (name) => this.#parseFileId(name) > 0);
      listed = { entries, manifest: { isKnown: true } };
    });
    return listed ?? recoverManifestEntries(this.#options.fileSystem, this.#options.dir);
  }

  get #isHashlog(): boolean {
    return this.#format.identity === HASHLOG_IDENTITY;
  }

  async #catchDamage(name: string, check: () => Promise<void>): Promise<void> {
    try {
      await check();
    } catch (error) {
      // A file that cannot be read counts as damaged.
      const isDamage =
        error instanceof EngineError && ["ENGINE_CORRUPTION", "ENGINE_IO"].includes(error.code);
      if (!isDamage) throw error;
      const { message, offset = 0, file = path.join(this.#options.dir, name) } = error;
      this.#problems.push({ file, offset, message });
    }
  }

  #parseFileId(name: string): number {
    return Number(this.#format.dataFile.exec(name)?.[1] ?? 0);
  }

  /** Steps 1 and 2 for one file. */
  async #checkFile(entry: ManifestEntry, isLast: boolean): Promise<void> {
    const { fileSystem, dir } = this.#options;
    const id = checkListed(this.#options, entry, (name) => this.#parseFileId(name));
    const file = fileSystem.openSync(path.join(dir, entry.name), "read");
    // An asynchronous read, so that other work can run.
    await file.read(new Uint8Array(1), 0, 1, 0);
    if (entry.name.endsWith(".val")) {
      await this.#tables.verifyValues(file, id);
      this.#bytesChecked += file.sizeSync();
      return;
    }
    if (entry.name.endsWith(".sst")) {
      this.#recordsChecked += await this.#tables.verify(file, id, entry.level ?? 0);
      this.#bytesChecked += file.sizeSync();
      return;
    }
    // A hint file (a segment's key index) is only published after the part that it covers is
    // synced.
    const mayHaveHint = this.#isHashlog && entry.sizeBytes === undefined;
    // The length that is known to have been synced: invalid bytes before it are not a torn tail.
    const provenBytes =
      entry.sizeBytes ?? (mayHaveHint ? (readHintCoveredBytes(fileSystem, dir, id) ?? 0) : 0);
    const log = { file, fileId: id, isLast, provenBytes };
    const { records, end, tornBytes } = replayLog(fileSystem, log, (buffer, at) =>
      this.#countRecord(buffer, at),
    );
    this.#logs.push({ file, end, tornBytes });
    this.#recordsChecked += records;
    this.#bytesChecked += end;
  }

  #countRecord(buffer: RecordBuffer, at: number): void {
    const kind = kindAt(buffer, at);
    if (kind === RecordKind.syncMark) return;
    const keyStart = at + RECORD_HEADER_BYTES;
    const isPut = kind === RecordKind.put;
    this.#keys.addRecord(
      buffer.bytes,
      keyStart,
      keyLengthAt(buffer, at),
      sequenceAt(buffer, at),
      isPut,
    );
  }

  /** Step 3: lists the files that opening the store would remove. */
  #listOrphans(listed: readonly ManifestEntry[]): string[] {
    const names = new Set(listed.map(({ name }) => name));
    return listOrphans(this.#options, (name) => {
      const log = name.replace(/\.hint$/, ".log");
      return name === LIVE_NAME || (this.#parseFileId(log) > 0 && !names.has(log));
    });
  }

  /** Step 4: counts the live keys. The tables of a store are older than its logs. */
  #countLive(): number {
    const keys = this.#keys;
    for (;;) {
      this.#tables.forEachLiveKey((bytes, start, length) => keys.addOlderKey(bytes, start, length));
      if (!keys.nextPass()) return keys.live;
      for (const log of this.#logs) this.#recountLog(log);
    }
  }

  /** Counts the keys of a verified log again, reading only headers and keys. */
  #recountLog({ file, end }: CheckedLog): void {
    const window = new LogWindow(file);
    for (let offset = LOG_HEADER_BYTES; offset < end;) {
      const head = window.locate(offset, RECORD_HEADER_BYTES);
      const keyLength = keyLengthAt(window.buffer, head);
      const length = recordBytes(keyLength, valueLengthAt(window.buffer, head));
      this.#countRecord(window.buffer, window.locate(offset, RECORD_HEADER_BYTES + keyLength));
      offset += length;
    }
    window.release();
  }
}
