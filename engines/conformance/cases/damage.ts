// Tests rule R7 of engines/engine.ts by corrupting the files of a store, both after a clean close
// and after a kill. The engine may then throw an EngineError, or treat a key as absent where the
// corruption looks like the torn tail of a crash, but it must never return a wrong value, or a key
// that was never written.
//
// A store that was closed cleanly may open from an index or a table without reading its log. So a
// store that was killed is corrupted too, in its log only.

import path from "node:path";
import type { Engine, MaybePromise } from "../../engine.ts";
import { listDataFiles, putFile, trimPadding } from "../../storage/file-tree.ts";
import { encodeText, makePattern } from "../bytes.ts";
import { putMirrored } from "../calls.ts";
import { type CaseContext, type ConformanceCase, collectRecords } from "../case.ts";
import {
  describeError,
  expect,
  formatBytesPreview,
  getEngineErrorCode,
  sameBytes,
} from "../expect.ts";
import { Model } from "../model.ts";

const RECORDS = 80;
const FLIPS_PER_FILE = 8;
const CORRUPTIONS_PER_LOG = 32;
const ZEROED_BYTES = 64;
const COPY_ATTEMPTS_MAX = 100;

/** Expects that a damaged store returns no wrong data; errors are allowed. */
async function expectNoWrongData(engine: Engine, model: Model, at: string): Promise<void> {
  /** Returns undefined if the engine reports the corruption with an error. */
  const tryRead = async <T>(label: string, read: () => MaybePromise<T>): Promise<T | undefined> => {
    try {
      return await read();
    } catch (error) {
      expectEngineError(error, `${at}: ${label}`);
      return undefined;
    }
  };
  for (const { key, value } of model.records) {
    const got = await tryRead(`get ${formatBytesPreview(key)}`, () => engine.get(key));
    expect(
      got === undefined || sameBytes(got, value),
      () =>
        `${at}: get ${formatBytesPreview(key)}: expected ${formatBytesPreview(value)} or an ` +
        `error, got ${formatBytesPreview(got)}`,
    );
  }
  if (!engine.supports.scan) return;
  for (const { key, value } of (await tryRead("scan", () => collectRecords(engine))) ?? []) {
    expect(
      sameBytes(model.get(key), value),
      () =>
        `${at}: scan: record ${formatBytesPreview(key)}, ` +
        `${formatBytesPreview(value)} was never put`,
    );
  }
  // Some engines store keys separately from values.
  const keysOnly = await tryRead("keys-only scan", () =>
    collectRecords(engine, { keysOnly: true }),
  );
  for (const { key } of keysOnly ?? []) {
    expect(
      model.get(key) !== undefined,
      () => `${at}: scan: key ${formatBytesPreview(key)} was never put`,
    );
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
      expectEngineError(error, `${at}: get ${formatBytesPreview(key)}`);
      continue;
    }
    if (got === undefined) absent ??= key;
    const hole = absent;
    expect(
      got === undefined || hole === undefined,
      () =>
        `${at}: key ${formatBytesPreview(hole)} is missing without an error, but the later key ` +
        `${formatBytesPreview(key)} is present`,
    );
  }
}

/**
 * Opens a corrupted store and checks it. The engine may detect the corruption when opening, reading
 * or closing, but must then throw an EngineError.
 */
async function checkDamagedStore(
  context: CaseContext,
  dir: string,
  model: Model,
  at: string,
  check: typeof expectNoWrongData,
): Promise<void> {
  let engine: Engine;
  try {
    engine = await context.module.open(context.engineOptions(dir));
  } catch (error) {
    expectEngineError(error, `${at}: open`);
    return;
  }
  try {
    await check(engine, model, at);
  } finally {
    try {
      await engine.close();
    } catch (error) {
      expectEngineError(error, `${at}: close`);
    }
  }
}

function expectEngineError(error: unknown, label: string): void {
  expect(getEngineErrorCode(error) !== undefined, () => `${label}: ${describeError(error)}`);
}

interface StoreCopy {
  /** `bytes` lacks the zeroed blocks that may be preallocated after the records. */
  readonly files: Map<string, { readonly bytes: Uint8Array; readonly sizeBytes: number }>;
  readonly emptyFolders: string[];
}

/** Returns the files and the empty folders of a store, by their paths relative to `dir`. */
function readStore({ fileSystem }: CaseContext, dir: string): StoreCopy {
  const copy: StoreCopy = { files: new Map(), emptyFolders: [] };
  const fileNames = fileSystem.listTreeSync?.(dir).map((name) => path.normalize(name));
  for (const file of listDataFiles(fileSystem, dir)) {
    const name = path.relative(dir, file);
    if (fileNames?.includes(name) === false) {
      copy.emptyFolders.push(name);
      continue;
    }
    const content = fileSystem.readFileSync(file);
    // Random damage to a padded log would almost never hit a record.
    const bytes = Uint8Array.from(trimPadding(content));
    copy.files.set(name, { bytes, sizeBytes: content.length });
  }
  return copy;
}

/**
 * Reads a store whose background threads may remove obsolete files. The copy then starts over,
 * since the files that it has read already may refer to the one that is gone.
 */
function readOpenStore(context: CaseContext, dir: string): StoreCopy {
  for (let attempt = 1; ; attempt++) {
    try {
      return readStore(context, dir);
    } catch (error) {
      const isRemoved = (error as { code?: string }).code === "ENOENT";
      if (!isRemoved || attempt === COPY_ATTEMPTS_MAX) throw error;
    }
  }
}

/** Opens a copy of the store in which `damage` has changed the file `name`. */
async function openDamaged(
  context: CaseContext,
  store: StoreCopy,
  model: Model,
  name: string,
  damage: { readonly what: string; change(bytes: Uint8Array): void },
  check = expectNoWrongData,
): Promise<void> {
  const dir = context.newDir();
  const { fileSystem } = context;
  for (const folder of store.emptyFolders) fileSystem.makeDirSync(path.join(dir, folder));
  for (const [file, content] of store.files) {
    const bytes = Uint8Array.from(content.bytes);
    if (file === name) damage.change(bytes);
    putFile(fileSystem, path.join(dir, file), bytes);
    if (bytes.length === content.sizeBytes) continue;
    const padded = fileSystem.openSync(path.join(dir, file), "write");
    padded.truncateSync(content.sizeBytes);
    padded.closeSync();
  }
  await checkDamagedStore(
    context,
    dir,
    model,
    `seed ${context.seed}, ${name}, ${damage.what}`,
    check,
  );
}

function createBitFlip(context: CaseContext, sizeBytes: number) {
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
    // Without a compaction, an LSM tree might keep so few records in its log and write no table.
    if (i === RECORDS / 2 && context.supports.compact) await engine.compact();
    await putMirrored(engine, model, `key ${i}`, makePattern(i, i % 10 === 0 ? 3000 : 90));
  }
  await engine.close();
  const store = readStore(context, dir);
  for (const [name, { bytes }] of store.files) {
    for (let flip = 0; flip < FLIPS_PER_FILE && bytes.length > 0; flip++) {
      await openDamaged(context, store, model, name, createBitFlip(context, bytes.length));
    }
  }
}

/** Zeroes a few consecutive bytes, like a sector that never reached the disk. */
function createZeroedRange(context: CaseContext, sizeBytes: number) {
  const offset = context.random.below(sizeBytes);
  return {
    what: `${ZEROED_BYTES} bytes zeroed at offset ${offset}`,
    change: (bytes: Uint8Array): void => void bytes.fill(0, offset, offset + ZEROED_BYTES),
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
  let before: StoreCopy | undefined;
  for (let i = 0; i < RECORDS; i++) {
    if (i === RECORDS - 1) before = readOpenStore(context, dir);
    const key = encodeText(`k${String(i).padStart(3, "0")}`.padEnd(keyBytes, "abcdefgh"));
    await putMirrored(engine, model, key, makePattern(i, 20));
  }
  const killed = readOpenStore(context, dir);
  await engine.close();
  for (const [name, { bytes }] of killed.files) {
    if (sameBytes(before?.files.get(name)?.bytes, bytes)) continue;
    // Skip the zeroed space that may be preallocated after the records.
    const sizeBytes = 1 + bytes.findLastIndex((byte) => byte !== 0);
    for (let i = 0; i < CORRUPTIONS_PER_LOG && sizeBytes > 0; i++) {
      const damage =
        i % 4 === 3 ? createZeroedRange(context, sizeBytes) : createBitFlip(context, sizeBytes);
      await openDamaged(context, killed, model, name, damage, async (...args) => {
        await expectNoWrongData(...args);
        await expectNoHole(...args);
      });
    }
  }
}

export const damageCases: readonly ConformanceCase[] = [
  {
    name: "damage: a flipped bit is never returned as data",
    rule: "R7",
    needs: ["persistent", "verifiesReads"],
    calls: ["get", "scan"],
    isSlow: true,
    run: flipBits,
  },
  {
    name: "damage: corrupted log bytes after a kill are never returned as data",
    rule: "R7",
    needs: ["persistent", "verifiesReads"],
    calls: ["get", "scan"],
    isSlow: true,
    run: damageLog,
  },
];
