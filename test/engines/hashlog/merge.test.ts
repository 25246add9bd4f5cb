// Checks that a merge reclaims space without changing anything readable: for concurrent writers,
// for open snapshots, and after a crash that leaves the old files behind.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, it } from "vitest";
import { hashlogModule } from "../../../engines/hashlog/hashlog.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import {
  bytes,
  createXorshift,
  getSmallFileSettings,
  inTempDir,
  open,
  readContents,
  text,
} from "../support/stores.ts";

/** Only `compact` merges here; automatic merges are tested in auto-merge.test.ts. */
const settings = { ...getSmallFileSettings(hashlogModule), autoMerge: false };
const filler = "f".repeat(1500);

describe("a merge", () => {
  it("shrinks the files to about the size of the live data", async () => {
    await inTempDir(async (dir) => {
      const engine = await open(hashlogModule, dir, { settings });
      for (let i = 0; i < 600; i++) await engine.put(bytes(`key${i % 20}`), bytes(`${i}${filler}`));
      expect(engine.stats().spaceAmplification).toBeGreaterThan(10);
      await engine.compact();
      expect(engine.stats().spaceAmplification).toBeLessThan(1.05);
      expect(fs.readdirSync(dir).filter((name) => name.endsWith(".log")).length).toBe(
        engine.stats().files,
      );
      expect((await readContents(engine)).size).toBe(20);
      await engine.close();
    });
  });

  it("keeps the writes that are made while it runs", async () => {
    await inTempDir(async (dir) => {
      const engine = await open(hashlogModule, dir, { settings, writeGrouping: "tick" });
      const model = new Map<string, string>();
      const random = createXorshift(3);
      const write = async (step: number) => {
        const key = `key${random(400)}`;
        if (random(5) === 0) {
          model.delete(key);
          await engine.delete(bytes(key));
        } else {
          model.set(key, `${step}${filler}`);
          await engine.put(bytes(key), bytes(`${step}${filler}`));
        }
      };
      for (let step = 0; step < 2000; step++) await write(step);
      let merging = true;
      const merged = engine.compact().finally(() => {
        merging = false;
      });
      let concurrentWrites = 0;
      for (; merging && concurrentWrites < 20_000; concurrentWrites++) {
        await write(1000 + concurrentWrites);
        // A sync waits for the device, which gives the merge's reads time to complete.
        if (concurrentWrites % 50 === 0) await engine.flush();
      }
      await merged;
      expect(concurrentWrites).toBeGreaterThan(10);
      expect(await readContents(engine)).toEqual(model);
      await engine.compact();
      expect(await readContents(engine)).toEqual(model);
      await engine.close();
      const reopened = await open(hashlogModule, dir, { settings });
      expect(await readContents(reopened)).toEqual(model);
      await reopened.close();
    });
  });

  it("does not relocate a key that was changed after its record was copied", async () => {
    await inTempDir(async (dir) => {
      const fileSystem = new FaultyFileSystem();
      const engine = await open(hashlogModule, dir, { settings, fileSystem });
      // Four segments, each with ten live records among dead ones.
      for (let i = 0; i < 160; i++) {
        await engine.put(bytes(i % 4 === 0 ? key(i) : "dead"), bytes(`old${i}${filler}`));
      }
      let reads = 0;
      fileSystem.onBackgroundRead = () => {
        // At the first background read, records have been copied but the index is not updated yet.
        if (++reads !== 1) return;
        void engine.put(bytes(key(0)), bytes("written meanwhile"));
        void engine.delete(bytes(key(4)));
      };
      await engine.compact();
      expect(reads).toBeGreaterThan(0);
      expect(text(await engine.get(bytes(key(0))))).toBe("written meanwhile");
      expect(await engine.get(bytes(key(4)))).toBeUndefined();
      expect(text(await engine.get(bytes(key(8))))).toBe(`old8${filler}`);
      await engine.close();
      const reopened = await open(hashlogModule, dir, { settings });
      expect(text(await reopened.get(bytes(key(0))))).toBe("written meanwhile");
      expect(await reopened.get(bytes(key(4)))).toBeUndefined();
      await reopened.close();
    });
  });

  it("does not affect a snapshot or a partly read scan", async () => {
    await inTempDir(async (dir) => {
      const engine = await open(hashlogModule, dir, { settings });
      for (let i = 0; i < 900; i++) await engine.put(bytes(key(i)), bytes(`old${i}${filler}`));
      const snapshot = engine.snapshot();
      const cursor = engine.scan({ snapshot });
      const first = (await cursor.next())!;
      let seen = first.count;
      for (let i = 0; i < 900; i += 2) await engine.put(bytes(key(i)), bytes("new"));
      for (let i = 1; i < 900; i += 2) await engine.delete(bytes(key(i)));
      await engine.compact();
      expect(text(await engine.get(bytes(key(7)), snapshot))).toBe(`old7${filler}`);
      for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
        for (let i = 0; i < chunk.count; i++) {
          expect(text(chunk.value(i))).toBe(`old${seen + i}${filler}`);
        }
        seen += chunk.count;
      }
      expect(seen).toBe(900);
      const pinned = fs.readdirSync(dir).length;
      snapshot.close();
      expect(fs.readdirSync(dir).length).toBeLessThan(pinned);
      expect((await readContents(engine)).size).toBe(450);
      await engine.close();
    });
  });

  it("resurrects no deleted key when a crash leaves files that a snapshot pinned", async () => {
    await inTempDir(async (dir) => {
      const fileSystem = new FaultyFileSystem();
      const engine = await open(hashlogModule, dir, { settings, fileSystem });
      for (let i = 0; i < 100; i++) await engine.put(bytes(key(i)), bytes(`old${filler}`));
      engine.snapshot();
      for (let i = 0; i < 100; i++) await engine.delete(bytes(key(i)));
      for (let i = 0; i < 60; i++) await engine.put(bytes("other"), bytes(`${i}${filler}`));
      await engine.compact();
      fileSystem.simulateExit();
      expect(fs.readdirSync(dir).filter((name) => name.endsWith(".log")).length).toBeGreaterThan(2);
      const reopened = await open(hashlogModule, dir, { settings });
      expect([...(await readContents(reopened)).keys()]).toEqual(["other"]);
      await reopened.close();
    });
  });

  it("keeps a tombstone while an older file may hold its key (bitcask issue 82)", async () => {
    await inTempDir(async (dir) => {
      const engine = await open(hashlogModule, dir, { settings });
      // The only dead record in the first segment is the victim's, so that segment is merged first.
      // The merge output contains older records, so the tombstone must be kept as long as that
      // output exists.
      await engine.put(bytes("victim"), bytes("alive"));
      for (let i = 0; i < 100; i++) await engine.put(bytes(key(i)), bytes(`${i}${filler}`));
      await engine.compact();
      await engine.delete(bytes("victim"));
      for (let round = 0; round < 3; round++) {
        for (let i = 0; i < 60; i++) await engine.put(bytes(key(i)), bytes(`${round}${filler}`));
        await engine.compact();
      }
      expect(await engine.get(bytes("victim"))).toBeUndefined();
      await engine.close();
      for (const name of fs.readdirSync(dir)) {
        if (name.endsWith(".hint")) fs.rmSync(path.join(dir, name));
      }
      const reopened = await open(hashlogModule, dir, { settings });
      expect(await reopened.get(bytes("victim"))).toBeUndefined();
      expect((await readContents(reopened)).size).toBe(100);
      await reopened.close();
    });
  });
});

function key(i: number): string {
  return `key${String(i).padStart(5, "0")}`;
}
