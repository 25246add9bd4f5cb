// A thread that attaches to an engine and stays idle until it is detached.

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import type { Engine } from "../../../engines/engine.ts";

const CODE = `
const { parentPort, workerData } = require("node:worker_threads");
(async () => {
  const { loadEngine } = await import(workerData.registry);
  const engine = await (await loadEngine(workerData.name)).attach(workerData.handle);
  parentPort.once("message", () => engine.close());
  parentPort.postMessage("open");
})();`;

const registry = new URL("../../../engines/registry.ts", import.meta.url).href;

/** Attaches the thread, and resolves to a function that detaches it. */
export async function attachIdle(engine: Engine): Promise<() => Promise<void>> {
  const workerData = { name: engine.name, registry, handle: engine.share!() };
  const worker = new Worker(CODE, { eval: true, workerData, trackUnmanagedFds: false });
  await once(worker, "message");
  return async () => {
    worker.postMessage("end");
    await once(worker, "exit");
  };
}
