// Isolates a simulation from the real system. During a run, real clocks, timers, randomness, files,
// connections, threads and processes throw when simulated code uses them, because their results and
// timing would differ between runs.
//
// Steps of `runIsolated`:
//  1. The forbidden functions are replaced, even in modules that have already imported them by
//     name.
//  2. The work runs in its own asynchronous context. A replacement throws in this context and
//     behaves normally everywhere else, so a test runner in the same process is not affected.
//  3. Afterwards the original functions are restored, and the error of the first forbidden call is
//     rethrown, even if the calling code caught it.
//
// A function that was copied from its module earlier (`const { now } = Date`) cannot be replaced,
// so test/tidy.test.ts bans these names from the sources.
//
// `runReportingRejections` also uses an asynchronous context, to identify the simulation's
// promises. An unhandled rejection would terminate the process; in a simulation it is reported as a
// bug in the code under test.

import { AsyncLocalStorage } from "node:async_hooks";
import childProcess from "node:child_process";
import crypto from "node:crypto";
import dgram from "node:dgram";
import dns from "node:dns";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import process from "node:process";
import sqlite from "node:sqlite";
import timers from "node:timers";
import timersPromises from "node:timers/promises";
import threads from "node:worker_threads";
import zlib from "node:zlib";

/** Code under simulation used the real system, which is a bug in that code. */
export class StrayCallError extends Error {
  readonly code = "SIMULATION_STRAY_CALL";
  readonly functionName: string;

  constructor(functionName: string) {
    super(
      `${functionName} was called in a simulation; use the Runtime (cluster/runtime.ts) instead`,
    );
    this.name = "StrayCallError";
    this.functionName = functionName;
  }
}

/** The state of one isolated run: the error of its first forbidden call, if any. */
interface IsolatedRun {
  stray: StrayCallError | undefined;
}

interface Forbidden {
  readonly owner: object;
  readonly names: readonly string[];
  /** Precedes the name in the error: "Date." for Date.now. */
  readonly prefix?: string;
  /** Whether a call with this number of arguments is deterministic, and therefore allowed. */
  readonly isPure?: (count: number) => boolean;
}

const isolatedRuns = new AsyncLocalStorage<IsolatedRun>();
const realSetImmediate = globalThis.setImmediate;

/** Waits for one tick of the real event loop, which drains the microtask queue. */
export function waitForEventLoopTick(): Promise<void> {
  return new Promise((resolve) => {
    realSetImmediate(resolve);
  });
}

/** Timers, signals and messages of the real system wait for at most this many steps. */
const STEPS_PER_TICK_MAX = 128;

/**
 * Calls `step` at once, and again for as long as it returns true. Rejects if it throws. Between two
 * calls, Node drains the microtask queue and reports unhandled rejections. It does so between any
 * two immediates, so many steps share a tick of the event loop, which costs a system call.
 */
export function repeatAfterMicrotasks(step: () => boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    let isDone = false;
    let queued = 1;
    let batch = 1;
    const next = (): void => {
      if (isDone) return;
      try {
        isDone = !step();
      } catch (error) {
        isDone = true;
        reject(error);
      }
      if (isDone) resolve();
      else if (--queued === 0) {
        // The batches grow, so that a short run leaves few unused immediates.
        batch = Math.min(2 * batch, STEPS_PER_TICK_MAX);
        for (; queued < batch; queued++) realSetImmediate(next);
      }
    };
    next();
  });
}

/** Forbids all functions that a module exports and that `isSelected` accepts, except classes. */
function forbidModuleFunctions(
  owner: object,
  isSelected: (name: string) => boolean = () => true,
): Forbidden {
  const isFunction = (name: string): boolean => typeof Reflect.get(owner, name) === "function";
  const names = Object.keys(owner).filter((name) => /^[a-z]/.test(name) && isFunction(name));
  return { owner, names: names.filter(isSelected) };
}

/** The functions of node:crypto that use randomness or threads. */
const NONDETERMINISTIC_CRYPTO =
  /^random|^generate|^getRandom|^(pbkdf2|scrypt|hkdf|argon2|checkPrime)(?!.*Sync)/;

const FORBIDDEN: readonly Forbidden[] = [
  { owner: globalThis, names: ["setTimeout", "setInterval", "setImmediate", "fetch"] },
  { owner: globalThis, names: ["MessageChannel", "WeakRef", "FinalizationRegistry"] },
  { owner: globalThis, names: ["Date"], isPure: (count) => count > 0 },
  { owner: Date, names: ["now"], prefix: "Date." },
  { owner: Math, names: ["random"], prefix: "Math." },
  { owner: Object.getPrototypeOf(performance), names: ["now"], prefix: "performance." },
  { owner: process.hrtime, names: ["bigint"], prefix: "process.hrtime." },
  { owner: process, names: ["hrtime"], prefix: "process." },
  { owner: Object.getPrototypeOf(globalThis.crypto), names: ["getRandomValues", "randomUUID"] },
  forbidModuleFunctions(crypto, (name) => NONDETERMINISTIC_CRYPTO.test(name)),
  { owner: timers, names: ["setTimeout", "setInterval", "setImmediate"] },
  forbidModuleFunctions(timersPromises),
  { owner: Object.getPrototypeOf(timersPromises.scheduler), names: ["wait", "yield"] },
  forbidModuleFunctions(fs),
  forbidModuleFunctions(fs.promises),
  forbidModuleFunctions(zlib, (name) => name !== "crc32" && !name.endsWith("Sync")),
  forbidModuleFunctions(childProcess),
  forbidModuleFunctions(dns),
  { owner: threads, names: ["Worker", "MessageChannel"] },
  // The class cannot be replaced, since modules have imported it; instead its methods throw.
  { owner: sqlite.DatabaseSync.prototype, names: ["open", "exec", "prepare"], prefix: "sqlite." },
  { owner: dgram, names: ["createSocket"] },
  { owner: AbortSignal, names: ["timeout"] },
  { owner: net, names: ["connect", "createConnection", "createServer"] },
];

/** Runs the work without access to the real system. Throws StrayCallError if it attempts any. */
export async function runIsolated(work: () => Promise<void>): Promise<void> {
  const run: IsolatedRun = { stray: undefined };
  const restorers: (() => void)[] = [];
  for (const { owner, names, prefix = "", isPure = () => false } of FORBIDDEN) {
    for (const name of names) {
      const original = Reflect.getOwnPropertyDescriptor(owner, name)!;
      restorers.push(() => Reflect.defineProperty(owner, name, original));
      // Use `Reflect.get`, because some properties are getters that load their value lazily.
      const value = wrapForbidden(Reflect.get(owner, name), `${prefix}${name}`, isPure);
      const enumerable = original.enumerable === true;
      Reflect.defineProperty(owner, name, { value, enumerable, configurable: true });
    }
  }
  syncBuiltinESMExports();
  try {
    await isolatedRuns.run(run, work);
  } finally {
    for (const restore of restorers) restore();
    syncBuiltinESMExports();
  }
  if (run.stray !== undefined) throw run.stray;
}

/** Wraps a function so that it throws when called by code under simulation. */
function wrapForbidden(
  original: (...args: unknown[]) => unknown,
  name: string,
  isPure: (count: number) => boolean,
): unknown {
  const checkCall = (count: number): void => {
    const run = isolatedRuns.getStore();
    if (run === undefined || isPure(count)) return;
    const error = new StrayCallError(name);
    run.stray ??= error;
    throw error;
  };
  return new Proxy(original, {
    apply(target, self, args) {
      checkCall(args.length);
      return Reflect.apply(target, self, args);
    },
    construct(target, args, newTarget) {
      checkCall(args.length);
      return Reflect.construct(target, args, newTarget);
    },
  });
}

const EVENT = "unhandledRejection";
const rejectionHandlers = new AsyncLocalStorage<(error: unknown) => void>();

/** Runs the work, and reports the reason of each unhandled rejection in it. */
export async function runReportingRejections(
  report: (error: unknown) => void,
  work: () => Promise<void>,
): Promise<void> {
  const previousListeners = process.listeners(EVENT);
  const onRejection = (error: unknown, promise: Promise<unknown>): void => {
    const handler = rejectionHandlers.getStore();
    if (handler !== undefined) {
      handler(error);
      return;
    }
    // Without this listener, the rejection would have terminated the process.
    if (previousListeners.length === 0) throw error;
    for (const listener of previousListeners) listener.call(process, error, promise);
  };
  process.removeAllListeners(EVENT);
  process.on(EVENT, onRejection);
  try {
    await rejectionHandlers.run(report, work);
    // Node reports unhandled rejections only once the microtask queue is empty.
    await waitForEventLoopTick();
  } finally {
    process.removeListener(EVENT, onRejection);
    for (const listener of previousListeners) process.on(EVENT, listener);
  }
}
