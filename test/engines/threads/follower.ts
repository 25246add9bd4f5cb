// The reader thread of shared-log.test.ts. It reads random keys, and reports any value that is
// stale or was never written.

import { parentPort, workerData } from "node:worker_threads";
import type { EngineHandle } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";
import { Random } from "../../../workloads/random.ts";
import { valueAt } from "./value-at.ts";

export interface FollowerData {
  readonly engine: string;
  readonly handle: EngineHandle;
  readonly keys: number;
  readonly seed: number;
  /**
   * Two entries per key: the version of the last write that started, and of the last that
   * completed.
   */
  readonly versions: Int32Array<SharedArrayBuffer>;
  readonly stop: Int32Array<SharedArrayBuffer>;
}

const { engine: name, handle, keys, seed, versions, stop } = workerData as FollowerData;
const engine = await (await loadEngine(name)).attach!(handle);
const random = new Random(seed);
const wrong: string[] = [];
let reads = 0;
parentPort!.postMessage("open");
while (Atomics.load(stop, 0) === 0) {
  for (let i = 0; i < 500; i++, reads++) {
    const key = random.nextBelow(keys);
    const atLeast = Atomics.load(versions, 2 * key + 1);
    const value = await engine.get(Buffer.from(`key${key}`));
    const atMost = Atomics.load(versions, 2 * key);
    // Odd versions are deletes.
    const text = value && Buffer.from(value).toString();
    const version = Number.parseInt(text ?? "", 10);
    const isValid =
      text === undefined
        ? atMost > atLeast || atLeast % 2 === 1 || atLeast === 0
        : version >= atLeast && version <= atMost && text === valueAt(key, version);
    if (!isValid && wrong.length < 5) wrong.push(`${key}: ${text}, ${atLeast} to ${atMost}`);
  }
  await yieldToEventLoop();
}
await engine.close();
parentPort!.postMessage({ wrong, reads });
