// Conformance cases for verify, compact, checkpoint and flush.

import type { Engine } from "../../engine.ts";
import { encodeText, makePattern } from "../bytes.ts";
import { deleteMirrored, expectValue, putMirrored } from "../calls.ts";
import { type ConformanceCase, expectState } from "../case.ts";
import { expect } from "../expect.ts";
import { Model } from "../model.ts";

/** Puts, overwrites and deletes, to create live and dead data. */
async function churn(engine: Engine, keys = 300): Promise<Model> {
  const model = new Model();
  for (let round = 0; round < 5; round++) {
    for (let i = 0; i < keys; i++) {
      const key = encodeText(`k${i}`);
      if ((i + round) % 7 === 0) {
        await deleteMirrored(engine, model, key);
      } else {
        await putMirrored(engine, model, key, makePattern(i + round, 300));
      }
    }
  }
  return model;
}

export const maintenanceCases: readonly ConformanceCase[] = [
  {
    name: "maintenance: verify finds nothing wrong with a healthy store, and reads all of it",
    rule: "verify",
    needs: ["persistent", "verify"],
    calls: ["verify"],
    async run(context) {
      let engine = await context.open();
      const model = await churn(engine);
      for (const when of ["before", "after"]) {
        await engine.flush();
        const report = await engine.verify();
        const [problem] = report.problems;
        expect(
          problem === undefined,
          () => `${when} reopening: ${problem?.file} at ${problem?.offset}: ${problem?.message}`,
        );
        expect(report.bytesChecked > 0, () => `${when} reopening: verify checked 0 bytes`);
        expect(
          report.recordsChecked >= model.size,
          () =>
            `${when} reopening: verify checked ${report.recordsChecked} of ${model.size} records`,
        );
        engine = await context.reopen(engine);
      }
      await expectState(engine, model, "after verify");
    },
  },
  {
    name: "maintenance: compact keeps the data, also after reopening",
    rule: "compact",
    needs: ["persistent", "compact"],
    calls: ["compact"],
    async run(context) {
      let engine = await context.open();
      const model = await churn(engine);
      await engine.compact();
      await expectState(engine, model, "after compact");
      await putMirrored(engine, model, "after", "compact");
      await deleteMirrored(engine, model, "k1");
      await engine.compact();
      engine = await context.reopen(engine);
      await expectState(engine, model, "after reopening");
      await engine.compact();
      engine = await context.reopen(engine);
      await expectState(engine, model, "after compacting a reopened store");
    },
  },
  {
    name: "maintenance: reads and writes continue during compact",
    rule: "compact",
    needs: ["persistent", "compact"],
    calls: ["compact"],
    async run(context) {
      const engine = await context.open();
      const model = await churn(engine);
      const compacting = engine.compact();
      for (let i = 0; i < 200; i++) {
        await putMirrored(engine, model, `during ${i}`, makePattern(i, 100));
        await deleteMirrored(engine, model, `k${i}`);
      }
      await expectState(engine, model, "during compact");
      await compacting;
      await expectState(engine, model, "after compact");
    },
  },
  {
    name: "maintenance: a checkpoint opens, is equal, and is independent",
    rule: "checkpoint",
    needs: ["persistent", "checkpoint"],
    calls: ["checkpoint"],
    async run(context) {
      const dir = context.newDir();
      const copyDir = context.newDir();
      const engine = await context.open(dir);
      const model = await churn(engine);
      const modelAtCall = model.copy();
      const copying = engine.checkpoint(copyDir);
      for (let i = 0; i < 50; i++) {
        await putMirrored(engine, model, `later ${i}`, "x");
      }
      await copying;
      const copy = await context.open(copyDir, { errorIfMissing: true });
      await expectState(copy, modelAtCall, "the checkpoint");
      await expectValue(copy, "later 0", undefined, "a key put after the checkpoint call");
      await copy.put(encodeText("only in the copy"), encodeText("y"));
      await copy.delete(encodeText("k1"));
      await expectState(engine, model, "the original after writes to the checkpoint");
      await engine.put(encodeText("only in the original"), encodeText("z"));
      await expectValue(
        copy,
        "only in the original",
        undefined,
        "the checkpoint after a write to the original",
      );
    },
  },
  {
    name: "maintenance: flush at every level keeps the data",
    rule: "flush",
    needs: ["persistent"],
    calls: ["flush"],
    async run(context) {
      for (const durability of context.supports.durability) {
        const engine = await context.open(context.newDir(), { durability });
        await engine.flush();
        // Fewer writes at levels where each one waits for the device.
        const isSlow = durability === "group" || durability === "sync";
        const model = await churn(engine, isSlow ? 40 : 300);
        await engine.flush();
        await expectState(engine, model, `after flush at ${durability}`);
        await context.close(engine);
      }
    },
  },
];
