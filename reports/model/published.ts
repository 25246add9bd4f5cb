// A result as a site keeps it: small enough for Git, with who published it, and a checksum.
//
//  1. Rows lose their intervals, histograms and samples, and modules their code.
//  2. The rows stand in columns, so each name is written once, and so is a value that all have.
//  3. The checksum covers everything else. It shows a change, not who made it.

import { z } from "zod";
import { digestOf, isRecord, rounded } from "./digest.ts";
import { checkVersion, parseJson, ReportError } from "./document.ts";
import { checkDocument, type Result, type Row, resultSchema } from "./result.ts";

const publisherSchema = z.object({
  /** Who measured it; absent if they did not say. */
  by: z.string().optional(),
  /** The stores that they make. */
  makerOf: z.array(z.string()),
  /** An identifier of SPDX. */
  licence: z.string(),
});

const fileSchema = z.object({
  published: publisherSchema,
  sha256: z.string(),
  rowCount: z.int().min(0).max(100_000),
  /** By the path of a field: its value in each row, null where it is absent; or that of all. */
  columns: z.record(z.string(), z.union([z.array(z.unknown()), z.object({ all: z.unknown() })])),
});

export type Publisher = z.infer<typeof publisherSchema>;

export interface Published {
  readonly result: Result;
  readonly publisher: Publisher;
  /** Whether the file is as it was published. */
  readonly isSealed: boolean;
}

/** When an experiment was resumed, oldest first. */
export function resumeTimes({ startedAt, sessions = [] }: Result): string[] {
  return sessions.map((session) => session.startedAt).filter((at) => at !== startedAt);
}

export function isPublished(document: unknown): boolean {
  return isRecord(document) && "columns" in document;
}

/** Throws ReportError with REPORT_JSON, REPORT_VERSION or REPORT_SCHEMA. */
export function parsePublished(text: string, source: string): Published {
  const document = parseJson(text, source);
  checkVersion(document, source);
  const { sha256, ...sealed } = checkDocument(document, fileSchema, source);
  const { published: publisher, columns, rowCount, ...others } = sealed;
  const rows = rowsOf(columns, rowCount, source);
  const result = checkDocument({ ...others, rows }, resultSchema, source);
  return { result, publisher, isSealed: digestOf(sealed) === sha256 };
}

/** Parses a result, or what a site has kept of one. Throws as `parsePublished`. */
export function parseAnyResult(text: string, source: string): Result {
  const document = parseJson(text, source);
  if (isPublished(document)) return parsePublished(text, source).result;
  return checkDocument(document, resultSchema, source);
}

// Columns. Paths are JSON pointers (RFC 6901) without their first slash.

type Columns = z.infer<typeof fileSchema>["columns"];
type Fields = Record<string, unknown>;

export function columnsOf(rows: readonly Row[]): Columns {
  const columns = new Map<string, unknown[]>();
  const add = (fields: Fields, prefix: string, at: number): void => {
    for (const [name, value] of Object.entries(fields)) {
      const path = prefix + name.replaceAll("~", "~0").replaceAll("/", "~1");
      if (isRecord(value)) add(value, `${path}/`, at);
      else if (value !== undefined) {
        if (!columns.has(path)) columns.set(path, new Array(rows.length).fill(null));
        // Settings are compared as they are.
        columns.get(path)![at] = SETTINGS.test(path) ? value : rounded(value);
      }
    }
  };
  for (const [at, { intervals: _, perOperation, ...row }] of rows.entries()) {
    const byName = perOperation.map(({ operation, ...figures }) => [operation, figures]);
    add({ ...row, perOperation: Object.fromEntries(byName) }, "", at);
  }
  return Object.fromEntries(
    [...columns].map(([path, values]) => {
      const first = JSON.stringify(values[0]);
      const isSame = values.every((value) => JSON.stringify(value) === first);
      return [path, isSame ? { all: values[0] } : values];
    }),
  );
}

const SETTINGS = /^(?:factors|conditions|engineSettings|cluster|loop\/(?!latenessNs))/;

function rowsOf(columns: Columns, count: number, source: string): Fields[] {
  const rows: Fields[] = Array.from({ length: count }, () => ({}));
  for (const [path, column] of Object.entries(columns)) {
    const names = path.split("/").map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"));
    const last = names.pop()!;
    if ((Array.isArray(column) && column.length !== count) || path.includes("__proto__")) {
      const message = `${source}: column ${path} does not fit its ${count} rows`;
      throw new ReportError("REPORT_SCHEMA", message, path);
    }
    for (const [at, row] of rows.entries()) {
      const value = Array.isArray(column) ? column[at] : column.all;
      if (value !== null) names.reduce(fieldsIn, row)[last] = value;
    }
  }
  return rows.map(({ perOperation, ...row }) => {
    const operations = Object.entries(isRecord(perOperation) ? perOperation : {});
    const listed = operations.map(([operation, figures]) => {
      return { operation, returns: {}, ...(figures as object) };
    });
    return { stats: {}, ...row, intervals: [], perOperation: listed };
  });
}

function fieldsIn(fields: Fields, name: string): Fields {
  if (!Object.hasOwn(fields, name) || !isRecord(fields[name])) fields[name] = {};
  return fields[name] as Fields;
}
