// Generates results for stores with known speed, tail latency, compaction debt and defects.

import type { Result, Row } from "../../reports/model/result.ts";
import type { Random } from "../../workloads/random.ts";
import { drawSamples, type KnownStore } from "../reports/analysis/samples.ts";
import { makeResult, makeRow } from "../reports/fixture.ts";

export const WORKLOAD = "workloada";

/** "blind": the store finds no keys. "no clock": the run has no elapsed time. */
export type Defect = "blind" | "errors" | "crash" | "interrupted" | "time limit" | "no clock";

export interface Store extends KnownStore {
  /** The time of the pending compactions divided by the time of the operations. Default: 0. */
  readonly debt?: number;
  /** The p99 latency divided by the mean latency. Default: 3. */
  readonly tail?: number;
  /** A defect of the second run, except for "blind": that store finds no key in any run. */
  readonly defect?: Defect;
}

export interface Design {
  readonly runs: number;
  /** The standard deviation of the logarithm of the machine's speed. Default: 0.2. */
  readonly drift?: number;
  /** Whether the load is open-loop, in which case stores are ranked by p99. Default: false. */
  readonly isOpen?: boolean;
}

const OPERATIONS = 10_000;
const TEMPLATE: Row = { ...makeRow({ benchmark: WORKLOAD }), intervals: [], stats: {} };

export function nameStore(index: number): string {
  return `s${index}`;
}

export function generateResult(random: Random, stores: readonly Store[], design: Design): Result {
  const samples = drawSamples(random, stores, design.runs, design.drift);
  const rows = stores.flatMap((store, i) => {
    return [...samples[i]!].map(([run, speed]) => {
      const row = makeKnownRow(store, 100_000 * speed, design.isOpen === true);
      const isAffected = store.defect === "blind" || run === 2;
      return { ...row, engine: nameStore(i), run, ...(isAffected && addDefect(store.defect)) };
    });
  });
  return makeResult(rows);
}

function makeKnownRow({ debt = 0, tail = 3 }: Store, opsPerSec: number, isOpen: boolean): Row {
  const elapsedNs = (OPERATIONS / opsPerSec) * 1e9;
  const mean = elapsedNs / OPERATIONS;
  const p99 = tail * mean;
  return {
    ...TEMPLATE,
    operations: OPERATIONS,
    succeeded: OPERATIONS,
    elapsedNs,
    opsPerSec,
    // The time of the pending compactions, and the throughput with that time included.
    settled: { ms: (debt * elapsedNs) / 1e6, opsPerSec: opsPerSec / (1 + debt) },
    latencyNs: { mean, p50: mean, p95: p99, p99, p999: p99, max: p99 },
    perOperation: listOperations("OK"),
    ...(isOpen && {
      loop: { kind: "open", arrivals: "constant", ratePerSec: 1000, clients: 8, invalid: false },
    }),
  };
}

function listOperations(readOutcome: string): Row["perOperation"] {
  const count = OPERATIONS / 2;
  return [
    { operation: "READ", count, returns: { [readOutcome]: count } },
    { operation: "UPDATE", count, returns: { OK: count } },
  ];
}

function addDefect(defect: Defect | undefined): Partial<Row> {
  const changes: Record<Defect, Partial<Row>> = {
    blind: { perOperation: listOperations("NOT_FOUND") },
    errors: { errors: 1, succeeded: OPERATIONS - 1 },
    crash: { failure: "the process ended" },
    interrupted: { partial: true },
    // `cutShortOf` is the requested number of operations, which the run did not reach.
    "time limit": { cutShortOf: 2 * OPERATIONS },
    "no clock": { elapsedNs: 0 },
  };
  return defect === undefined ? {} : changes[defect];
}
