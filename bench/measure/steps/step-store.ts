// The store that the steps of one client see. It checks their arguments, counts their calls, and
// tracks the calls in flight, so that a step can hide neither their time nor their errors.

import type { MaybePromise } from "../../../engines/engine.ts";
import type { StoreCalls } from "../../../reports/model/result.ts";
import { describeValue } from "../../../workloads/steps/definition.ts";
import type { BatchWrite, Bytes, Entry, Store } from "../../../workloads/steps/public.ts";
import type { KeyWrite, StepBackend } from "./backend.ts";
import { refusePutOptions, toBytes, toScanRequest } from "./step-arguments.ts";

type Value = Uint8Array | undefined;

interface StepStoreOptions {
  readonly backend: StepBackend;
  /** Shared by all clients. */
  readonly calls: StoreCalls;
  /** Counts the values that all clients read and write. Default: a counter of its own. */
  readonly values?: { count: number; bytes: number };
  /** Throws unless the workload has declared that it scans. */
  readonly checkScan: () => void;
  /** Called with each error of the backend. */
  readonly onError: (error: unknown) => void;
  /** Called when a step that has succeeded calls the store afterwards. */
  readonly onLateCall: () => void;
}

/** The permission of one step to call the store. */
interface Lease {
  state: "open" | "succeeded" | "failed";
}

/** One method of the backend. `finish` counts its result, and converts it for the step. */
interface Method<First, Second, Result> {
  readonly send: (first: First, second: Second) => MaybePromise<Result>;
  readonly finish: (result: Result) => Result;
}

const NEVER_SETTLED: Promise<never> = new Promise(() => {});
const NO_VALUE = Buffer.alloc(0);

export class StepStore {
  readonly #options: StepStoreOptions;
  readonly #methods: ReturnType<typeof createMethods>;
  #lease: Lease = { state: "failed" };
  #inFlightCount = 0;
  #onIdle: (() => void) | undefined;

  constructor(options: StepStoreOptions) {
    this.#options = options;
    this.#methods = createMethods(options);
  }

  /**
   * Returns the store for the next step. Each step has its own, so that a late call is not charged
   * to a later step. The methods are closures, so that a step can destructure them.
   */
  beginStep(): Store {
    const { backend, checkScan } = this.#options;
    const methods = this.#methods;
    const lease: Lease = { state: "open" };
    this.#lease = lease;
    backend.reset?.();
    return {
      get: (key) => this.#call(lease, methods.get, borrowKey(key)),
      getMany: (keys) => this.#call(lease, methods.getMany, checkArray("getMany", keys).map(toKey)),
      put: (key, value, options?: unknown) => {
        if (options !== undefined) refusePutOptions(options);
        return this.#call(lease, methods.put, borrowKey(key), toBytes("a value", value));
      },
      delete: (key) => this.#call(lease, methods.delete, borrowKey(key)),
      batch: (writes) => this.#call(lease, methods.batch, checkArray("batch", writes).map(toWrite)),
      scan: (from, limit, options) => {
        checkScan();
        const request = toScanRequest(from, limit, options);
        const method = request.keysOnly ? methods.scanKeys : methods.scan;
        return this.#call(lease, method, request);
      },
    };
  }

  /** Ends the step. If it failed or was abandoned, its later calls never settle. */
  endStep(state: "succeeded" | "failed"): void {
    this.#lease.state = state;
  }

  get isIdle(): boolean {
    return this.#inFlightCount === 0;
  }

  /** Resolves when the calls in flight have completed. Requires that there are some. */
  waitUntilIdle(): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle = resolve;
    });
  }

  #call<First, Second, Result>(
    { state }: Lease,
    { send, finish }: Method<First, Second, Result>,
    first: First,
    second?: Second,
  ): Promise<Result> {
    if (state === "succeeded") this.#options.onLateCall();
    if (state !== "open") return NEVER_SETTLED;
    let result: MaybePromise<Result>;
    try {
      result = send(first, second as Second);
    } catch (error) {
      result = Promise.reject(error);
    }
    if (!(result instanceof Promise)) return Promise.resolve(finish(result));
    this.#inFlightCount++;
    const finished = result.then(finish);
    finished.then(this.#endCall, this.#failCall);
    return finished;
  }

  readonly #failCall = (error: unknown): void => {
    this.#options.onError(error);
    this.#endCall();
  };

  readonly #endCall = (): void => {
    if (--this.#inFlightCount > 0) return;
    this.#onIdle?.();
    this.#onIdle = undefined;
  };
}

function createMethods({ backend, calls, values = { count: 0, bytes: 0 } }: StepStoreOptions) {
  const countValue = (value: Uint8Array): Uint8Array => {
    values.count++;
    values.bytes += value.length;
    return value;
  };
  const put = (key: Uint8Array, value: Uint8Array) => backend.put(key, countValue(value));
  const batch = (writes: readonly KeyWrite[]) => {
    for (const { value } of writes) if (value !== undefined) countValue(value);
    return backend.batch(writes);
  };
  const define = <First, Second, Result>(
    name: keyof Store,
    send: (first: First, second: Second) => MaybePromise<Result>,
    finish: (result: Result) => Result,
  ): Method<First, Second, Result> => ({
    send: (first, second) => {
      calls[name]++;
      return send.call(backend, first, second);
    },
    finish,
  });
  const finishRead = (value: Value): Value => {
    calls.keysRead++;
    if (value === undefined) return undefined;
    calls.keysFound++;
    return toBuffer(countValue(value));
  };
  const finishScan = (entries: Entry[]): Entry[] => {
    calls.keysScanned += entries.length;
    return entries.map(({ key, value }) => ({
      key: toBuffer(key),
      value: toBuffer(countValue(value)),
    }));
  };
  const finishScanOfKeys = (entries: Entry[]): Entry[] => {
    calls.keysScanned += entries.length;
    return entries.map(({ key }) => ({ key: toBuffer(key), value: NO_VALUE }));
  };
  const finishWrite = (): void => {};
  return {
    get: define("get", backend.get, finishRead),
    getMany: define("getMany", backend.getMany, (found) => found.map(finishRead)),
    put: define("put", put, finishWrite),
    delete: define("delete", backend.delete, finishWrite),
    batch: define("batch", batch, finishWrite),
    scan: define("scan", backend.scan, finishScan),
    scanKeys: define("scan", backend.scan, finishScanOfKeys),
  };
}

/** V8 keeps arrays up to this length on its heap, and must move them to provide their `buffer`. */
const ON_HEAP_BYTES_MAX = 64;

/**
 * Some stores return a Buffer and others a plain Uint8Array. Their `toString` and `slice` differ,
 * so the same step would do different work.
 */
function toBuffer(bytes: Uint8Array): Buffer {
  if (Buffer.isBuffer(bytes)) return bytes;
  if (bytes.length <= ON_HEAP_BYTES_MAX) return Buffer.from(bytes);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

function toKey(given: Bytes): Uint8Array {
  return toBytes("a key", given);
}

const KEY_SCRATCH = new Uint8Array(new ArrayBuffer(128));
/** The prefixes of the scratch buffer, by length. */
const KEY_VIEWS = Array.from(KEY_SCRATCH, (_, length) => KEY_SCRATCH.subarray(0, length));

/**
 * Like `toKey`, but the result is valid only until the next call. Allocating a buffer for each key
 * would be a tenth to a quarter of the cost of a step.
 */
function borrowKey(given: Bytes): Uint8Array {
  if (typeof given !== "string" || given.length >= KEY_VIEWS.length) return toKey(given);
  for (let i = 0; i < given.length; i++) {
    const code = given.charCodeAt(i);
    if (code > 0x7f) return toKey(given);
    KEY_SCRATCH[i] = code;
  }
  return KEY_VIEWS[given.length]!;
}

function toWrite(write: BatchWrite): KeyWrite {
  if (write?.type !== "put" && write?.type !== "delete") {
    const type = describeValue((write as { readonly type?: unknown } | undefined)?.type);
    throw new TypeError(`the type of a write in a batch must be "put" or "delete", got ${type}`);
  }
  const value = write.type === "put" ? toBytes("a value", write.value) : undefined;
  return { key: toKey(write.key), value };
}

function checkArray<T>(method: string, given: readonly T[]): readonly T[] {
  if (Array.isArray(given)) return given;
  throw new TypeError(`${method} takes an array, got ${describeValue(given)}`);
}
