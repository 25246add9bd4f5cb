// Goal: scans return the newest records from several tables with normal-sized blocks, for any
// direction, start and limit, even if the caller overwrites the returned chunks. Method: a seeded
// mix of overwrites and deletes, compared with a Map. The same scans are then repeated on a
// snapshot after further writes, which forces the general multi-version merge (scan.ts).

import { expect, test } from "vitest";
import type { Engine, ScanOptions, Snapshot } from "../../../../engines/engine.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift, text } from "../../support/stores.ts";
import { drainBackgroundWork, openTinyLsm } from "../tiny-levels.ts";

const KEYS = 3000;
/** This many repetitions make a value too long for the byte-by-byte copy path. */
const LONG_REPETITIONS = 300;

async function scanAndOverwriteChunks(engine: Engine, options: ScanOptions): Promise<string[]> {
  const seen: string[] = [];
  const cursor = engine.scan(options);
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    for (let i = 0; i < chunk.count; i++) {
      const value = options.keysOnly === true ? chunk.value(i).length : text(chunk.value(i));
      seen.push(`${text(chunk.key(i))}=${value}`);
    }
    for (let i = 0; i < chunk.count; i++) {
      chunk.key(i).fill(0);
      chunk.value(i).fill(0);
    }
  }
  await cursor.close();
  return seen;
}

test("scans return copies of the newest records, for any direction, range and limit", async () => {
  const engine = await openTinyLsm(new MemoryFileSystem(), {
    cacheBytes: 1024 * 1024,
    settings: { blockBytes: 4096, tableBytes: 32 * 1024, levelBaseBytes: 64 * 1024 },
  });
  const random = createXorshift(7);
  const model = new Map<string, string>();
  for (let i = 0; i < 4 * KEYS; i++) {
    const key = `key${String(random(KEYS)).padStart(5, "0")}`;
    if (random(5) === 0) {
      await engine.delete(bytes(key));
      model.delete(key);
      continue;
    }
    const value = `${i}`.repeat(random(50) === 0 ? LONG_REPETITIONS : 1 + random(20));
    await engine.put(bytes(key), bytes(value));
    model.set(key, value);
  }
  await drainBackgroundWork();
  expect(engine.stats().levels!.filter(({ files }) => files > 0).length).toBeGreaterThan(1);
  const sorted = [...model].map(([key, value]) => `${key}=${value}`).sort();
  const randomKey = () => `key${String(random(KEYS)).padStart(5, "0")}`;
  const options: ScanOptions[] = [{}, { reverse: true }, { keysOnly: true }];
  for (let round = 0; round < 50; round++) {
    const [from = "", to = ""] = [randomKey(), randomKey()].sort();
    options.push({ gte: bytes(from), limit: 1 + random(100) });
    options.push({ lt: bytes(from), limit: 1 + random(100), reverse: true });
    const range = {
      [random(2) ? "gt" : "gte"]: bytes(from),
      [random(2) ? "lt" : "lte"]: bytes(to),
    };
    options.push({ ...range, reverse: random(2) === 0, keysOnly: random(4) === 0 });
    // A limit of 1 takes a separate code path (first-record.ts).
    options.push({ ...range, limit: 1, keysOnly: random(4) === 0 });
    options.push({ gte: bytes(from.slice(0, 3 + random(6))), limit: 1 });
  }
  options.push({ limit: 1 }, { gt: bytes("key99999"), limit: 1 });
  const expected = options.map((scanOptions) => listExpectedLines(sorted, scanOptions));
  const expectAll = async (snapshot?: Snapshot): Promise<void> => {
    for (const [i, scanOptions] of options.entries()) {
      const seen = await scanAndOverwriteChunks(engine, {
        ...scanOptions,
        ...(snapshot && { snapshot }),
      });
      if (seen.join("\n") !== expected[i]!.join("\n")) expect(seen).toEqual(expected[i]);
    }
  };
  await expectAll();
  // The reads above caused the tables to be unpacked into memory; scan them again in that form.
  await drainBackgroundWork();
  await expectAll();
  const before = engine.snapshot();
  for (let i = 0; i < 4 * KEYS; i++) {
    if (random(5) === 0) await engine.delete(bytes(randomKey()));
    else await engine.put(bytes(randomKey()), bytes("later".repeat(1 + random(20))));
  }
  await drainBackgroundWork();
  await expectAll(before);
  await engine.close();
});

function listExpectedLines(sorted: readonly string[], options: ScanOptions): string[] {
  const [gt, gte, lt, lte] = [options.gt, options.gte, options.lt, options.lte].map(text);
  const wanted = sorted.filter((line) => {
    const key = line.slice(0, line.indexOf("="));
    return (
      (gt === undefined || key > gt) &&
      (gte === undefined || key >= gte) &&
      (lt === undefined || key < lt) &&
      (lte === undefined || key <= lte)
    );
  });
  if (options.reverse) wanted.reverse();
  const lines = wanted.slice(0, options.limit);
  return options.keysOnly ? lines.map((line) => `${line.split("=")[0]}=0`) : lines;
}
