// Goal: the writes of an attached thread join the commits of a busy owner, keep their order beside
// messages, and get their errors.

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Engine, EngineOptions } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { LogImage } from "../../../engines/lsm/memtable.ts";
import { openEngine } from "../../../engines/registry.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";
import { Mailbox } from "../../../engines/threads/mailbox.ts";
import { inTempDir } from "../support/stores.ts";
import type { WriterData, WriterStep } from "./writer.ts";

const WRITER = new URL("./writer.ts", import.meta.url);
/** More than a mailbox holds. */
const LARGE = "x".repeat(300_000);

async function withEngine(
  name: string,
  options: Partial<EngineOptions>,
  use: (engine: Engine) => Promise<void>,
): Promise<void> {
  await inTempDir(async (dir) => {
    const engine = await openEngine(name, { dir, writeGrouping: "tick", ...options });
    await use(engine).finally(() => engine.close());
  });
}

/** Starts the steps in another thread. `ends` tells how its writes ended, in that order. */
async function startWriter(engine: Engine, steps: readonly WriterStep[]) {
  const sent = new Int32Array(new SharedArrayBuffer(4));
  const workerData: WriterData = { engine: engine.name, handle: engine.share!(), steps, sent };
  const worker = new Worker(WRITER, { workerData, trackUnmanagedFds: false });
  await once(worker, "message");
  const ends = once(worker, "message").then(([lines]) => lines as string[]);
  worker.postMessage("go");
  return { ends, blockUntilSent: () => Atomics.wait(sent, 0, 0) };
}

async function textOf(engine: Engine, key: string): Promise<string | undefined> {
  const value = await engine.get(Buffer.from(key));
  return value && Buffer.from(value).toString();
}

describe.each(["lsm", "hashlog", "memory"])("%s", (name) => {
  test("a commit takes in posted writes, without a turn of the event loop", async () => {
    await withEngine(name, {}, async (engine) => {
      const writer = await startWriter(engine, [{ put: "there", value: "1" }, "turn"]);
      writer.blockUntilSent();
      const { writes } = engine.stats();
      await engine.put(Buffer.from("here"), Buffer.from("1"));
      expect(await textOf(engine, "there")).toBe("1");
      expect(engine.stats().writes).toBe(writes! + 1);
      expect(await writer.ends).toEqual(["0"]);
    });
  });

  test("writes by mailbox and by message take effect and end in their order", async () => {
    await withEngine(name, {}, async (engine) => {
      const writer = await startWriter(engine, [
        ...[{ put: "a", value: "posted" }, "turn" as const],
        ...[{ put: "a", value: "gathered" }, { put: "b", value: "gathered" }, "turn" as const],
        { put: "b", value: "batch", isBatch: true },
        ...[{ put: "c", value: LARGE }, "turn" as const],
      ]);
      writer.blockUntilSent();
      expect(await writer.ends).toEqual(["0", "1", "2", "3", "4"]);
      const values = await Promise.all(["a", "b", "c"].map((key) => textOf(engine, key)));
      expect(values).toEqual(["gathered", "batch", LARGE]);
    });
  });

  test("at `sync` each write has its own sync", async () => {
    await withEngine(name, { durability: "sync" }, async (engine) => {
      const { syncs } = engine.stats();
      const steps = ["a", "b", "c"].map((put) => ({ put, value: "1" }));
      await (await startWriter(engine, steps)).ends;
      expect(engine.stats().syncs).toBe(syncs! + 3);
    });
  });
});

test("a message that is read before the notice of the mailbox does not overtake it", async () => {
  // Only the first notice arrives: that of the empty write with which a thread attaches.
  const watch = vi.spyOn(Mailbox.prototype, "watch");
  watch.mockImplementation(async function (this: Mailbox, look) {
    await Atomics.waitAsync(new Int32Array(this.memory), 0, 0).value;
    look();
  });
  onTestFinished(() => watch.mockRestore());
  await withEngine("hashlog", {}, async (engine) => {
    const { ends } = await startWriter(engine, [
      ...[{ put: "a", value: "posted" }, "turn" as const],
      { put: "a", value: "batch", isBatch: true },
    ]);
    expect(await ends).toEqual(["0", "1"]);
    expect(await textOf(engine, "a")).toBe("batch");
  });
});

test("a write that fails at once or later gets its error, and the next one works", async () => {
  await withEngine("hashlog", {}, async (engine) => {
    vi.spyOn(engine, "put")
      .mockImplementationOnce(() => {
        throw new EngineError("ENGINE_READ_ONLY", "planted");
      })
      .mockRejectedValueOnce(new EngineError("ENGINE_IO", "planted"));
    const steps = ["1", "2", LARGE, "4"].flatMap((value) => [
      { put: "a", value },
      "answers" as const,
    ]);
    const { ends } = await startWriter(engine, steps);
    expect(await ends).toEqual(["0 ENGINE_READ_ONLY", "1 ENGINE_IO", "2", "3"]);
    expect(await textOf(engine, "a")).toBe("4");
  });
});

test("writes of one turn that fail in both ways leave no rejection unhandled", async () => {
  await withEngine("hashlog", {}, async (engine) => {
    const error = new EngineError("ENGINE_NO_SPACE", "planted");
    const { put } = engine;
    // A mock would handle the rejection itself.
    engine.put = () => {
      engine.put = () => {
        engine.put = put;
        throw error;
      };
      return Promise.reject(error);
    };
    const steps = ["a", "b"].map((key) => ({ put: key, value: "1" }));
    const { ends } = await startWriter(engine, steps);
    expect(await ends).toEqual(["0 ENGINE_NO_SPACE", "1 ENGINE_NO_SPACE"]);
  });
});

test("many writes of one turn do not get a larger memtable in lsm", async () => {
  const memtableBytes = 2 ** 18;
  await withEngine("lsm", { settings: { memtableBytes } }, async (engine) => {
    const steps = Array.from({ length: 300 }, (_, i) => ({ put: `${i}`, value: "v".repeat(1000) }));
    const made = vi.spyOn(LogImage, "allocate");
    await (await startWriter(engine, steps)).ends;
    expect(made.mock.calls).toEqual([[memtableBytes]]);
    made.mockRestore();
  });
});

test("a late notice of the answer before does not end the wait for this one", async () => {
  const sender = new Mailbox();
  const owner = new Mailbox(sender.memory);
  const batch = new WriteBatch().put(Buffer.from("key"), Buffer.from("value")).pack();
  sender.post(batch);
  owner.take();
  owner.acknowledge();
  sender.post(batch);
  const answered = sender.waitForAcknowledgement().then(() => sender.isAcknowledged);
  // The owner has not taken the second batch, so this repeats the first answer.
  owner.acknowledge();
  await yieldToEventLoop();
  await yieldToEventLoop();
  expect([...owner.take()!.bytes]).toEqual([...batch.bytes]);
  owner.acknowledge();
  expect(await answered).toBe(true);
});
