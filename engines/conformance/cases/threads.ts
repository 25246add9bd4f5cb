// Conformance cases for one engine shared by several threads (rule R9 in engines/engine.ts).

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { WriteBatch } from "../../batch.ts";
import type { Engine } from "../../engine.ts";
import { yieldToEventLoop } from "../../storage/machine.ts";
import { createWorkerEntry } from "../../threads/worker-entry.ts";
import { encodeText } from "../bytes.ts";
import { expectValue } from "../calls.ts";
import type { CaseContext, ConformanceCase } from "../case.ts";
import { expect, expectCode } from "../expect.ts";
import type { EngineThreadRequest, EngineThreadResponse, ThreadData } from "./thread.ts";

const WORKER_ENTRY = createWorkerEntry(new URL("./thread.ts", import.meta.url));

/** The number of batches that are written while another thread reads. */
const BATCHES = 2000;

class AttachedThread {
  readonly #worker: Worker;
  readonly #stop = new Int32Array(new SharedArrayBuffer(4));
  readonly #responses: EngineThreadResponse[] = [];
  #wake = () => {};

  private constructor(context: CaseContext, engine: Engine) {
    const { specifier } = context.options;
    const handle = engine.share!();
    const workerData: ThreadData = { specifier: specifier!, handle, stop: this.#stop };
    // Without `trackUnmanagedFds: false`, Node would close the worker's files when it exits,
    // although other threads still read them.
    this.#worker = new Worker(WORKER_ENTRY, { workerData, trackUnmanagedFds: false });
    const onResponse = (response: EngineThreadResponse) => {
      this.#responses.push(response);
      this.#wake();
    };
    this.#worker.on("message", onResponse);
    this.#worker.on("error", (error: Error) => onResponse({ code: error.message }));
    context.onFinish(() => void this.#worker.terminate());
  }

  static async attach(context: CaseContext, engine: Engine): Promise<AttachedThread> {
    const thread = new AttachedThread(context, engine);
    expect(
      (await thread.receive()) === "open",
      () => "the worker thread could not attach to the engine",
    );
    return thread;
  }

  send(request: EngineThreadRequest): void {
    this.#worker.postMessage(request);
  }

  /** Waits for the next response, and returns its text or its error code. */
  async receive(): Promise<string | undefined> {
    while (this.#responses.length === 0) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const response = this.#responses.shift()!;
    return "code" in response ? response.code : response.text;
  }

  request(request: EngineThreadRequest): Promise<string | undefined> {
    this.send(request);
    return this.receive();
  }

  stop(): void {
    Atomics.store(this.#stop, 0, 1);
  }

  /** Terminates the thread immediately, even in the middle of an operation. */
  async terminate(): Promise<void> {
    await this.#worker.terminate();
  }

  async close(): Promise<void> {
    const exited = once(this.#worker, "exit");
    await this.request({ kind: "close" });
    await exited;
  }
}

async function putText(engine: Engine, key: string, value: string): Promise<void> {
  await engine.put(encodeText(key), encodeText(value));
}

/** Writes `n` to the keys "a" and "b" in one batch. */
function putBoth(engine: Engine, n: number) {
  const batch = new WriteBatch();
  for (const key of ["a", "b"]) batch.put(encodeText(key), encodeText(`${n}`));
  return engine.batch(batch);
}

export const threadsCases: readonly ConformanceCase[] = [
  {
    name: "threads: each thread sees the writes of the other threads",
    rule: "R9",
    needs: ["threads", "persistent"],
    calls: ["share"],
    async run(context) {
      const engine = await context.open();
      await putText(engine, "before", "1");
      const thread = await AttachedThread.attach(context, engine);
      expect(
        (await thread.request({ kind: "get", key: "before" })) === "1",
        () => "the worker thread does not see a write made before it attached",
      );
      for (let i = 0; i < 100; i++) {
        await putText(engine, "here", `${i}`);
        const workerValue = await thread.request({ kind: "get", key: "here" });
        expect(
          workerValue === `${i}`,
          () => `the worker thread read ${workerValue} after ${i} was written`,
        );
        await thread.request({ kind: "put", key: "there", value: `${i}` });
        await expectValue(engine, "there", `${i}`, "a put by the worker thread");
      }
      await thread.request({ kind: "batch", keys: ["x", "y"], value: "both" });
      await expectValue(engine, "y", "both", "a batch by the worker thread");
      await thread.close();
      await expectValue(engine, "x", "both", "after the worker thread detached");
      await putText(engine, "after", "1");
    },
  },
  {
    name: "threads: concurrent reads see batches atomically, and never go backwards",
    rule: "R9",
    needs: ["threads", "persistent", "atomicBatch"],
    calls: ["share"],
    async run(context) {
      const engine = await context.open();
      await putBoth(engine, 0);
      const thread = await AttachedThread.attach(context, engine);
      await thread.request({ kind: "watch", keys: ["a", "b"] });
      for (let n = 1; n <= BATCHES; n++) {
        await putBoth(engine, n);
        if (n % 10 === 0) await yieldToEventLoop();
      }
      thread.stop();
      const seen = await thread.receive();
      const isConsistent = /^ok \d+, then (\d+)$/.exec(seen ?? "")?.[1] === String(BATCHES);
      expect(isConsistent, () => `reading concurrently with ${BATCHES} batches: ${seen}`);
      await thread.close();
    },
  },
  {
    name: "threads: a snapshot is not affected by later writes",
    rule: "R9",
    needs: ["threads", "persistent", "snapshot"],
    calls: ["snapshot"],
    async run(context) {
      const engine = await context.open();
      await putText(engine, "key", "old");
      const thread = await AttachedThread.attach(context, engine);
      await thread.request({ kind: "snapshot" });
      await putText(engine, "key", "new");
      await thread.request({ kind: "put", key: "key", value: "newer" });
      const snapshotValue = await thread.request({ kind: "getFromSnapshot", key: "key" });
      expect(
        snapshotValue === "old",
        () => `the snapshot returned ${snapshotValue} instead of "old" after later writes`,
      );
      await thread.close();
    },
  },
  {
    name: "threads: terminating a reader or writer does not affect other threads",
    rule: "R9",
    needs: ["threads", "persistent"],
    calls: ["share"],
    isSlow: true,
    async run(context) {
      const dir = context.newDir();
      const engine = await context.open(dir);
      await putBoth(engine, 0);
      for (let round = 0; round < 4; round++) {
        const reader = await AttachedThread.attach(context, engine);
        const writer = await AttachedThread.attach(context, engine);
        await reader.request({ kind: "watch", keys: ["a", "b"] });
        await writer.request({ kind: "write", key: "c" });
        await Promise.all([reader.terminate(), writer.terminate()]);
        await putBoth(engine, round);
        await expectValue(engine, "a", `${round}`, `round ${round}`);
      }
      await engine.close();
      const reopened = await context.open(dir);
      await expectValue(reopened, "a", "3", "after reopening");
    },
  },
  {
    name: "threads: close waits for other threads, and their later calls are rejected",
    rule: "R9",
    needs: ["threads"],
    calls: [],
    async run(context) {
      const engine = await context.open();
      const thread = await AttachedThread.attach(context, engine);
      await thread.request({ kind: "put", key: "a", value: "1" });
      const writer = await AttachedThread.attach(context, engine);
      await writer.request({ kind: "write", key: "b" });
      const handle = engine.share!();
      await engine.close();
      const written = await writer.receive();
      expect(
        written === "ENGINE_CLOSED",
        () => `expected ENGINE_CLOSED for a thread that was writing during close, got ${written}`,
      );
      for (const request of [
        { kind: "get", key: "a" },
        { kind: "put", key: "a", value: "2" },
      ] as const) {
        const response = await thread.request(request);
        expect(
          response === "ENGINE_CLOSED",
          () => `expected ENGINE_CLOSED for ${request.kind} after close, got ${response}`,
        );
      }
      await expectCode(
        "ENGINE_OPTION",
        () => context.module.attach!(handle),
        "attach in the thread that opened the engine",
      );
    },
  },
];
