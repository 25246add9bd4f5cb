// Provides engines that are used only through `attach`: a worker thread opens and owns each one.

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import type { Engine, EngineHandle, EngineModule, EngineOptions } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import type { OpenCommand } from "./owner-thread.ts";

export class OwnerThreads {
  readonly #all: Worker[] = [];
  readonly #idle: Worker[] = [];

  /** Closing the attached engine also closes the owner's engine, which unlocks the folder. */
  async attach(module: EngineModule, options: EngineOptions): Promise<Engine> {
    const worker = this.#idle.pop() ?? this.#start();
    const { dir, durability, cacheBytes, writeGrouping, settings, scratch = false } = options;
    const { errorIfMissing } = options;
    const cloneable = {
      errorIfMissing,
      dir,
      durability,
      cacheBytes,
      writeGrouping,
      settings,
      scratch,
    };
    const engine = await module.attach!(
      (await sendCommand(worker, { name: module.name, options: cloneable }))!,
    );
    const detach = engine.close.bind(engine);
    let closing: Promise<void> | undefined;
    const close = async () => {
      await detach();
      await sendCommand(worker, "close");
      this.#idle.push(worker);
    };
    engine.close = () => (closing ??= close());
    return engine;
  }

  async end(): Promise<void> {
    await Promise.all(this.#all.map((worker) => worker.terminate()));
  }

  #start(): Worker {
    const entry = new URL("./owner-thread.ts", import.meta.url);
    const worker = new Worker(entry, { trackUnmanagedFds: false });
    this.#all.push(worker);
    return worker;
  }
}

async function sendCommand(
  worker: Worker,
  command: OpenCommand | "close",
): Promise<EngineHandle | undefined> {
  worker.postMessage(command);
  const [{ handle, error }] = await once(worker, "message");
  if (error !== undefined) throw new EngineError(error.code, error.message);
  return handle;
}
