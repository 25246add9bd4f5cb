// The log file format, and the recovery scan. The scan verifies every record, and distinguishes a
// torn tail left by a crash from corruption.
//
//   file   := header, record*                                        (record.ts)
//   header := magic: u32 "RBLG", format: u32, fileId: u32, durability: u32, bootId: u32,
//             checksum: u32
//
// The file id appears in the file name, in the header and in the seed of every record's checksum.
// How an invalid tail is classified depends on the durability level and on the boot id
// (FileSystem.bootId): if the boot id is unchanged, no write can have been lost to a power failure.
//
// Steps of `scanLog`:
//  1. Verify the records in order. A batch is passed to the visitor only if it is complete.
//  2. Invalid bytes in any file but the last one of the log are corruption.
//  3. In the last file, search every aligned offset after the invalid bytes for a valid record:
//     - If there is none, the crash interrupted a write. The tail is torn, and is truncated.
//     - A sync mark (a record that holds the offset up to which the file was synced) that covers
//       the invalid bytes proves that they were once durable: corruption.
//     - Any other record, if the machine has not rebooted since the file was created, means
//       corruption, because a killed process always leaves a prefix of its writes.
//     - After a reboot, a power failure may have persisted unsynced pages in any order. If the file
//       was written at `group` or `sync`, the tail is torn. At `memory` or `os`, the gap is
//       corruption unless it looks like a power failure, which loses entire sectors and leaves
//       arbitrary content in them (zeros, or blocks of removed files). Neither a gap inside one
//       sector nor a record with one changed byte qualifies.
//  4. Invalid bytes before `provenBytes` (the length at a clean close) are always corruption.
//
// So the scan never skips a gap, and never mistakes acknowledged data for a torn tail, unless that
// data was the last commit group in the file.

import path from "node:path";
import {
  DURABILITIES,
  type Durability,
  type VerifyProblem,
  type VerifyReport,
} from "../../engine.ts";
import {
  corruption,
  createUnknownFormatError,
  EngineError,
  ignoreIoErrors,
  ioError,
} from "../../errors.ts";
import { type File, type FileSystem, yieldThroughFile } from "../filesystem.ts";
import {
  checksumWords,
  computeLocationSeed,
  createRecordBuffer,
  FLAG_BATCH_CONTINUES,
  flagsAt,
  keyLengthAt,
  kindAt,
  RECORD_HEADER_BYTES,
  type RecordBuffer,
  RecordKind,
  recordBytes,
  sequenceAt,
  valueLengthAt,
  verifyRecord,
} from "../record.ts";
import { isOneByteOff } from "./changed-byte.ts";

export const LOG_HEADER_BYTES = 24;
const MAGIC = 0x474c4252; // "RBLG" in little-endian
const FORMAT = 1;
const CHECKSUMMED_WORDS = LOG_HEADER_BYTES / 4 - 1;
const BOOT_ID_WORD = 4;

export function formatLogName(id: number): string {
  return `${String(id).padStart(6, "0")}.log`;
}

/** Creates a log file with its header, durably. If it throws, no file is left open. */
export function createLogFile(
  fileSystem: FileSystem,
  filePath: string,
  fileId: number,
  durability: Durability,
): File {
  let file: File | undefined;
  try {
    fileSystem.removeSync(filePath);
    file = fileSystem.openSync(filePath, "create");
    writeLogHeader(file, fileId, durability, getBootId(fileSystem));
    file.syncSync();
    fileSystem.syncDirSync(path.dirname(filePath));
    return file;
  } catch (cause) {
    file?.closeSync();
    // No manifest lists the file yet, so on a full disk every retry would leave another orphan.
    ignoreIoErrors(() => fileSystem.removeSync(filePath));
    throw ioError(cause, `cannot create ${filePath}`, filePath);
  }
}

/** Returns the machine's boot id, or 0 if it is unknown. */
export function getBootId(fileSystem: FileSystem): number {
  return fileSystem.bootId?.() ?? 0;
}

export function writeLogHeader(
  file: File,
  fileId: number,
  durability: Durability,
  bootId: number,
): void {
  const { words, bytes } = createRecordBuffer(LOG_HEADER_BYTES);
  words[0] = MAGIC;
  words[1] = FORMAT;
  words[2] = fileId;
  words[3] = DURABILITIES.indexOf(durability);
  words[BOOT_ID_WORD] = bootId;
  words[CHECKSUMMED_WORDS] = checksumWords(words, 0, CHECKSUMMED_WORDS, fileId);
  file.writeSync(bytes, 0, LOG_HEADER_BYTES, 0);
}

/** Returns the file's durability level. Throws ENGINE_CORRUPTION or ENGINE_WRONG_FOLDER. */
export function readLogHeader(file: File, fileId: number): Durability {
  const { words, bytes } = createRecordBuffer(LOG_HEADER_BYTES);
  const length = file.readSync(bytes, 0, LOG_HEADER_BYTES, 0);
  if (length < LOG_HEADER_BYTES) throw corruption(file.path, length, "the header is truncated");
  const checksum = checksumWords(words, 0, CHECKSUMMED_WORDS, fileId);
  if (words[0] !== MAGIC || words[2] !== fileId || words[CHECKSUMMED_WORDS] !== checksum) {
    throw corruption(file.path, 0, "the header fails verification");
  }
  if (words[1] !== FORMAT) throw createUnknownFormatError(file.path, 4, words[1]!);
  const durability = DURABILITIES[words[3]!];
  if (durability === undefined)
    throw corruption(file.path, 12, "the header has an unknown durability level");
  return durability;
}

/** `buffer` holds the record at `at`; `offset` and `length` locate the record in the file. */
type RecordVisitor = (buffer: RecordBuffer, at: number, offset: number, length: number) => void;

interface LogScanOptions {
  readonly file: File;
  readonly fileId: number;
  /** The offset of the first record. */
  readonly from: number;
  /** The durability level of the file, from its header. */
  readonly durability: Durability;
  /** Only the last file of a log may have a torn tail. */
  readonly isLast: boolean;
  /** The current boot id. Defaults to 0, which means unknown. */
  readonly bootId?: number;
  /**
   * The length that is known, for example from the manifest, to have been intact and synced; 0 if
   * unknown.
   */
  readonly provenBytes: number;
  /** The end of the log in a file that may be longer. Default: the size of the file. */
  readonly endOffset?: number;
}

interface LogScanResult {
  /** The offset after the last complete record, at which the file must be truncated. */
  readonly end: number;
  /** The length of the torn tail after `end`, excluding preallocated space. */
  readonly tornBytes: number;
  readonly records: number;
}

/**
 * Calls `visit` for each valid record. On corruption, throws ENGINE_CORRUPTION with the file and
 * offset.
 */
export function scanLog(options: LogScanOptions, visit: RecordVisitor): LogScanResult {
  const { file, fileId, isLast, provenBytes } = options;
  const window = new LogWindow(file, WINDOW_BYTES, options.endOffset);
  if (window.sizeBytes < provenBytes) {
    throw corruption(
      file.path,
      window.sizeBytes,
      `the file is truncated, expected at least ${provenBytes} bytes`,
    );
  }
  let offset = options.from;
  let records = 0;
  while (offset < window.sizeBytes) {
    const end = findBatchEnd(window, fileId, offset);
    if (end === 0) {
      if (!isLast) throw corruption(file.path, offset, "a record fails verification");
      if (offset < provenBytes)
        throw corruption(
          file.path,
          offset,
          "a record that was intact at the last clean close fails verification",
        );
      assertTorn(window, options, offset);
      break;
    }
    while (offset < end) {
      const length = readRecordLength(window, fileId, offset);
      visit(window.buffer, window.locate(offset, length), offset, length);
      offset += length;
      records++;
    }
  }
  const tornBytes = offset === window.sizeBytes ? 0 : Math.max(0, window.dataEnd - offset);
  window.release();
  return { end: offset, tornBytes, records };
}

/** Reads the header of a log, and scans it as `scanLog` does: by default from its first record. */
export function replayLog(
  fileSystem: FileSystem,
  log: Pick<LogScanOptions, "file" | "fileId" | "isLast" | "provenBytes"> & { from?: number },
  visit: RecordVisitor,
): LogScanResult & { readonly durability: Durability } {
  const durability = readLogHeader(log.file, log.fileId);
  const options = { from: LOG_HEADER_BYTES, ...log, durability, bootId: getBootId(fileSystem) };
  return { ...scanLog(options, visit), durability };
}

/** Implements step 3: throws unless a crash can explain the bytes from `offset` on. */
function assertTorn(window: LogWindow, options: LogScanOptions, offset: number): void {
  const { file, fileId, durability, bootId = 0 } = options;
  const isSameBoot = bootId !== 0 && bootId === readHeaderWord(window, BOOT_ID_WORD);
  const expectsPrefix = isSameBoot || durability === "memory" || durability === "os";
  let isPowerLoss = false;
  // Skip the valid records of an incomplete batch: they prove nothing about corruption.
  let from = offset;
  for (let length = readRecordLength(window, fileId, from); length > 0;) {
    from += length;
    length = readRecordLength(window, fileId, from);
  }
  for (let at = from + 4; at + RECORD_HEADER_BYTES <= window.sizeBytes; at += 4) {
    if (readRecordLength(window, fileId, at) === 0) continue;
    const found = window.locate(at, RECORD_HEADER_BYTES);
    const kind = kindAt(window.buffer, found);
    if (kind === RecordKind.syncMark && sequenceAt(window.buffer, found) > from) {
      throw corruption(
        file.path,
        from,
        `a record fails verification although it had been synced (sync mark at offset ${at})`,
      );
    }
    if (!expectsPrefix || isPowerLoss) continue;
    isPowerLoss = !isSameBoot && isPowerLossGap(window, fileId, from, at);
    if (!isPowerLoss) {
      throw corruption(
        file.path,
        from,
        `a record fails verification although a valid record follows at offset ${at}`,
      );
    }
  }
}

function readHeaderWord(window: LogWindow, wordIndex: number): number {
  return window.buffer.words[(window.locate(0, LOG_HEADER_BYTES) >>> 2) + wordIndex]!;
}

/** A longer gap could match a single changed byte by chance, so that test is skipped. */
const GAP_BYTES_MAX = 64 * 1024;

/** Returns whether a power failure explains the gap from `start` to the valid record at `end`. */
function isPowerLossGap(window: LogWindow, fileId: number, start: number, end: number): boolean {
  const isEmpty = hasEmptySector(window, start, end);
  if (end - start > GAP_BYTES_MAX) return isEmpty;
  const sector = Math.ceil(start / SECTOR_BYTES) * SECTOR_BYTES;
  if (!isEmpty && sector + SECTOR_BYTES > end) return false;
  const wordIndex = window.locate(start, end - start) >>> 2;
  const { words } = window.buffer;
  const count = (end - start) / 4 - 1;
  return !isOneByteOff(
    words,
    wordIndex + 1,
    count,
    computeLocationSeed(fileId, start),
    words[wordIndex]!,
  );
}

/** Returns whether the range contains an all-zero sector. A partial first sector counts too. */
function hasEmptySector(window: LogWindow, start: number, end: number): boolean {
  for (let from = start; ;) {
    const next = (Math.floor(from / SECTOR_BYTES) + 1) * SECTOR_BYTES;
    if (next > end) return false;
    const at = window.locate(from, next - from);
    if (window.buffer.bytes.subarray(at, at + next - from).every((byte) => byte === 0)) return true;
    from = next;
  }
}

/**
 * Returns the end of the batch or single record at `offset`, or 0 if it is incomplete or invalid.
 */
function findBatchEnd(window: LogWindow, fileId: number, offset: number): number {
  for (let next = offset; ;) {
    const length = readRecordLength(window, fileId, next);
    if (length === 0) return 0;
    const flags = flagsAt(window.buffer, window.locate(next, length));
    next += length;
    if ((flags & FLAG_BATCH_CONTINUES) === 0) return next;
  }
}

/** Returns the length of the verified record at `offset`, or 0. The window then holds it. */
export function readRecordLength(window: LogWindow, fileId: number, offset: number): number {
  const headAt = window.locate(offset, RECORD_HEADER_BYTES);
  if (headAt < 0) return 0;
  const kind = kindAt(window.buffer, headAt);
  if (kind < RecordKind.put || kind > RecordKind.syncMark) return 0;
  if (flagsAt(window.buffer, headAt) > FLAG_BATCH_CONTINUES) return 0;
  const keyLength = keyLengthAt(window.buffer, headAt);
  const valueLength = valueLengthAt(window.buffer, headAt);
  const length = recordBytes(keyLength, valueLength);
  const at = window.locate(offset, length);
  if (at < 0) return 0;
  return verifyRecord(window.buffer, at, length, fileId, offset) ? length : 0;
}

const WINDOW_BYTES = 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;
/** How much a window may grow beyond the record that requires it. */
const GROWTH_BYTES_MAX = 4 * WINDOW_BYTES;
/** The smallest unit that a device writes. */
const SECTOR_BYTES = 512;

/**
 * The buffer of the previous scan, reused by the next one. Without reuse, scanning hundreds of
 * files would leave hundreds of large buffers for the garbage collector.
 */
let spareBuffer: RecordBuffer | undefined;

/** Truncates the log at `end`, the end of its last complete record. */
export function truncateLog(file: File, end: number): void {
  if (file.sizeSync() > end) file.truncateSync(end);
}

/** A sliding read buffer over a file, which moves to cover each requested range. */
export class LogWindow {
  readonly #file: File;
  readonly sizeBytes: number;
  buffer: RecordBuffer;
  #start = 0;
  #end = 0;

  /** @param windowBytes the size of a read, a multiple of 4 */
  constructor(file: File, windowBytes = WINDOW_BYTES, endOffset = file.sizeSync()) {
    this.#file = file;
    this.sizeBytes = endOffset;
    // Small files get a small window, since opening a store reads many of them.
    const wantedBytes = Math.min(windowBytes, this.sizeBytes);
    const canReuseSpare =
      windowBytes === WINDOW_BYTES && (spareBuffer?.bytes.length ?? -1) >= wantedBytes;
    this.buffer = canReuseSpare ? spareBuffer! : createRecordBuffer(wantedBytes);
    if (canReuseSpare) spareBuffer = undefined;
  }

  /**
   * The end of the file's data, excluding the preallocated zeros that a crash leaves behind. A
   * record that itself ends with zeros may extend beyond this offset.
   */
  get dataEnd(): number {
    for (let end = this.sizeBytes; end > 0;) {
      const start = end - (end % CHUNK_BYTES || CHUNK_BYTES);
      const at = this.locate(start, end - start);
      const bytes = this.buffer.bytes.subarray(at, at + end - start);
      const last = bytes.findLastIndex((byte) => byte !== 0);
      if (last >= 0) return start + last + 1;
      end = start;
    }
    return 0;
  }

  /** Releases the buffer for reuse by the next scan. The window must not be used afterwards. */
  release(): void {
    const { length } = this.buffer.bytes;
    if (length <= WINDOW_BYTES && length > (spareBuffer?.bytes.length ?? 0))
      spareBuffer = this.buffer;
    this.buffer = createRecordBuffer(0);
  }

  /**
   * Loads `length` bytes at the file offset `offset`, and returns their index in the buffer.
   * Returns -1 if the file is too short.
   */
  locate(offset: number, length: number): number {
    if (offset + length > this.sizeBytes) return -1;
    if (offset >= this.#start && offset + length <= this.#end) return offset - this.#start;
    if (length > this.buffer.bytes.length) {
      this.buffer = createRecordBuffer(length + Math.min(length, GROWTH_BYTES_MAX));
    }
    const wanted = Math.min(this.buffer.bytes.length, this.sizeBytes - offset);
    this.#start = offset;
    this.#end = offset + this.#file.readSync(this.buffer.bytes, 0, wanted, offset);
    return this.#end - offset >= length ? 0 : -1;
  }
}

export interface LogFile {
  readonly id: number;
  readonly file: File;
  readonly sizeBytes: number;
}

/** Reports the first corruption in each file. Throws only for other failures. */
export async function verifyLogFiles(
  files: readonly LogFile[],
  durability: Durability,
): Promise<VerifyReport> {
  const problems: VerifyProblem[] = [];
  let recordsChecked = 0;
  let bytesChecked = 0;
  for (const { file, id, sizeBytes } of files) {
    await yieldThroughFile(file);
    try {
      readLogHeader(file, id);
      const scan = { file, fileId: id, from: LOG_HEADER_BYTES, durability };
      const ends = { isLast: false, provenBytes: sizeBytes, endOffset: sizeBytes };
      const { records } = scanLog({ ...scan, ...ends }, () => {});
      recordsChecked += records;
      bytesChecked += sizeBytes;
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      problems.push({ file: file.path, offset: error.offset ?? 0, message: error.message });
    }
  }
  return { filesChecked: files.length, recordsChecked, bytesChecked, problems };
}
