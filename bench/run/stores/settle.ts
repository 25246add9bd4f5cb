// Waits for an engine to finish the work that its writes deferred: syncs, compactions and merges.
// The result reports the time this took, and in `leftBytes` the compaction debt that still remains.

import type { Engine, MaybePromise } from "../../../engines/engine.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { describePendingCompaction } from "../../../reports/format.ts";
import { checkCompactions } from "../../measure/background-failure.ts";
import { CostMeter, processTreeCounters, readTreeFile } from "../../measure/costs/costs.ts";
import type { Settle, Settling } from "../../measure/result.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import { syncFiles } from "../../system/data-files.ts";
import type { RunObserver } from "../run-observer.ts";
import { getDrainableDebtBytes, type ProcessCounters, waitUntilIdle } from "./until-idle.ts";

interface SettleOptions {
  /** The directory of the engine, which must run in this process. */
  readonly dir: string;
  readonly engine: Pick<Engine, "stats" | "supports">;
  /** Syncs the data that the engine holds in memory. Not needed for a temporary store. */
  readonly flush?: () => MaybePromise<void>;
  /** Polled periodically; returns true to stop waiting early. */
  readonly shouldStop: () => boolean;
  /** Called periodically with the bytes that remain to be compacted. */
  readonly onDebt: (bytes: number) => void;
  readonly isBrief: boolean;
}

const PROCESS_COUNTERS: ProcessCounters = {
  clock: systemClock,
  timer: systemTimer,
  writtenBytes: readWrittenBytes,
  cpuNs() {
    const { user, system } = processTreeCounters.cpuUsage();
    return 1000 * (user + system);
  },
};

/** A store that only reads may still write a few lines to its own log. */
const WRITTEN_BYTES_MIN = 4096;

/**
 * Returns the observer of a trial that waits for the background work of its engine.
 *
 * @param isKilled whether the engine will be killed rather than closed, so that all its writes must
 *        be flushed to its files
 */
export function withSettling(observer: RunObserver, dir: string, isKilled: boolean) {
  const { progress, signal } = observer;
  let label = "";
  let settledBytes = readWrittenBytes() ?? 0;
  const begin: typeof progress.begin = (given, isTimed) => {
    label = given;
    progress.begin(given, isTimed);
  };
  const settleIfDue: Settle = async (engine, isUnsettled = false, isBrief = false) => {
    // At durability `memory`, an engine may not have written anything yet.
    const isInMemory = isKilled && engine.durability === "memory";
    const writtenBytes = (readWrittenBytes() ?? Number.POSITIVE_INFINITY) - settledBytes;
    // A reused directory may have compaction debt from an earlier trial, even without new writes.
    const isWorking = writtenBytes >= WRITTEN_BYTES_MIN || (getDrainableDebtBytes(engine) ?? 0) > 0;
    if (isUnsettled || !(isWorking || isInMemory)) return undefined;
    const settling = await settle({
      dir,
      engine,
      isBrief,
      onDebt: (bytes) => progress.reportSkipped(`${label}: ${describePendingCompaction(bytes)}`),
      ...(isKilled && { flush: () => engine.flush() }),
      shouldStop: () => signal.aborted,
    });
    settledBytes = readWrittenBytes() ?? 0;
    return settling;
  };
  return { ...observer, progress: { ...progress, begin }, settle: settleIfDue };
}

async function settle({
  dir,
  engine,
  flush,
  shouldStop,
  onDebt,
  isBrief,
}: SettleOptions): Promise<Settling> {
  const meter = new CostMeter(processTreeCounters);
  const startNs = systemClock.now();
  syncFiles(dir);
  const syncedNs = systemClock.now();
  await flush?.();
  const flushNs = systemClock.now() - syncedNs;
  if (flush !== undefined) syncFiles(dir);
  const syncNs = systemClock.now() - startNs;
  const debtBytes = () => getDrainableDebtBytes(engine);
  const { workNs, leftBytes } = await waitUntilIdle(PROCESS_COUNTERS, {
    debtBytes,
    shouldStop,
    onDebt,
    isBrief,
  });
  checkCompactions(engine.stats());
  const idleNs = systemClock.now();
  syncFiles(dir);
  const compactionNs = workNs + systemClock.now() - idleNs;
  return { syncNs, flushNs, compactionNs, leftBytes, costs: meter.end() };
}

/**
 * Returns the bytes that this process and its helpers have written so far; undefined if the system
 * does not report them.
 */
function readWrittenBytes(): number | undefined {
  return readTreeFile(processTreeCounters, "io")("wchar");
}
