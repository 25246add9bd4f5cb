// Monitors an external benchmark program, such as db_bench: its CPU time and memory, and when its
// output lines arrive.
//
// A program reports how long a benchmark took, but not when it began, and db_bench flushes its
// output only after a report. So the process is sampled all the time, and a benchmark is taken to
// cover the reported time before the arrival of its line. If the program times the wait for its
// compactions, the costs include that wait, as they do for ringbench's engines.

import { type Clock, rawClock } from "../../../../engines/storage/machine.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { type ProcessUsage, readProcessTree } from "../../../measure/costs/process-costs.ts";
import { markInvalid } from "../../../measure/result.ts";
import { describeClockMismatch } from "../../../measure/time/stopwatch.ts";
import { systemTimer, type Timer } from "../../../measure/time/timer.ts";

/** The kernel counts CPU time in ticks of 10 ms, so more frequent samples would add little. */
const SAMPLE_EVERY_NS = 2e7;
/**
 * A sample may take the core from a paced program, and so delay its operations. It is therefore
 * sampled no more often than an engine is.
 */
const PACED_SAMPLE_EVERY_NS = 1e8;
/** A line may be read this much later than it was written. */
const LINE_DELAY_NS = 5e8;
/** A program may do untimed work for up to this fraction of a benchmark's reported time. */
const UNTIMED_FRACTION = 0.1;

const BUFFERED_NOTE =
  "CPU time and memory are unavailable: the program must flush its output after each line";
/**
 * For benchmarks with fewer samples, the tick size and the gaps between samples exceed a tenth of
 * the CPU time.
 */
const COARSE_SAMPLES = 10;
const COARSE_NOTE =
  "the CPU time is a rough estimate: the benchmark is too short for the sampling interval";

interface Sample extends ProcessUsage {
  readonly atNs: number;
}

interface MonitorSystem {
  readonly clock: Clock;
  readonly timer: Pick<Timer, "after">;
  readonly readUsage: (pid: number) => ProcessUsage | undefined;
}

const REAL_SYSTEM: MonitorSystem = {
  clock: rawClock,
  timer: systemTimer,
  readUsage: readProcessTree,
};

export class ProgramMonitor {
  readonly #system: MonitorSystem;
  #pid = 0;
  #sampleEveryNs = SAMPLE_EVERY_NS;
  #cancel = () => {};
  /** The first sample is only the baseline for the CPU time of the current benchmark. */
  #samples: Sample[] = [];
  #beginNs: number | undefined;
  #endNs = 0;
  #waitEndNs = 0;
  #previousEndNs = Number.NEGATIVE_INFINITY;
  /** Whether benchmarks appeared to overlap, which shows that the program buffers its output. */
  #isBuffered = false;

  constructor(system: MonitorSystem = REAL_SYSTEM) {
    this.#system = system;
  }

  /** @param isPaced whether the program runs at a fixed rate */
  start(pid: number, isPaced = false): void {
    if (isPaced) this.#sampleEveryNs = PACED_SAMPLE_EVERY_NS;
    this.#pid = pid;
    const atNs = this.#system.clock.now();
    this.#samples = [{ atNs, cpuNs: 0, anonymousBytes: 0, sharedBytes: 0 }];
    this.#scheduleSample();
  }

  stop(): void {
    this.#cancel();
  }

  /** Call when the program announces a benchmark. */
  noteBegin(): void {
    this.#beginNs = this.#system.clock.now();
  }

  /** Call when the program prints the time of a benchmark, or of the wait after it. */
  noteEnd(part: "benchmark" | "wait"): void {
    this.#waitEndNs = this.#sample();
    if (part === "benchmark") this.#endNs = this.#waitEndNs;
  }

  /**
   * Returns a function that adds the costs to the benchmark's row, and marks the row invalid if the
   * reported time is much shorter than the observed time.
   *
   * @param hasSetup whether the program may do untimed work between announcing and starting the
   *        benchmark
   */
  finishBenchmark(reportedNs: number, hasSetup: boolean): (row: Row) => Row {
    const startNs = this.#endNs - reportedNs;
    const passedNs = hasSetup ? 0 : this.#endNs - (this.#beginNs ?? this.#endNs);
    const costs = sumCosts(this.#samples, startNs, this.#waitEndNs, this.#sampleEveryNs);
    this.#isBuffered ||= startNs + LINE_DELAY_NS < this.#previousEndNs;
    this.#previousEndNs = this.#endNs;
    this.#beginNs = undefined;
    const firstKept = this.#samples.findLastIndex(({ atNs }) => atNs <= this.#waitEndNs);
    this.#samples = this.#samples.slice(Math.max(0, firstKept));
    return (row) => {
      if (this.#isBuffered) return { ...row, notes: [...row.notes, BUFFERED_NOTE] };
      const isTooShort = passedNs > (1 + UNTIMED_FRACTION) * reportedNs + LINE_DELAY_NS;
      const reason = isTooShort ? describeClockMismatch(reportedNs, passedNs) : undefined;
      const isCoarse = reportedNs < COARSE_SAMPLES * this.#sampleEveryNs;
      const notes = costs && isCoarse ? [...row.notes, COARSE_NOTE] : row.notes;
      return { ...row, notes, ...(costs && { costs }), ...markInvalid(reason) };
    };
  }

  #scheduleSample(): void {
    this.#cancel = this.#system.timer.after(this.#sampleEveryNs, () => {
      this.#sample();
      this.#scheduleSample();
    });
  }

  /** Takes a sample and returns its time. */
  #sample(): number {
    const atNs = this.#system.clock.now();
    const usage = this.#system.readUsage(this.#pid);
    if (usage !== undefined) this.#samples.push({ ...usage, atNs });
    return atNs;
  }
}

/**
 * Returns the costs of a time range, or undefined if there is no sample in or shortly before it.
 */
function sumCosts(
  samples: readonly Sample[],
  fromNs: number,
  toNs: number,
  sampleEveryNs: number,
): Row["costs"] {
  const earlier = samples.filter(({ atNs }) => atNs <= toNs);
  const last = earlier.at(-1);
  // The last benchmark has no final sample if the program exited before its output line was read.
  const isSeen = last !== undefined && last.atNs >= fromNs - 2 * sampleEveryNs;
  if (!isSeen || last.anonymousBytes === 0) return undefined;
  const costs = {
    cpuNs: Math.max(0, Math.round(last.cpuNs - interpolateCpuNs(earlier, fromNs))),
    peakAnonymousBytes: 0,
    peakSharedBytes: 0,
  };
  for (const sample of earlier) {
    if (sample.atNs < fromNs && sample !== last) continue;
    costs.peakAnonymousBytes = Math.max(costs.peakAnonymousBytes, sample.anonymousBytes);
    costs.peakSharedBytes = Math.max(costs.peakSharedBytes, sample.sharedBytes);
  }
  return costs;
}

function interpolateCpuNs(samples: readonly Sample[], atNs: number): number {
  const before = samples.findLast((sample) => sample.atNs <= atNs);
  const after = samples.find((sample) => sample.atNs > atNs);
  if (before === undefined || after === undefined) return (before ?? after)!.cpuNs;
  const fraction = (atNs - before.atNs) / (after.atNs - before.atNs);
  return before.cpuNs + fraction * (after.cpuNs - before.cpuNs);
}
