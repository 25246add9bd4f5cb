// Reads the record that an index entry points to, and verifies its checksum, position and key.

import { corruption, ioError } from "../../errors.ts";
import type { EntryArena } from "../index/entry-arena.ts";
import { keyLengthAt, RECORD_HEADER_BYTES, type RecordBuffer, verifyRecord } from "../record.ts";
import type { LogFile } from "./log-file.ts";

/** Reads the record to `at` of the buffer, and checks it as `checkRecord` does. */
export function readRecord(
  buffer: RecordBuffer,
  at: number,
  length: number,
  log: LogFile,
  offset: number,
  entries: EntryArena,
  id: number,
): void {
  const { file } = log;
  let count: number;
  try {
    count = file.readSync(buffer.bytes, at, length, offset);
  } catch (cause) {
    throw ioError(cause, `cannot read ${file.path}`, file.path);
  }
  if (count < length) throw corruption(file.path, offset, "the record is truncated");
  checkRecord(buffer, at, length, log, offset, entries, id);
}

/**
 * Throws ENGINE_CORRUPTION unless the `length` bytes at `at` are the intact record of key `id` from
 * this offset of the file.
 */
export function checkRecord(
  buffer: RecordBuffer,
  at: number,
  length: number,
  { id: fileId, file }: LogFile,
  offset: number,
  entries: EntryArena,
  id: number,
): void {
  if (!verifyRecord(buffer, at, length, fileId, offset)) {
    throw corruption(file.path, offset, "the record failed verification");
  }
  if (!entries.keyEquals(id, buffer.bytes, at + RECORD_HEADER_BYTES, keyLengthAt(buffer, at))) {
    throw corruption(file.path, offset, "the record belongs to a different key");
  }
}
