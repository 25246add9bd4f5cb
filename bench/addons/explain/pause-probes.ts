// Observes what pauses this thread: garbage collection, syncs and the scheduler.

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { PerformanceObserver, performance } from "node:perf_hooks";
import { type Clock, systemClock } from "../../../engines/storage/machine.ts";

export interface PauseListener {
  onCollection(startNs: number, endNs: number): void;
  onBlockingSync(startNs: number, endNs: number): void;
  /** Returns the function to call when the program learns that the sync has ended. */
  onAsyncSync(): () => void;
}

export interface PauseProbes {
  /** Returns the total time that this thread has waited for a core, if the system reports it. */
  readCoreWaitNs(): number | undefined;
  /** Returns the total time that the event loop has waited for events. */
  readIdleNs(): number;
  /** Calls back at the end of this turn of the event loop, without keeping the loop awake. */
  afterTurn(callback: () => void): void;
  /** Delivers the remaining collections, and undoes all changes to the process. */
  stop(): Promise<void>;
}

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Replaces methods of an object, and returns a function that restores them. */
function wrapMethods(owner: object, names: readonly string[], wrap: (method: Method) => Method) {
  const methods = owner as Record<string, Method>;
  const originals = Object.fromEntries(names.map((name) => [name, methods[name]!]));
  for (const name of names) methods[name] = wrap(originals[name]!);
  return () => void Object.assign(methods, originals);
}

function wrapFsSyncs(clock: Clock, listener: PauseListener): () => void {
  const restoreBlocking = wrapMethods(fs, ["fsyncSync", "fdatasyncSync"], (original) => {
    return function timeSync(...args) {
      const startNs = clock.now();
      try {
        return original.apply(this, args);
      } finally {
        listener.onBlockingSync(startNs, clock.now());
      }
    };
  });
  const restoreAsync = wrapMethods(fs, ["fsync", "fdatasync"], (original) => {
    return function timeSync(fd, callback) {
      if (typeof callback !== "function") return original.call(this, fd, callback);
      // Node throws for an invalid descriptor, and never calls back before it returns.
      const result = original.call(this, fd, (error: unknown) => {
        onEnd();
        callback(error);
      });
      const onEnd = listener.onAsyncSync();
      return result;
    };
  });
  // Named imports of node:fs see a change only after this call.
  syncBuiltinESMExports();
  return () => {
    restoreBlocking();
    restoreAsync();
    syncBuiltinESMExports();
  };
}

/** Node does not export the class FileHandle, so its methods are found through an open file. */
async function wrapHandleSyncs(listener: PauseListener): Promise<() => void> {
  const handle = await fs.promises.open("/dev/null");
  const restore = wrapMethods(Object.getPrototypeOf(handle), ["sync", "datasync"], (original) => {
    return function timeSync(...args) {
      return (original.apply(this, args) as Promise<void>).finally(listener.onAsyncSync());
    };
  });
  await handle.close();
  return restore;
}

/**
 * The file holds the time on a core, the time waiting on a run queue, both in nanoseconds, and the
 * number of time slices (Linux, Documentation/scheduler/sched-stats.rst).
 */
function openSchedulerStats(): { read(): number | undefined; close(): void } {
  const buffer = Buffer.alloc(96);
  let fd: number;
  try {
    fd = fs.openSync("/proc/thread-self/schedstat", "r");
  } catch {
    return { read: () => undefined, close: () => {} };
  }
  const read = () => {
    const length = fs.readSync(fd, buffer, 0, buffer.length, 0);
    let at = buffer.indexOf(0x20) + 1;
    let waitedNs = 0;
    for (; at < length && buffer[at] !== 0x20; at++) waitedNs = 10 * waitedNs + buffer[at]! - 0x30;
    // A running thread has had a time slice. A kernel that does not count prints "0 0 0".
    return at + 1 < length && buffer[at + 1] !== 0x30 ? waitedNs : undefined;
  };
  return { read, close: () => fs.closeSync(fd) };
}

export function startPauseProbes(clock: Clock, listener: PauseListener): PauseProbes {
  const offsetNs = measureOffsetNs(clock);
  const report = (entries: readonly { startTime: number; duration: number }[]) => {
    for (const { startTime, duration } of entries) {
      listener.onCollection(1e6 * startTime + offsetNs, 1e6 * (startTime + duration) + offsetNs);
    }
  };
  const observer = new PerformanceObserver((list) => report(list.getEntries()));
  observer.observe({ entryTypes: ["gc"] });
  const restoreFs = wrapFsSyncs(clock, listener);
  const handlesWrapped = wrapHandleSyncs(listener).catch(() => undefined);
  const scheduler = openSchedulerStats();
  return {
    readCoreWaitNs: scheduler.read,
    readIdleNs: () => 1e6 * performance.nodeTiming.idleTime,
    afterTurn: (callback) => void setImmediate(callback).unref(),
    async stop() {
      restoreFs();
      scheduler.close();
      (await handlesWrapped)?.();
      // Node creates the entry of a collection in the next turn of the event loop.
      for (let turn = 0; turn < 2; turn++) await new Promise((resolve) => setImmediate(resolve));
      report(observer.takeRecords());
      observer.disconnect();
    },
  };
}

/** Returns how far a clock is ahead of `systemClock`. A pause can only increase a reading. */
function measureOffsetNs(clock: Clock): number {
  return Math.min(...Array.from({ length: 5 }, () => -systemClock.now() + clock.now()));
}
