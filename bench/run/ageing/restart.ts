// The two halves of the phase that restarts a store: writes that end with `kill -9`, and the
// opening by the next process. A file beside the store tells that process what was acknowledged.

import fs from "node:fs";
import type { Engine } from "../../../engines/engine.ts";
import { saveDerivedFile } from "../../../engines/storage/save-file.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { AgeingStop } from "../../../reports/model/row/ageing.ts";
import type { Operation, WorkloadClient } from "../../../workloads/workload.ts";
import { processTreeCounters, readTreeFile } from "../../measure/costs/costs.ts";
import { newOperation } from "../../measure/target.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { openTimed, type RunTarget } from "../../targets/run-target.ts";
import type { WorkCheck } from "../verify/work-check.ts";
import { limitDiskUse } from "./limits.ts";

/** The killed process leaves this record for the one that reopens its store. */
export interface AgeingHistory {
  /** The number of operations of each run so far. */
  readonly counts: number[];
  /** The first phase that was stopped. */
  stoppedIn?: string;
  /** The writes before the kill, and why they were stopped if they were. */
  killed?: { readonly count: number; readonly stop: AgeingStop | undefined };
}

export function getHistoryPath(dir: string): string {
  return `${dir}.history`;
}

/** These writes fill a default memtable, so that flushes and compactions are under way. */
const KILLED_SHARE = 0.25;
/** Between so many writes, the engine's timers and messages get a tick. The last ones get none. */
const BURST = 100;

export async function writeBeforeKill(
  engine: Engine,
  client: WorkloadClient,
  { workload }: PlannedRun,
  { dir, clock, timer }: RunTarget,
  signal: AbortSignal,
): Promise<NonNullable<AgeingHistory["killed"]>> {
  using disk = limitDiskUse(dir!, timer);
  const endNs = clock.now() + 1e9 * workload.seconds!;
  const total = Math.ceil(KILLED_SHARE * workload.records);
  const operation = newOperation();
  let count = 0;
  while (count < total && !signal.aborted) {
    if (disk.signal.aborted) return { count, stop: "disk" };
    if (clock.now() > endNs) return { count, stop: "time" };
    await new Promise<void>((resolve) => timer.nextTurn(resolve));
    for (const end = Math.min(total, count + BURST); count < end; count++) {
      client.next(operation);
      await engine.put(operation.key, operation.value);
    }
  }
  return { count, stop: undefined };
}

export function saveHistory(dir: string, history: AgeingHistory): void {
  saveDerivedFile(getHistoryPath(dir), JSON.stringify(history));
}

export function readHistory(dir: string): AgeingHistory {
  return JSON.parse(fs.readFileSync(getHistoryPath(dir), "utf8"));
}

export interface Reopening {
  /** The time until a get and a put had succeeded. */
  readonly reopenMs: number;
  /** The memory that the process has needed only while it opened the store. */
  readonly transientBytes: number;
}

/** @param operation the first put */
export async function reopenStore(
  target: RunTarget,
  { durability }: PlannedRun,
  operation: Operation,
  check: WorkCheck,
): Promise<Reopening> {
  // Nothing can sample the memory during a blocking call, but the kernel records its peak
  // (VmHWM in proc_pid_status(5)).
  const readBytes = (name: string) =>
    1024 * (readTreeFile(processTreeCounters, "status")(name) ?? 0);
  const formerPeakBytes = readBytes("VmHWM");
  const { store, openMs } = await openTimed(target, durability);
  const engine = check.begin(store) as Engine;
  const startNs = target.clock.now();
  await engine.get(operation.key);
  await engine.put(operation.key, operation.value);
  const reopenMs = openMs + (target.clock.now() - startNs) / 1e6;
  const peakBytes = readBytes("VmHWM");
  const transientBytes = peakBytes > formerPeakBytes ? peakBytes - readBytes("VmRSS") : 0;
  return { reopenMs, transientBytes };
}

export function addReopening(row: Row, { reopenMs, transientBytes }: Reopening): Row {
  const { costs } = row;
  if (costs?.peakAnonymousBytes === undefined) return { ...row, reopenMs };
  const { peakAnonymousBytes, peakNativeBytes } = costs;
  const peaks = {
    peakAnonymousBytes: peakAnonymousBytes + transientBytes,
    ...(peakNativeBytes && { peakNativeBytes: peakNativeBytes + transientBytes }),
  };
  return { ...row, reopenMs, costs: { ...costs, ...peaks } };
}
