// A long seeded run compared with the model, after LevelDB's DBTest.Randomized: 45 % puts, 45 %
// deletes, 10 % batches; scans and snapshots are compared, and the store is reopened.

import { WriteBatch } from "../../batch.ts";
import type { Engine, Snapshot } from "../../engine.ts";
import type { CaseRandom } from "../bytes.ts";
import { batchMirrored, deleteMirrored, putMirrored } from "../calls.ts";
import {
  type CaseContext,
  type ConformanceCase,
  collectRecords,
  expectRecords,
  expectState,
} from "../case.ts";
import { expectBytes, formatBytesPreview } from "../expect.ts";
import { Model } from "../model.ts";

const STEPS = 10_000;
const COMPARE_EVERY = 250;
const REOPEN_EVERY = 500;

/**
 * Returns a short key from a small alphabet, so that deletes and overwrites often hit existing
 * keys.
 */
function makeRandomKey(context: CaseContext): Uint8Array {
  const { random, supports } = context;
  const longest = random.below(20) === 0 ? 60 : 3;
  const length = Math.max(supports.minKeyBytes, random.below(longest + 1));
  const key = new Uint8Array(length);
  for (let i = 0; i < length; i++) key[i] = random.pick([0, 1, 0x61, 0x62, 0x7f, 0x80, 0xff]);
  return key;
}

function makeRandomValue(random: CaseRandom): Uint8Array {
  return random.bytes(random.below(50) === 0 ? random.below(20_000) : random.below(80));
}

async function applyRandomWrite(context: CaseContext, engine: Engine, model: Model): Promise<void> {
  const { random } = context;
  const roll = random.below(100);
  if (roll < 45) {
    await putMirrored(engine, model, makeRandomKey(context), makeRandomValue(random));
  } else if (roll < 90) {
    await deleteMirrored(engine, model, makeRandomKey(context));
  } else {
    const batch = new WriteBatch();
    for (let i = random.below(8); i > 0; i--) {
      const key = random.below(4) === 0 ? new Uint8Array([0x61]) : makeRandomKey(context);
      if (random.below(2) === 0) batch.put(key, makeRandomValue(random));
      else batch.delete(key);
    }
    await batchMirrored(engine, model, batch);
  }
}

async function compare(
  context: CaseContext,
  engine: Engine,
  model: Model,
  at: string,
  snapshot?: Snapshot,
): Promise<void> {
  for (let i = 0; i < 20; i++) {
    const key = makeRandomKey(context);
    expectBytes(
      await engine.get(key, snapshot),
      model.get(key),
      `${at}: get ${formatBytesPreview(key)}`,
    );
  }
  if (!context.supports.scan) return;
  const snapshotOption = snapshot === undefined ? {} : { snapshot };
  for (const reverse of [false, true]) {
    const fullScan = { reverse, ...snapshotOption };
    expectRecords(
      await collectRecords(engine, fullScan),
      model.scan(fullScan),
      () => `${at}: full scan`,
    );
    const partialScan = { reverse, gte: makeRandomKey(context), limit: 10, ...snapshotOption };
    expectRecords(
      await collectRecords(engine, partialScan),
      model.scan(partialScan),
      () => `${at}: partial scan`,
    );
  }
}

async function runRandomized(context: CaseContext, writeGrouping: "one" | "tick"): Promise<void> {
  const dir = context.newDir();
  let engine = await context.open(dir, { writeGrouping });
  const model = new Model();
  let snapshot: Snapshot | undefined;
  let snapshotModel = model.copy();
  for (let i = 1; i <= STEPS; i++) {
    await applyRandomWrite(context, engine, model);
    if (i % COMPARE_EVERY !== 0) continue;
    const at = `seed ${context.seed}, step ${i}`;
    await compare(context, engine, model, at);
    if (snapshot !== undefined) {
      await compare(context, engine, snapshotModel, `${at}, snapshot`, snapshot);
      snapshot.close();
      snapshot = undefined;
    }
    if (i % REOPEN_EVERY === 0) {
      await engine.close();
      engine = await context.open(dir, { writeGrouping });
      await expectState(engine, model, `${at}, reopened`);
    }
    if (context.supports.snapshot) {
      snapshot = engine.snapshot();
      snapshotModel = model.copy();
    }
  }
  snapshot?.close();
}

export const randomizedCases: readonly ConformanceCase[] = [
  {
    name: "randomized: 10,000 seeded steps match the model, reopened every 500, writes not grouped",
    rule: "model",
    needs: ["persistent"],
    calls: ["get", "scan", "put", "delete", "batch"],
    isSlow: true,
    run: (context) => runRandomized(context, "one"),
  },
  {
    name:
      "randomized: 10,000 seeded steps match the model, reopened " +
      "every 500, writes grouped per tick",
    rule: "model",
    needs: ["persistent"],
    calls: ["get", "scan", "put", "delete", "batch"],
    isSlow: true,
    run: (context) => runRandomized(context, "tick"),
  },
];
