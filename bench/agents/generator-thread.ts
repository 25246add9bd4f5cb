// Entry point of a worker thread that sends part of a benchmark's load (generators.ts).

import assert from "node:assert";
import { parentPort } from "node:worker_threads";
import { answerToOwnName } from "../../engines/conformance/own-name.ts";
import type { Engine } from "../../engines/engine.ts";
import { loadMeasured } from "../stores/measured-engine.ts";
import {
  type GeneratorAnswer,
  type GeneratorTask,
  isStopped,
  takerOf,
  untilAllAreWarm,
  untilAllBegin,
} from "./generators.ts";
import { PartRunner } from "./load-part.ts";

answerToOwnName();

const port = parentPort;
assert(port !== null, "this file must be run as a worker thread");
const answer = (it: GeneratorAnswer): void => port.postMessage(it);

port.on("message", async (task: GeneratorTask | "release" | "end") => {
  if (task === "release" || task === "end") {
    await attached?.engine.close();
    attached = undefined;
    if (task === "end") port.close();
    else answer({ kind: "released" });
    return;
  }
  try {
    const { part, control } = task;
    const { engine, runner } = await attachedTo(task);
    runner.prepare(part);
    answer({ kind: "ready" });
    await untilAllBegin(control);
    const interrupt = new AbortController();
    const onProgress = (progress: { readonly finished: number }) => {
      control.finished[part.lane.index] = progress.finished;
      if (isStopped(control)) interrupt.abort();
    };
    if (isStopped(control)) interrupt.abort();
    const { signal } = interrupt;
    const warmedUp = () => untilAllAreWarm(control);
    const result = await runner.run(part, {
      engine,
      signal,
      onProgress,
      warmedUp,
      ...takerOf(control),
    });
    answer({ kind: "done", result });
  } catch (error) {
    answer({ kind: "failed", message: (error as Error).message });
  }
});

interface Attached {
  readonly number: number;
  readonly engine: Engine;
  readonly runner: PartRunner;
}

let attached: Attached | undefined;

async function attachedTo({ engine, handle }: GeneratorTask): Promise<Attached> {
  if (attached?.number !== handle.number) {
    await attached?.engine.close();
    const module = await loadMeasured(engine);
    const { number } = handle;
    attached = { number, engine: await module.attach!(handle), runner: new PartRunner() };
  }
  return attached;
}
