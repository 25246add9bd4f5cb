// The form in which a results site stores a result: small enough for Git, with publisher details
// and a checksum.
//
//  1. Rows are stored without their intervals, histograms and samples.
//  2. Rows are stored column by column, so each field name is written once, as is a value that is
//     the same in all rows.
//  3. The checksum covers everything else. It detects a change, but does not identify its author.

import { z } from "zod";
import { hashJsonValue, isRecord, roundMeasurement } from "./digest.ts";
import { ReportError } from "./document.ts";
import { checkDocument, type Result, type Row, resultSchema } from "./result.ts";

const publisherSchema = z.object({
  /** The person who ran the measurement; absent if anonymous. */
  by: z.string().optional(),
  /** The stores that the publisher develops, as a conflict-of-interest disclosure. */
  makerOf: z.array(z.string()),
  /** An SPDX licence identifier. */
  licence: z.string(),
});

const fileSchema = z.object({
  published: publisherSchema,
  sha256: z.string(),
  rowCount: z.int().min(0).max(100_000),
  /**
   * Maps each field path to its value in each row (null where absent), or to `{ all }` if every row
   * has the same value.
   */
  columns: z.record(z.string(), z.union([z.array(z.unknown()), z.object({ all: z.unknown() })])),
});

export type Publisher = z.infer<typeof publisherSchema>;

export interface Published {
  readonly result: Result;
  readonly publisher: Publisher;
  /** Whether the checksum matches, which means that the file is unchanged since publication. */
  readonly isSealed: boolean;
}

/** Returns the times at which an experiment was resumed, oldest first. */
export function listResumeTimes({ startedAt, sessions = [] }: Result): string[] {
  return sessions.map((session) => session.startedAt).filter((time) => time !== startedAt);
}

export function isPublished(document: unknown): boolean {
  return isRecord(document) && "columns" in document;
}

/** Returns the result as it is stored. Throws ReportError with REPORT_VERSION or REPORT_SCHEMA. */
export function decodePublished(document: unknown, source: string): Published {
  const { sha256, ...sealed } = checkDocument(document, fileSchema, source);
  const { published: publisher, columns, rowCount, ...others } = sealed;
  const rows = columnsToRows(columns, rowCount, source);
  const result = checkDocument({ ...others, rows }, resultSchema, source);
  return { result, publisher, isSealed: hashJsonValue(sealed) === sha256 };
}

// Columns. Paths are JSON pointers (RFC 6901) without their first slash.

type Columns = z.infer<typeof fileSchema>["columns"];
type Fields = Record<string, unknown>;

export function rowsToColumns(rows: readonly Row[]): Columns {
  const columns = new Map<string, unknown[]>();
  const add = (fields: Fields, prefix: string, rowIndex: number): void => {
    for (const [name, value] of Object.entries(fields)) {
      const path = prefix + name.replaceAll("~", "~0").replaceAll("/", "~1");
      if (isRecord(value)) add(value, `${path}/`, rowIndex);
      else if (value !== undefined) {
        columns.getOrInsertComputed(path, () => new Array(rows.length).fill(null))[rowIndex] =
          value;
      }
    }
  };
  for (const [rowIndex, { intervals: _, perOperation, ...row }] of rows.entries()) {
    const byName = perOperation.map(({ operation, ...metrics }) => [operation, metrics]);
    add({ ...row, perOperation: Object.fromEntries(byName) }, "", rowIndex);
  }
  return Object.fromEntries(
    [...columns].map(([path, exact]) => {
      // Settings are not rounded, because they are compared exactly.
      const values = SETTING_PATH.test(path) ? exact : exact.map(roundMeasurement);
      const first = JSON.stringify(values[0]);
      const isSame = values.every((each) => each === values[0] || JSON.stringify(each) === first);
      return [path, isSame ? { all: values[0] } : values];
    }),
  );
}

const SETTING_PATH =
  /^(?:factors|split|conditions|engineSettings|cluster|loop\/(?!latenessNs|generatorLatenessNs))/;

function columnsToRows(columns: Columns, count: number, source: string): Fields[] {
  const rows: Fields[] = Array.from({ length: count }, () => ({}));
  for (const [path, column] of Object.entries(columns)) {
    const names = path.split("/").map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"));
    const last = names.pop()!;
    if ((Array.isArray(column) && column.length !== count) || path.includes("__proto__")) {
      const message =
        `${source}: column ${path} has an invalid name or ` + `does not have ${count} rows`;
      throw new ReportError("REPORT_SCHEMA", message, path);
    }
    for (const [rowIndex, row] of rows.entries()) {
      const value = Array.isArray(column) ? column[rowIndex] : column.all;
      if (value !== null) names.reduce(getOrCreateObject, row)[last] = value;
    }
  }
  return rows.map(({ perOperation, ...row }) => {
    const operations = Object.entries(isRecord(perOperation) ? perOperation : {});
    const listed = operations.map(([operation, metrics]) => {
      return { operation, returns: {}, ...(metrics as object) };
    });
    return { stats: {}, ...row, intervals: [], perOperation: listed };
  });
}

function getOrCreateObject(fields: Fields, name: string): Fields {
  if (!Object.hasOwn(fields, name) || !isRecord(fields[name])) fields[name] = {};
  return fields[name] as Fields;
}
