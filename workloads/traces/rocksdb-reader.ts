// Reads a trace from the text that RocksDB's trace_analyzer writes with
// -convert_to_human_readable_trace.
//
// Source: TraceAnalyzer::WriteTraceSequence in tools/trace_analyzer_tool.cc of
// https://github.com/facebook/rocksdb. A line has the key in hexadecimal, the type of the
// operation, the column family, the size of a written value, and the time in microseconds.
//
// Since RocksDB 11.2, a range delete has its end as a second key (WriteRangeDeleteTraceSequence).
// Earlier releases write a line for each end (DeleteRangeCF).

import { type Line, parseDigits } from "../lines.ts";
import { OperationKind } from "../workload.ts";
import {
  createMalformedError,
  describeCutOff,
  KEY_BYTES_MAX,
  type OperationTrace,
  sortCounts,
  UNKNOWN,
  VALUE_BYTES_MAX,
} from "./operation-trace.ts";
import { Timeline } from "./timeline.ts";

export const ROCKSDB_TRACE_FORMAT = "RocksDB trace";

/**
 * By the numbers of TraceOperationType in trace_analyzer_tool.h. A type without a kind is left out:
 * engines have no range delete, and the text lacks the result of a merge.
 */
const TYPES: readonly { readonly name: string; readonly kind?: OperationKind }[] = [
  { name: "Get", kind: OperationKind.read },
  { name: "Put", kind: OperationKind.update },
  { name: "Delete", kind: OperationKind.delete },
  { name: "SingleDelete", kind: OperationKind.delete },
  { name: "DeleteRange" },
  { name: "Merge" },
  { name: "Seek", kind: OperationKind.scan },
  { name: "SeekForPrev", kind: OperationKind.scan },
  { name: "MultiGet", kind: OperationKind.read },
  { name: "PutEntity", kind: OperationKind.update },
];
const RANGE_DELETE = 4;

/** Without 0x, only a time of today's length tells the line from any other five numbers. */
const RECORD = /^(?:(?:0x[\dA-F]* +){1,2}\d+(?: +\d+){3}|[\dA-F]+(?: +\d+){3} +\d{16}) *$/im;
const EXAMPLE = "0x6B6579 1 0 100 1700000000000001";
const Field = { key: 0, type: 1, family: 2, size: 3, time: 4 } as const;
const FIELD_COUNT = 5;
const SPACE = 32;
const ZERO = 48;
const LETTER_X = 120;
/** The value of each hexadecimal digit by its byte; NaN for other bytes. */
const HEX_DIGITS = Array.from({ length: 256 }, (_, byte) =>
  Number.parseInt(String.fromCharCode(byte), 16),
);

/** @param head the first lines of a file */
export function isAnalyzerOutput(head: Buffer): boolean {
  return RECORD.test(head.toString("latin1"));
}

/** Adds the lines of the text to a trace. Throws WORKLOAD_VALUE at the first invalid line. */
export class AnalyzerReader {
  readonly #trace: OperationTrace;
  readonly #timeline: Timeline;
  readonly #starts = new Uint32Array(FIELD_COUNT);
  readonly #ends = new Uint32Array(FIELD_COUNT);
  readonly #numbers = new Float64Array(FIELD_COUNT);
  /** One byte longer than a key may be, so that the trace refuses a longer one. */
  readonly #key = Buffer.alloc(KEY_BYTES_MAX + 1);
  readonly #prefixes = new Map<number, Buffer>();
  readonly #leftOut = new Map<string, number>();
  #seekCount = 0;
  #timeDigits = 0;
  /** Whether the line has both ends of a range. */
  #hasEndKey = false;
  /** Present if the previous line had the first end of a range. */
  #openRange: { readonly family: number; readonly time: number } | undefined;

  constructor(trace: OperationTrace) {
    trace.format = ROCKSDB_TRACE_FORMAT;
    this.#trace = trace;
    this.#timeline = new Timeline(trace);
  }

  addLine(line: Line): void {
    if (!this.#parse(line)) {
      this.#skipLine(line);
      return;
    }
    if (this.#closeRange()) return;
    const trace = this.#trace;
    const numbers = this.#numbers;
    if (numbers[Field.type] === RANGE_DELETE && !this.#hasEndKey) {
      this.#openRange = { family: numbers[Field.family]!, time: numbers[Field.time]! };
    }
    trace.recordedCount++;
    this.#timeline.advance(numbers[Field.time]!, line.number);
    const type = TYPES[numbers[Field.type]!];
    const keyBytes = this.#decodeKey(line);
    if (type?.kind === undefined || keyBytes === 0) {
      const name = type?.name ?? `type ${numbers[Field.type]}`;
      const label = type?.kind === undefined ? name : `${name} (empty key)`;
      this.#leftOut.set(label, (this.#leftOut.get(label) ?? 0) + 1);
      return;
    }
    const { kind } = type;
    if (kind === OperationKind.scan) this.#seekCount++;
    // The size of a read is always 0, which does not mean a miss.
    const size = kind === OperationKind.update ? numbers[Field.size]! : UNKNOWN;
    if (size > VALUE_BYTES_MAX) {
      const problem = `a value must have at most ${VALUE_BYTES_MAX} bytes, got ${size}`;
      throw createMalformedError(line.number, `${problem}; remove the line`);
    }
    const key = trace.addKeyBytes(this.#key, 0, keyBytes, 0, line.number);
    trace.add(kind, key, kind === OperationKind.scan ? 1 : size, line.number);
    this.#timeline.stamp();
  }

  end(): void {
    const trace = this.#trace;
    trace.leftOut = sortCounts(this.#leftOut);
    if (trace.kinds.subarray(0, trace.length).includes(OperationKind.read)) {
      trace.readerNotes.push(
        "RocksDB records neither the sizes of reads nor whether they hit; a key that is read " +
          "before it is written is assumed to exist, with the size of its first write or else " +
          "the default",
      );
    }
    if (this.#seekCount > 0) {
      trace.readerNotes.push(
        `seeks are replayed as forward scans of one record (${this.#seekCount} of them), ` +
          "because RocksDB does not record how far an iterator moves",
      );
    }
    if (this.#prefixes.size > 0) {
      trace.readerNotes.push('keys of column families other than 0 get a prefix, such as "cf1:"');
    }
    this.#timeline.end(false);
  }

  /** Returns whether the line is the second end of the range delete in the previous line. */
  #closeRange(): boolean {
    const range = this.#openRange;
    const numbers = this.#numbers;
    this.#openRange = undefined;
    if (range === undefined || numbers[Field.type] !== RANGE_DELETE || this.#hasEndKey)
      return false;
    return numbers[Field.family] === range.family && numbers[Field.time] === range.time;
  }

  /** Finds the fields, and parses the numbers. Returns false unless the line is a whole record. */
  #parse({ bytes, start, end, next }: Line): boolean {
    let count = 0;
    this.#hasEndKey = false;
    for (let at = start; at < end; at++) {
      if (bytes[at]! <= SPACE) continue;
      if (count === FIELD_COUNT) return false;
      const from = at;
      while (at < end && bytes[at]! > SPACE) at++;
      if (count === Field.type && !this.#hasEndKey && hasHexPrefix(bytes, from)) {
        this.#hasEndKey = true;
        continue;
      }
      this.#starts[count] = from;
      this.#ends[count] = at;
      this.#numbers[count] = count === Field.key ? 0 : parseDigits(bytes, from, at);
      if (!Number.isSafeInteger(this.#numbers[count++])) return false;
    }
    if (count < FIELD_COUNT) return false;
    if (this.#hasEndKey && this.#numbers[Field.type] !== RANGE_DELETE) return false;
    const timeDigits = this.#ends[Field.time]! - this.#starts[Field.time]!;
    if (end === next && timeDigits < this.#timeDigits) return false;
    this.#timeDigits = timeDigits;
    return true;
  }

  /** Puts the key, after the prefix of its column family, in `#key`. Returns its length. */
  #decodeKey({ bytes, number }: Line): number {
    const key = this.#key;
    const end = this.#ends[Field.key]!;
    let at = this.#starts[Field.key]!;
    // Files that are joined keep their byte-order marks.
    if (bytes[at] === 0xef && bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf) at += 3;
    if (hasHexPrefix(bytes, at)) at += 2;
    let length = this.#findPrefix(this.#numbers[Field.family]!)?.copy(key) ?? 0;
    for (; at < end && length < key.length; at += 2) {
      // After an odd number of digits comes a space, which is no digit.
      const byte = 16 * HEX_DIGITS[bytes[at]!]! + HEX_DIGITS[bytes[at + 1]!]!;
      if (Number.isNaN(byte)) throw createRecordError(number);
      key[length++] = byte;
    }
    return length;
  }

  #findPrefix(family: number): Buffer | undefined {
    if (family === 0) return undefined;
    if (!this.#prefixes.has(family)) this.#prefixes.set(family, Buffer.from(`cf${family}:`));
    return this.#prefixes.get(family);
  }

  #skipLine({ bytes, start, end, next, number }: Line): void {
    if (/^\s*(?:#|$)/.test(bytes.toString("utf8", start, end))) return;
    if (end < next) throw createRecordError(number);
    this.#trace.readerNotes.push(describeCutOff(number));
  }
}

function hasHexPrefix(bytes: Uint8Array, at: number): boolean {
  return bytes[at] === ZERO && bytes[at + 1] === LETTER_X;
}

function createRecordError(line: number): Error {
  const problem = `expected a line of trace_analyzer such as ${EXAMPLE}`;
  return createMalformedError(line, `${problem}; repair or remove the line`);
}
