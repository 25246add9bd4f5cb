// Conformance cases for snapshots: later writes must not change what a snapshot reads.

import { WriteBatch } from "../../batch.ts";
import { encodeText, makePattern } from "../bytes.ts";
import { batchMirrored, deleteMirrored, expectValue, putMirrored, putNumbered } from "../calls.ts";
import {
  type ConformanceCase,
  collectRecords,
  drainCursor,
  expectRecords,
  expectState,
} from "../case.ts";
import { expectBytes, getEngineErrorCode } from "../expect.ts";
import { Model } from "../model.ts";

export const snapshotsCases: readonly ConformanceCase[] = [
  {
    name: "snapshots: get, getMany and scan read as of the snapshot",
    rule: "snapshot",
    needs: ["persistent", "snapshot"],
    calls: ["snapshot"],
    async run(context) {
      const engine = await context.open();
      const model = await putNumbered(engine, 300, 30);
      const before = model.copy();
      const snapshot = engine.snapshot();
      const batch = new WriteBatch();
      for (let i = 0; i < 300; i += 2) {
        batch.put(encodeText(`k${i}`), encodeText("changed")).delete(encodeText(`k${i + 1}`));
        batch.put(encodeText(`n${i}`), encodeText("new"));
      }
      await batchMirrored(engine, model, batch);
      for (const i of [0, 1, 150, 299]) {
        expectBytes(
          await engine.get(encodeText(`k${i}`), snapshot),
          makePattern(i, 30),
          `snapshot k${i}`,
        );
      }
      expectBytes(
        await engine.get(encodeText("n0"), snapshot),
        undefined,
        "get of a key inserted after the snapshot",
      );
      const many = await engine.getMany(
        [encodeText("n0"), encodeText("k1"), encodeText("k0")],
        snapshot,
      );
      expectBytes(many[0], undefined, "getMany of a key inserted after the snapshot");
      expectBytes(many[1], makePattern(1, 30), "getMany of a key deleted after the snapshot");
      expectBytes(many[2], makePattern(0, 30), "getMany of a key overwritten after the snapshot");
      if (context.supports.scan) {
        for (const reverse of [false, true]) {
          const options = { reverse, gte: encodeText("k1"), lt: encodeText("o"), snapshot };
          const expected = before.scan(options);
          expectRecords(
            await collectRecords(engine, options),
            expected,
            () => "scan of the snapshot",
          );
        }
      }
      await expectState(engine, model, "current state while the snapshot is open");
      snapshot.close();
      await expectState(engine, model, "after the snapshot was closed");
    },
  },
  {
    name: "snapshots: several can be open at once and closed in any order",
    rule: "snapshot",
    needs: ["persistent", "snapshot"],
    calls: ["snapshot"],
    async run(context) {
      const engine = await context.open();
      const key = encodeText("k");
      const snapshots = [];
      for (let i = 0; i < 8; i++) {
        snapshots.push(engine.snapshot());
        await engine.put(key, makePattern(i, 25));
      }
      for (const at of [3, 0, 7, 5, 1]) {
        const expected = at === 0 ? undefined : makePattern(at - 1, 25);
        expectBytes(await engine.get(key, snapshots[at]), expected, `snapshot ${at}`);
        snapshots[at]!.close();
      }
      for (const at of [2, 4, 6]) {
        expectBytes(
          await engine.get(key, snapshots[at]),
          makePattern(at - 1, 25),
          `snapshot ${at}`,
        );
        snapshots[at]!.close();
      }
      await expectValue(engine, key, makePattern(7, 25), "current value");
    },
  },
  {
    name: "snapshots: a snapshot outlives heavy overwriting, flush and compaction",
    rule: "snapshot",
    needs: ["persistent", "snapshot"],
    calls: ["snapshot"],
    async run(context) {
      const engine = await context.open();
      const model = await putNumbered(engine, 200, 500);
      const snapshot = engine.snapshot();
      for (let round = 1; round <= 20; round++) {
        for (let i = 0; i < 200; i++)
          await engine.put(encodeText(`k${i}`), makePattern(i + round, 500));
      }
      await engine.flush();
      if (context.supports.compact) await engine.compact();
      for (const { key, value } of model.records) {
        expectBytes(await engine.get(key, snapshot), value, "get as of the snapshot");
      }
      if (context.supports.scan) {
        const actual = await collectRecords(engine, { snapshot });
        expectRecords(actual, model.records, () => "scan of the snapshot");
      }
      snapshot.close();
    },
  },
  {
    name: "snapshots: a cursor that outlives its snapshot causes no wrong read",
    rule: "snapshot",
    needs: ["persistent", "snapshot", "scan"],
    calls: ["snapshot"],
    async run(context) {
      const engine = await context.open();
      const model = new Model();
      // The records fill several chunks, because some cursors read their first chunk at once.
      const write = async (from: number, to: number, round: number | undefined) => {
        for (let i = from; i < to; i++) {
          const key = encodeText(`k${1000 + i}`);
          if (round === undefined) await deleteMirrored(engine, model, key);
          else await putMirrored(engine, model, key, makePattern(i + round, 400));
        }
      };
      await write(0, 600, 0);
      const older = { snapshot: engine.snapshot(), state: model.copy() };
      await write(0, 100, undefined);
      for (const writesBeforeReading of [false, true]) {
        const snapshot = engine.snapshot();
        const expected = model.copy();
        const cursor = engine.scan({ snapshot });
        snapshot.close();
        if (writesBeforeReading) await write(300, 700, 1);
        // An engine may reuse the resources of the closed snapshot for this one.
        const newer = writesBeforeReading ? engine.snapshot() : undefined;
        try {
          const label = "a cursor whose snapshot was closed";
          expectRecords(await drainCursor(cursor), expected.records, () => label);
        } catch (error) {
          if (getEngineErrorCode(error) !== "ENGINE_CLOSED") throw error;
        }
        const actual = await collectRecords(engine, { snapshot: older.snapshot });
        expectRecords(actual, older.state.records, () => "scan of an older snapshot");
        newer?.close();
      }
      older.snapshot.close();
      await expectState(engine, model, "after all snapshots were closed");
    },
  },
];
