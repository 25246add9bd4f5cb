// Builds an in-memory store with a few hundred bytes per file, and checks what is read from a
// damaged copy of it.
//
// Damage has three allowed outcomes: the correct data; ENGINE_CORRUPTION with the file and offset
// (or ENGINE_WRONG_FOLDER, if the marker file was damaged); or an earlier state of the store, which
// the caller may accept or reject. A wrong, missing or resurrected key is never allowed.

import path from "node:path";
import { expect } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Durability, Engine, EngineModule } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { type Files, MemoryFileSystem } from "./memory-filesystem.ts";
import { bytes, getSmallFileSettings, open, text } from "./stores.ts";

export const STORE_DIR = "/store";

export interface TinyStore {
  readonly module: EngineModule;
  readonly durability: Durability;
  readonly files: Files;
  /** The values of `keys` after each write, starting with the empty store. */
  readonly states: readonly (readonly (string | undefined)[])[];
  /** The file that received the last write; undefined if the store was closed cleanly. */
  readonly openFile: string | undefined;
  /** Every key that was ever written, plus one that was not, in sorted order. */
  readonly keys: readonly string[];
}

interface Step {
  readonly kind: "put" | "delete" | "batch" | "compact";
  readonly key?: string;
  readonly value?: string;
}

/** Creates overwrites, deletes and batches, both before and after a compaction. */
function createSteps(count: number, valuePrefix: string): Step[] {
  const steps: Step[] = [];
  const put = (key: string, value: string) => steps.push({ kind: "put", key, value });
  for (let i = 0; i < count; i++) put(`key${i % Math.ceil(count / 2)}`, `${valuePrefix}${i}`);
  put("empty", "");
  steps.push({ kind: "delete", key: "key1" }, { kind: "compact" });
  steps.push({ kind: "delete", key: "key2" }, { kind: "batch", key: "key0", value: "both" });
  for (let i = 0; i < count; i++) put(`later${i}`, `second${i}`);
  steps.push({ kind: "delete", key: "key0" });
  put("last", "words");
  return steps;
}

/**
 * Builds a store with about 2 × `count` writes, whose first values start with `valuePrefix`. If
 * `clean` is true, the store is closed. Otherwise it is left as after a kill, with every write that
 * was acknowledged at `os` and above.
 */
export async function buildTinyStore(
  module: EngineModule,
  durability: Durability,
  clean: boolean,
  count: number,
  valuePrefix = "value",
): Promise<TinyStore> {
  const fileSystem = new MemoryFileSystem();
  const settings = getSmallFileSettings(module);
  const engine = await open(module, STORE_DIR, { durability, fileSystem, settings });
  const states: Map<string, string>[] = [new Map()];
  let before: Files = new Map();
  for (const step of createSteps(count, valuePrefix)) {
    before = fileSystem.files();
    if (step.kind === "compact") await engine.compact();
    else states.push(await write(engine, step, states.at(-1)!));
  }
  const grown = [...fileSystem.files()].filter(
    ([name, content]) => content.length !== before.get(name)?.length,
  );
  expect(grown, "the last write must change exactly one file").toHaveLength(1);
  if (clean) await engine.close();
  const keys = [...new Set(states.flatMap((state) => [...state.keys()])), "never"].sort();
  return {
    module,
    durability,
    files: fileSystem.files(),
    openFile: clean ? undefined : grown[0]![0],
    states: states.map((state) => keys.map((key) => state.get(key))),
    keys,
  };
}

async function write(
  engine: Engine,
  { kind, key = "", value = "" }: Step,
  before: ReadonlyMap<string, string>,
): Promise<Map<string, string>> {
  const after = new Map(before);
  if (kind === "delete") {
    after.delete(key);
    await engine.delete(bytes(key));
  } else if (kind === "put") {
    after.set(key, value);
    await engine.put(bytes(key), bytes(value));
  } else {
    after.set(key, value).set(`${key}+`, value);
    const batch = new WriteBatch().put(bytes(key), bytes(value));
    await engine.batch(batch.put(bytes(`${key}+`), bytes(value)));
  }
  return after;
}

export interface Verdict {
  /**
   * `right`: all data is correct. `prefix`: an earlier state was read. `refused`: a read failed.
   */
  readonly outcome: "right" | "prefix" | "refused" | "refused at open";
  /** The index of the newest state that matches all reads; undefined if the store did not open. */
  readonly state: number | undefined;
  readonly error: EngineError | undefined;
}

/**
 * Reads every key by `get` and by scans in both directions. Fails if the outcome is not allowed.
 */
export async function checkDamagedStore(
  store: TinyStore,
  files: Files,
  what: string,
): Promise<Verdict> {
  const { module, durability, states } = store;
  const fileSystem = new MemoryFileSystem(files);
  const settings = getSmallFileSettings(module);
  let engine: Engine;
  try {
    engine = await open(module, STORE_DIR, { durability, fileSystem, settings });
  } catch (error) {
    const openError = expectCorruptionError(error, what);
    expectSameFiles(fileSystem.files(), files, what);
    return { outcome: "refused at open", state: undefined, error: openError };
  }
  const seen = await readAll(engine, store, what);
  await engine.close().catch((error: unknown) => expectCorruptionError(error, `${what}, at close`));
  const state = states.findLastIndex((known) => seen.every((read) => matchesState(read, known)));
  const error = seen.find((read) => read.error !== undefined)?.error;
  if (state < 0) {
    expect.fail(
      `${what}: the reads match no state of the store: ` +
        `${JSON.stringify(seen.map((read) => read.values))}`,
    );
  }
  const last = states.length - 1;
  const outcome = state < last ? "prefix" : error === undefined ? "right" : "refused";
  return { outcome, state, error };
}

/**
 * The result for each key: its value, undefined if absent, or UNKNOWN if an error prevented the
 * read.
 */
interface Read {
  readonly values: readonly (string | undefined | typeof UNKNOWN)[];
  readonly error: EngineError | undefined;
}

const UNKNOWN = Symbol("unknown");

function matchesState(read: Read, state: readonly (string | undefined)[]): boolean {
  return read.values.every((value, i) => value === UNKNOWN || value === state[i]);
}

async function readAll(engine: Engine, store: TinyStore, what: string): Promise<Read[]> {
  const reads: Read[] = [];
  const { keys } = store;
  const values: (string | undefined | typeof UNKNOWN)[] = [];
  let error: EngineError | undefined;
  for (const key of keys) {
    try {
      values.push(text(await engine.get(bytes(key))));
    } catch (thrown) {
      error = expectCorruptionError(thrown, `${what}, get ${key}`);
      values.push(UNKNOWN);
    }
  }
  reads.push({ values, error });
  for (const reverse of [false, true]) reads.push(await readScan(engine, keys, reverse, what));
  return reads;
}

/** Scans the store. Keys that the scan skipped are absent; keys after an error are unknown. */
async function readScan(
  engine: Engine,
  keys: readonly string[],
  reverse: boolean,
  what: string,
): Promise<Read> {
  const values = keys.map((): string | undefined | typeof UNKNOWN => UNKNOWN);
  const order = reverse ? keys.map((_, i) => keys.length - 1 - i) : keys.map((_, i) => i);
  let passed = 0;
  const markAbsentUpTo = (end: number) => {
    for (; passed < end; passed++) values[order[passed]!] = undefined;
  };
  try {
    const cursor = engine.scan({ reverse });
    for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
      for (let i = 0; i < chunk.count; i++) {
        const key: string = text(chunk.key(i))!;
        const at = order.indexOf(keys.indexOf(key));
        if (at < passed)
          expect.fail(`${what}: the scan returned ${key}, which is out of order or unknown`);
        markAbsentUpTo(at);
        values[order[passed++]!] = text(chunk.value(i));
      }
    }
    markAbsentUpTo(keys.length);
    return { values, error: undefined };
  } catch (thrown) {
    return { values, error: expectCorruptionError(thrown, `${what}, scan`) };
  }
}

/** Asserts that the error has an allowed code, and names the location of the damage. */
function expectCorruptionError(error: unknown, what: string): EngineError {
  if (!(error instanceof EngineError)) throw new Error(`${what}: ${error}`, { cause: error });
  const problem = findErrorProblem(error);
  if (problem !== undefined) expect.fail(`${what}: ${problem}: ${error}`);
  return error;
}

function findErrorProblem({ code, file, offset = -1, message }: EngineError): string | undefined {
  const isCorruption = code === "ENGINE_CORRUPTION";
  if (!isCorruption && code !== "ENGINE_WRONG_FOLDER") return `the code is ${code}`;
  if (file === undefined) return "the error has no file";
  if (!message.includes(path.basename(isCorruption ? file : STORE_DIR)))
    return "the message does not name the file";
  if (!isCorruption) return undefined;
  if (!(offset >= 0)) return "the error has no offset";
  return message.includes(`${offset}`) ? undefined : "the message does not name the offset";
}

/** Asserts that a failed open left all files unchanged. */
export function expectSameFiles(actual: Files, expected: Files, what: string): void {
  if (actual.size !== expected.size || [...expected.keys()].some((name) => !actual.has(name)))
    expect([...actual.keys()].sort(), `${what}: files`).toEqual([...expected.keys()].sort());
  for (const [name, content] of expected) {
    const now = actual.get(name)!;
    const same = now.length === content.length && Buffer.compare(now, content) === 0;
    if (!same) expect.fail(`${what}: the failed open changed ${name}`);
  }
}
