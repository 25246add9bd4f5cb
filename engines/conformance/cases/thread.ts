// The worker thread for the cases in threads.ts. It attaches to an open engine, and executes the
// requests that the main thread sends.

import assert from "node:assert";
import { parentPort, workerData } from "node:worker_threads";
import { WriteBatch } from "../../batch.ts";
import type { Engine, EngineHandle, Snapshot } from "../../engine.ts";
import { loadEngine } from "../../registry.ts";
import { yieldToEventLoop } from "../../storage/machine.ts";
import { encodeText } from "../bytes.ts";
import { describeError, getEngineErrorCode } from "../expect.ts";
import { registerSelfImports } from "../self-imports.ts";

export interface ThreadData {
  readonly specifier: string;
  readonly handle: EngineHandle;
  /** The main thread sets element 0 to 1 to stop a `watch` or `write` loop. */
  readonly stop: Int32Array<SharedArrayBuffer>;
}

export type EngineThreadRequest =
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
  /** `snapshot` opens a snapshot, and `getFromSnapshot` reads a key from that snapshot. */
  | { readonly kind: "snapshot" }
  | { readonly kind: "getFromSnapshot"; readonly key: string }
  | { readonly kind: "close" };

/** The result of a request as a string, or the code of its error. */
export type EngineThreadResponse =
  { readonly text: string | undefined } | { readonly code: string };

const port = parentPort;
assert(port !== null, "this file must run as a worker thread");
const { specifier, handle, stop } = workerData as ThreadData;

registerSelfImports();
const engine = await (await loadEngine(specifier)).attach!(handle);
port.on("message", async (request: EngineThreadRequest) => {
  let response: EngineThreadResponse;
  try {
    response = { text: await execute(engine, request) };
  } catch (error) {
    response = { code: getEngineErrorCode(error) ?? describeError(error) };
  }
  port.postMessage(response);
  if (request.kind === "close") port.close();
});
port.postMessage({ text: "open" } satisfies EngineThreadResponse);

async function execute(
  attached: Engine,
  request: EngineThreadRequest,
): Promise<string | undefined> {
  switch (request.kind) {
    case "get":
      return read(attached, request.key);
    case "put":
      await attached.put(encodeText(request.key), encodeText(request.value));
      return undefined;
    case "batch": {
      const batch = new WriteBatch();
      for (const key of request.keys) batch.put(encodeText(key), encodeText(request.value));
      await attached.batch(batch);
      return undefined;
    }
    case "watch":
      return watch(attached, request.keys);
    case "write": {
      let written = 0;
      while (Atomics.load(stop, 0) === 0) {
        await attached.put(encodeText(request.key), encodeText(String(++written)));
        if (written === 1) port!.postMessage({ text: "writing" } satisfies EngineThreadResponse);
        // Yield regularly: closing the engine in the main thread waits for the current event-loop
        // tick of this thread to end.
        if (written % 16 === 0) await yieldToEventLoop();
      }
      return String(written);
    }
    case "snapshot":
      openSnapshot = attached.snapshot();
      return read(attached, "key", openSnapshot);
    case "getFromSnapshot":
      return read(attached, request.key, openSnapshot);
    case "close":
      await attached.close();
      return undefined;
  }
}

let openSnapshot: Snapshot | undefined;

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
    const [firstValue, secondValue] = both.map((value) => Buffer.from(value!).toString());
    if (firstValue !== secondValue)
      return (
        `getMany returned different values, ${firstValue} and ${secondValue}, ` +
        "for two keys written in one batch"
      );
    if (a < last) return `the value of key ${first} went backwards from ${last} to ${a}`;
    if (a > last) changes++;
    last = a;
    if (reads === 0) port!.postMessage({ text: "watching" } satisfies EngineThreadResponse);
    // A read is only guaranteed to see writes acknowledged before the current event-loop tick (rule
    // R9 in engines/engine.ts), so yield regularly.
    if (reads % 16 === 0) await yieldToEventLoop();
  }
  return `ok ${changes}, then ${await read(attached, second)}`;
}
