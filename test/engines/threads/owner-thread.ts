// A worker thread that opens and owns engines, so that the test's thread can attach to them.

import { parentPort } from "node:worker_threads";
import type { Engine, EngineHandle } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/public.ts";

export type OwnerOrder = { readonly name: string; readonly options: EngineHandle["options"] };

let engine: Engine | undefined;

parentPort!.on("message", async (order: OwnerOrder | "close") => {
  try {
    if (order === "close") await engine!.close();
    else engine = await openEngine(order.name, order.options);
    parentPort!.postMessage({ handle: order === "close" ? undefined : engine!.share!() });
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    parentPort!.postMessage({ error: { code, message } });
  }
});
