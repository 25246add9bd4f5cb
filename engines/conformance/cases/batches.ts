// Conformance cases for batches: they are atomic, and the last write to a key wins. The rules that
// cases cite (R1, R2, ...) are defined at the top of engines/engine.ts.

import { WriteBatch } from "../../batch.ts";
import { canAppend, getSafeBatchSize } from "../../batch-limits.ts";
import type { Capabilities, Engine } from "../../engine.ts";
import type { EngineError } from "../../errors.ts";
import { encodeText, makePattern } from "../bytes.ts";
import { batchMirrored, expectValue, putMirrored, putNumbered } from "../calls.ts";
import { type ConformanceCase, expectState } from "../case.ts";
import { expectCode } from "../expect.ts";
import { Model } from "../model.ts";

/** Halves a batch that is refused, as long as it exceeds what the engine guarantees. */
async function writeLargestBatch(engine: Engine, supports: Capabilities): Promise<Model> {
  const { maxBatchWrites = Infinity, maxBatchBytes = Infinity } = supports;
  for (let count = Math.min(20_000, maxBatchWrites); ; count >>= 1) {
    const batch = new WriteBatch();
    const model = new Model();
    for (let i = 0; i < count; i++) {
      const key = encodeText(`key ${String(i).padStart(8, "0")}`);
      const value = makePattern(i, 200);
      if (batch.byteLength + key.length + value.length > maxBatchBytes) break;
      batch.put(key, value);
      model.put(key, value);
    }
    try {
      await engine.batch(batch);
      return model;
    } catch (error) {
      const isGuaranteed = canAppend(batch, 0, 0, getSafeBatchSize(supports));
      if (isGuaranteed || (error as EngineError).code !== "ENGINE_LIMIT") throw error;
    }
    await expectState(engine, new Model(), "after a batch that was refused");
  }
}

export const batchesCases: readonly ConformanceCase[] = [
  {
    name: "batches: puts and deletes apply together, also after reopening",
    rule: "batch",
    needs: ["persistent"],
    calls: ["batch"],
    async run(context) {
      let engine = await context.open();
      const model = await putNumbered(engine, 10, 20);
      const batch = new WriteBatch();
      for (let i = 0; i < 10; i += 2) {
        batch.delete(encodeText(`k${i}`)).put(encodeText(`n${i}`), makePattern(i, 2000));
      }
      await batchMirrored(engine, model, batch);
      await expectState(engine, model, "after the batch");
      engine = await context.reopen(engine);
      await expectState(engine, model, "after reopening");
    },
  },
  {
    name: "batches: the last write to a key wins, also after reopening",
    rule: "batch",
    needs: ["persistent"],
    calls: ["batch"],
    async run(context) {
      let engine = await context.open();
      await engine.put(encodeText("old"), encodeText("old"));
      const batch = new WriteBatch()
        .put(encodeText("twice"), encodeText("first"))
        .put(encodeText("twice"), encodeText("second"))
        .put(encodeText("gone"), encodeText("x"))
        .delete(encodeText("gone"))
        .delete(encodeText("back"))
        .put(encodeText("back"), encodeText("y"))
        .delete(encodeText("old"))
        .put(encodeText("old"), encodeText("new"))
        .delete(encodeText("old"));
      await engine.batch(batch);
      const model = new Model();
      model.put(encodeText("twice"), encodeText("second"));
      model.put(encodeText("back"), encodeText("y"));
      for (const key of ["gone", "old"]) {
        await expectValue(engine, key, undefined, `get ${key}`);
      }
      await expectState(engine, model, "after the batch");
      engine = await context.reopen(engine);
      await expectState(engine, model, "after reopening");
    },
  },
  {
    name: "batches: an empty batch changes nothing",
    rule: "batch",
    needs: ["persistent"],
    calls: ["batch"],
    sizes: { batchWrites: 0 },
    async run(context) {
      let engine = await context.open();
      const model = new Model();
      await engine.batch(new WriteBatch());
      await putMirrored(engine, model, "k", "v");
      await engine.batch(new WriteBatch());
      engine = await context.reopen(engine);
      await expectState(engine, model, "after reopening");
    },
  },
  {
    name: "batches: a batch may be cleared and refilled as soon as the call returns",
    rule: "R2",
    needs: ["persistent"],
    calls: ["batch"],
    async run(context) {
      const engine = await context.open();
      const model = new Model();
      const batch = new WriteBatch();
      const writes: unknown[] = [];
      for (let round = 0; round < 20; round++) {
        batch.clear();
        for (let i = 0; i < 10; i++) {
          batch.put(encodeText(`r${round} ${i}`), makePattern(round * 10 + i, 100));
        }
        writes.push(batchMirrored(engine, model, batch));
      }
      batch.clear();
      batch.put(encodeText("never sent"), encodeText("x"));
      await Promise.all(writes);
      await expectState(engine, model, "after 20 batches that reused one WriteBatch");
    },
  },
  {
    name: "batches: a batch applies in call order among the writes of one tick",
    rule: "R5",
    needs: ["persistent"],
    calls: ["batch"],
    async run(context) {
      const engine = await context.open();
      const key = encodeText("k");
      await Promise.all([
        engine.put(key, encodeText("1")),
        engine.batch(
          new WriteBatch().put(key, encodeText("2")).put(encodeText("b"), encodeText("2")),
        ),
        engine.put(key, encodeText("3")),
        engine.put(encodeText("b"), encodeText("3")),
        engine.batch(new WriteBatch().delete(key)),
      ]);
      await expectValue(engine, key, undefined, "get k");
      await expectValue(engine, "b", "3", "get b");
    },
  },
  {
    name: "batches: 20,000 operations and several MiB in one batch",
    rule: "batch",
    needs: ["persistent"],
    calls: ["batch"],
    sizes: { batchWrites: 20_000 },
    async run(context) {
      let engine = await context.open();
      const model = await writeLargestBatch(engine, context.supports);
      await expectState(engine, model, "after the batch");
      engine = await context.reopen(engine);
      await expectState(engine, model, "after reopening");
    },
  },
  {
    name: "batches: a batch with one oversized key is rejected entirely",
    rule: "R1",
    needs: ["persistent", "atomicBatch"],
    calls: ["batch"],
    sizes: { keyBytes: 65_536 },
    async run(context) {
      const engine = await context.open();
      const model = new Model();
      await putMirrored(engine, model, "k", "v");
      const batch = new WriteBatch()
        .put(encodeText("before"), encodeText("x"))
        .delete(encodeText("k"))
        .put(makePattern(1, context.supports.maxKeyBytes + 1), encodeText("x"))
        .put(encodeText("after"), encodeText("x"));
      await expectCode("ENGINE_LIMIT", () => engine.batch(batch), "batch");
      await expectValue(engine, "before", undefined, "get of the key before the oversized one");
      await expectValue(engine, "after", undefined, "get of the key after the oversized one");
      await expectState(engine, model, "after the rejected batch");
    },
  },
];
