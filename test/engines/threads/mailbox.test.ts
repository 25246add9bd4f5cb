// Goal: writes that an attached thread posts to its mailbox (a shared-memory slot for one batch)
// join the commits of the busy owner thread, which opened the engine. They must also stay in order
// with writes sent as messages, and receive their errors.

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
/** A value that is too large for the mailbox. */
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

/**
 * Runs the steps in another thread (writer.ts). The step "tick" sends the pending writes, and
 * "awaitWrites" waits for their results. `outcomes` lists the number of each write, followed by its
 * error code if it failed, in completion order.
 */
async function startWriter(engine: Engine, steps: readonly WriterStep[]) {
  const sent = new Int32Array(new SharedArrayBuffer(4));
  const workerData: WriterData = { engine: engine.name, handle: engine.share!(), steps, sent };
  const worker = new Worker(WRITER, { workerData, trackUnmanagedFds: false });
  await once(worker, "message");
  const outcomes = once(worker, "message").then(([lines]) => lines as string[]);
  worker.postMessage("go");
  return { outcomes, blockUntilSent: () => Atomics.wait(sent, 0, 0) };
}

async function getText(engine: Engine, key: string): Promise<string | undefined> {
  const value = await engine.get(Buffer.from(key));
  return value && Buffer.from(value).toString();
}

describe.each(["lsm", "hashlog", "memory"])("%s", (name) => {
  test("a commit includes posted writes, without waiting for an event-loop tick", async () => {
    await withEngine(name, {}, async (engine) => {
      const writer = await startWriter(engine, [{ put: "there", value: "1" }, "tick"]);
      writer.blockUntilSent();
      const { writes } = engine.stats();
      await engine.put(Buffer.from("here"), Buffer.from("1"));
      expect(await getText(engine, "there")).toBe("1");
      expect(engine.stats().writes).toBe(writes! + 1);
      expect(await writer.outcomes).toEqual(["0"]);
    });
  });

  test("writes by mailbox and by message are applied and acknowledged in order", async () => {
    await withEngine(name, {}, async (engine) => {
      const writer = await startWriter(engine, [
        ...[{ put: "a", value: "first" }, "tick" as const],
        ...[{ put: "a", value: "second" }, { put: "b", value: "second" }, "tick" as const],
        { put: "b", value: "batch", isBatch: true },
        ...[{ put: "c", value: LARGE }, "tick" as const],
      ]);
      writer.blockUntilSent();
      expect(await writer.outcomes).toEqual(["0", "1", "2", "3", "4"]);
      const values = await Promise.all(["a", "b", "c"].map((key) => getText(engine, key)));
      expect(values).toEqual(["second", "batch", LARGE]);
    });
  });

  test("at `sync` each write has its own sync", async () => {
    await withEngine(name, { durability: "sync" }, async (engine) => {
      const { syncs } = engine.stats();
      const steps = ["a", "b", "c"].map((put) => ({ put, value: "1" }));
      await (await startWriter(engine, steps)).outcomes;
      expect(engine.stats().syncs).toBe(syncs! + 3);
    });
  });
});

test("a message that arrives before the mailbox notification does not overtake it", async () => {
  // Deliver only the first notification, which is for the empty write that a thread sends to
  // attach.
  const watch = vi.spyOn(Mailbox.prototype, "watch");
  watch.mockImplementation(async function (this: Mailbox, onNotify) {
    await Atomics.waitAsync(new Int32Array(this.memory), 0, 0).value;
    onNotify();
  });
  onTestFinished(() => watch.mockRestore());
  await withEngine("hashlog", {}, async (engine) => {
    const { outcomes } = await startWriter(engine, [
      ...[{ put: "a", value: "first" }, "tick" as const],
      { put: "a", value: "batch", isBatch: true },
    ]);
    expect(await outcomes).toEqual(["0", "1"]);
    expect(await getText(engine, "a")).toBe("batch");
  });
});

test("a write receives its synchronous or asynchronous error, and later writes work", async () => {
  await withEngine("hashlog", {}, async (engine) => {
    vi.spyOn(engine, "put")
      .mockImplementationOnce(() => {
        throw new EngineError("ENGINE_READ_ONLY", "injected fault");
      })
      .mockRejectedValueOnce(new EngineError("ENGINE_IO", "injected fault"));
    const steps = ["1", "2", LARGE, "4"].flatMap((value) => [
      { put: "a", value },
      "awaitWrites" as const,
    ]);
    const { outcomes } = await startWriter(engine, steps);
    expect(await outcomes).toEqual(["0 ENGINE_READ_ONLY", "1 ENGINE_IO", "2", "3"]);
    expect(await getText(engine, "a")).toBe("4");
  });
});

test("a rejection and a throw in the same tick leave no unhandled rejection", async () => {
  await withEngine("hashlog", {}, async (engine) => {
    const error = new EngineError("ENGINE_NO_SPACE", "injected fault");
    const { put } = engine;
    // Do not use a vitest mock here, because it would handle the rejection itself.
    engine.put = () => {
      engine.put = () => {
        engine.put = put;
        throw error;
      };
      return Promise.reject(error);
    };
    const steps = ["a", "b"].map((key) => ({ put: key, value: "1" }));
    const { outcomes } = await startWriter(engine, steps);
    expect(await outcomes).toEqual(["0 ENGINE_NO_SPACE", "1 ENGINE_NO_SPACE"]);
  });
});

test("many writes in one tick do not make lsm allocate an oversized memtable", async () => {
  const memtableBytes = 2 ** 18;
  await withEngine("lsm", { settings: { memtableBytes } }, async (engine) => {
    const steps = Array.from({ length: 300 }, (_, i) => ({ put: `${i}`, value: "v".repeat(1000) }));
    const allocate = vi.spyOn(LogImage, "allocate");
    await (await startWriter(engine, steps)).outcomes;
    expect(allocate.mock.calls).toEqual([[memtableBytes]]);
    allocate.mockRestore();
  });
});

test("a late notification for the previous batch does not end the wait for the next", async () => {
  const sender = new Mailbox();
  const owner = new Mailbox(sender.memory);
  const batch = new WriteBatch().put(Buffer.from("key"), Buffer.from("value")).pack();
  sender.post(batch);
  owner.take();
  owner.acknowledge();
  sender.post(batch);
  const acknowledged = sender.waitForAcknowledgement().then(() => sender.isAcknowledged);
  // The owner has not taken the second batch yet, so this repeats the first acknowledgement.
  owner.acknowledge();
  await yieldToEventLoop();
  await yieldToEventLoop();
  expect([...owner.take()!.bytes]).toEqual([...batch.bytes]);
  owner.acknowledge();
  expect(await acknowledged).toBe(true);
});
