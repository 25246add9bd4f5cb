// Conformance cases for rejected calls and their error codes. Rule R8 is defined at the top of
// engines/engine.ts.

import { WriteBatch } from "../../batch.ts";
import { type Capabilities, DURABILITIES, type Engine } from "../../engine.ts";
import { encodeText, makePattern } from "../bytes.ts";
import { expectValue } from "../calls.ts";
import type { CaseContext, ConformanceCase } from "../case.ts";
import { expect, expectCode } from "../expect.ts";

type Call = readonly [name: string, call: () => unknown];

function listRequiredCalls(engine: Engine, supports: Capabilities): Call[] {
  const key = makePattern(1, Math.max(1, supports.minKeyBytes));
  return [
    ["get", () => engine.get(key)],
    ["put", () => engine.put(key, encodeText("v"))],
    ["delete", () => engine.delete(key)],
    ["batch", () => engine.batch(new WriteBatch().put(key, encodeText("v")))],
    ["getMany", () => engine.getMany([key])],
    ["flush", () => engine.flush()],
  ];
}

/** Lists the optional calls that the manifest claims, or else those that it does not. */
function listOptionalCalls(context: CaseContext, engine: Engine, areSupported: boolean): Call[] {
  const calls = [
    ["scan", () => engine.scan().next()],
    ["snapshot", () => engine.snapshot()],
    ["compact", () => engine.compact()],
    ["verify", () => engine.verify()],
    ["checkpoint", () => engine.checkpoint(context.newDir())],
  ] as const;
  return calls.filter(([name]) => Boolean(context.supports[name]) === areSupported);
}

export const errorsCases: readonly ConformanceCase[] = [
  {
    name: "errors: the opened engine matches its module's name and manifest",
    rule: "supports",
    needs: [],
    calls: [],
    async run(context) {
      const { module } = context;
      const engine = await context.open();
      expect(
        engine.name === module.name,
        () => `engine.name is ${engine.name}, which differs from module.name`,
      );
      for (const name of Object.keys(module.supports) as (keyof Capabilities)[]) {
        const declared = String(module.supports[name]);
        const actual = String(engine.supports[name]);
        expect(
          declared === actual,
          () => `supports.${name} is ${declared} in the module, but ${actual} in the opened engine`,
        );
      }
      expect(module.description.length > 0, () => "module.description is empty");
      expect(!module.description.includes("\n"), () => "module.description must be a single line");
      expect(module.version().length > 0, () => "module.version() is empty");
      expect(module.supports.durability.length > 0, () => "no durability level is supported");
    },
  },
  {
    name: "errors: every call after close throws ENGINE_CLOSED",
    rule: "R8",
    needs: [],
    calls: [],
    async run(context) {
      const engine = await context.open();
      await engine.put(encodeText("k"), encodeText("v"));
      await engine.close();
      const required = listRequiredCalls(engine, context.supports);
      for (const [name, call] of [...required, ...listOptionalCalls(context, engine, true)]) {
        await expectCode("ENGINE_CLOSED", call, `${name} after close`);
      }
    },
  },
  {
    name: "errors: closing with an open cursor and snapshot leaves the store intact",
    rule: "close",
    needs: ["persistent", "scan"],
    calls: [],
    async run(context) {
      const dir = context.newDir();
      const engine = await context.open(dir);
      for (let i = 0; i < 5000; i++) await engine.put(encodeText(`k${i}`), makePattern(i, 100));
      const cursor = engine.scan();
      await cursor.next();
      const snapshot = context.supports.snapshot ? engine.snapshot() : undefined;
      await engine.close();
      await expectCode("ENGINE_CLOSED", () => cursor.next(), "cursor.next() after close");
      await cursor.close();
      snapshot?.close();
      const reopened = await context.open(dir);
      await expectValue(reopened, "k7", makePattern(7, 100), "get after reopening");
    },
  },
  {
    name: "errors: close may be called concurrently and repeatedly",
    rule: "close",
    needs: [],
    calls: [],
    async run(context) {
      const engine = await context.open();
      await engine.put(encodeText("k"), encodeText("v"));
      await Promise.all([engine.close(), engine.close()]);
      await engine.close();
    },
  },
  {
    name: "errors: an unknown setting throws ENGINE_OPTION that names it, and locks nothing",
    rule: "R8",
    needs: [],
    calls: [],
    async run(context) {
      const dir = context.newDir();
      const settings = { ...context.options.settings, noSuchSetting: 1 };
      const error = await expectCode(
        "ENGINE_OPTION",
        () => context.open(dir, { settings }),
        "open with the setting noSuchSetting",
      );
      expect(
        error.message.includes("noSuchSetting"),
        () => `the message does not name the setting: ${error.message}`,
      );
      await context.open(dir);
    },
  },
  {
    name: "errors: a durability level that is not in the manifest throws ENGINE_UNSUPPORTED",
    rule: "supports",
    needs: [],
    calls: [],
    async run(context) {
      for (const durability of DURABILITIES) {
        if (context.supports.durability.includes(durability)) continue;
        const dir = context.newDir();
        await expectCode(
          "ENGINE_UNSUPPORTED",
          () => context.open(dir, { durability }),
          `open at ${durability}`,
        );
        expect(!context.fileSystem.existsSync(dir), () => `the rejected open created ${dir}`);
      }
    },
  },
  {
    name: "errors: an operation that is not in the manifest throws ENGINE_UNSUPPORTED",
    rule: "supports",
    needs: [],
    calls: [],
    async run(context) {
      const engine = await context.open();
      for (const [name, call] of listOptionalCalls(context, engine, false)) {
        await expectCode("ENGINE_UNSUPPORTED", call, name);
      }
    },
  },
];
