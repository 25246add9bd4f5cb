import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { WorkloadError } from "../../../workloads/errors.ts";
import { RecordLayout } from "../../../workloads/ycsb/record.ts";
import { encodeRecord, getField } from "./record-fields.ts";

const CONSTANT = { fieldCount: 3, fieldLengthMaxBytes: 4, constant: true };

function toBytes(text: string): Uint8Array {
  return Buffer.from(text, "latin1");
}

function toText(value: Uint8Array): string {
  return Buffer.from(value).toString("latin1");
}

describe("records with constant field lengths", () => {
  const layout = new RecordLayout(CONSTANT);

  test("a record is the concatenation of its fields", () => {
    const record = encodeRecord(layout, [toBytes("aaaa"), toBytes("bbbb"), toBytes("cccc")]);
    expect(toText(record)).toBe("aaaabbbbcccc");
    expect(toText(getField(layout, record, 1))).toBe("bbbb");
  });

  test("mergeField replaces one field, and returns a view of a reused buffer", () => {
    const record = toBytes("aaaabbbbcccc");
    const merged = layout.mergeField(record, 2, toBytes("dddd"));
    expect(toText(merged)).toBe("aaaabbbbdddd");
    expect(toText(record)).toBe("aaaabbbbcccc");
    expect(layout.mergeField(record, 0, toBytes("eeee")).buffer).toBe(merged.buffer);
  });

  test.each([
    ["a record of the wrong length", () => layout.mergeField(toBytes("short"), 0, toBytes("aaaa"))],
    ["an empty record", () => layout.mergeField(new Uint8Array(0), 0, toBytes("aaaa"))],
    [
      "a field of the wrong length",
      () => layout.mergeField(toBytes("aaaabbbbcccc"), 0, toBytes("a")),
    ],
  ])("%s throws a WorkloadError", (_what, call) => {
    expect(call).toThrow(WorkloadError);
    expect(call).toThrow("does not match the layout of 3 fields of 4 bytes");
  });
});

describe("records with varying field lengths", () => {
  test.each([
    [100, 3],
    [300, 6],
    [70_000, 12],
  ])(
    "fields of up to %i bytes require a header of %i bytes",
    (fieldLengthMaxBytes, headerBytes) => {
      const layout = new RecordLayout({ fieldCount: 3, fieldLengthMaxBytes, constant: false });
      expect(layout.headerBytes).toBe(headerBytes);
      const fields = [toBytes("a"), toBytes(""), toBytes("x".repeat(fieldLengthMaxBytes))];
      const record = encodeRecord(layout, fields);
      expect(record.length).toBe(headerBytes + 1 + fieldLengthMaxBytes);
      fields.forEach((field, i) => {
        expect(toText(getField(layout, record, i))).toBe(toText(field));
      });
    },
  );

  test("any sequence of merges agrees with a plain array of fields", async () => {
    const layout = new RecordLayout({ fieldCount: 4, fieldLengthMaxBytes: 300, constant: false });
    const field = fc.uint8Array({ maxLength: 300 });
    await fc.assert(
      fc.property(
        fc.tuple(field, field, field, field),
        fc.array(fc.tuple(fc.nat(3), field), { maxLength: 8 }),
        (start, merges) => {
          const fields: Uint8Array[] = [...start];
          let record = encodeRecord(layout, fields);
          for (const [index, value] of merges) {
            fields[index] = value;
            record = Uint8Array.from(layout.mergeField(record, index, value));
          }
          expect(Buffer.compare(record, encodeRecord(layout, fields))).toBe(0);
          fields.forEach((expected, i) => {
            expect(Buffer.compare(getField(layout, record, i), expected)).toBe(0);
          });
        },
      ),
      { seed: 1, numRuns: 300 },
    );
  });

  test("a record that is too long or too short is rejected", () => {
    const layout = new RecordLayout({ fieldCount: 2, fieldLengthMaxBytes: 9, constant: false });
    const record = encodeRecord(layout, [toBytes("abc"), toBytes("de")]);
    for (const wrong of [record.subarray(1), Buffer.concat([record, toBytes("x")]), toBytes("")]) {
      expect(() => layout.mergeField(wrong, 0, toBytes("a"))).toThrow("up to 9 bytes");
    }
  });
});
