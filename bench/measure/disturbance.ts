// Finds the slices of a measurement in which the machine was not the store's alone. They are
// recognised by their cause and never by their rate, so that a store's own slow periods count.

import os from "node:os";
import { nodeFileSystem } from "../../engines/storage/machine.ts";

/** The unit of /proc/stat, USER_HZ, is 1/100 s on all platforms that Node supports (proc(5)). */
const TICK_NS = 1e7;
/** A slice is disturbed if others used this much of a core, or of all cores of a large machine. */
const FOREIGN_MAX = { cores: 0.4, fraction: 0.1 };
/** The counters of a shorter slice are mostly rounding. */
const FOREIGN_NS_MIN = 1.5 * TICK_NS;
/** With less undisturbed time, the cause is permanent. */
const KEPT_FRACTION_MIN = 1 / 3;

/**
 * Returns a counter of the time that other programs have computed or the host has stolen; 0 if the
 * system does not report it. Time in the kernel is left out, since its threads do the store's I/O.
 */
export function readForeignNs(): number {
  const line = readProcFile("stat").slice(0, 200);
  const [user, nice, , , , , , stolen] = line.split(/\s+/).slice(1).map(Number);
  return TICK_NS * (user! + nice! + stolen!) - 1000 * process.cpuUsage().user || 0;
}

/**
 * Returns a function that tells whether a child of this process has run since this call, or still
 * does. Its time may be the store's own, but `readForeignNs` counts it.
 */
export function watchChildren(): () => boolean {
  // `cutime` is field 16 of proc_pid_stat(5), and field 2 ends with the last parenthesis.
  const readEndedTicks = () => readProcFile("self/stat").split(")").at(-1)!.split(" ")[14];
  const before = readEndedTicks();
  return () => readEndedTicks() !== before || readProcFile("thread-self/children") !== "";
}

/** Returns the text of a file in /proc; empty if the system has no such file. */
export function readProcFile(name: string): string {
  try {
    return new TextDecoder().decode(nodeFileSystem.readFileSync(`/proc/${name}`));
  } catch {
    return "";
  }
}

/** The values of the counters, or their increase during a slice. */
export interface SliceCounts {
  readonly ns: number;
  readonly operations: number;
  readonly foreignNs: number;
}

export interface SliceSummary {
  readonly count: number;
  readonly dropped: number;
  /** The mean time of an operation in the other slices; absent if none was dropped. */
  readonly operationNs?: number;
}

export function summarizeSlices(
  slices: readonly SliceCounts[],
  cores = os.cpus().length,
): SliceSummary {
  const coresMax = Math.max(FOREIGN_MAX.cores, FOREIGN_MAX.fraction * cores);
  const kept = slices.filter(({ ns, foreignNs }) => {
    return foreignNs < Math.max(FOREIGN_NS_MIN, coresMax * ns);
  });
  const sum = (field: keyof SliceCounts) => kept.reduce((total, each) => total + each[field], 0);
  const { length: count } = slices;
  const totalNs = slices.reduce((total, { ns }) => total + ns, 0);
  const isUseless = sum("ns") < KEPT_FRACTION_MIN * totalNs || sum("operations") === 0;
  if (isUseless || kept.length === count) return { count, dropped: 0 };
  return { count, dropped: count - kept.length, operationNs: sum("ns") / sum("operations") };
}
