// A fake machine for `doctor`, built from recorded /proc and /sys files and virtual time.

import type { ExaminedMachine } from "../../../bench/doctor/measured-checks.ts";
import type { File } from "../../../engines/storage/filesystem.ts";
import { VirtualTime } from "../virtual-time.ts";

/** The contents of files in /proc and /sys, by path. */
export type SystemFileTexts = Readonly<Record<string, string>>;

export function createFakeSystemFiles(texts: SystemFileTexts) {
  return {
    readFileSync(path: string): Uint8Array {
      const text = texts[path];
      if (text === undefined) throw Object.assign(new Error(path), { code: "ENOENT" });
      return new TextEncoder().encode(text);
    },
    listSync(dir: string): string[] {
      const inside = Object.keys(texts).filter((path) => path.startsWith(`${dir}/`));
      return [...new Set(inside.map((path) => path.slice(dir.length + 1).split("/")[0]!))];
    },
  };
}

/**
 * For each kind of operation, a function that returns the duration of its i-th call in nanoseconds.
 */
export interface Durations {
  readonly work?: (i: number) => number;
  readonly sync?: (i: number) => number;
  /** How much later than requested a timer fires. */
  readonly lateness?: (i: number) => number;
}

export interface FakeMachine extends ExaminedMachine {
  readonly time: VirtualTime;
}

/** Creates a machine that is fast and steady, except for the given durations. */
export function createFakeMachine(
  durations: Durations = {},
  texts: SystemFileTexts = {},
): FakeMachine {
  const { work = () => 1e7, sync = () => 1e6, lateness = () => 1e5 } = durations;
  const time = new VirtualTime();
  const counts = { work: 0, sync: 0, timer: 0 };
  const file = {
    writeSync: () => {},
    syncSync: () => time.spend(sync(counts.sync++)),
    closeSync: () => {},
  };
  return {
    time,
    clock: time,
    timer: {
      microtask: (callback) => time.microtask(callback),
      nextTurn: (callback) => time.nextTurn(callback),
      after: (delayNs, callback) => time.after(delayNs + lateness(counts.timer++), callback),
    },
    files: { ...createFakeSystemFiles(texts), openSync: () => file as unknown as File },
    work: () => time.spend(work(counts.work++)),
  };
}
