// Tests the visible behaviour of the native adapters at durability `os` (no sync per write) after a
// flush. An engine whose unsynced writes could destroy flushed data then switches to a stronger
// durability level, `osOnceFlushed`, unless the store is disposable (`scratch`). The tests in
// test/engines/power-loss/ check that the flushed data actually survives.

import { execFileSync } from "node:child_process";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { afterEach, expect, test, vi } from "vitest";
import type { Engine } from "../../../engines/engine.ts";
import { loadEngine, openEngine } from "../../../engines/registry.ts";
import type { Result } from "../../../reports/model/result.ts";
import { testWithEngine } from "../../skips/engine-test.ts";
import { bytes, inTempDir, readContents, text } from "../support/stores.ts";

const MAIN = path.join(import.meta.dirname, "../../../bench/cli/main.ts");

afterEach(() => vi.restoreAllMocks());

async function collectReportedLevels(
  dir: string,
  scratch: boolean,
): Promise<(string | undefined)[]> {
  const levels: (string | undefined)[] = [];
  const recordLevel = (engine: Engine) => levels.push(engine.stats().durability);
  for (let cycle = 0; cycle < 2; cycle++) {
    const engine = await openEngine("lmdb", { dir, scratch });
    await engine.put(bytes("k"), bytes(String(cycle)));
    recordLevel(engine);
    await engine.flush();
    await engine.put(bytes("k"), bytes(String(cycle)));
    recordLevel(engine);
    expect(engine.durability).toBe("os");
    await engine.close();
  }
  return levels;
}

testWithEngine(
  "lmdb",
  "lmdb switches to its `osOnceFlushed` level at the first flush, and reports it",
  async () => {
    const { osOnceFlushed } = (await loadEngine("lmdb")).supports;
    expect(osOnceFlushed).toBe("group");
    await inTempDir(async (dir) => {
      expect(await collectReportedLevels(`${dir}/kept`, false)).toEqual([
        undefined,
        "group",
        "group",
        "group",
      ]);
      expect(await collectReportedLevels(`${dir}/scratch`, true)).toEqual(Array(4).fill(undefined));
    });
  },
);

for (const name of ["lmdb", "sqlite"]) {
  testWithEngine(name, `${name}: open readers survive the first flush`, async () => {
    await inTempDir(async (dir) => {
      const engine = await openEngine(name, { dir });
      await engine.put(bytes("a"), bytes("1"));
      const snapshot = engine.snapshot();
      const cursor = engine.scan();
      await engine.flush();
      await engine.put(bytes("a"), bytes("2"));
      await engine.put(bytes("b"), bytes("2"));
      expect(text(await engine.get(bytes("a"), snapshot))).toBe("1");
      expect((await cursor.next())?.count).toBe(1);
      await cursor.close();
      snapshot.close();
      expect(await readContents(engine)).toEqual(
        new Map([
          ["a", "2"],
          ["b", "2"],
        ]),
      );
      await engine.close();
    });
  });
}

testWithEngine(
  "lmdb",
  "a benchmark that loads, flushes and reopens still measures lmdb at os",
  async () => {
    const selection = ["--engines", "lmdb", "--benchmarks", "overwrite", "--records", "500"];
    const args = [MAIN, "engines", ...selection, "--durability", "os", "--json"];
    const output = execFileSync(process.execPath, args, { encoding: "utf8", stdio: "pipe" });
    const { rows } = JSON.parse(output) as Pick<Result, "rows">;
    expect(rows.map(({ durability, stats }) => [durability, stats.durability])).toEqual([
      ["os", undefined],
    ]);
  },
);

test("sqlite enables fullfsync, so that syncs reach the disk on macOS too", async () => {
  const exec = vi.spyOn(DatabaseSync.prototype, "exec");
  await inTempDir(async (dir) => {
    await (await openEngine("sqlite", { dir, durability: "sync" })).close();
  });
  const statements = exec.mock.calls.join(";");
  expect(statements).toMatch(/PRAGMA fullfsync = ON/);
  expect(statements).toMatch(/PRAGMA checkpoint_fullfsync = ON/);
});
