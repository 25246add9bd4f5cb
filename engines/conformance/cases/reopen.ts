// Conformance cases for reopening: all data is still present after a clean close (rule R6 in
// engines/engine.ts).

import { encodeText, makePattern } from "../bytes.ts";
import { deleteMirrored, expectValue, putMirrored } from "../calls.ts";
import { type ConformanceCase, expectState } from "../case.ts";
import { expect, expectCode } from "../expect.ts";
import { Model } from "../model.ts";

export const reopenCases: readonly ConformanceCase[] = [
  {
    name: "reopen: all data is kept, at every durability level",
    rule: "R6",
    needs: ["persistent"],
    calls: ["put"],
    async run(context) {
      for (const durability of context.supports.durability) {
        for (const writeGrouping of ["one", "tick"] as const) {
          const dir = context.newDir();
          const model = new Model();
          const overrides = { durability, writeGrouping };
          const engine = await context.open(dir, overrides);
          expect(
            engine.durability === durability,
            () => `opened at ${durability}, but engine.durability is ${engine.durability}`,
          );
          const writes: unknown[] = [];
          for (let i = 0; i < 60; i++) {
            writes.push(putMirrored(engine, model, `k${i}`, makePattern(i, i * 20)));
          }
          await Promise.all(writes);
          // An engine may overwrite in place if the length is the same, or smaller.
          for (const [i, length] of [200, 100, 600].entries()) {
            await putMirrored(engine, model, `k${10 + i}`, makePattern(100 + i, length));
          }
          await context.close(engine);
          const reopened = await context.open(dir, overrides);
          await expectState(
            reopened,
            model,
            `reopened at ${durability}, with writeGrouping ${writeGrouping}`,
          );
          await context.close(reopened);
        }
      }
    },
  },
  {
    name: "reopen: a folder written at one level opens at another",
    rule: "R6",
    needs: ["persistent"],
    calls: [],
    async run(context) {
      const dir = context.newDir();
      const model = new Model();
      for (const [i, durability] of context.supports.durability.entries()) {
        const engine = await context.open(dir, { durability });
        await expectState(engine, model, `opened at ${durability}`);
        await putMirrored(engine, model, `k${i}`, makePattern(i, 300));
        await context.close(engine);
      }
      await expectState(await context.open(dir), model, "at the end");
    },
  },
  {
    name: "reopen: close persists writes that were not awaited",
    rule: "R6",
    needs: ["persistent"],
    calls: [],
    async run(context) {
      const dir = context.newDir();
      const model = new Model();
      const engine = await context.open(dir, { writeGrouping: "tick" });
      const writes: unknown[] = [];
      for (let i = 0; i < 100; i++) {
        writes.push(putMirrored(engine, model, `k${i}`, makePattern(i, 50)));
      }
      await context.close(engine);
      await Promise.all(writes);
      await expectState(await context.open(dir), model, "after reopening");
    },
  },
  {
    name: "reopen: deletes stay deleted",
    rule: "R6",
    needs: ["persistent"],
    calls: ["delete"],
    async run(context) {
      const dir = context.newDir();
      const model = new Model();
      let engine = await context.open(dir);
      for (let i = 0; i < 100; i++) await engine.put(encodeText(`k${i}`), makePattern(i, 100));
      await context.close(engine);
      engine = await context.open(dir);
      for (let i = 0; i < 100; i++) {
        if (i % 2 === 0) await engine.delete(encodeText(`k${i}`));
        else model.put(encodeText(`k${i}`), makePattern(i, 100));
      }
      await context.close(engine);
      for (let round = 0; round < 3; round++) {
        engine = await context.open(dir);
        for (let i = 0; i < 100; i += 2) {
          await expectValue(engine, `k${i}`, undefined, `k${i}, reopened ${round + 1}x`);
        }
        await expectState(engine, model, `reopened ${round + 1} times`);
        await context.close(engine);
      }
    },
  },
  {
    name: "reopen: forty times, with a few writes each",
    rule: "R6",
    needs: ["persistent"],
    calls: ["put", "delete"],
    isSlow: true,
    async run(context) {
      const dir = context.newDir();
      const model = new Model();
      for (let round = 0; round < 40; round++) {
        const engine = await context.open(dir);
        const keys = [`k${round % 7}`, `r${round}`, "always"];
        for (const key of keys) {
          await putMirrored(engine, model, key, makePattern(round, 64));
        }
        await deleteMirrored(engine, model, `r${round - 5}`);
        await expectState(engine, model, `round ${round}`);
        await context.close(engine);
      }
      await expectState(await context.open(dir), model, "at the end");
    },
  },
  {
    name: "reopen: errorIfMissing opens an existing store, and never creates one",
    rule: "open",
    needs: ["persistent"],
    calls: [],
    async run(context) {
      const missing = context.newDir();
      await expectCode(
        "ENGINE_NOT_FOUND",
        () => context.open(missing, { errorIfMissing: true }),
        "open of an absent folder",
      );
      expect(!context.fileSystem.existsSync(missing), () => `open created ${missing}`);
      const empty = context.newDir();
      context.fileSystem.makeDirSync(empty);
      await expectCode(
        "ENGINE_NOT_FOUND",
        () => context.open(empty, { errorIfMissing: true }),
        "open of an empty folder",
      );
      const names = context.fileSystem.listSync(empty);
      expect(names.length === 0, () => `open left ${names.join(", ")} in an empty folder`);
      const dir = context.newDir();
      const engine = await context.open(dir);
      await engine.put(encodeText("k"), encodeText("v"));
      await context.close(engine);
      const reopened = await context.open(dir, { errorIfMissing: true });
      await expectValue(reopened, "k", "v", "get");
    },
  },
];
