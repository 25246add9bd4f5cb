// The layout of a record's fields in its value.
//
// Fields of constant length are concatenated:
//
//   record := field{fieldCount}
//
// Fields of varying length follow a table of their lengths, little-endian, each of 1, 2 or 4 bytes,
// depending on the longest field:
//
//   record := length{fieldCount} field{fieldCount}
//
// No count or version is stored: readers and writers share the properties that define the layout.

import { Scratch } from "../buffers.ts";
import { WorkloadError } from "../errors.ts";

export interface RecordLayoutOptions {
  /** Number of fields, at least 1. */
  readonly fieldCount: number;
  readonly fieldLengthMaxBytes: number;
  /** Whether all fields have the maximum length. */
  readonly constant: boolean;
}

export class RecordLayout {
  readonly fieldCount: number;
  readonly fieldLengthMaxBytes: number;
  readonly constant: boolean;
  /** Size of the table of lengths in bytes; 0 for constant lengths. */
  readonly headerBytes: number;
  /** Size of the longest record in bytes. */
  readonly recordBytesMax: number;
  private readonly lengthBytes: number;
  private readonly scratch = new Scratch();

  constructor(options: RecordLayoutOptions) {
    this.fieldCount = options.fieldCount;
    this.fieldLengthMaxBytes = options.fieldLengthMaxBytes;
    this.constant = options.constant;
    const longest = options.fieldLengthMaxBytes;
    this.lengthBytes = options.constant ? 0 : longest < 0x100 ? 1 : longest < 0x10000 ? 2 : 4;
    this.headerBytes = this.lengthBytes * options.fieldCount;
    this.recordBytesMax = this.headerBytes + longest * options.fieldCount;
  }

  /** Writes the length of a field into the header of `record`, if lengths are not constant. */
  writeLength(record: Uint8Array, field: number, length: number): void {
    const start = field * this.lengthBytes;
    for (let i = 0; i < this.lengthBytes; i++) record[start + i] = length >>> (8 * i);
  }

  /**
   * Replaces one field and returns the record as a view, valid until the next call. Throws
   * WORKLOAD_RECORD if `record` has another layout, or `value` does not fit it.
   */
  mergeField(record: Uint8Array, field: number, value: Uint8Array): Uint8Array {
    this.checkLayout(record);
    this.checkLength(value.length);
    const start = this.fieldStart(record, field);
    const length = this.fieldLength(record, field);
    const bytes = record.length - length + value.length;
    this.scratch.reserve(bytes);
    const merged = this.scratch.view(bytes);
    if (length === value.length) {
      merged.set(record);
    } else {
      merged.set(record.subarray(0, start));
      merged.set(record.subarray(start + length), start + value.length);
      this.writeLength(merged, field, value.length);
    }
    merged.set(value, start);
    return merged;
  }

  private fieldStart(record: Uint8Array, field: number): number {
    if (this.constant) return field * this.fieldLengthMaxBytes;
    let start = this.headerBytes;
    for (let i = 0; i < field; i++) start += this.fieldLength(record, i);
    return start;
  }

  private fieldLength(record: Uint8Array, field: number): number {
    if (this.constant) return this.fieldLengthMaxBytes;
    const start = field * this.lengthBytes;
    let length = 0;
    for (let i = this.lengthBytes - 1; i >= 0; i--) length = length * 256 + record[start + i]!;
    return length;
  }

  private checkLength(length: number): void {
    const fits = this.constant
      ? length === this.fieldLengthMaxBytes
      : length <= this.fieldLengthMaxBytes;
    if (!fits) throw this.createMismatchError(`a field of ${length} bytes`);
  }

  /** Whether the record has this layout. */
  fits(record: Uint8Array): boolean {
    return this.constant
      ? record.length === this.recordBytesMax
      : record.length >= this.headerBytes &&
          this.fieldStart(record, this.fieldCount) === record.length;
  }

  private checkLayout(record: Uint8Array): void {
    if (!this.fits(record)) throw this.createMismatchError(`a record of ${record.length} bytes`);
  }

  createMismatchError(actual: string): WorkloadError {
    const expectedFields = `${this.fieldCount} fields of ${this.constant ? "" : "up to "}`;
    return new WorkloadError(
      "WORKLOAD_RECORD",
      `${actual} does not match the layout of ${expectedFields}${this.fieldLengthMaxBytes} ` +
        "bytes: the store was loaded with different properties, or is damaged",
    );
  }
}
