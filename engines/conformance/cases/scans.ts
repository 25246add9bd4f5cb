// Conformance cases for scans: every combination of bounds, direction, limit and keysOnly is
// compared with the in-memory model. The cursor cases cover scans during writes, several open
// cursors, and closing a cursor at any time. The rules (R1, R2) are defined in engines/engine.ts.

import type { Cursor, Engine, ScanOptions } from "../../engine.ts";
import { type CaseRandom, encodeText, listEdgeCaseKeys, makeBytes, makePattern } from "../bytes.ts";
import { deleteMirrored, putMirrored } from "../calls.ts";
import {
  type CaseContext,
  type ConformanceCase,
  collectRecords,
  copyRecord,
  drainCursor,
  expectRecords,
} from "../case.ts";
import { expect, formatBytesPreview } from "../expect.ts";
import { Model, type ModelRecord } from "../model.ts";

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

type BoundKind = "none" | "exclusive" | "inclusive" | "both";
const BOUND_KINDS: readonly BoundKind[] = ["none", "exclusive", "inclusive", "both"];
const LIMITS: readonly (number | undefined)[] = [undefined, -1, 0, 1, 2, 7, 1000];
const ROUNDS = 3;

/**
 * Picks a random bound: an existing key, a neighbour of one, random bytes, or a bound outside all
 * keys.
 */
function pickBound(random: CaseRandom, model: Model): Uint8Array {
  const kind = random.below(8);
  if (kind === 0) return makeBytes();
  if (kind === 1) return new Uint8Array(400).fill(0xff);
  if (kind === 2) return random.bytes(1 + random.below(4));
  const key = random.pick(model.records).key;
  if (kind === 3) return makeBytes(...key, 0);
  if (kind === 4) return key.slice(0, Math.max(0, key.length - 1));
  return key.slice();
}

function pickScanOptions(
  random: CaseRandom,
  model: Model,
  lower: BoundKind,
  upper: BoundKind,
  reverse: boolean,
  limit: number | undefined,
  keysOnly: boolean,
): ScanOptions {
  const options: Mutable<ScanOptions> = { reverse, keysOnly };
  if (lower === "exclusive" || lower === "both") options.gt = pickBound(random, model);
  if (lower === "inclusive" || lower === "both") options.gte = pickBound(random, model);
  if (upper === "exclusive" || upper === "both") options.lt = pickBound(random, model);
  if (upper === "inclusive" || upper === "both") options.lte = pickBound(random, model);
  if (limit !== undefined) options.limit = limit;
  return options;
}

async function checkEveryCombination(context: CaseContext): Promise<void> {
  const engine = await context.open();
  const model = await fill(context, engine);
  for (const lower of BOUND_KINDS) {
    for (const upper of BOUND_KINDS) {
      for (const reverse of [false, true]) {
        for (const limit of LIMITS) {
          for (const keysOnly of [false, true]) {
            for (let round = 0; round < ROUNDS; round++) {
              const { random } = context;
              await compareScan(
                engine,
                model,
                pickScanOptions(random, model, lower, upper, reverse, limit, keysOnly),
              );
            }
          }
        }
      }
    }
  }
}

export const scansCases: readonly ConformanceCase[] = [
  {
    name: "scans: an empty store",
    rule: "scan",
    needs: ["persistent", "scan"],
    calls: ["scan"],
    async run(context) {
      const engine = await context.open();
      const model = new Model();
      await compareScan(engine, model, {});
      await compareScan(engine, model, { reverse: true });
      await compareScan(engine, model, { gte: encodeText("a"), lt: encodeText("b") });
      await engine.put(encodeText("k"), encodeText("v"));
      await engine.delete(encodeText("k"));
      await compareScan(engine, model, {});
    },
  },
  {
    name: "scans: bytewise order, forwards and backwards, for every edge-case key",
    rule: "R1",
    needs: ["persistent", "scan"],
    calls: ["scan"],
    async run(context) {
      const engine = await context.open();
      const model = await fill(context, engine);
      await compareScan(engine, model, {});
      await compareScan(engine, model, { reverse: true });
      for (const { key } of model.records) {
        for (const reverse of [false, true]) {
          await compareScan(engine, model, { gte: key, lte: key, reverse });
          await compareScan(engine, model, { gt: key, reverse, limit: 3 });
          await compareScan(engine, model, { lt: key, reverse, limit: 3 });
          await compareScan(engine, model, { gte: key, reverse, limit: 3 });
          await compareScan(engine, model, { lte: key, reverse, limit: 3 });
        }
      }
    },
  },
  {
    name: "scans: bounds, reverse, limit and keysOnly in every combination",
    rule: "scan",
    needs: ["persistent", "scan"],
    calls: ["scan"],
    run: checkEveryCombination,
  },
  {
    name: "scans: ranges that are empty, inverted or beyond all keys",
    rule: "scan",
    needs: ["persistent", "scan"],
    calls: ["scan"],
    sizes: { keyBytes: 70_000 },
    async run(context) {
      const engine = await context.open();
      const model = await fill(context, engine);
      const a = encodeText("user00100");
      const b = encodeText("user00500");
      const beyondAllKeys = new Uint8Array(500).fill(0xff);
      for (const reverse of [false, true]) {
        await compareScan(engine, model, { gt: a, lt: a, reverse });
        await compareScan(engine, model, { gte: a, lt: a, reverse });
        await compareScan(engine, model, { gt: a, lte: a, reverse });
        await compareScan(engine, model, { gte: b, lte: a, reverse });
        await compareScan(engine, model, { gt: b, lt: a, reverse });
        await compareScan(engine, model, { gte: beyondAllKeys, reverse });
        await compareScan(engine, model, { gt: beyondAllKeys, reverse });
        await compareScan(engine, model, { lt: beyondAllKeys, reverse });
        await compareScan(engine, model, { lt: makeBytes(), reverse });
        await compareScan(engine, model, { lte: makeBytes(), reverse });
        await compareScan(engine, model, { gt: makeBytes(), reverse });
        await compareScan(engine, model, { gte: makeBytes(), reverse });
        await compareScan(engine, model, { lt: makeBytes(0), reverse });
        await compareScan(engine, model, { gte: makePattern(1, 70_000), reverse });
        await compareScan(engine, model, { lte: makePattern(2, 70_000), reverse });
      }
    },
  },
  {
    name: "scans: the caller may reuse the bound buffers as soon as the call returns",
    rule: "R2",
    needs: ["persistent", "scan"],
    calls: ["scan"],
    async run(context) {
      const engine = await context.open();
      const model = await fill(context, engine);
      const gte = encodeText("user00100");
      const lt = encodeText("user00700");
      const expected = model.scan({ gte: gte.slice(), lt: lt.slice() });
      const cursor = engine.scan({ gte, lt });
      gte.fill(0xff);
      lt.fill(0);
      const actual = await drainCursor(cursor);
      expectRecords(actual, expected, () => "scan with bounds that were overwritten");
    },
  },
  {
    name: "scans: a large store in many chunks, with values of all sizes",
    rule: "scan",
    needs: ["persistent", "scan"],
    calls: ["scan"],
    isSlow: true,
    async run(context) {
      let engine = await context.open();
      const model = new Model();
      for (let i = 0; i < 4000; i++) {
        const key = encodeText(`key ${String((i * 2_654_435_761) % 100_000).padStart(6, "0")}`);
        const value = makePattern(i, i % 500 === 0 ? 100_000 : i % 150);
        await putMirrored(engine, model, key, value);
      }
      await compareScan(engine, model, {});
      await compareScan(engine, model, { reverse: true });
      await compareScan(engine, model, { keysOnly: true });
      engine = await context.reopen(engine);
      await compareScan(engine, model, {});
      await compareScan(engine, model, { gt: encodeText("key 05"), limit: 1500 });
      await compareScan(engine, model, { lt: encodeText("key 05"), limit: 1500, reverse: true });
    },
  },
];

export const cursorsCases: readonly ConformanceCase[] = [
  {
    name: "cursors: a cursor sees the state at its creation, regardless of later writes",
    rule: "scan",
    needs: ["persistent", "scan", "scanIsolation"],
    calls: ["scan"],
    async run(context) {
      const engine = await context.open();
      const model = new Model();
      for (let i = 0; i < 3000; i++) {
        const key = encodeText(`k${String(i).padStart(5, "0")}`);
        await putMirrored(engine, model, key, makePattern(i, 40));
      }
      for (const reverse of [false, true]) {
        const expected = model.scan({ reverse });
        const cursor = engine.scan({ reverse });
        const actual: ModelRecord[] = [];
        // Before the first chunk and between chunks, a third of the keys are deleted, a third are
        // overwritten, and new keys are inserted.
        for (let i = 0; i < 3000; i++) {
          const key = encodeText(`k${String(i).padStart(5, "0")}`);
          if (i % 3 === 0) {
            await deleteMirrored(engine, model, key);
          } else if (i % 3 === 1) {
            await putMirrored(engine, model, key, makePattern(i + 7, 41));
          } else {
            await putMirrored(engine, model, makeBytes(...key, 1), "new");
          }
          if (i % 100 !== 50) continue;
          actual.push(...(await readNextRecords(cursor)));
        }
        actual.push(...(await drainCursor(cursor)));
        expectRecords(actual, expected, () => `scan across writes, reverse ${reverse}`);
        await compareScan(engine, model, { reverse });
      }
    },
  },
  {
    name: "cursors: a scan during writes returns every unmodified key, in order",
    rule: "scan",
    needs: ["persistent", "scan"],
    calls: ["scan"],
    async run(context) {
      const engine = await context.open();
      for (let i = 0; i < 2000; i++) {
        await engine.put(encodeText(`k${String(i).padStart(5, "0")}`), makePattern(i, 30));
      }
      const cursor = engine.scan();
      const seen: Uint8Array[] = [];
      for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
        for (let i = 0; i < chunk.count; i++) seen.push(Uint8Array.from(chunk.key(i)));
        await engine.put(encodeText("k00000x"), encodeText("behind"));
        await engine.delete(encodeText("k01999"));
      }
      await cursor.close();
      const untouched = new Set(seen.map((key) => new TextDecoder().decode(key)));
      for (let i = 0; i < 1999; i++) {
        const key = `k${String(i).padStart(5, "0")}`;
        expect(
          untouched.has(key),
          () => `the scan missed ${key}, which was not modified during the scan`,
        );
      }
      const model = new Model(seen.map((key) => ({ key, value: key })));
      const sorted = new Model();
      for (const key of seen) sorted.put(key, key);
      expectRecords(model.records, sorted.records, () => "scanned keys must be sorted and unique");
    },
  },
  {
    name: "cursors: several open cursors advance independently",
    rule: "scan",
    needs: ["persistent", "scan"],
    calls: ["scan"],
    async run(context) {
      const engine = await context.open();
      const model = await fill(context, engine);
      const options: ScanOptions[] = [
        {},
        { reverse: true },
        { gte: encodeText("user") },
        { lt: encodeText("user"), keysOnly: true },
        { limit: 5 },
      ];
      const cursors = options.map((scanOptions) => engine.scan(scanOptions));
      const results: ModelRecord[][] = options.map(() => []);
      let open = cursors.length;
      while (open > 0) {
        open = 0;
        for (const [i, cursor] of cursors.entries()) {
          const more = await readNextRecords(cursor);
          if (more.length > 0) open++;
          results[i]!.push(...more);
        }
      }
      for (const [i, cursor] of cursors.entries()) {
        await cursor.close();
        const scanOptions = options[i]!;
        expectRecords(
          results[i]!,
          model.scan(scanOptions),
          () => describeScan(scanOptions),
          scanOptions.keysOnly === true,
        );
      }
    },
  },
  {
    name: "cursors: a cursor may be closed early, at the end, and twice",
    rule: "scan",
    needs: ["persistent", "scan"],
    calls: ["scan"],
    async run(context) {
      const engine = await context.open();
      const model = await fill(context, engine);
      const untouched = engine.scan();
      await untouched.close();
      await untouched.close();
      const partlyRead = engine.scan({ reverse: true });
      await partlyRead.next();
      await partlyRead.close();
      await partlyRead.close();
      const ended = engine.scan({ limit: 1 });
      while ((await ended.next()) !== undefined);
      expect(
        (await ended.next()) === undefined,
        () => "next() returned a chunk after the end of the scan",
      );
      await ended.close();
      await ended.close();
      for (let i = 0; i < 200; i++) {
        const cursor = engine.scan({ gte: encodeText("user"), limit: 2 });
        await cursor.next();
        await cursor.close();
      }
      await compareScan(engine, model, {});
    },
  },
];

// Helpers for the cases above: filling a store, and comparing a scan with the model.

/** Writes edge-case keys and 120 ordinary keys to both the engine and a new model. */
async function fill(context: CaseContext, engine: Engine): Promise<Model> {
  const model = new Model();
  const keys = listEdgeCaseKeys(...context.keyBytes);
  const valueBytesMin = context.options.measured ? 1 : 0;
  for (let i = 0; i < 120; i++) keys.push(encodeText(`user${String(i * 7).padStart(5, "0")}`));
  for (const [i, key] of keys.entries()) {
    const value = makePattern(i, i % 11 === 0 ? valueBytesMin : (i * 37) % 400);
    await putMirrored(engine, model, key, value);
  }
  return model;
}

function describeScan(options: ScanOptions): string {
  const parts: string[] = [];
  for (const side of ["gt", "gte", "lt", "lte"] as const) {
    const bound = options[side];
    if (bound !== undefined) parts.push(`${side} ${formatBytesPreview(bound)}`);
  }
  if (options.reverse === true) parts.push("reverse");
  if (options.limit !== undefined) parts.push(`limit ${options.limit}`);
  if (options.keysOnly === true) parts.push("keysOnly");
  if (options.snapshot !== undefined) parts.push("snapshot");
  return `scan(${parts.join(", ")})`;
}

export async function compareScan(
  engine: Engine,
  model: Model,
  options: ScanOptions,
): Promise<void> {
  const actual = await collectRecords(engine, options);
  expectRecords(
    actual,
    model.scan(options),
    () => describeScan(options),
    options.keysOnly === true,
  );
}

/** Returns copies of the records in the next chunk, or an empty array at the end of the scan. */
async function readNextRecords(cursor: Cursor): Promise<ModelRecord[]> {
  const chunk = await cursor.next();
  const records: ModelRecord[] = [];
  for (let i = 0; chunk !== undefined && i < chunk.count; i++) {
    records.push(copyRecord(chunk, i));
  }
  return records;
}
