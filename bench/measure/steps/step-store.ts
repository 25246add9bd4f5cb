// The store that the steps of one client see. It checks their arguments, counts their calls, and
// tracks the calls in flight, so that a step can hide neither their time nor their errors.

import type { MaybePromise } from "../../../engines/engine.ts";
import type { StoreCalls } from "../../../reports/model/result.ts";
import { describeValue } from "../../../workloads/steps/definition.ts";
import type { BatchWrite, Bytes, Entry, Store } from "../../../workloads/steps/public.ts";
import type { KeyWrite, StepBackend } from "./backend.ts";

type Value = Uint8Array | undefined;

interface StepStoreOptions {
  readonly backend: StepBackend;
  /** Shared by all clients. */
  readonly calls: StoreCalls;
  /** Throws unless the workload has declared that it scans. */
  readonly checkScan: () => void;
  /** Called with each error of the backend. */
  readonly onError: (error: unknown) => void;
}

const NEVER_SETTLED: Promise<never> = new Promise(() => {});

export class StepStore {
  /** The methods are closures, so that a step can destructure them or pass them to `map`. */
  readonly api: Store;
  readonly #options: StepStoreOptions;
  #inFlightCount = 0;
  #onIdle: (() => void) | undefined;
  #isClosed = false;

  constructor(options: StepStoreOptions) {
    this.#options = options;
    const { backend, calls, checkScan } = options;
    const get = (key: Uint8Array) => backend.get(key);
    const getMany = (keys: Uint8Array[]) => backend.getMany(keys);
    const put = (key: Uint8Array, value: Uint8Array) => backend.put(key, value);
    const remove = (key: Uint8Array) => backend.delete(key);
    const batch = (writes: KeyWrite[]) => backend.batch(writes);
    const scan = (from: Uint8Array, limit: number) => backend.scan(from, limit);
    const countValue = (value: Value): void => {
      calls.keysRead++;
      if (value !== undefined) calls.keysFound++;
    };
    const countValues = (values: Value[]) => values.forEach(countValue);
    const countEntries = (entries: Entry[]) => void (calls.keysScanned += entries.length);
    const countWrite = () => {};
    this.api = Object.freeze<Store>({
      get: (key) => {
        calls.get++;
        return this.#call(get, countValue, toBytes("a key", key), undefined);
      },
      getMany: (keys) => {
        calls.getMany++;
        const encoded = checkArray("getMany", keys).map((key) => toBytes("a key", key));
        return this.#call(getMany, countValues, encoded, undefined);
      },
      put: (key, value) => {
        calls.put++;
        return this.#call(put, countWrite, toBytes("a key", key), toBytes("a value", value));
      },
      delete: (key) => {
        calls.delete++;
        return this.#call(remove, countWrite, toBytes("a key", key), undefined);
      },
      batch: (writes) => {
        calls.batch++;
        return this.#call(batch, countWrite, checkArray("batch", writes).map(toWrite), undefined);
      },
      scan: (from, limit) => {
        checkScan();
        calls.scan++;
        return this.#call(scan, countEntries, toBytes("a key", from), checkLimit(limit));
      },
    });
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

  /** Suspends an abandoned step at its next call, so that it cannot use a closed store. */
  close(): void {
    this.#isClosed = true;
  }

  #call<First, Second, Result>(
    send: (first: First, second: Second) => MaybePromise<Result>,
    count: (result: Result) => void,
    first: First,
    second: Second,
  ): Promise<Result> {
    if (this.#isClosed) return NEVER_SETTLED;
    let result: MaybePromise<Result>;
    try {
      result = send(first, second);
    } catch (error) {
      result = Promise.reject(error);
    }
    if (result instanceof Promise) return this.#track(result, count);
    count(result);
    return Promise.resolve(result);
  }

  #track<Result>(promise: Promise<Result>, count: (result: Result) => void): Promise<Result> {
    this.#inFlightCount++;
    promise.then((result) => {
      count(result);
      this.#endCall();
    }, this.#onCallFailed);
    return promise;
  }

  readonly #onCallFailed = (error: unknown): void => {
    this.#options.onError(error);
    this.#endCall();
  };

  #endCall(): void {
    if (--this.#inFlightCount > 0) return;
    this.#onIdle?.();
    this.#onIdle = undefined;
  }
}

function toBytes(subject: string, given: Bytes): Uint8Array {
  if (typeof given === "string") return Buffer.from(given);
  if (given instanceof Uint8Array) return given;
  throw new TypeError(`${subject} must be a string or a Uint8Array, got ${describeValue(given)}`);
}

function toWrite(write: BatchWrite): KeyWrite {
  if (write?.type !== "put" && write?.type !== "delete") {
    const type = describeValue((write as { readonly type?: unknown } | undefined)?.type);
    throw new TypeError(`the type of a write in a batch must be "put" or "delete", got ${type}`);
  }
  const value = write.type === "put" ? toBytes("a value", write.value) : undefined;
  return { key: toBytes("a key", write.key), value };
}

function checkArray<T>(method: string, given: readonly T[]): readonly T[] {
  if (Array.isArray(given)) return given;
  throw new TypeError(`${method} takes an array, got ${describeValue(given)}`);
}

function checkLimit(limit: number): number {
  if (Number.isSafeInteger(limit) && limit >= 1) return limit;
  const expected = "an integer of at least 1";
  throw new RangeError(`the limit of a scan must be ${expected}, got ${describeValue(limit)}`);
}
