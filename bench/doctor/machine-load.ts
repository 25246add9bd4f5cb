// Measures how many cores other programs use now. The load average cannot tell, because it still
// shows an earlier command a minute after its end.
//
// 1. Read the CPU counters when the program starts, and again when the answer is needed. If
//    little else has run in between, that is the answer, and the user has not waited for it.
// 2. Otherwise measure a short pause, because the work may have been that of our own children.

import { createGoodCheck, createPoorCheck, type DoctorCheck } from "./check.ts";

export interface CpuReading {
  readonly atMs: number;
  /** The number of cores on which this process may run. */
  readonly cores: number;
  /** The CPU time that other processes have used on these cores. */
  readonly othersMs: number;
}

interface CpuCounters {
  read(): CpuReading;
  pause(ms: number): void;
}

/** One busy thread on a machine with two cores must exceed this fraction of the cores. */
const BUSY_FRACTION_MAX = 1 / 3;
/** The counters advance in steps of 10 ms, so a shorter pause would be too coarse. */
const PAUSE_MS = 100;
/** An older reading does not describe the present. */
const READING_AGE_MAX_MS = 10_000;

/** Returns a function that measures how many of our `cores` other programs take away. */
export function createLoadMeter(counters: CpuCounters): (cores: number) => number {
  let start = counters.read();
  let known: number | undefined;
  return (cores) => {
    const now = counters.read();
    const isRecent = now.atMs - start.atMs <= READING_AGE_MAX_MS;
    if (isRecent && known !== undefined) return known;
    known = countTakenCores(start, now, cores);
    // Our own start takes time from the other programs, so half of the limit is suspicious.
    if (!isRecent || now.atMs - start.atMs < PAUSE_MS / 2 || isBusy(2 * known, cores)) {
      start = now;
      counters.pause(PAUSE_MS);
      known = countTakenCores(start, counters.read(), cores);
    }
    return known;
  };
}

/** Under a CPU quota, we may run on more cores than we can use, and others may have the rest. */
function countTakenCores(from: CpuReading, to: CpuReading, cores: number): number {
  const used = (to.othersMs - from.othersMs) / Math.max(1, to.atMs - from.atMs);
  const spare = Math.max(0, to.cores - cores);
  return Math.min(cores, Math.max(0, used - spare));
}

function isBusy(takenCores: number, cores: number): boolean {
  return takenCores > BUSY_FRACTION_MAX * cores;
}

export function checkLoad(takenCores: number, cores: number): DoctorCheck {
  const found = `other programs used ${takenCores.toFixed(1)} of ${cores} cores`;
  if (!isBusy(takenCores, cores)) return createGoodCheck("other processes", found);
  return createPoorCheck(
    "other processes",
    `the machine was busy before the run: ${found}`,
    "stop them or wait for them to finish; list them with: top",
  );
}
