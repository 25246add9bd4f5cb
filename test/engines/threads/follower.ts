// The thread of shared-log.test.ts: reads random keys, and says which are not as they may be.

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
  /** For each key the version that was begun, and then the one that was written. */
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
    const isFine =
      text === undefined
        ? atMost > atLeast || atLeast % 2 === 1 || atLeast === 0
        : version >= atLeast && version <= atMost && text === valueAt(key, version);
    if (!isFine && wrong.length < 5) wrong.push(`${key}: ${text}, ${atLeast} to ${atMost}`);
  }
  await yieldToEventLoop();
}
await engine.close();
parentPort!.postMessage({ wrong, reads });
