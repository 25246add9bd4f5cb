// Synthetic rows of a workload file with the steps `browse` and `checkout`.

import type { Latency, OperationResult, Result, Row } from "../../reports/model/result.ts";
import { makeResult, makeRow } from "./fixture.ts";

interface StepRowOptions {
  readonly engine?: string;
  readonly run?: number;
  /** The p99 of `checkout` in run 1; later runs are slightly slower. The default is 2 ms. */
  readonly p99Ns?: number;
  /** How often `checkout` ran, and how often it failed. */
  readonly count?: number;
  readonly failed?: number;
  readonly over?: Partial<Row>;
}

const BROWSE_COUNT = 18_000;

export function makeLatency(p99: number): Latency {
  return { mean: p99 / 5, p50: p99 / 10, p95: p99 / 2, p99, p999: 2 * p99, max: 3 * p99 };
}

/** Creates a row that lasted two seconds. */
export function makeStepRow(options: StepRowOptions = {}): Row {
  const { engine = "lsm", run = 1, p99Ns = 2e6, count = 2000, failed = 0 } = options;
  const noise = 1 + (run - 1) / 1000;
  const checkout: OperationResult = {
    operation: "checkout",
    count,
    returns: { ...(count > failed && { OK: count - failed }), ...(failed && { ERROR: failed }) },
    ...(count > failed && { service: makeLatency(p99Ns * noise) }),
  };
  const perOperation: OperationResult[] = [
    {
      operation: "browse",
      count: BROWSE_COUNT,
      returns: { OK: BROWSE_COUNT },
      service: makeLatency(1e5 * noise),
    },
    ...(count > 0 ? [checkout] : []),
    ...(failed > 0 ? [{ operation: "checkout-FAILED", count: failed, returns: {} }] : []),
  ];
  const operations = BROWSE_COUNT + count;
  const calls = { get: 20_000, getMany: 2000, put: 0, delete: 0, batch: 0, scan: 0 };
  return {
    ...makeRow({ engine, run, benchmark: "./shop.ts", intervals: 2 }),
    operations,
    succeeded: operations - failed,
    errors: failed,
    elapsedNs: 2e9,
    opsPerSec: (operations - failed) / 2,
    latencyNs: makeLatency(1e6 * noise),
    perOperation,
    intervals: [],
    notes: [],
    storeCalls: { ...calls, keysRead: 1_234_567, keysFound: 1_234_567, keysScanned: 0 },
    ...options.over,
  };
}

export function makeStepRows(runs: number, options: StepRowOptions = {}): Row[] {
  return Array.from({ length: runs }, (_, i) => makeStepRow({ ...options, run: i + 1 }));
}

/** Creates a result in which the `checkout` of hashlog takes twice as long as that of lsm. */
export function makeStepResult(): Result {
  return makeResult([...makeStepRows(3), ...makeStepRows(3, { engine: "hashlog", p99Ns: 4e6 })]);
}
