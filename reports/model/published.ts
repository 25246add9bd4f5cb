// A result as a site keeps it: small enough for Git, with who published it, and a checksum.
//
//  1. Rows lose their intervals, histograms and samples, and modules their code.
//  2. The rows stand in columns, so each name is written once, and so is a value that all have.
//  3. The checksum covers everything else. It shows a change, not who made it.
//
// Invariant: the address of a result follows from when and where it was measured, and from nothing
// that anybody chooses afterwards.

import { createHash } from "node:crypto";
import { z } from "zod";
import { machineKey } from "../analysis/groups.ts";
import { NOT_FOUND } from "../analysis/latencies.ts";
import { SPACE_AMPLIFICATION } from "../analysis/metrics.ts";
import type { Choice } from "./choice.ts";
import { checkVersion, parseJson, ReportError } from "./document.ts";
import { checkDocument, type Result, type Row, resultSchema } from "./result.ts";

export const PUBLISHED_BYTES_WANTED = 50_000;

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

/** `2026-01-31-5f3a9c1e07`: the same for a run under any title. */
export function addressOf(result: Result): string {
  const { startedAt, seed, environment } = result;
  const day = /^\d{4}-\d\d-\d\d/.exec(startedAt)?.[0] ?? "undated";
  // A resumed result has other rows than the one that it continues, which may be published too.
  const key = [startedAt, seed, machineKey(environment), ...resumeTimes(result).slice(-1)];
  return `${day}-${digestOf(key).slice(0, 10)}`;
}

/** When an experiment was resumed, oldest first. */
export function resumeTimes({ startedAt, sessions = [] }: Result): string[] {
  return sessions.map((session) => session.startedAt).filter((at) => at !== startedAt);
}

/** The SHA-256 of a value, whatever the order of its fields. */
export function digestOf(value: unknown): string {
  const text = JSON.stringify(value, (_name, each) => {
    if (!isRecord(each)) return each;
    return Object.fromEntries(Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
  return createHash("sha256").update(text).digest("hex");
}

/** The text of the file. Of a result with very many rows it has fewer figures of each. */
export function publishedText(result: Result, publisher: Publisher): string {
  const whole = textOf(slimResult(result, true), publisher);
  const isSmall = Buffer.byteLength(whole) < PUBLISHED_BYTES_WANTED;
  return isSmall ? whole : textOf(slimResult(result, false), publisher);
}

function textOf({ schemaVersion, rows, ...others }: Result, published: Publisher): string {
  const columns = columnsOf(rows);
  const head = { schemaVersion, published, ...others, rowCount: rows.length };
  const sha256 = digestOf({ ...head, columns });
  // A line for each field and column, which a review can point at.
  const linesOf = (fields: object) => {
    const given = Object.entries(fields).filter(([, value]) => value !== undefined);
    return given.map((field) => field.map((part) => JSON.stringify(part)).join(":")).join(",\n");
  };
  return `{\n${linesOf({ ...head, sha256 })},\n"columns":{\n${linesOf(columns)}\n}}\n`;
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

// What is kept

function slimResult(result: Result, hasDetails: boolean): Result {
  const { gitChanges: _, ...environment } = result.environment;
  const { rows, choices, modules, claims = [] } = result;
  const named = claims.flatMap(({ claim }) => [...claim.matchAll(/\bstats\.(\w+)/g)]);
  const stats = [...STATS, ...(hasDetails ? MORE_STATS : []), ...named.map(([, name]) => name!)];
  const slim = Object.entries(choices ?? {}).map(([name, choice]) => [name, slimChoice(choice)]);
  return {
    ...{ ...result, environment },
    rows: rows.map((row) => slimRow(row, stats, hasDetails)),
    ...(choices && { choices: Object.fromEntries(slim) }),
    ...(modules && { modules: modules.map(({ code: _, ...module }) => module) }),
  };
}

/** Figures of engines that a repetition is judged by, and those that claims can name too. */
const STATS = ["durability", "writeAmplification", "diskBytes"];
const MORE_STATS = ["readAmplification", "bytesWritten", "filterNegatives", "filterFalsePositives"];

function slimRow(row: Row, names: readonly string[], hasDetails: boolean): Row {
  const { samples = [], events, eventsDropped, samplingMs, generators, ...others } = row;
  const { latencyHistogram, latencyBuckets, dataBytes, costs, ...kept } = others;
  const debts = [row, ...samples].flatMap(({ stats }) => stats.compactionDebtBytes ?? []);
  const stats = {
    ...Object.fromEntries(names.map((name) => [name, row.stats[name]])),
    // These two stand for the samples: their mean, and their highest.
    spaceAmplification: SPACE_AMPLIFICATION.read(row),
    compactionDebtBytes: debts.length === 0 ? undefined : Math.max(...debts.map(Number)),
  };
  const perOperation = row.perOperation.map(({ operation, count, returns, service, response }) => {
    return {
      operation,
      count,
      returns,
      ...(service && { service }),
      ...(response && { response }),
    };
  });
  // Reads that found nothing can make a row unusable, so their counts always stay.
  const missed = perOperation
    .filter(({ returns }) => returns[NOT_FOUND])
    .map(({ operation, count, returns }) => ({ operation, count, returns }));
  const slim = { ...kept, stats, intervals: [], perOperation: hasDetails ? perOperation : missed };
  if (costs === undefined) return slim;
  const { cpuNs, peakAnonymousBytes } = costs;
  const least = { cpuNs, ...(peakAnonymousBytes !== undefined && { peakAnonymousBytes }) };
  return { ...slim, costs: hasDetails ? costs : least };
}

/** Its figures follow from the rows. */
function slimChoice({ harness: _, ...choice }: Choice): Choice {
  const rows = choice.rows.map(({ engine, opsPerSec, durability, misses, wishes, failure }) => {
    return { engine, opsPerSec, durability, misses, wishes, failure };
  });
  return JSON.parse(JSON.stringify({ ...choice, rows }, (_name, value) => rounded(value)));
}

/** No measurement has more than five digits; counts and sizes stay exact. */
export function rounded(value: unknown): unknown {
  return typeof value === "number" && !Number.isInteger(value) ? +value.toPrecision(5) : value;
}

// Columns. Paths are JSON pointers (RFC 6901) without their first slash.

type Columns = z.infer<typeof fileSchema>["columns"];
type Fields = Record<string, unknown>;

function isRecord(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function columnsOf(rows: readonly Row[]): Columns {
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
