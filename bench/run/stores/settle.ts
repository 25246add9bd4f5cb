// Waits for an engine to finish the work that its writes deferred: syncs, compactions and merges.
// The result reports the time this took, and in `leftBytes` the compaction debt that still remains.

import type { Engine, MaybePromise } from "../../../engines/engine.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { checkCompactions } from "../../measure/background-failure.ts";
import { CostMeter, processTreeCounters, readTreeFile } from "../../measure/costs/costs.ts";
import type { Settling } from "../../measure/result.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import { syncFiles } from "../../system/data-files.ts";
import { getDrainableDebtBytes, type ProcessCounters, waitUntilIdle } from "./until-idle.ts";

interface SettleOptions {
  /** The directory of the engine, which must run in this process. */
  readonly dir: string;
  readonly engine: Pick<Engine, "stats" | "supports">;
  /** Syncs the data that the engine holds in memory. Not needed for a temporary store. */
  readonly flush?: () => MaybePromise<void>;
  /** Polled periodically; returns true to stop waiting early. */
  readonly shouldStop?: () => boolean;
  /** Called periodically with the bytes that remain to be compacted. */
  readonly onDebt?: (bytes: number) => void;
  readonly isBrief?: boolean;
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

export async function settle({
  dir,
  engine,
  flush,
  shouldStop = () => false,
  onDebt = () => {},
  isBrief = false,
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
export function readWrittenBytes(): number | undefined {
  return readTreeFile(processTreeCounters, "io")("wchar");
}
