// Times the load of an engine, reports how slow it is, and ends it at its share of a deadline.

import type { RunProgress } from "../../../measure/progress.ts";
import type { RunWorkload } from "../../../plan/planned-run.ts";
import type { HostContext } from "../../../run/context.ts";
import type { RunObserver } from "../../../run/run-observer.ts";
import { type Deadline, UNKNOWN_FRACTION } from "../../../run/time/deadline.ts";
import { estimateLoadMs } from "../../../run/time/estimate.ts";
import type { EngineRecord } from "../engine-record.ts";
import type { ComparedEngine } from "../questions/experiment.ts";
import { formatTime } from "./rounds.ts";

export interface LoadDelay {
  readonly engine: ComparedEngine;
  /** How much longer than its estimate the load takes; negative if it is faster. */
  readonly excessMs: number;
}

interface LoadWatchOptions {
  readonly session: Pick<HostContext, "clock">;
  readonly workloads: readonly Pick<RunWorkload, "records" | "valueBytes">[];
  readonly onLoad?: (delay: LoadDelay) => void;
}

/** The speed of a load is extrapolated only after this time, since its start is not typical. */
const LOAD_SAMPLE_MS = 5000;

/**
 * Returns the observer of a load, to be disposed at its end. The load gets an equal share of
 * `loading` among itself and the later loads.
 */
export function watchLoad(
  record: EngineRecord,
  observer: RunObserver,
  { session: { clock }, workloads, onLoad }: LoadWatchOptions,
  loading: Deadline | undefined,
  laterLoads: number,
): RunObserver & Disposable {
  const loadMs = estimateLoadMs(workloads[0]!);
  const share = loading?.startPart(loading.remainingMs / (1 + laterLoads));
  const expiry = share?.watch();
  const startNs = clock.now();
  const getElapsedMs = () => (clock.now() - startNs) / 1e6;
  const report = (ms: number) => {
    onLoad?.({ engine: record.engine, excessMs: ms - loadMs });
  };
  let expectedMs: number | undefined;
  const update: RunProgress["update"] = (state) => {
    observer.progress.update(state);
    // Only the load has a total.
    if (state.total === 0 || state.finished === 0) return;
    const loadingMs = state.elapsedNs / 1e6;
    expectedMs = getElapsedMs() + loadingMs * (state.total / state.finished - 1);
    if (loadingMs > LOAD_SAMPLE_MS) report(expectedMs);
  };
  const end = (): void => {
    expiry?.[Symbol.dispose]();
    record.loadMs = getElapsedMs();
    if (!expiry?.signal.aborted || record.failure !== undefined) {
      report(record.loadMs);
      return;
    }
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
