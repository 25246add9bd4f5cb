// A worker thread of images.test.ts. For each message with a number of keys, it reads those keys
// and replies with the number of wrong values. The message 0 makes it exit.

import "./image-counter.ts";
import { parentPort, workerData } from "node:worker_threads";
import type { EngineHandle } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { createOrderedKey, valueAt } from "./value-at.ts";

const { handle } = workerData as { handle: EngineHandle };
const port = parentPort!;
const engine = await (await loadEngine("lsm")).attach!(handle);
port.on("message", async (keys: number) => {
  if (keys === 0) {
    await engine.close();
    port.close();
    return;
  }
  let wrong = 0;
  for (let key = 0; key < keys; key++) {
    const value = await engine.get(createOrderedKey(key));
    if (value === undefined || Buffer.from(value).toString() !== valueAt(key, 0)) wrong++;
  }
  port.postMessage(wrong);
});
port.postMessage("open");
