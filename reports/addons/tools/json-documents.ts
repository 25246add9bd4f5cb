// Finds the JSON documents in the output of a command, and reads their benchmarks.
//
// 1. An object or a list of objects that starts a line, or follows another one, is a document.
//    It ends at its closing bracket. All other text is taken for log lines.
// 2. A document must be valid, since a damaged one may have held benchmarks. For the same reason,
//    log lines must not look like the format.
// 3. Documents of another format, such as those of a JSON logger, are skipped.

import type { z } from "zod";
import { isNestedTooDeeply, TOO_DEEP } from "../../model/document.ts";
import { createLineError, type ExternalRun, type Reader } from "./reader.ts";

/** A benchmark in one document. */
export type JsonRun = Omit<ExternalRun, "process">;

/** Throws an error that gives the first line of the document. */
export type Refuse = (problem: string) => never;

export interface JsonFormat {
  readonly title: string;
  /** Whether a document, a part of one or a log has the marks of the format. */
  matches(text: string): boolean;
  readDocument(value: unknown, refuse: Refuse): JsonRun[];
}

interface Section {
  readonly isDocument: boolean;
  readonly offset: number;
  readonly text: string;
  /** `JSON.parse` would silently keep the last value of this key. */
  readonly repeatedKey?: string;
}

export function createJsonReader(format: JsonFormat): Reader {
  return {
    title: format.title,
    recognizes: (text) => splitOutput(text).some((section) => format.matches(section.text)),
    read: (text, source) => ({ runs: readRuns(format, text, source) }),
  };
}

/** Returns the value if it fits the schema, and otherwise refuses it with the field at fault. */
export function parseOrRefuse<T>(schema: z.ZodType<T>, value: unknown, refuse: Refuse): T {
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data;
  const { path, message } = parsed.error.issues[0]!;
  return refuse(path.length === 0 ? message : `${path.join(".")}: ${message}`);
}

/** Lists the texts, numbers and switches of an object as labels, except those in `known`. */
export function listScalars(fields: object, known: RegExp): [string, string][] {
  return Object.entries(fields).flatMap(([key, value]) => {
    const isScalar = ["string", "number", "boolean"].includes(typeof value);
    return isScalar && !known.test(key) ? [[key, String(value)]] : [];
  });
}

function readRuns(format: JsonFormat, text: string, source: string): ExternalRun[] {
  const runs: ExternalRun[] = [];
  const namesOfProcess = new Set<string>();
  let process = 0;
  for (const section of splitOutput(text)) {
    const found = readSection(format, section, (problem, offset = 0) => {
      const index = text.slice(0, section.offset + offset).split("\n").length - 1;
      throw createLineError(source, index, text.split("\n")[index]!, problem);
    });
    if (found.some(({ name }) => namesOfProcess.has(name))) {
      namesOfProcess.clear();
      process++;
    }
    for (const run of found) {
      namesOfProcess.add(run.name);
      runs.push({ ...run, process });
    }
  }
  return runs;
}

function readSection(
  format: JsonFormat,
  { isDocument, text, repeatedKey }: Section,
  refuse: (problem: string, offset?: number) => never,
): JsonRun[] {
  if (!isDocument) {
    if (!format.matches(text)) return [];
    const line = text.split("\n").find((candidate) => format.matches(candidate));
    const problem = "the results are not a JSON document that starts a line";
    return refuse(problem, line === undefined ? text.search(/[{"]/) : text.indexOf(line));
  }
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return refuse("the JSON that starts here is truncated or damaged");
  }
  if (!format.matches(text)) return [];
  if (isNestedTooDeeply(value)) refuse(TOO_DEEP);
  const refuseRepeat = (name: string) => refuse(`${JSON.stringify(name)} occurs twice; rename one`);
  if (repeatedKey !== undefined) refuseRepeat(repeatedKey);
  const runs = format.readDocument(value, refuse);
  const names = new Set<string>();
  for (const { name } of runs) {
    if (name.trim() === "") refuse("a benchmark has an empty name");
    if (names.has(name)) refuseRepeat(name);
    names.add(name);
  }
  return runs;
}

/** The quote rules out `[INFO]`, and objects as `console.log` prints them: `{ a: 1 }`. */
const DOCUMENT_START = /[ \t\ufeff]*(?=(?:\[\s*)?\{\s*(?:"|$)|\[\s*$)/y;

function splitOutput(text: string): Section[] {
  const sections: Section[] = [];
  let logStart = 0;
  const endLog = (end: number) => {
    sections.push({ isDocument: false, offset: logStart, text: text.slice(logStart, end) });
  };
  for (let offset = 0; offset < text.length;) {
    DOCUMENT_START.lastIndex = offset;
    if (DOCUMENT_START.test(text)) {
      endLog(offset);
      const document = scanDocument(text, DOCUMENT_START.lastIndex);
      sections.push(document);
      offset = document.offset + document.text.length;
      logStart = offset;
    } else {
      offset = text.indexOf("\n", offset) + 1 || text.length;
    }
  }
  endLog(text.length);
  return sections;
}

/** A document whose brackets are never closed extends to the end of the text. */
function scanDocument(text: string, offset: number): Section {
  const keysByDepth: (Set<string> | undefined)[] = [];
  let repeatedKey: string | undefined;
  let lastString = "";
  let end = offset;
  do {
    const character = text[end++];
    if (character === "{" || character === "[") {
      keysByDepth.push(undefined);
    } else if (character === "}" || character === "]") {
      keysByDepth.pop();
    } else if (character === '"') {
      const start = end;
      while (end < text.length && text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
      lastString = text.slice(start, end++);
    } else if (character === ":") {
      const keys = keysByDepth.pop() ?? new Set();
      if (keys.has(lastString)) repeatedKey ??= lastString;
      keysByDepth.push(keys.add(lastString));
    }
  } while (keysByDepth.length > 0 && end < text.length);
  const section = { isDocument: true, offset, text: text.slice(offset, end) };
  return repeatedKey === undefined ? section : { ...section, repeatedKey };
}
