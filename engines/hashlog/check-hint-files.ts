// Checks the optional files of a hash log: the Bitcask-style hint files, and live.hint, a bitmap of
// the records that were live at the last clean close. The engine silently ignores them if they are
// damaged; only this check, which is part of verifying a folder, reports the damage.
//
// Unlike recovery, it reads the files in chunks, because a hint may be half as large as its
// segment, and live.hint grows with the store.

import path from "node:path";
import type { VerifyProblem } from "../engine.ts";
import { type File, type FileSystem, withFile } from "../storage/filesystem.ts";
import type { ManifestEntry } from "../storage/manifest.ts";
import { checksumFile, computeLocationSeed, createRecordBuffer } from "../storage/record.ts";
import {
  computeSegmentFingerprint,
  HINT_BLOCK_HEAD_BYTES,
  HINT_FOOT_BYTES,
  HINT_FOOT_WORDS,
  HINT_FORMAT,
  HINT_HEAD_BYTES,
  HINT_MAGIC,
} from "./hint.ts";
import {
  countLiveBitmapWords,
  LIVE_FORMAT,
  LIVE_HEAD_WORDS,
  LIVE_MAGIC,
  LIVE_NAME,
  LIVE_SEGMENT_HEAD_WORDS,
} from "./live-file.ts";
import { formatHintName, formatSegmentName, parseSegmentId } from "./segments.ts";

interface HintFilesReport {
  readonly problems: readonly VerifyProblem[];
  /** The number of keys according to live.hint; undefined if there is no valid live.hint. */
  readonly keys: number | undefined;
}

/**
 * Checks the optional files of a hash log. `listed` holds the segments in the manifest, and is
 * undefined when the segments are damaged.
 */
export function checkHintFiles(
  fileSystem: FileSystem,
  dir: string,
  listed: readonly ManifestEntry[] | undefined,
): HintFilesReport {
  const problems: VerifyProblem[] = [];
  const add = (name: string, message: string): void => {
    problems.push({ file: path.join(dir, name), offset: 0, message });
  };
  for (const name of fileSystem.listSync(dir)) {
    const id = name.endsWith(".hint") ? parseSegmentId(name.replace(/\.hint$/, ".log")) : undefined;
    if (id === undefined || readHintCoveredBytes(fileSystem, dir, id) !== undefined) continue;
    add(
      name,
      "the hint file failed verification; opening the store scans its " +
        "segment instead, and no data is lost",
    );
  }
  const { keys, problem } = checkLiveFile(fileSystem, dir, listed);
  if (problem !== undefined) add(LIVE_NAME, problem);
  return { problems, keys };
}

/**
 * Returns the number of segment bytes that the hint covers, or undefined if the hint is missing or
 * damaged.
 */
export function readHintCoveredBytes(
  fileSystem: FileSystem,
  dir: string,
  id: number,
): number | undefined {
  const filePath = path.join(dir, formatHintName(id));
  if (!fileSystem.existsSync(filePath)) return undefined;
  return withFile(fileSystem, filePath, "read", (file) => {
    const footAt = file.sizeSync() - HINT_FOOT_BYTES;
    const head = readUint32s(file, 0, HINT_HEAD_BYTES);
    if (footAt < HINT_HEAD_BYTES || head[0] !== HINT_MAGIC || head[1] !== HINT_FORMAT) {
      return undefined;
    }
    if (head[2] !== id || !areBlocksValid(file, footAt, id)) return undefined;
    const foot = readUint32s(file, footAt, HINT_FOOT_BYTES);
    const checksum = checksumFile(
      file,
      footAt,
      footAt + HINT_FOOT_WORDS * 4,
      computeLocationSeed(id, footAt),
    );
    return foot[0] === 0 && foot[HINT_FOOT_WORDS] === checksum ? foot[1] : undefined;
  });
}

function areBlocksValid(file: File, footAt: number, id: number): boolean {
  let at = HINT_HEAD_BYTES;
  while (at < footAt) {
    const [payloadBytes, checksum] = readUint32s(file, at, HINT_BLOCK_HEAD_BYTES);
    const from = at + HINT_BLOCK_HEAD_BYTES;
    const end = from + payloadBytes!;
    if (payloadBytes === 0 || end > footAt) return false;
    if (checksumFile(file, from, end, computeLocationSeed(id, at)) !== checksum) return false;
    at = end;
  }
  return at === footAt;
}

interface LiveFileCheck {
  /** Describes the damage. */
  readonly problem?: string;
  /** The number of keys in the file; undefined when it is missing or not valid. */
  readonly keys?: number;
}

/**
 * Checks that live.hint is intact and, if `listed` is given, that it belongs to these segments. Its
 * content is ignored if the store was not closed cleanly.
 */
function checkLiveFile(
  fileSystem: FileSystem,
  dir: string,
  listed: readonly ManifestEntry[] | undefined,
): LiveFileCheck {
  const filePath = path.join(dir, LIVE_NAME);
  if (!fileSystem.existsSync(filePath)) return {};
  return withFile(fileSystem, filePath, "read", (file) => {
    const end = file.sizeSync() - 4;
    const head = readUint32s(file, 0, LIVE_HEAD_WORDS * 4);
    const isIntact =
      end >= LIVE_HEAD_WORDS * 4 &&
      head[0] === LIVE_MAGIC &&
      head[1] === LIVE_FORMAT &&
      checksumFile(file, 0, end, LIVE_MAGIC) === readUint32s(file, end, 4)[0];
    if (!isIntact) {
      return {
        problem:
          "the file failed verification; opening the store compares all records instead to " +
          "find the newest of each key, and no data is lost",
      };
    }
    if (listed?.every(({ sizeBytes }) => sizeBytes !== undefined) !== true) return {};
    let at = LIVE_HEAD_WORDS * 4;
    for (let i = 0; i < head[6]!; i++) {
      const [id, sizeBytes, fingerprint] = readUint32s(file, at, LIVE_SEGMENT_HEAD_WORDS * 4);
      const name = formatSegmentName(id!);
      const isListed = listed.some((entry) => entry.name === name && entry.sizeBytes === sizeBytes);
      if (!isListed || fingerprint !== readSegmentFingerprint(fileSystem, dir, name, sizeBytes!)) {
        return { problem: `the file was written for a different version of ${name}; remove it` };
      }
      at += (LIVE_SEGMENT_HEAD_WORDS + countLiveBitmapWords(sizeBytes!)) * 4;
    }
    if (at !== end || head[6] !== listed.length) {
      return { problem: "the file does not match the segments in the manifest; remove it" };
    }
    return { keys: head[4]! + head[5]! * 0x1_0000_0000 };
  });
}

function readSegmentFingerprint(
  fileSystem: FileSystem,
  dir: string,
  name: string,
  sizeBytes: number,
) {
  const filePath = path.join(dir, name);
  // A missing or truncated segment is reported separately.
  if (!fileSystem.existsSync(filePath)) return undefined;
  return withFile(fileSystem, filePath, "read", (file) =>
    computeSegmentFingerprint(file, sizeBytes),
  );
}

/** Reads little-endian 32-bit words. Bytes past the end of the file read as zero. */
function readUint32s(file: File, at: number, sizeBytes: number): Uint32Array {
  const { words, bytes } = createRecordBuffer(sizeBytes);
  if (at >= 0) file.readSync(bytes, 0, sizeBytes, at);
  return words;
}
