// Observes the writes to a store outside a measurement: their keys, and while system calls are
// traced, their kinds and the part of the trace that belongs to each.

import { WriteBatch } from "../../../engines/batch.ts";
import type { Batch, Engine, MaybePromise } from "../../../engines/engine.ts";
import type { MeasuredStore } from "../store.ts";
import type { StoreClient } from "../store-client.ts";
import type { CallThread, ThreadCall } from "./thread-turns.ts";

/** An acknowledged write that has changed the store. */
export interface TracedWrite {
  readonly kind: "inserts" | "updates" | "deletes" | "batches";
  /** The positions in the trace at the call, and at the acknowledgement. */
  readonly begin: number;
  readonly end: number;
}

type Value = Uint8Array | undefined;

interface Change {
  readonly key: Uint8Array;
  readonly value: Value;
}

interface WriteCalls<T> {
  readonly write: () => MaybePromise<T>;
  /** These two apply to the key of the write, or to the last key of a batch. */
  readonly read: () => MaybePromise<Value>;
  readonly put?: (value: Uint8Array) => MaybePromise<void>;
  readonly isBatch?: boolean;
}

/** One step of a workload file may make any number of writes. */
const TRACED_WRITES_MAX = 512;

export class WriteLog {
  /** Whether no other client can read a value that the workload has not written. */
  hasOneClient = false;
  /** Present while system calls are traced. */
  getPosition: (() => number) | undefined;
  /** The number of writes of each key that have begun, and of those that are not acknowledged. */
  readonly #keys = new Map<string, { begun: number; pending: number }>();
  #traced: TracedWrite[] = [];

  /** Returns the keys whose writes were all acknowledged, the newest first. */
  listKeys(): Uint8Array[] {
    const settled = [...this.#keys].filter(([, { pending }]) => pending === 0);
    return settled.map(([text]) => Buffer.from(text, "latin1")).reverse();
  }

  takeTracedWrites(): TracedWrite[] {
    return this.#traced.splice(0);
  }

  /**
   * Calls `write`. A store need not sync a write that changes nothing, so a traced one is preceded
   * by `read`, and does not count if another write of its key overlaps with it.
   */
  observe<T>({ key, value }: Change, calls: WriteCalls<T>): MaybePromise<T> {
    const text = Buffer.from(key).toString("latin1");
    const counts = this.#keys.get(text) ?? { begun: 0, pending: 0 };
    this.#keys.set(text, counts);
    const number = ++counts.begun;
    const isFirst = counts.pending++ === 0;
    const getPosition = this.#traced.length < TRACED_WRITES_MAX ? this.getPosition : undefined;
    return chain(getPosition && this.#prepare(value, calls), (kind) => {
      const begin = getPosition?.() ?? 0;
      return chain(calls.write(), (result) => {
        counts.pending--;
        if (kind !== undefined && isFirst && counts.begun === number)
          this.#traced.push({ kind: calls.isBatch ? "batches" : kind, begin, end: getPosition!() });
        return result;
      });
    });
  }

  /**
   * Returns the kind of a write, or undefined if it will change nothing. A workload that starts
   * over may only repeat what the store has, so the key gets another value first if possible.
   */
  #prepare(value: Value, { read, put }: WriteCalls<unknown>) {
    return chain(read(), (old) => {
      const kind = classify(old, value);
      if (kind !== undefined || !this.hasOneClient || put === undefined) return kind;
      const other = Uint8Array.of(~(value?.[0] ?? 0));
      return chain(put(other), () => classify(other, value));
    });
  }
}

function classify(old: Value, value: Value): TracedWrite["kind"] | undefined {
  if (value === undefined) return old === undefined ? undefined : "deletes";
  if (old === undefined) return "inserts";
  return Buffer.compare(old, value) === 0 ? undefined : "updates";
}

/** Keeps a synchronous engine synchronous, on which the steps of a workload file may rely. */
function chain<T, U>(result: MaybePromise<T>, use: (value: T) => MaybePromise<U>): MaybePromise<U> {
  return result instanceof Promise ? result.then(use) : use(result);
}

/** Returns the store to use in place of `store`. */
export function observeWrites(store: MeasuredStore, log: WriteLog): MeasuredStore {
  if (!("newTarget" in store)) return observeEngine(store, log);
  const wrapClient = (client: StoreClient) => observeClient(client, log);
  return { ...store, newTarget: (parts) => store.newTarget({ ...parts, wrapClient }) };
}

/** The caller may reuse its buffers while the read is under way. */
function copyChange(key: Uint8Array, value: Value): Change {
  return { key: new Uint8Array(key), value: value && new Uint8Array(value) };
}

function observeEngine(engine: Engine, log: WriteLog): Engine {
  const bindKey = (key: Uint8Array) => ({
    read: () => engine.get(key),
    put: (value: Uint8Array) => engine.put(key, value),
  });
  const apply = (change: Change) => {
    const { key, value } = change;
    const write = () => (value === undefined ? engine.delete(key) : engine.put(key, value));
    return log.observe(change, { ...bindKey(key), write });
  };
  const batch = (given: Batch) => {
    const copy = new WriteBatch();
    let last: Change | undefined;
    WriteBatch.of(given).forEach((key, value) => {
      if (value === undefined) copy.delete(key);
      else copy.put(key, value);
      last = copyChange(key, value);
    });
    if (last === undefined) return engine.batch(copy);
    return log.observe(last, {
      ...bindKey(last.key),
      write: () => engine.batch(copy),
      isBatch: true,
    });
  };
  return override(engine, {
    put: (key, value) => apply(copyChange(key, value)),
    delete: (key) => apply(copyChange(key, undefined)),
    batch,
  });
}

function observeClient(client: StoreClient, log: WriteLog): StoreClient {
  const apply = async <T>(key: Uint8Array, value: Value, write: () => Promise<T>) => {
    const read = async () => (await client.getFromAll(key)).values[0];
    return log.observe({ key, value }, { read, write });
  };
  return override(client, {
    put: (key, value, ...rest) => apply(key, value, () => client.put(key, value, ...rest)),
    delete: (key, context) => apply(key, undefined, () => client.delete(key, context)),
  });
}

/** Returns an engine whose writes are made by this thread and by the others in turn. */
export function spreadWrites(engine: Engine, others: readonly CallThread[]): Engine {
  if (others.length === 0) return engine;
  let count = 0;
  const spread = (call: ThreadCall, write: () => MaybePromise<void>) => {
    const thread = others[count++ % (others.length + 1)];
    return thread === undefined ? write() : (thread(call) as Promise<void>);
  };
  return override(engine, {
    put: (key, value) => spread({ key, write: { value } }, () => engine.put(key, value)),
    delete: (key) => spread({ key, write: { value: undefined } }, () => engine.delete(key)),
    batch: (batch) => spread({ writes: WriteBatch.of(batch).pack() }, () => engine.batch(batch)),
  });
}

/** Methods are bound, because they may use the private fields of their object. */
function override<T extends object>(original: T, methods: Partial<T>): T {
  return new Proxy({} as T, {
    get(_, name) {
      const member = methods[name as keyof T] ?? original[name as keyof T];
      return typeof member === "function" ? member.bind(original) : member;
    },
  });
}
