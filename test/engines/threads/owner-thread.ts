// A worker thread that opens and owns engines, so that the test's thread can attach to them.

import { parentPort } from "node:worker_threads";
import type { Engine, EngineHandle } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/public.ts";

export type OpenCommand = { readonly name: string; readonly options: EngineHandle["options"] };

let engine: Engine | undefined;

parentPort!.on("message", async (command: OpenCommand | "close") => {
  try {
    if (command === "close") await engine!.close();
    else engine = await openEngine(command.name, command.options);
    parentPort!.postMessage({ handle: command === "close" ? undefined : engine!.share!() });
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    parentPort!.postMessage({ error: { code, message } });
  }
});
