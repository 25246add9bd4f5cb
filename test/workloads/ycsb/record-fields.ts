// Builds records and takes them apart, by the layout that workloads/ycsb/record.ts describes.

import { expect } from "vitest";
import type { RecordLayout } from "../../../workloads/ycsb/record.ts";

export function encodeRecord(layout: RecordLayout, fields: readonly Uint8Array[]): Uint8Array {
  const record = Buffer.concat([new Uint8Array(layout.headerBytes), ...fields]);
  for (const [i, { length }] of fields.entries()) layout.writeLength(record, i, length);
  return record;
}

export function getField(layout: RecordLayout, record: Uint8Array, field: number): Uint8Array {
  expect(layout.fits(record)).toBe(true);
  const width = layout.headerBytes / layout.fieldCount;
  const header = Buffer.from(record.subarray(0, layout.headerBytes));
  const getLength = (i: number) =>
    layout.constant ? layout.fieldLengthMaxBytes : header.readUIntLE(i * width, width);
  let start = layout.headerBytes;
  for (let i = 0; i < field; i++) start += getLength(i);
  return record.subarray(start, start + getLength(field));
}
