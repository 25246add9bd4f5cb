// A model checker for one writer and one reader of shared memory. Importing it replaces the typed
// arrays and `Atomics` of the current thread, so it must run in its own worker, before any engine
// is loaded.
//
// Steps:
//  1. `record` runs the writer once, and timestamps its stores and messages.
//  2. `explore` runs the reader repeatedly. Each load chooses among the stores that the memory
//     model allows it to see, and every combination of choices is tried.
//
// The rules for "arm64" are those of ECMAScript, which are weaker than those of any processor:
//  - A load sees the last store that happens before it, or any later store.
//  - After an atomic load of an atomic store, or after a message is received, all earlier steps of
//    the writer happen before the reader's next step.
//  - A read-modify-write by the reader happens before the writer's next read-modify-write of that
//    word, so the reader's earlier loads cannot have seen anything that the writer stored later.
// For "x64", every load acts as an atomic load, which yields all interleavings in program order.
//
// To keep the number of runs small, only the first attempt of each read is explored fully. In later
// attempts, the writer is either still in the middle of its update or has finished.

import assert from "node:assert";
import fs from "node:fs";
import { workerData } from "node:worker_threads";

export type Architecture = "x64" | "arm64";

type View = Uint8Array | Uint32Array | Int32Array;
type Access = "plain" | "atomic" | "rmw";

interface Store {
  readonly time: number;
  readonly word: number;
  readonly access: Access;
}

const architecture = workerData as Architecture;
const realArchitecture = process.arch;
Object.defineProperty(process, "arch", { value: architecture });

/**
 * Restores `process.arch`. Call this once seqlock.ts has loaded, because native modules use the
 * value to select their binary.
 */
export function restoreArchitecture(): void {
  Object.defineProperty(process, "arch", { value: realArchitecture });
}

/**
 * In one read attempt, a version is loaded before and after the data, and a data word is loaded
 * once for each field in it.
 */
const LOADS_PER_ATTEMPT = { plain: 4, atomic: 2, rmw: 2 };
const NativeWords = Uint32Array;
const targets = new WeakMap<object, View>();
/** The stores to each word of each buffer, beginning with its initial value at time 0. */
let history = new Map<ArrayBufferLike, Map<number, Store[]>>();
let mode: "native" | "record" | "replay" = "native";
let clock = 0;
/**
 * An unmodelled method that was called. It is recorded, not thrown, because readers catch errors
 * and retry.
 */
let missingMethod: string | undefined;

/** The state of one run of the reader. */
let run = newRun([]);

/** For each choice point, `path` has the index of the option taken, and the number of options. */
function newRun(path: { taken: number; count: number }[]) {
  return {
    path,
    depth: 0,
    /** All of the writer's steps up to this time happen before the reader's next step. */
    synchronizedTime: 0,
    /** The time of the latest store that a load has seen. */
    latestTime: 0,
    /** The number of loads of each word in the current `replay`. */
    loads: new Map<Store[], number>(),
  };
}

/** Returns one of the options. Across all runs of `explore`, every option is returned. */
export function choose<T>(options: readonly T[]): T {
  if (options.length === 1) return options[0]!;
  run.path[run.depth] ??= { taken: 0, count: options.length };
  return options[run.path[run.depth++]!.taken]!;
}

/**
 * Makes the writer's steps up to `time` happen before the reader's next step, and returns the new
 * synchronized time.
 */
export function synchronize(time: number): number {
  run.synchronizedTime = Math.max(run.synchronizedTime, time);
  return run.synchronizedTime;
}

/** Returns the timestamp for an event of the writer, such as a message; 0 outside `record`. */
export function timestamp(): number {
  return mode === "record" ? ++clock : 0;
}

export async function record(write: () => unknown): Promise<void> {
  history = new Map();
  mode = "record";
  try {
    await write();
  } finally {
    mode = "native";
  }
}

/** Runs one synchronous read against the recorded stores. */
export function replay<T>(read: () => T): T {
  mode = "replay";
  run.loads.clear();
  try {
    return read();
  } finally {
    mode = "native";
  }
}

/** Returns the distinct results of all possible runs of `read`, sorted. */
export async function explore(read: () => string | Promise<string>): Promise<string[]> {
  const results = new Set<string>();
  const path: typeof run.path = [];
  do {
    run = newRun(path);
    results.add(await read());
    while (path.length > 0 && ++path.at(-1)!.taken === path.at(-1)!.count) path.pop();
  } while (path.length > 0);
  assert(missingMethod === undefined, `add the method ${missingMethod} to the memory model`);
  return [...results].sort();
}

function wordIndex(view: View, index: number): number {
  return (view.byteOffset + index * view.BYTES_PER_ELEMENT) >>> 2;
}

function store<T>(view: View, index: number, access: Access, change: () => T): T {
  // The reader's stores are ignored, because no other thread reads them.
  if (mode === "replay") return undefined as T;
  if (mode === "native") return change();
  const at = wordIndex(view, index);
  const cell = new NativeWords(view.buffer, 4 * at, 1);
  const before = cell[0]!;
  const result = change();
  if (access === "plain" && cell[0] === before) return result;
  const words = history.get(view.buffer) ?? new Map<number, Store[]>();
  const stores = words.get(at) ?? [{ time: 0, word: before, access: "plain" }];
  stores.push({ time: timestamp(), word: cell[0]!, access });
  history.set(view.buffer, words.set(at, stores));
  return result;
}

function extractElement(view: View, index: number, { word }: Store): number {
  if (view.BYTES_PER_ELEMENT === 1) return (word >>> (8 * ((view.byteOffset + index) & 3))) & 0xff;
  return view instanceof NativeWords ? word : word | 0;
}

/**
 * `expected` is the operand of a compare-and-exchange, which writes only if it finds that value.
 */
function load(view: View, index: number, access: Access, expected?: number): number {
  const stores = mode === "replay" && history.get(view.buffer)?.get(wordIndex(view, index));
  if (!stores || index >= view.length) return view[index]!;
  const value = (candidate: Store) => extractElement(view, index, candidate);
  let visible = stores.slice(stores.findLastIndex(({ time }) => time <= run.synchronizedTime));
  if (access === "plain") {
    visible = visible.filter(
      (candidate, i, all) => all.findIndex((o) => value(o) === value(candidate)) === i,
    );
  } else if (access === "rmw") {
    visible = visible.filter((candidate, i, all) => {
      const next = all[i + 1];
      return value(candidate) !== expected || next?.access !== "rmw" || run.latestTime < next.time;
    });
    // Every failed exchange leads to a retry, so it is enough to explore the first.
    visible = visible.slice(
      0,
      visible.findIndex((candidate) => value(candidate) !== expected) + 1 || undefined,
    );
  }
  const count = (run.loads.get(stores) ?? 0) + 1;
  run.loads.set(stores, count);
  if (count > LOADS_PER_ATTEMPT[access]) {
    const { word, access: storedBy } = visible[0]!;
    // An odd seqlock version means that the writer is still in the middle of its update.
    const seesOldestStore = access === "plain" || (storedBy === "rmw" && (word & 1) === 1);
    visible = [seesOldestStore ? visible[0]! : visible.at(-1)!];
  }
  const seen = choose(visible);
  run.latestTime = Math.max(run.latestTime, seen.time);
  const isAcquire = access !== "plain" && seen.access !== "plain";
  if (isAcquire || architecture === "x64") synchronize(seen.time);
  return value(seen);
}

function unwrap<T>(view: T): T {
  return (targets.get(view as object) as T | undefined) ?? view;
}

function storePlain(view: View, index: number, value: number): void {
  if (view[index] === value) return;
  store(view, index, "plain", () => {
    view[index] = value;
  });
}

/** Wraps a bulk method as accesses to single words or elements, in ascending order. */
function wrapBulkMethod(view: View, name: string | symbol): unknown {
  if (name === "subarray") return (from?: number, to?: number) => wrap(view.subarray(from, to));
  if (name === "set" && mode === "record") {
    return (source: ArrayLike<number>, offset = 0) => {
      const values = unwrap(source);
      for (let i = 0; i < values.length;) {
        const word = wordIndex(view, offset + i);
        store(view, offset + i, "plain", () => {
          do view[offset + i] = values[i]!;
          while (++i < values.length && wordIndex(view, offset + i) === word);
        });
      }
    };
  }
  const member = Reflect.get(view, name);
  if (typeof member !== "function" || name === "constructor") return member;
  if (mode === "replay" || (mode === "record" && (name === "fill" || name === "copyWithin"))) {
    missingMethod = String(name);
  }
  return (...args: unknown[]) => member.apply(view, args.map(unwrap));
}

function wrap(view: View): View {
  if (!(view.buffer instanceof SharedArrayBuffer)) return view;
  const toIndex = (name: string | symbol) => (typeof name === "string" ? Number(name) : Number.NaN);
  const proxy = new Proxy(view, {
    get(_, name) {
      const index = toIndex(name);
      return Number.isNaN(index) ? wrapBulkMethod(view, name) : load(view, index, "plain");
    },
    set(_, name, value) {
      storePlain(view, toIndex(name), value);
      return true;
    },
  });
  targets.set(proxy, view);
  return proxy;
}

function acceptProxies(object: object, names: readonly string[]): void {
  for (const name of names) {
    const native = Reflect.get(object, name);
    Reflect.set(object, name, (...args: unknown[]) => native(...args.map(unwrap)));
  }
}

for (const name of ["Uint8Array", "Uint32Array", "Int32Array"] as const) {
  const construct = (type: new () => View, args: unknown[]) => wrap(Reflect.construct(type, args));
  Reflect.set(globalThis, name, new Proxy(globalThis[name], { construct }));
}
const { copy } = Buffer.prototype;
Buffer.prototype.copy = function (this: Buffer, to: Uint8Array, at = 0, start = 0, end?: number) {
  if (!targets.has(this) && !targets.has(to)) return copy.call(this, to, at, start, end);
  // A reader only copies this much after reading a torn length, and there are too many versions of
  // those bytes to explore.
  if (mode === "replay") return copy.call(unwrap(this), to, at, start, end);
  const source = this.subarray(start, end);
  to.set(source, at);
  return source.length;
};
acceptProxies(fs, ["readSync", "writeSync"]);
acceptProxies(Atomics, ["notify", "wait", "waitAsync"]);
for (const name of ["load", "store", "add", "exchange", "compareExchange"] as const) {
  const native = Atomics[name] as (view: View, ...args: number[]) => number;
  Reflect.set(Atomics, name, (proxy: View, index: number, ...args: number[]) => {
    const view = unwrap(proxy);
    const operation = () => native(view, index, ...args);
    if (view === proxy) return operation();
    if (name === "load") return load(view, index, "atomic");
    if (name === "compareExchange" && mode === "replay") return load(view, index, "rmw", args[0]);
    return store(view, index, name === "store" ? "atomic" : "rmw", operation);
  });
}
