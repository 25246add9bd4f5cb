// A thread that attaches to an engine, runs a script of writes, and reports their outcomes.

import { once } from "node:events";
import { parentPort, workerData } from "node:worker_threads";
import { WriteBatch } from "../../../engines/batch.ts";
import type { EngineHandle } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";

export type WriterStep =
  | { readonly put: string; readonly value: string; readonly isBatch?: true }
  /** `tick` yields so that the pending writes are sent; `awaitWrites` waits for their results. */
  | "tick"
  | "awaitWrites";

export interface WriterData {
  readonly engine: string;
  readonly handle: EngineHandle;
  readonly steps: readonly WriterStep[];
  /** Set to 1 when all steps have run. */
  readonly sent: Int32Array<SharedArrayBuffer>;
}

const { engine: name, handle, steps, sent } = workerData as WriterData;
const engine = await (await loadEngine(name)).attach!(handle);
parentPort!.postMessage("open");
await once(parentPort!, "message");

const outcomes: string[] = [];
const writes: Promise<unknown>[] = [];
for (const step of steps) {
  if (step === "tick") await yieldToEventLoop();
  else if (step === "awaitWrites") await Promise.all(writes);
  else {
    const key = Buffer.from(step.put);
    const value = Buffer.from(step.value);
    const done = step.isBatch
      ? engine.batch(new WriteBatch().put(key, value))
      : engine.put(key, value);
    const number = writes.length;
    const onFailure = ({ code }: { code: string }) => outcomes.push(`${number} ${code}`);
    writes.push(done!.then(() => outcomes.push(`${number}`), onFailure));
  }
}
Atomics.store(sent, 0, 1);
Atomics.notify(sent, 0);
await Promise.all(writes);
await engine.close();
parentPort!.postMessage(outcomes);
