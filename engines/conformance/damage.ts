// Tests rule R7 of engines/engine.ts by corrupting the files of a store, both after a clean close
// and after a kill. The engine may then throw an EngineError, or treat a key as absent where the
// corruption looks like the torn tail of a crash, but it must never return a wrong value, or a key
// that was never written.
//
// A store that was closed cleanly may open from an index or a table without reading its log. So a
// store that was killed is corrupted too, in its log only.

import path from "node:path";
import type { Engine, MaybePromise } from "../engine.ts";
import { dataFiles, putFile } from "../storage/file-tree.ts";
import { encodeText, pattern } from "./bytes.ts";
import { type CaseContext, type ConformanceCase, collect } from "./case.ts";
import { describeError, engineErrorCode, expect, sameBytes, show } from "./expect.ts";
import { Model } from "./model.ts";

const RECORDS = 80;
const FLIPS_A_FILE = 8;
const DAMAGES_A_LOG = 32;
const ZEROS = 64;

/** Expects that a damaged store returns no wrong data; errors are allowed. */
async function expectNoLie(engine: Engine, model: Model, at: string): Promise<void> {
  /** Returns undefined if the engine reports the corruption with an error. */
  const answer = async <T>(what: string, ask: () => MaybePromise<T>): Promise<T | undefined> => {
    try {
      return await ask();
    } catch (error) {
      expectTyped(error, `${at}: ${what}`);
      return undefined;
    }
  };
  for (const { key, value } of model.records) {
    const got = await answer(`get ${show(key)}`, () => engine.get(key));
    expect(
      got === undefined || sameBytes(got, value),
      () => `${at}: get ${show(key)}: expected ${show(value)} or an error, got ${show(got)}`,
    );
  }
  if (!engine.supports.scan) return;
  for (const { key, value } of (await answer("scan", () => collect(engine))) ?? []) {
    expect(
      sameBytes(model.get(key), value),
      () => `${at}: scan: record ${show(key)}, ${show(value)} was never put`,
    );
  }
  // Some engines store keys separately from values.
  const keysOnly = await answer("keys-only scan", () => collect(engine, { keysOnly: true }));
  for (const { key } of keysOnly ?? []) {
    expect(model.get(key) !== undefined, () => `${at}: scan: key ${show(key)} was never put`);
  }
}

/**
 * Expects that only the last writes are silently missing, as after a crash. The keys were written
 * in sorted order.
 */
async function expectNoHole(engine: Engine, model: Model, at: string): Promise<void> {
  let absent: Uint8Array | undefined;
  for (const { key } of model.records) {
    let got: Uint8Array | undefined;
    try {
      got = await engine.get(key);
    } catch (error) {
      expectTyped(error, `${at}: get ${show(key)}`);
      continue;
    }
    if (got === undefined) absent ??= key;
    const hole = absent;
    expect(
      got === undefined || hole === undefined,
      () =>
        `${at}: key ${show(hole)} is missing without an error, but the later key ` +
        `${show(key)} is present`,
    );
  }
}

/**
 * Opens a corrupted store and checks it. The engine may detect the corruption when opening, reading
 * or closing, but must then throw an EngineError.
 */
async function judgeDamaged(
  context: CaseContext,
  dir: string,
  model: Model,
  at: string,
  judge: typeof expectNoLie,
): Promise<void> {
  let engine: Engine;
  try {
    engine = await context.module.open(context.engineOptions(dir));
  } catch (error) {
    expectTyped(error, `${at}: open`);
    return;
  }
  try {
    await judge(engine, model, at);
  } finally {
    try {
      await engine.close();
    } catch (error) {
      expectTyped(error, `${at}: close`);
    }
  }
}

function expectTyped(error: unknown, what: string): void {
  expect(engineErrorCode(error) !== undefined, () => `${what}: ${describeError(error)}`);
}

type Files = ReadonlyMap<string, Uint8Array>;

/** Returns the contents of the store's files, keyed by their path relative to `dir`. */
function readFiles({ fileSystem }: CaseContext, dir: string): Files {
  const files = dataFiles(fileSystem, dir);
  return new Map(
    files.map((file) => [path.relative(dir, file), Uint8Array.from(fileSystem.readFileSync(file))]),
  );
}

/** Opens a copy of the store in which `damage` has changed the file `name`. */
async function openDamaged(
  context: CaseContext,
  files: Files,
  model: Model,
  name: string,
  damage: { readonly what: string; change(bytes: Uint8Array): void },
  judge = expectNoLie,
): Promise<void> {
  const dir = context.newDir();
  for (const [file, content] of files) {
    const bytes = Uint8Array.from(content);
    if (file === name) damage.change(bytes);
    putFile(context.fileSystem, path.join(dir, file), bytes);
  }
  await judgeDamaged(context, dir, model, `seed ${context.seed}, ${name}, ${damage.what}`, judge);
}

function flippedBit(context: CaseContext, sizeBytes: number) {
  const offset = context.random.below(sizeBytes);
  const bit = context.random.below(8);
  return {
    what: `bit ${bit} flipped at offset ${offset}`,
    change(bytes: Uint8Array): void {
      bytes[offset]! ^= 1 << bit;
    },
  };
}

async function flipBits(context: CaseContext): Promise<void> {
  const dir = context.newDir();
  const engine = await context.open(dir);
  const model = new Model();
  for (let i = 0; i < RECORDS; i++) {
    await engine.put(encodeText(`key ${i}`), pattern(i, i % 10 === 0 ? 3000 : 90));
    model.put(encodeText(`key ${i}`), pattern(i, i % 10 === 0 ? 3000 : 90));
  }
  await engine.close();
  const files = readFiles(context, dir);
  for (const [name, { length }] of files) {
    for (let flip = 0; flip < FLIPS_A_FILE && length > 0; flip++) {
      await openDamaged(context, files, model, name, flippedBit(context, length));
    }
  }
}

/** Zeroes a few consecutive bytes, like a sector that never reached the disk. */
function zeros(context: CaseContext, sizeBytes: number) {
  const offset = context.random.below(sizeBytes);
  return {
    what: `${ZEROS} bytes zeroed at offset ${offset}`,
    change: (bytes: Uint8Array): void => void bytes.fill(0, offset, offset + ZEROS),
  };
}

/**
 * Copies the files of a store while it is open, as a kill would leave them, and corrupts those that
 * the last write changed (the log).
 */
async function damageLog(context: CaseContext): Promise<void> {
  const dir = context.newDir();
  const engine = await context.open(dir);
  const model = new Model();
  // Long keys make most corruption hit a key, which some engines load from the log without reading
  // the value.
  const keyBytes = Math.min(60, context.supports.maxKeyBytes);
  let before: Files = new Map();
  for (let i = 0; i < RECORDS; i++) {
    if (i === RECORDS - 1) before = readFiles(context, dir);
    const key = encodeText(`k${String(i).padStart(3, "0")}`.padEnd(keyBytes, "abcdefgh"));
    await engine.put(key, pattern(i, 20));
    model.put(key, pattern(i, 20));
  }
  const killed = readFiles(context, dir);
  await engine.close();
  for (const [name, bytes] of killed) {
    if (sameBytes(before.get(name), bytes)) continue;
    // Skip the zeroed space that may be preallocated after the records.
    const sizeBytes = 1 + bytes.findLastIndex((byte) => byte !== 0);
    for (let i = 0; i < DAMAGES_A_LOG && sizeBytes > 0; i++) {
      const damage = i % 4 === 3 ? zeros(context, sizeBytes) : flippedBit(context, sizeBytes);
      await openDamaged(context, killed, model, name, damage, async (...asked) => {
        await expectNoLie(...asked);
        await expectNoHole(...asked);
      });
    }
  }
}

export const damageCases: readonly ConformanceCase[] = [
  {
    name: "damage: a flipped bit is never returned as data",
    rule: "R7",
    needs: ["persistent", "verifiesReads"],
    run: flipBits,
  },
  {
    name: "damage: corrupted log bytes after a kill are never returned as data",
    rule: "R7",
    needs: ["persistent", "verifiesReads"],
    run: damageLog,
  },
];
