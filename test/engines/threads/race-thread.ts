// The worker thread of races.test.ts. It runs the real writers and readers under the model checker
// in memory-model.ts. The writer is the owner: the thread that opened the engine. A mailbox is a
// shared-memory slot through which another thread submits writes to it.

import "./memory-model.ts";
import assert from "node:assert";
import { EventEmitter } from "node:events";
import fs from "node:fs";
import { parentPort } from "node:worker_threads";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Engine, EngineHandle } from "../../../engines/engine.ts";
import { SharedBlocks } from "../../../engines/lsm/cache/shared-blocks.ts";
import { loadEngine, openEngine } from "../../../engines/registry.ts";
import { KeyIndex } from "../../../engines/storage/index/key-index.ts";
import { OwnerLink } from "../../../engines/threads/attached-engine.ts";
import { Mailbox } from "../../../engines/threads/mailbox.ts";
import {
  choose,
  explore,
  record,
  replay,
  restoreArchitecture,
  synchronize,
  timestamp,
} from "./memory-model.ts";

/** Keys and their new values, in Latin-1. A null value is a delete. */
export type Writes = Readonly<Record<string, string | null>>;

export interface Step {
  readonly writes: Writes;
  /** How the writes are submitted. By default they are made one at a time. */
  readonly by?: "batch" | "failed batch" | "mailbox";
}

export interface Scenario {
  readonly before: Writes;
  readonly steps: readonly Step[];
  /** The keys of each read: a `get` for one key, and a `getMany` for several. */
  readonly reads: readonly (readonly string[])[];
}

/** One run of the reader. */
export interface Outcome {
  /** The number of steps that were acknowledged before the reader began. */
  readonly acknowledged: number;
  /**
   * The values returned by each read. The list ends early if the reader had to fall back to a
   * request to the owner.
   */
  readonly values: readonly (readonly (string | null)[])[];
  readonly error?: string;
}

export type RaceRequest =
  | { readonly protocol: keyof typeof PROTOCOLS }
  | { readonly engine: string; readonly dir: string; readonly scenario: Scenario };

const toBytes = (text: string) => Buffer.from(text, "latin1");
const toText = (bytes: Uint8Array) =>
  String.fromCharCode(...Array.from({ length: bytes.length }, (_, i) => bytes[i]!));

function toBatch(writes: Writes): WriteBatch {
  const batch = new WriteBatch();
  for (const [key, value] of Object.entries(writes)) {
    if (value === null) batch.delete(toBytes(key));
    else batch.put(toBytes(key), toBytes(value));
  }
  return batch;
}

/** The owner's end of a message channel, which records each update with its timestamp. */
class RecordingPort extends EventEmitter {
  readonly messages: { time: number; update: unknown }[] = [];

  postMessage({ update }: { update?: unknown }): void {
    if (update !== undefined) this.messages.push({ time: timestamp(), update });
  }

  unref(): void {}

  /** Returns the reader's end, for one run. */
  connect(): OwnerLink {
    const waiting = [...this.messages];
    let onUpdate = (_update: unknown): void => {};
    const deliver = (time: number): void => {
      while (waiting.length > 0 && waiting[0]!.time <= time) onUpdate(waiting.shift()!.update);
    };
    const link: Partial<OwnerLink> = {
      subscribe(listener) {
        onUpdate = listener;
        deliver(0);
      },
      receive() {
        deliver(synchronize(0));
        deliver(synchronize(choose([0, ...waiting.map(({ time }) => time)])));
      },
      getMany: async () => [],
      settle: async () => {},
      close() {},
    };
    return link as OwnerLink;
  }
}

/** Returns the time at which the step was acknowledged. */
async function write(engine: Engine, mailbox: Mailbox, { writes, by }: Step): Promise<number> {
  const batch = toBatch(writes);
  if (by === "mailbox") return post(mailbox, batch);
  if (by === "batch") await engine.batch(batch);
  else if (by === "failed batch") await writeToFullDisk(engine, batch);
  else {
    for (const [key, value] of Object.entries(writes)) {
      await (value === null
        ? engine.delete(toBytes(key))
        : engine.put(toBytes(key), toBytes(value)));
    }
  }
  return timestamp();
}

async function post(mailbox: Mailbox, batch: WriteBatch): Promise<number> {
  const { acknowledge } = Mailbox.prototype;
  let time = 0;
  Mailbox.prototype.acknowledge = function () {
    acknowledge.call(this);
    time ||= timestamp();
  };
  mailbox.post(batch.pack());
  await mailbox.waitForAcknowledgement();
  Mailbox.prototype.acknowledge = acknowledge;
  return time;
}

async function writeToFullDisk(engine: Engine, batch: WriteBatch): Promise<void> {
  const { writeSync } = fs;
  fs.writeSync = () => {
    throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
  };
  await assert.rejects(async () => engine.batch(batch), { code: "ENGINE_NO_SPACE" });
  fs.writeSync = writeSync;
}

function read(reader: Engine, { reads }: Scenario): Omit<Outcome, "acknowledged"> {
  const values: (string | null)[][] = [];
  try {
    for (const keys of reads) {
      const found = replay(() =>
        keys.length === 1 ? reader.get(toBytes(keys[0]!)) : reader.getMany(keys.map(toBytes)),
      );
      if (found instanceof Promise) break;
      values.push(
        (Array.isArray(found) ? found : [found]).map((value) => (value ? toText(value) : null)),
      );
    }
    return { values };
  } catch (error) {
    return { values, error: String(error) };
  }
}

async function exploreEngine(name: string, dir: string, scenario: Scenario): Promise<string[]> {
  const module = await loadEngine(name);
  // At durability `sync` no write goes through a memory mapping, so `writeToFullDisk` can make the
  // write fail.
  const engine = await openEngine(name, {
    dir,
    durability: "sync",
    cacheBytes: 256 * 1024,
    background: "inline",
  });
  const handle: EngineHandle = { ...engine.share!(), thread: -1 };
  const port = new RecordingPort();
  const mailbox = new Mailbox();
  try {
    await write(engine, mailbox, { writes: scenario.before });
    const request = { ringbenchEngine: handle.number, port, mailbox: mailbox.memory };
    (process as EventEmitter).emit("workerMessage", request);
    const times = [0];
    await record(async () => {
      for (const step of scenario.steps) times.push(await write(engine, mailbox, step));
    });
    OwnerLink.connect = async () => port.connect();
    return await explore(async () => {
      const reader = await module.attach!(handle);
      const acknowledged = choose([...times.keys()]);
      synchronize(times[acknowledged]!);
      const outcome: Outcome = { acknowledged, ...read(reader, scenario) };
      await reader.close();
      return JSON.stringify(outcome);
    });
  } finally {
    port.emit("close");
    await engine.close();
  }
}

function createSharedIndex(): KeyIndex {
  const index = new KeyIndex();
  index.insert(toBytes("first"));
  index.share(() => {});
  return index;
}

/** Checks of individual data structures, whose races could be masked by checks in higher layers. */
const PROTOCOLS = {
  async "index entry"() {
    const index = createSharedIndex();
    const { entries } = index;
    const id = index.find(toBytes("first"));
    entries.set(id, 1, 100, 5);
    await record(() => {
      entries.set(id, 1, 200, 7);
      entries.set(id, 2, 100, 9);
      entries.set(id, 1, 300, 5);
    });
    const into = new Uint32Array(3);
    return explore(() => replay(() => (entries.readShared(id, into) ? into.join() : "retry")));
  },

  async "index slot"() {
    const index = createSharedIndex();
    await record(() => index.insert(toBytes("key")));
    return explore(() =>
      replay(() => {
        const id = index.findShared(toBytes("key"));
        return id === 0 ? "absent" : toText(index.entries.keyView(id));
      }),
    );
  },

  async "block cache"() {
    // The cache has one set of eight frames, so the later blocks replace all earlier ones.
    const blocks = SharedBlocks.ofSize(300, 4)!;
    const add = (block: number) => blocks.add(1, block, toBytes(`b${block}`));
    for (let block = 0; block < 8; block++) add(block);
    await record(() => {
      for (let block = 8; block < 16; block++) add(block);
    });
    return explore(() =>
      replay(() => {
        const block = choose([0, 10]);
        return `${block}: ${toText(blocks.find(1, block) ?? toBytes("absent"))}`;
      }),
    );
  },

  async mailbox() {
    const sender = new Mailbox();
    await record(() => sender.post(toBatch({ k: "v" }).pack()));
    return explore(() =>
      replay(() => {
        const posted = new Mailbox(sender.memory).take();
        if (posted === undefined) return "empty";
        let text = "";
        new WriteBatch().load(posted).forEach((key, value) => {
          text += `${toText(key)}=${toText(value!)}`;
        });
        return text;
      }),
    );
  },
};

restoreArchitecture();
parentPort!.on("message", async (request: RaceRequest) => {
  const results =
    "protocol" in request
      ? PROTOCOLS[request.protocol]()
      : exploreEngine(request.engine, request.dir, request.scenario);
  parentPort!.postMessage(await results.catch((error: unknown) => error));
});
