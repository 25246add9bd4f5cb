// Times the load of an engine, and ends it at its share of a deadline.

import type { Clock } from "../../../../engines/storage/machine.ts";
import type { RunProgress } from "../../../measure/progress.ts";
import type { RunObserver } from "../../../run/run-observer.ts";
import { type Deadline, UNKNOWN_FRACTION } from "../../../run/time/deadline.ts";
import type { EngineRecord } from "../engine-record.ts";
import { formatTime } from "./rounds.ts";

/**
 * Returns the observer of a load, to be disposed at its end. The load gets an equal share of
 * `loading` among itself and the later loads.
 */
export function watchLoad(
  record: EngineRecord,
  observer: RunObserver,
  clock: Clock,
  loading: Deadline | undefined,
  laterLoads: number,
): RunObserver & Disposable {
  const share = loading?.startPart(loading.remainingMs / (1 + laterLoads));
  const expiry = share?.watch();
  const startNs = clock.now();
  const getElapsedMs = () => (clock.now() - startNs) / 1e6;
  let expectedMs: number | undefined;
  const update: RunProgress["update"] = (state) => {
    observer.progress.update(state);
    // Only the load has a total.
    if (state.total === 0 || state.finished === 0) return;
    const loadingMs = state.elapsedNs / 1e6;
    expectedMs = getElapsedMs() + loadingMs * (state.total / state.finished - 1);
  };
  const end = (): void => {
    expiry?.[Symbol.dispose]();
    record.loadMs = getElapsedMs();
    if (!expiry?.signal.aborted || record.failure !== undefined) return;
    const limit = `its share of the deadline, about ${formatTime(share!.totalMs)}`;
    record.failure = `it did not load within ${limit}`;
    record.notMeasured = true;
    share!.recordCut(Math.max(expectedMs ?? 0, record.loadMs / UNKNOWN_FRACTION));
  };
  return {
    ...observer,
    signal: expiry ? AbortSignal.any([observer.signal, expiry.signal]) : observer.signal,
    progress: { ...observer.progress, update },
    [Symbol.dispose]: end,
  };
}
