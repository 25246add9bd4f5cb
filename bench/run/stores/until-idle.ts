// Waits until an engine has finished its background work.
//
//  1. If the engine reports its compaction debt, the wait lasts until the debt is 0, for as long as
//     the debt keeps falling.
//  2. Writing without a fall in the debt counts as progress for half an hour. One compaction may
//     take minutes and lowers the debt only when it ends, but some engines write to a log
//     constantly.
//  3. CPU usage alone counts as progress for two minutes. A compaction that drops tombstones reads
//     for a long time without writing, but a busy-waiting thread looks the same.
//  4. If the engine has no debt or reports none, the wait ends when it neither uses the CPU nor
//     writes. The background work of every engine, native ones included, does one or the other.

import type { Engine } from "../../../engines/engine.ts";
import type { Clock } from "../../../engines/storage/machine.ts";
import { sleep, type Timer } from "../../measure/time/timer.ts";

/**
 * An engine is idle if it uses less than this fraction of a core and writes nothing for IDLE_CHECKS
 * consecutive checks.
 */
const IDLE_CPU_FRACTION = 0.1;
/**
 * The limit for an engine that reports a debt of 0. Each poll of Pebble's statistics wakes Go's
 * runtime, which then uses over a tenth of a core and writes a few bytes.
 */
const POLLED_CPU_FRACTION = 0.4;
const IDLE_CHECK_NS = 2e7;
const IDLE_CHECKS = 4;
/**
 * Maximum wait for an engine that stays busy without debt, or that has debt and only uses the CPU.
 */
const BUSY_NS_MAX = 120e9;
/** Maximum wait for an engine that writes without reaching a new minimum of its debt. */
const WRITING_NS_MAX = 1800e9;
/** An engine with debt that is inactive for this long is assumed to have stopped compacting. */
const INACTIVE_NS_MAX = 10e9;
/** Smaller amounts may be just messages to the runner, which also count as written bytes. */
const WRITTEN_BYTES_MIN = 4096;
const REPORT_INTERVAL_NS = 10e9;

/** The operating system's activity counters for the engine's process. */
export interface ProcessCounters {
  readonly clock: Clock;
  readonly timer: Pick<Timer, "after">;
  /** Returns the CPU time used so far. */
  cpuNs(): number;
  /** Returns the bytes written so far; undefined if the system does not report them. */
  writtenBytes(): number | undefined;
}

interface IdleOptions {
  /**
   * Returns the bytes that remain to be compacted; undefined if the engine does not report them.
   */
  readonly debtBytes: () => number | undefined;
  /** Polled periodically; returns true to stop waiting early. */
  readonly shouldStop: () => boolean;
  /** Called every 10 seconds with the remaining debt. */
  readonly onDebt: (bytes: number) => void;
  /** Whether an engine that is idle at the first check gets no further ones. Default: false. */
  readonly isBrief?: boolean;
}

interface IdleOutcome {
  /** The time until the last observed activity. */
  readonly workNs: number;
  /** The debt that remains because the engine stopped compacting or the wait ended early. */
  readonly leftBytes: number;
}

interface Sample {
  readonly ns: number;
  readonly cpuNs: number;
  readonly written: number | undefined;
  readonly debtBytes: number;
  readonly reportsNoDebt: boolean;
}

/**
 * Returns the compaction debt that waiting can reduce; undefined if the engine compacts only during
 * writes or reports no debt.
 */
export function getDrainableDebtBytes(
  engine: Pick<Engine, "stats" | "supports">,
): number | undefined {
  return engine.supports.compactsOnWrites ? undefined : engine.stats().compactionDebtBytes;
}

export async function waitUntilIdle(
  process: ProcessCounters,
  options: IdleOptions,
): Promise<IdleOutcome> {
  const takeSample = (): Sample => {
    const ns = process.clock.now();
    const cpuNs = process.cpuNs();
    const written = process.writtenBytes();
    const debtBytes = options.debtBytes();
    return { ns, cpuNs, written, debtBytes: debtBytes ?? 0, reportsNoDebt: debtBytes === 0 };
  };
  const start = takeSample();
  let progress = new ProgressTracker(start);
  let lowest = start;
  let busyNs = start.ns;
  let reportedNs = start.ns;
  let lastDebtNs = start.ns;
  let before = start;
  for (let idle = options.isBrief ? IDLE_CHECKS - 1 : 0; ;) {
    await sleep(process.timer, IDLE_CHECK_NS);
    const now = takeSample();
    const isIdle = hasBeenIdle(before, now);
    idle = isIdle ? idle + 1 : 0;
    if (!isIdle) busyNs = now.ns;
    before = now;
    if (now.debtBytes < lowest.debtBytes) lowest = now;
    if (options.shouldStop()) break;
    if (now.debtBytes === 0) {
      progress = new ProgressTracker(now);
      if (idle >= IDLE_CHECKS || now.ns - lastDebtNs > BUSY_NS_MAX) break;
      continue;
    }
    lastDebtNs = now.ns;
    const isEndless = now.ns - lowest.ns >= WRITING_NS_MAX;
    if (isEndless || progress.hasStalled(now)) {
      busyNs = isEndless ? lowest.ns : progress.lastNs;
      break;
    }
    if (now.ns - reportedNs < REPORT_INTERVAL_NS) continue;
    reportedNs = now.ns;
    options.onDebt(now.debtBytes);
  }
  return { workNs: busyNs - start.ns, leftBytes: before.debtBytes };
}

function hasBeenIdle(from: Sample, to: Sample): boolean {
  const cpuFraction = (to.cpuNs - from.cpuNs) / (to.ns - from.ns);
  if (!to.reportsNoDebt) return cpuFraction < IDLE_CPU_FRACTION && to.written === from.written;
  const writtenBytes = (to.written ?? 0) - (from.written ?? 0);
  return cpuFraction < POLLED_CPU_FRACTION && writtenBytes < WRITTEN_BYTES_MIN;
}

/** Tracks whether an engine is making progress on its compaction debt. */
class ProgressTracker {
  /** The sample in which the debt last fell or the engine last wrote. */
  #lastProgress: Sample;
  /** The sample of the last progress or CPU activity. */
  #lastActivity: Sample;

  constructor(start: Sample) {
    this.#lastProgress = start;
    this.#lastActivity = start;
  }

  get lastNs(): number {
    return this.#lastProgress.ns;
  }

  hasStalled(now: Sample): boolean {
    const written = (now.written ?? 0) - (this.#lastProgress.written ?? 0);
    if (now.debtBytes < this.#lastProgress.debtBytes || written >= WRITTEN_BYTES_MIN) {
      this.#lastProgress = now;
      this.#lastActivity = now;
    } else if (now.cpuNs - this.#lastActivity.cpuNs >= IDLE_CPU_FRACTION * INACTIVE_NS_MAX)
      this.#lastActivity = now;
    return (
      now.ns - this.#lastActivity.ns >= INACTIVE_NS_MAX ||
      now.ns - this.#lastProgress.ns >= BUSY_NS_MAX
    );
  }
}
