// Conformance cases for one engine shared by several threads (rule R9 in engines/engine.ts).

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { WriteBatch } from "../batch.ts";
import type { Engine } from "../engine.ts";
import { turn } from "../storage/machine.ts";
import { workerEntry } from "../threads/worker-entry.ts";
import { encodeText } from "./bytes.ts";
import type { CaseContext, ConformanceCase } from "./case.ts";
import { expect, expectBytes, expectCode } from "./expect.ts";
import type { ThreadAnswer, ThreadData, ThreadOrder } from "./thread.ts";

const THREAD = workerEntry(
  new URL(import.meta.url.endsWith(".ts") ? "./thread.ts" : "./thread.js", import.meta.url),
);

/** The number of batches that are written while another thread reads. */
const BATCHES = 2000;

class OtherThread {
  readonly #worker: Worker;
  readonly #stop = new Int32Array(new SharedArrayBuffer(4));
  readonly #answers: ThreadAnswer[] = [];
  #wake = () => {};

  private constructor(context: CaseContext, engine: Engine) {
    const { specifier } = context.options;
    const handle = engine.share!();
    const workerData: ThreadData = { specifier: specifier!, handle, stop: this.#stop };
    // Without `trackUnmanagedFds: false`, Node would close the worker's files when it exits,
    // although other threads still read them.
    this.#worker = new Worker(THREAD, { workerData, trackUnmanagedFds: false });
    const hear = (answer: ThreadAnswer) => {
      this.#answers.push(answer);
      this.#wake();
    };
    this.#worker.on("message", hear);
    this.#worker.on("error", (error: Error) => hear({ code: error.message }));
    context.onFinish(() => void this.#worker.terminate());
  }

  static async on(context: CaseContext, engine: Engine): Promise<OtherThread> {
    const thread = new OtherThread(context, engine);
    expect(
      (await thread.answer()) === "open",
      () => "the worker thread could not attach to the engine",
    );
    return thread;
  }

  tell(order: ThreadOrder): void {
    this.#worker.postMessage(order);
  }

  /** Waits for the next response, and returns its text or its error code. */
  async answer(): Promise<string | undefined> {
    while (this.#answers.length === 0) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const answer = this.#answers.shift()!;
    return "code" in answer ? answer.code : answer.text;
  }

  ask(order: ThreadOrder): Promise<string | undefined> {
    this.tell(order);
    return this.answer();
  }

  stop(): void {
    Atomics.store(this.#stop, 0, 1);
  }

  /** Terminates the thread immediately, even in the middle of an operation. */
  async end(): Promise<void> {
    await this.#worker.terminate();
  }

  async close(): Promise<void> {
    const gone = once(this.#worker, "exit");
    await this.ask({ kind: "close" });
    await gone;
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
    async run(context) {
      const engine = await context.open();
      await putText(engine, "before", "1");
      const thread = await OtherThread.on(context, engine);
      expect(
        (await thread.ask({ kind: "get", key: "before" })) === "1",
        () => "the worker thread does not see a write made before it attached",
      );
      for (let i = 0; i < 100; i++) {
        await putText(engine, "here", `${i}`);
        const there = await thread.ask({ kind: "get", key: "here" });
        expect(there === `${i}`, () => `the worker thread read ${there} after ${i} was written`);
        await thread.ask({ kind: "put", key: "there", value: `${i}` });
        expectBytes(
          await engine.get(encodeText("there")),
          encodeText(`${i}`),
          "a put by the worker thread",
        );
      }
      await thread.ask({ kind: "batch", keys: ["x", "y"], value: "both" });
      expectBytes(
        await engine.get(encodeText("y")),
        encodeText("both"),
        "a batch by the worker thread",
      );
      await thread.close();
      expectBytes(
        await engine.get(encodeText("x")),
        encodeText("both"),
        "after the worker thread detached",
      );
      await putText(engine, "after", "1");
    },
  },
  {
    name: "threads: concurrent reads see batches atomically, and never go backwards",
    rule: "R9",
    needs: ["threads", "persistent", "atomicBatch"],
    async run(context) {
      const engine = await context.open();
      await putBoth(engine, 0);
      const thread = await OtherThread.on(context, engine);
      await thread.ask({ kind: "watch", keys: ["a", "b"] });
      for (let n = 1; n <= BATCHES; n++) {
        await putBoth(engine, n);
        if (n % 10 === 0) await turn();
      }
      thread.stop();
      const seen = await thread.answer();
      const isFine = /^ok \d+, then (\d+)$/.exec(seen ?? "")?.[1] === String(BATCHES);
      expect(isFine, () => `reading concurrently with ${BATCHES} batches: ${seen}`);
      await thread.close();
    },
  },
  {
    name: "threads: a snapshot is not affected by later writes",
    rule: "R9",
    needs: ["threads", "persistent", "snapshot"],
    async run(context) {
      const engine = await context.open();
      await putText(engine, "key", "old");
      const thread = await OtherThread.on(context, engine);
      await thread.ask({ kind: "snapshot" });
      await putText(engine, "key", "new");
      await thread.ask({ kind: "put", key: "key", value: "newer" });
      const past = await thread.ask({ kind: "past", key: "key" });
      expect(
        past === "old",
        () => `the snapshot returned ${past} instead of "old" after later writes`,
      );
      await thread.close();
    },
  },
  {
    name: "threads: terminating a reader or writer does not affect other threads",
    rule: "R9",
    needs: ["threads", "persistent"],
    async run(context) {
      const dir = context.newDir();
      const engine = await context.open(dir);
      await putBoth(engine, 0);
      for (let round = 0; round < 4; round++) {
        const reader = await OtherThread.on(context, engine);
        const writer = await OtherThread.on(context, engine);
        await reader.ask({ kind: "watch", keys: ["a", "b"] });
        await writer.ask({ kind: "write", key: "c" });
        await Promise.all([reader.end(), writer.end()]);
        await putBoth(engine, round);
        expectBytes(await engine.get(encodeText("a")), encodeText(`${round}`), `round ${round}`);
      }
      await engine.close();
      const again = await context.open(dir);
      expectBytes(await again.get(encodeText("a")), encodeText("3"), "after reopening");
    },
  },
  {
    name: "threads: close waits for other threads, and their later calls are rejected",
    rule: "R9",
    needs: ["threads"],
    async run(context) {
      const engine = await context.open();
      const thread = await OtherThread.on(context, engine);
      await thread.ask({ kind: "put", key: "a", value: "1" });
      const writer = await OtherThread.on(context, engine);
      await writer.ask({ kind: "write", key: "b" });
      const handle = engine.share!();
      await engine.close();
      const written = await writer.answer();
      expect(
        written === "ENGINE_CLOSED",
        () => `expected ENGINE_CLOSED for a thread that was writing during close, got ${written}`,
      );
      for (const order of [
        { kind: "get", key: "a" },
        { kind: "put", key: "a", value: "2" },
      ] as const) {
        const answer = await thread.ask(order);
        expect(
          answer === "ENGINE_CLOSED",
          () => `expected ENGINE_CLOSED for ${order.kind} after close, got ${answer}`,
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
