// The worker thread for the cases in threads.ts. It attaches to an open engine, and executes the
// requests that the main thread sends.

import assert from "node:assert";
import { parentPort, workerData } from "node:worker_threads";
import { WriteBatch } from "../batch.ts";
import type { Engine, EngineHandle, Snapshot } from "../engine.ts";
import { loadEngine } from "../registry.ts";
import { turn } from "../storage/machine.ts";
import { encodeText } from "./bytes.ts";
import { describeError, engineErrorCode } from "./expect.ts";
import { answerToOwnName } from "./own-name.ts";

export interface ThreadData {
  readonly specifier: string;
  readonly handle: EngineHandle;
  /** The main thread sets element 0 to 1 to stop a `watch` or `write` loop. */
  readonly stop: Int32Array<SharedArrayBuffer>;
}

export type ThreadOrder =
  | { readonly kind: "get"; readonly key: string }
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  | { readonly kind: "batch"; readonly keys: readonly string[]; readonly value: string }
  /**
   * Reads the two keys alternately until stopped. The value of the second key must never be older
   * than that of the first.
   */
  | { readonly kind: "watch"; readonly keys: readonly [string, string] }
  /** Writes increasing numbers to the key until stopped. */
  | { readonly kind: "write"; readonly key: string }
  /** `snapshot` opens a snapshot, and `past` reads a key from that snapshot. */
  | { readonly kind: "snapshot" }
  | { readonly kind: "past"; readonly key: string }
  | { readonly kind: "close" };

/** The result of a request as a string, or the code of its error. */
export type ThreadAnswer = { readonly text: string | undefined } | { readonly code: string };

const port = parentPort;
assert(port !== null, "this file must run as a worker thread");
const { specifier, handle, stop } = workerData as ThreadData;

answerToOwnName();
const engine = await (await loadEngine(specifier)).attach!(handle);
port.on("message", async (order: ThreadOrder) => {
  let answer: ThreadAnswer;
  try {
    answer = { text: await follow(engine, order) };
  } catch (error) {
    answer = { code: engineErrorCode(error) ?? describeError(error) };
  }
  port.postMessage(answer);
  if (order.kind === "close") port.close();
});
port.postMessage({ text: "open" } satisfies ThreadAnswer);

async function follow(attached: Engine, order: ThreadOrder): Promise<string | undefined> {
  switch (order.kind) {
    case "get":
      return read(attached, order.key);
    case "put":
      await attached.put(encodeText(order.key), encodeText(order.value));
      return undefined;
    case "batch": {
      const batch = new WriteBatch();
      for (const key of order.keys) batch.put(encodeText(key), encodeText(order.value));
      await attached.batch(batch);
      return undefined;
    }
    case "watch":
      return watch(attached, order.keys);
    case "write": {
      let written = 0;
      while (Atomics.load(stop, 0) === 0) {
        await attached.put(encodeText(order.key), encodeText(String(++written)));
        if (written === 1) port!.postMessage({ text: "writing" } satisfies ThreadAnswer);
        // Yield regularly: closing the engine in the main thread waits for the current event-loop
        // tick of this thread to end.
        if (written % 16 === 0) await turn();
      }
      return String(written);
    }
    case "snapshot":
      past = attached.snapshot();
      return read(attached, "key", past);
    case "past":
      return read(attached, order.key, past);
    case "close":
      await attached.close();
      return undefined;
  }
}

let past: Snapshot | undefined;

async function read(
  attached: Engine,
  key: string,
  snapshot?: Snapshot,
): Promise<string | undefined> {
  const value = await attached.get(encodeText(key), snapshot);
  return value === undefined ? undefined : Buffer.from(value).toString();
}

/**
 * Reads until stopped. Returns a description of the first violation, or else "ok N, then V" with
 * the number of changes seen and the last value.
 */
async function watch(
  attached: Engine,
  [first, second]: readonly [string, string],
): Promise<string> {
  let last = 0;
  let changes = 0;
  for (let reads = 0; Atomics.load(stop, 0) === 0; reads++) {
    const a = Number(await read(attached, first));
    const b = Number(await read(attached, second));
    if (b < a) return `read ${first} = ${a}, and then the older value ${second} = ${b}`;
    const both = await attached.getMany([encodeText(first), encodeText(second)]);
    const [one, other] = both.map((value) => Buffer.from(value!).toString());
    if (one !== other)
      return (
        `getMany returned different values, ${one} and ${other}, ` +
        "for two keys written in one batch"
      );
    if (a < last) return `${first} went backwards from ${last} to ${a}`;
    if (a > last) changes++;
    last = a;
    if (reads === 0) port!.postMessage({ text: "watching" } satisfies ThreadAnswer);
    // A read is only guaranteed to see writes acknowledged before the current event-loop tick (rule
    // R9 in engines/engine.ts), so yield regularly.
    if (reads % 16 === 0) await turn();
  }
  return `ok ${changes}, then ${await read(attached, second)}`;
}
