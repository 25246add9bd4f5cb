// Entry point of a worker thread that sends part of a benchmark's load (generators.ts).

import assert from "node:assert";
import { parentPort } from "node:worker_threads";
import type { Engine } from "../../engines/engine.ts";
import { type Turn, takeTurn } from "../measure/checks/thread-turns.ts";
import { loadMeasuredEngine } from "../stores/measured-engine.ts";
import { registerOwnImports } from "../system/own-imports.ts";
import {
  createTakeOption,
  type GeneratorResponse,
  type GeneratorTask,
  isStopped,
  waitForBegin,
  waitForWarmup,
} from "./generators.ts";
import { PartRunner } from "./load-part.ts";

registerOwnImports();

const port = parentPort;
assert(port !== null, "this file must be run as a worker thread");
const reply = (response: GeneratorResponse): void => port.postMessage(response);

port.on("message", async (task: GeneratorTask | Turn | "release" | "end") => {
  if (task === "release" || task === "end") {
    await attached?.engine.close();
    attached = undefined;
    if (task === "end") port.close();
    else reply({ kind: "released" });
    return;
  }
  try {
    if ("key" in task)
      return reply({ kind: "turn", value: await takeTurn(attached!.engine, task) });
    const { part, control } = task;
    const { engine, runner } = await attachToEngine(task);
    await runner.prepare(part);
    reply({ kind: "ready" });
    await waitForBegin(control);
    const interrupt = new AbortController();
    const onProgress = (progress: { readonly finished: number }) => {
      control.finished[part.lane.index] = progress.finished;
      if (isStopped(control)) interrupt.abort();
    };
    if (isStopped(control)) interrupt.abort();
    const { signal } = interrupt;
    const warmedUp = () => waitForWarmup(control);
    const result = await runner.run(part, {
      engine,
      signal,
      onProgress,
      warmupFinished: warmedUp,
      ...createTakeOption(control),
    });
    reply({ kind: "done", result });
  } catch (error) {
    reply({ kind: "failed", message: (error as Error).message });
  }
});

interface Attached {
  /** Identifies the open engine instance, so that a reopened engine is attached again. */
  readonly number: number;
  readonly engine: Engine;
  readonly runner: PartRunner;
}

let attached: Attached | undefined;

async function attachToEngine({ engine, handle }: GeneratorTask): Promise<Attached> {
  if (attached?.number !== handle.number) {
    await attached?.engine.close();
    const module = await loadMeasuredEngine(engine);
    const { number } = handle;
    attached = { number, engine: await module.attach!(handle), runner: new PartRunner() };
  }
  return attached;
}
