// A child program for process-limits.test.ts. It fills stores and checks every key, both from an
// attached thread during a compaction and after reopening. It prints "ok" on success.

import assert from "node:assert";
import { once } from "node:events";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import type { Engine, EngineOptions } from "../../../engines/engine.ts";
import { loadEngine, openEngine } from "../../../engines/registry.ts";
import { Random } from "../../../workloads/random.ts";

export interface LimitedTask {
  readonly name: string;
  readonly dir: string;
  readonly keys: number;
  readonly settings?: EngineOptions["settings"];
  readonly cacheBytes?: number;
  /** The number of stores that are open at once. */
  readonly stores?: number;
  /** Whether a second thread attaches to each store and reads it. */
  readonly attaches?: boolean;
  /** Each store must reach more than this number of files. */
  readonly filesMin?: number;
}

/** Returns 1,000 bytes, which LZ4 compresses to about 800. */
function makeValue(key: number): Uint8Array {
  const random = new Random(key + 1);
  const value = new Uint8Array(1000);
  const words = new Int32Array(value.buffer);
  for (let i = 0; i < 200; i++) words[i] = random.nextInt32();
  return value;
}

async function check(engine: Engine, keys: number): Promise<void> {
  for (let key = 0; key < keys; key++) {
    const value = await engine.get(Buffer.from(`k${key}`));
    assert(value !== undefined && Buffer.compare(value, makeValue(key)) === 0, `key ${key}`);
  }
}

async function fill(task: LimitedTask, engine: Engine): Promise<void> {
  const { name, keys, filesMin = 0 } = task;
  for (let key = 0; key < keys; key++) await engine.put(Buffer.from(`k${key}`), makeValue(key));
  const filesBefore = engine.stats().files!;
  await engine.compact!();
  const files = Math.max(filesBefore, engine.stats().files!);
  assert(files > filesMin, `only ${files} files`);
  if (task.attaches !== true) return;
  const data = { name, keys, handle: engine.share!() };
  const worker = new Worker(new URL(import.meta.url), { workerData: data });
  const ended = once(worker, "exit");
  await once(worker, "message");
  // Overwriting and compacting removes the files that the thread is reading.
  for (let key = 0; key < keys; key += 2) await engine.put(Buffer.from(`k${key}`), makeValue(key));
  await engine.compact!();
  worker.postMessage("compacted");
  await ended;
}

if (isMainThread) {
  const task: LimitedTask = JSON.parse(process.env.LIMITED_TASK!);
  const { name, settings = {}, cacheBytes = 2 ** 25, stores = 1 } = task;
  const openAll = () => {
    const dirs = Array.from({ length: stores }, (_, i) => `${task.dir}/${i}`);
    return Promise.all(dirs.map((dir) => openEngine(name, { dir, settings, cacheBytes })));
  };
  const engines = await openAll();
  await Promise.all(engines.map((engine) => fill(task, engine)));
  for (const engine of engines) await engine.close();
  for (const engine of await openAll()) {
    await check(engine, task.keys);
    await engine.close();
  }
  console.log("ok");
} else {
  const { name, keys, handle } = workerData;
  const engine = await (await loadEngine(name)).attach!(handle);
  const compacted = once(parentPort!, "message");
  parentPort!.postMessage("attached");
  await check(engine, keys);
  await compacted;
  await check(engine, keys);
  await engine.close();
}
