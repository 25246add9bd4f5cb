// Entry point of a worker thread that sends part of a benchmark's load (generators.ts).

import assert from "node:assert";
import { parentPort } from "node:worker_threads";
import type { Engine } from "../../engines/engine.ts";
import { isNativeEngine } from "../../engines/registry.ts";
import { takeTurn } from "../measure/checks/thread-turns.ts";
import { loadMeasuredEngine } from "../stores/measured-engine.ts";
import { registerOwnImports } from "../system/own-imports.ts";
import {
  createTakeOption,
  type GeneratorCall,
  type GeneratorResponse,
  type GeneratorTask,
  isStopped,
  type SharedEngine,
  waitForBegin,
  waitForWarmup,
} from "./generators.ts";
import { PartRunner } from "./load-part.ts";

registerOwnImports();

const port = parentPort;
assert(port !== null, "this file must be run as a worker thread");
const reply = (response: GeneratorResponse): void => port.postMessage(response);

port.on("message", async (task: GeneratorTask | GeneratorCall | "release" | "end") => {
  if (task === "release" || task === "end") {
    await detach(attached);
    attached = undefined;
    if (task === "end") port.close();
    else reply({ kind: "released" });
    return;
  }
  if ("call" in task) return reply(await makeCall(task));
  try {
    const { part, control } = task;
    const { engine, runner } = await attachToEngine(task);
    await runner.prepare(part);
    const before = countUserBytes(task, engine);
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
    const { read, written } = countUserBytes(task, engine);
    const userBytes = { read: read - before.read, written: written - before.written };
    reply({ kind: "done", result: { ...result, userBytes } });
  } catch (error) {
    reply({ kind: "failed", message: (error as Error).message });
  }
});

/** Each session of a native store has its own counters. Other engines count in their owner. */
function countUserBytes(shared: SharedEngine, engine: Engine) {
  const stats = isNativeEngine(shared.engine) ? engine.stats() : {};
  return { read: stats.userBytesRead ?? 0, written: stats.userBytesWritten ?? 0 };
}

async function makeCall({ id, call, ...shared }: GeneratorCall): Promise<GeneratorResponse> {
  try {
    const { engine } = await attachToEngine(shared);
    return { kind: "called", id, value: await takeTurn(engine, call) };
  } catch (error) {
    return { kind: "threw", id, message: (error as Error).message };
  }
}

interface Attachment {
  /** Identifies the open engine instance, so that a reopened engine is attached again. */
  readonly number: number;
  /** Calls that overlap wait for the same promise. */
  readonly ready: Promise<{ readonly engine: Engine; readonly runner: PartRunner }>;
}

let attached: Attachment | undefined;

function attachToEngine({ engine, handle }: SharedEngine): Attachment["ready"] {
  if (attached?.number === handle.number) return attached.ready;
  const ready = detach(attached).then(async () => {
    const module = await loadMeasuredEngine(engine);
    return { engine: await module.attach!(handle), runner: new PartRunner() };
  });
  attached = { number: handle.number, ready };
  return ready;
}

async function detach(attachment: Attachment | undefined): Promise<void> {
  // A failure to attach has already been reported.
  const ready = await attachment?.ready.catch(() => undefined);
  await ready?.engine.close();
}
