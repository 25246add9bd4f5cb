// Conformance cases for keys and values at and beyond the size limits (rule R1 in
// engines/engine.ts).

import { WriteBatch } from "../../batch.ts";
import type { Engine } from "../../engine.ts";
import { encodeText, makePattern } from "../bytes.ts";
import { expectValue, putMirrored, putNumbered } from "../calls.ts";
import { type ConformanceCase, collectRecords, expectState } from "../case.ts";
import { describeError, expect, expectBytes, expectCode, getEngineErrorCode } from "../expect.ts";

/** Limits at or above this size are not tested, because that would need too much memory. */
const REFUSED_VALUE_BYTES_MAX = 65 * 1024 * 1024;
const LARGE_VALUE_BYTES = 16 * 1024 * 1024;

async function expectRefused(engine: Engine, key: Uint8Array, value: Uint8Array): Promise<void> {
  const model = await putNumbered(engine, 5, 30);
  await expectCode("ENGINE_LIMIT", () => engine.put(key, value), "put");
  const batch = new WriteBatch().put(encodeText("k0"), encodeText("changed")).put(key, value);
  await expectCode("ENGINE_LIMIT", () => engine.batch(batch), "batch");
  await expectState(engine, model, "after the rejected writes");
  await putMirrored(engine, model, "k5", "writes go on");
  await expectState(engine, model, "after one more put");
  await engine.delete(encodeText("k5"));
}

/** Expects that reading a key that cannot exist either throws ENGINE_LIMIT or finds nothing. */
async function expectNeverFound(engine: Engine, key: Uint8Array): Promise<void> {
  try {
    await expectValue(engine, key, undefined, `get of a key of ${key.length} bytes`);
  } catch (error) {
    const refused = getEngineErrorCode(error) === "ENGINE_LIMIT";
    expect(refused, () => `get of a key of ${key.length} bytes: ${describeError(error)}`);
  }
}

export const limitsCases: readonly ConformanceCase[] = [
  {
    name: "limits: a key of 65,535 bytes",
    rule: "R1",
    needs: ["persistent", "longestKey"],
    calls: ["get", "scan", "put"],
    sizes: { keyBytes: 65_535 },
    async run(context) {
      let engine = await context.open();
      const key = makePattern(1, 65_535);
      const neighbour = key.slice();
      neighbour[65_534]! ^= 1;
      await engine.put(key, encodeText("longest"));
      await expectValue(engine, key, "longest", "get");
      await expectValue(engine, neighbour, undefined, "a key that differs in its last bit");
      await engine.put(neighbour, encodeText("other"));
      engine = await context.reopen(engine);
      await expectValue(engine, key, "longest", "get after reopening");
      await expectValue(engine, neighbour, "other", "get of the neighbouring key after reopening");
      if (!context.supports.scan) return;
      const found = await collectRecords(engine, { gte: key, lte: key });
      expect(
        found.length === 1,
        () => `a scan of exactly that key returned ${found.length} records`,
      );
    },
  },
  {
    name: "limits: accepts the manifest's longest key, and rejects one byte more",
    rule: "R1",
    needs: ["persistent"],
    calls: ["get", "put", "delete"],
    sizes: { keyBytes: 65_536 },
    async run(context) {
      const engine = await context.open();
      const { minKeyBytes, maxKeyBytes } = context.supports;
      const longest = makePattern(2, maxKeyBytes);
      const shortest = makePattern(3, minKeyBytes);
      await engine.put(longest, encodeText("long"));
      await engine.put(shortest, encodeText("short"));
      await expectValue(engine, longest, "long", "the longest key");
      await expectValue(engine, shortest, "short", "the shortest key");
      await engine.delete(longest);
      await engine.delete(shortest);
      await expectRefused(engine, makePattern(2, maxKeyBytes + 1), encodeText("too long"));
      await expectCode(
        "ENGINE_LIMIT",
        () => engine.delete(makePattern(2, maxKeyBytes + 1)),
        "delete",
      );
      await expectNeverFound(engine, makePattern(2, maxKeyBytes + 1));
      if (minKeyBytes > 0)
        await expectRefused(engine, makePattern(2, minKeyBytes - 1), encodeText("short"));
    },
  },
  {
    name: "limits: a key of 65,536 bytes is refused, and nothing changes",
    rule: "R1",
    needs: ["persistent"],
    calls: ["put", "batch"],
    sizes: { keyBytes: 65_536 },
    async run(context) {
      await expectRefused(await context.open(), makePattern(4, 65_536), encodeText("v"));
    },
  },
  {
    name: "limits: a value of 16 MiB",
    rule: "R1",
    needs: ["persistent"],
    calls: ["get", "scan", "put"],
    sizes: { valueBytes: LARGE_VALUE_BYTES },
    async run(context) {
      let engine = await context.open();
      const value = makePattern(9, LARGE_VALUE_BYTES);
      await engine.put(encodeText("large"), value);
      await engine.put(encodeText("small"), encodeText("s"));
      await expectValue(engine, "large", value, "get");
      engine = await context.reopen(engine);
      await expectValue(engine, "large", value, "get after reopening");
      await expectValue(engine, "small", "s", "get of the small value after reopening");
      if (context.supports.scan) {
        const records = await collectRecords(engine);
        expect(records.length === 2, () => `a scan returned ${records.length} records, expected 2`);
        expectBytes(records[0]!.value, value, "the value in a scan");
      }
    },
  },
  {
    name: "limits: a value above the manifest's limit is rejected, and nothing changes",
    rule: "R1",
    needs: ["persistent"],
    calls: ["put", "batch"],
    sizes: { valueBytes: LARGE_VALUE_BYTES + 1 },
    async run(context) {
      const { maxValueBytes } = context.supports;
      expect(
        maxValueBytes >= LARGE_VALUE_BYTES,
        () => `supports.maxValueBytes is ${maxValueBytes}; the contract requires at least 16 MiB`,
      );
      if (maxValueBytes >= REFUSED_VALUE_BYTES_MAX) return;
      await expectRefused(await context.open(), encodeText("k"), new Uint8Array(maxValueBytes + 1));
    },
  },
];
