import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { checkShape, findShapes } from "../../../../bench/measure/batches/check.ts";
import { KeySets } from "../../../../bench/measure/batches/key-sets.ts";
import { type BatchTask, NO_VALUE } from "../../../../bench/measure/batches/messages.ts";
import { listShapes } from "../../../../bench/measure/batches/shapes.ts";
import { BatchWorkers } from "../../../../bench/measure/batches/workers.ts";
import { WriteBatch } from "../../../../engines/batch.ts";
import { openEngine } from "../../../../engines/registry.ts";
import { LOGGED_CAPABILITIES } from "../../../../engines/storage/record.ts";
import {
  DROPS_LAST_WRITE,
  STOPS_HALFWAY,
  writeBatchVariant,
} from "../../../support/planted-batches.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-batch-check-"));
afterAll(() => fs.rmSync(root, { recursive: true }));
const newDir = () => fs.mkdtempSync(path.join(root, "dir-"));

function createTask(engine: string, workloadName: string, batch?: number): BatchTask {
  const sizes = { records: 20_000, operations: 1e6, valueBytes: 20 };
  return {
    engine,
    options: { durability: "os", cacheBytes: 8 << 20, settings: {} },
    clients: 2,
    workloadName,
    workloadOptions: { ...sizes, clients: 2, seed: 1, batch },
  };
}

async function check(name: string, body: string, workloadName: string, batch: number) {
  const task = createTask(writeBatchVariant(root, name, body), workloadName, batch);
  await using workers = new BatchWorkers(task, { dataParent: root, timeoutMs: 600_000 });
  const [shape] = await findShapes(workers);
  return await checkShape(workers, shape!, LOGGED_CAPABILITIES);
}

test("a sound engine passes all kills", async () => {
  expect(await check("sound", "return real.batch(given);", "deleterandom", 10)).toEqual({});
}, 120_000);

test("a kill between the halves of a batch fails the check", async () => {
  expect((await check("halves", STOPS_HALFWAY, "fillrandom", 100)).durability).toEqual({
    verdict: "failed",
    reason:
      "after a kill, a batch of 100 puts had applied only 50 of them, " +
      "so its batches are not atomic",
  });
}, 120_000);

test("an acknowledged batch that is absent after a kill fails the check", async () => {
  const body = "if (sincePut !== 1) return real.batch(given);";
  const { durability } = await check("forgets", body, "fillrandom", 100);
  expect(durability?.reason).toMatch(/^after a kill, an acknowledged batch of 100 puts had lost/);
}, 120_000);

test("the loss of the last of 10,000 writes is a wrong result", async () => {
  expect((await check("drops", DROPS_LAST_WRITE, "overwrite", 10_000)).results).toEqual({
    verdict: "failed",
    reason: "an acknowledged batch of 10,000 puts had lost number 10,000",
  });
}, 120_000);

test("an interrupt ends the check, and leaves no folder", async () => {
  const dataParent = newDir();
  const interrupt = new AbortController();
  const engine = writeBatchVariant(root, "hangs", "return new Promise(() => {});");
  const options = { dataParent, timeoutMs: 600_000, signal: interrupt.signal };
  {
    await using workers = new BatchWorkers(createTask(engine, "overwrite", 10), options);
    const [shape] = await findShapes(workers);
    const checking = checkShape(workers, shape!, LOGGED_CAPABILITIES);
    interrupt.abort();
    await expect(checking).rejects.toThrow("killed");
  }
  expect(fs.readdirSync(dataParent)).toEqual([]);
}, 120_000);

test("the largest batches of a workload file are found, even in a rare step", async () => {
  const file = path.join(root, "steps.mjs");
  fs.writeFileSync(
    file,
    `const puts = (count, value) =>
      Array.from({ length: count }, (_, i) => ({ type: "put", key: "k" + i, value }));
    export const workload = {
      load: (store, record) => record === 0 && store.batch(puts(900, "loaded")),
      steps: {
        small: { weight: 1000, run: (store) => store.batch(puts(3, "a")) },
        many: { run: (store) => store.batch(puts(50, "a")) },
        large: { run: (store, { value }) => store.batch(puts(2, value(5000))) },
        move: { run: (store) => store.batch([{ type: "delete", key: "old" }, ...puts(1, "ab")]) },
      },
    };`,
  );
  const shapes = await listShapes(createTask("memory", file), newDir());
  expect(shapes.map(({ valueLengths }) => [...valueLengths])).toEqual([
    Array(50).fill(1),
    [5000, 5000],
    [NO_VALUE, 2],
  ]);
});

test("every proper prefix of a batch is found, and no complete state is", async () => {
  const sets = new KeySets({
    keyLengths: Int32Array.of(2, 16, 16, 40),
    valueLengths: Int32Array.of(3, NO_VALUE, 1, 100),
    bytes: 178,
    changesRecords: true,
    isSorted: false,
  });
  const engine = await openEngine("memory", { dir: newDir(), durability: "memory" });
  const kinds: (string | undefined)[] = [];
  for (const pass of [0, 1]) {
    const writes: WriteBatch[] = [];
    sets.prepareBatch(7, pass).forEach((key, value) => {
      writes.push(value ? new WriteBatch().put(key, value) : new WriteBatch().delete(key));
    });
    for (const write of writes) {
      await engine.batch(write);
      kinds.push((await sets.inspect(engine, 7, { acknowledged: pass, begun: pass + 1 }))?.kind);
    }
  }
  await engine.close();
  const ofOnePass = ["torn", "torn", "torn", undefined];
  expect(kinds).toEqual([...ofOnePass, ...ofOnePass]);
});
