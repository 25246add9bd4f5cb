// Checks that measure disk sync latency, CPU noise and timer latency. Each repeats the same step
// for a limited time.

import path from "node:path";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import { formatBytes, formatDigits, formatNanoseconds } from "../../reports/format.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import { sleep, type Timer } from "../measure/time/timer.ts";
import {
  type CheckName,
  createGoodCheck,
  createPoorCheck,
  createUnknownCheck,
  type DoctorCheck,
} from "./check.ts";

/** Dependencies of the measurements. */
export interface ExaminedMachine {
  readonly clock: Clock;
  readonly timer: Timer;
  readonly files: Pick<FileSystem, "openSync" | "readFileSync" | "listSync">;
  /** A constant amount of work that uses only the CPU. */
  work(): void;
}

/** Time limit for each kind of measurement, however slow the machine is. */
const BUDGET_NS = 1.5e9;
/**
 * Minimum number of samples regardless of the time limit, since fewer would understate the
 * variation.
 */
const COUNT_MIN = 10;

const SYNC_COUNT = 100;
const SYNC_BYTES = 4096;
/**
 * No real device syncs faster than this; the fastest, with a power-loss-protected cache, take 12
 * µs.
 */
const SYNC_MIN_NS = 10_000;
/** Flash without a power-loss-protected cache syncs more slowly than this. */
const SYNC_PROTECTED_NS = 100_000;
/** Largest ratio of the 99th percentile to the median. */
const SYNC_SPREAD_MAX = 10;
/** Enough for the default run, and for a million records in every engine. */
const FREE_MIN_BYTES = 2 * 2 ** 30;

/** Largest coefficient of variation, for steps of about 10 ms. */
const NOISE_MAX = 0.05;
const WORK_COUNT = 150;
/** Number of warm-up steps, enough for the code to be compiled and the CPU frequency to rise. */
const WARM_UP_COUNT = 15;

const TIMER_NS = 1e6;
const TIMER_COUNT = 500;
/** `systemTimer` is normally late by at most a little over a millisecond. */
const LATENESS_MAX_NS = 2e6;

/** @param dir an empty directory; the check leaves a file in it */
export async function checkSync(
  machine: ExaminedMachine,
  signal: AbortSignal,
  dir: string,
): Promise<DoctorCheck> {
  const { clock, files } = machine;
  const block = new Uint8Array(SYNC_BYTES).fill(1);
  let times: Histogram;
  try {
    const file = files.openSync(path.join(dir, "sync"), "create");
    let position = 0;
    try {
      times = await repeat(machine, signal, SYNC_COUNT, async () => {
        const startNs = clock.now();
        file.writeSync(block, 0, SYNC_BYTES, position);
        file.syncSync();
        position += SYNC_BYTES;
        return clock.now() - startNs;
      });
    } finally {
      file.closeSync();
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const found = `cannot write to the directory (${code ?? message})`;
    return createUnknownCheck("disk sync", found, "use --dir to select another directory");
  }
  return signal.aborted ? createInterruptedCheck("disk sync") : evaluateSync(times);
}

function evaluateSync(times: Histogram): DoctorCheck {
  const { p50, p99 } = times.summary();
  const found = `a write is durable after ${formatNanoseconds(p50)}, p99 ${formatNanoseconds(p99)}`;
  if (p50 < SYNC_MIN_NS) {
    const reason =
      "no disk is this fast, so syncs are being ignored and durability levels have no effect";
    return createPoorCheck(
      "disk sync",
      `${found}; ${reason}`,
      "use --dir to select a directory on another disk; list them with: df -hT",
    );
  }
  if (p99 > SYNC_SPREAD_MAX * p50) {
    const advice =
      "check for other writers (vmstat 1), or use --dir to select a directory on another disk";
    return createPoorCheck("disk sync", `${found}: the sync latency varies widely`, advice);
  }
  if (p50 > SYNC_PROTECTED_NS) return createGoodCheck("disk sync", found);
  const caveat = "this suggests a battery-backed cache, or a virtual disk that ignores syncs";
  return createGoodCheck("disk sync", `${found}: ${caveat}`);
}

export function checkFreeSpace(freeBytes: number): DoctorCheck {
  const found = `${formatBytes(freeBytes)} free`;
  if (freeBytes >= FREE_MIN_BYTES) return createGoodCheck("free space", found);
  return createPoorCheck(
    "free space",
    found,
    "free up space, or use --dir to select a directory on another disk; list them with: df -h",
  );
}

/** The work of `checkNoise`: pure arithmetic, independent of memory and garbage collection. */
export function burnCpu(): void {
  let x = 1;
  for (let i = 0; i < 5_000_000; i++) x = (Math.imul(x, 1_664_525) + 1_013_904_223) | 0;
}

export async function checkNoise(
  machine: ExaminedMachine,
  signal: AbortSignal,
): Promise<DoctorCheck> {
  const name = "CPU noise";
  const timeWork = async () => {
    const startNs = machine.clock.now();
    machine.work();
    return machine.clock.now() - startNs;
  };
  await repeat(machine, signal, WARM_UP_COUNT, timeWork);
  const times = await repeat(machine, signal, WORK_COUNT, timeWork);
  if (signal.aborted) return createInterruptedCheck(name);
  const variation = times.standardDeviation / times.mean;
  const found = `the time for a fixed amount of work varies by ${formatDigits(100 * variation)} %`;
  if (variation <= NOISE_MAX) return createGoodCheck(name, found);
  const advice =
    "fix the other failed checks first; otherwise the cause is another virtual machine on " +
    "this host, or thermal throttling";
  return createPoorCheck(name, found, advice);
}

export async function checkTimer(
  machine: ExaminedMachine,
  signal: AbortSignal,
): Promise<DoctorCheck> {
  const { clock, timer } = machine;
  const lateness = await repeat(machine, signal, TIMER_COUNT, async () => {
    const dueNs = clock.now() + TIMER_NS;
    await sleep(timer, TIMER_NS);
    // Node rounds to milliseconds, so a timer may be up to 1 ms early.
    return Math.max(0, clock.now() - dueNs);
  });
  if (signal.aborted) return createInterruptedCheck("timer");
  const { p50, p99 } = lateness.summary();
  const found = `timers fire late by ${formatNanoseconds(p50)}, p99 ${formatNanoseconds(p99)}`;
  if (p99 <= LATENESS_MAX_NS) return createGoodCheck("timer", found);
  return createPoorCheck(
    "timer",
    found,
    'threads are waiting for a core: see the checks "other processes" and "stolen time"',
  );
}

/**
 * Repeats a measurement, and returns its times in nanoseconds. Each step runs in its own event-loop
 * tick, so that Ctrl-C works.
 */
async function repeat(
  { clock, timer }: ExaminedMachine,
  signal: AbortSignal,
  count: number,
  measure: () => Promise<number>,
): Promise<Histogram> {
  const times = new Histogram();
  const endNs = clock.now() + BUDGET_NS;
  for (let i = 0; i < count && !signal.aborted; i++) {
    if (i >= COUNT_MIN && clock.now() >= endNs) break;
    times.record(Math.round(await measure()));
    await new Promise<void>((resolve) => timer.nextTurn(resolve));
  }
  return times;
}

function createInterruptedCheck(name: CheckName): DoctorCheck {
  return createUnknownCheck(name, "interrupted before it was measured");
}
