import { describe, expect, onTestFinished, test } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Engine } from "../../../engines/engine.ts";
import { loadEngine, openEngine } from "../../../engines/registry.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { type AttachedSession, attachSession } from "./attach-session.ts";
import { conformWith } from "./conform-with.ts";

async function open(scratch: boolean) {
  const engine = await openEngine("redb", { dir: newDir(), durability: "os", scratch });
  onTestFinished(() => engine.close());
  return engine;
}

async function countSyncsOfPut(engine: Engine): Promise<number> {
  const before = engine.stats().syncs!;
  await engine.put(Buffer.from("key"), Buffer.from("value"));
  return engine.stats().syncs! - before;
}

describe.skipIf(!process.env.RINGBENCH_DRIVERS)("redb (RINGBENCH_DRIVERS)", () => {
  test.each([false, true])("a flush makes os sync, unless scratch is set: %s", async (scratch) => {
    const engine = await open(scratch);
    expect(await countSyncsOfPut(engine)).toBe(0);
    await engine.flush();
    expect(await countSyncsOfPut(engine)).toBe(scratch ? 0 : 1);
  });

  test.each([
    ["a flush", (session: AttachedSession) => session.sync()],
    ["a synced write", (session: AttachedSession) => session.put("key", "value", true)],
  ])("%s of one session makes the others sync, unless scratch is set", async (_, sync) => {
    for (const scratch of [false, true]) {
      const engine = await open(scratch);
      const session = attachSession(engine);
      sync(session);
      session.close();
      expect(await countSyncsOfPut(engine)).toBe(scratch ? 0 : 1);
    }
  });

  test.each(["os", "group"] as const)("the export at %s has every setting", async (durability) => {
    const settings = { compaction: "maximum", quickRepair: true };
    const options = { dir: newDir(), durability, cacheBytes: 5_000_000, settings };
    const engine = await openEngine("redb", options);
    onTestFinished(() => engine.close());
    expect(Object.keys((await loadEngine("redb")).settings!(0))).toEqual(Object.keys(settings));
    const { text } = engine.exportSettings!()!;
    expect(text).toMatch(
      /CompactionMode::Maximum.*QUICK_REPAIR: bool = true.*set_cache_size\(5000000\)/s,
    );
    expect(text.includes("create_with_backend(NoSync")).toBe(durability === "os");
  });

  test("with quickRepair, a commit has two phases and survives a kill", async () => {
    const settings = { quickRepair: true };
    const engine = await openEngine("redb", { dir: newDir(), durability: "group", settings });
    onTestFinished(() => engine.close());
    expect(await countSyncsOfPut(engine)).toBe(2);
    const { count, failed } = await conformWith("redb", settings, /kill.*\bos\b|\bos\b.*kill/);
    expect([count > 0, failed]).toEqual([true, []]);
  });

  test("compact shrinks the file, even after reads of several sessions", async () => {
    const engine = await open(true);
    const puts = new WriteBatch();
    const deletes = new WriteBatch();
    for (let i = 0; i < 4000; i++) {
      puts.put(Buffer.from(`key ${i}`), Buffer.alloc(1000));
      if (i < 3900) deletes.delete(Buffer.from(`key ${i}`));
    }
    await engine.batch(puts);
    await engine.batch(deletes);
    expect(await engine.get(Buffer.from("key 3999"))).toHaveLength(1000);
    const idle = attachSession(engine);
    const closed = attachSession(engine);
    for (const session of [idle, closed]) session.get("key 3999");
    closed.close();
    const before = engine.stats().diskBytes!;
    await engine.compact();
    expect(idle.get("key 3999")).toHaveLength(1000);
    idle.close();
    expect(engine.stats().diskBytes).toBeLessThan(before / 4);
  });
});
