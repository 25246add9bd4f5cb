// A thread that attaches to an engine, writes as a script says, and tells how its writes ended.

import { once } from "node:events";
import { parentPort, workerData } from "node:worker_threads";
import { WriteBatch } from "../../../engines/batch.ts";
import type { EngineHandle } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";

export type WriterStep =
  | { readonly put: string; readonly value: string; readonly isBatch?: true }
  /** Lets the writes so far leave, or waits for their answers. */
  | "turn"
  | "answers";

export interface WriterData {
  readonly engine: string;
  readonly handle: EngineHandle;
  readonly steps: readonly WriterStep[];
  /** Becomes 1 when the steps are done. */
  readonly sent: Int32Array<SharedArrayBuffer>;
}

const { engine: name, handle, steps, sent } = workerData as WriterData;
const engine = await (await loadEngine(name)).attach!(handle);
parentPort!.postMessage("open");
await once(parentPort!, "message");

const ends: string[] = [];
const writes: Promise<unknown>[] = [];
for (const step of steps) {
  if (step === "turn") await yieldToEventLoop();
  else if (step === "answers") await Promise.all(writes);
  else {
    const [key, value] = [Buffer.from(step.put), Buffer.from(step.value)];
    const done = step.isBatch
      ? engine.batch(new WriteBatch().put(key, value))
      : engine.put(key, value);
    const number = writes.length;
    const failed = ({ code }: { code: string }) => ends.push(`${number} ${code}`);
    writes.push(done!.then(() => ends.push(`${number}`), failed));
  }
}
Atomics.store(sent, 0, 1);
Atomics.notify(sent, 0);
await Promise.all(writes);
await engine.close();
parentPort!.postMessage(ends);
