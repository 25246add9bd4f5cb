// Estimates the records that a store holds, and the bytes of their keys and values.

import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import { TraceWorkload } from "../../../workloads/patterns/trace.ts";
import { StepWorkload } from "../../../workloads/steps/step-workload.ts";
import type { Workload } from "../../../workloads/workload.ts";
import type { KeySample } from "../../measure/checks/key-sample.ts";
import type { RecordChanges } from "../../plan/planned-run.ts";

export interface RecordCount {
  readonly count: number;
  readonly bytes: number;
  /** False if the count comes from the sample of keys, which is off by about 4 %. */
  readonly isCounted: boolean;
}

export class LiveData {
  /** The records before the changes; undefined until a run has found the store. */
  #firstCount: number | undefined;
  /** The inserts less the deletes of the warm-ups, which `changes` lacks. */
  #warmupCount = 0;
  readonly #sample: KeySample | undefined;
  readonly #changes: RecordChanges;

  /** @param changes the store's activity, which its runs update */
  constructor(sample: KeySample | undefined, changes: RecordChanges) {
    this.#sample = sample;
    this.#changes = changes;
  }

  /** @param count the records that were loaded, by this trial or an earlier one */
  begin(count: number): void {
    this.#firstCount ??= count;
  }

  addWarmup(addedCount: number): void {
    this.#warmupCount += addedCount;
  }

  /** Call it while no write is in progress. Returns undefined if others have filled the store. */
  estimate(workload: Workload): RecordCount | undefined {
    const sampled = this.#sample?.estimateRecords();
    if (sampled === undefined) return undefined;
    const { inserted, deleted } = this.#changes;
    const counted = Math.max(
      0,
      Math.round(this.#firstCount! + inserted - deleted + this.#warmupCount),
    );
    // The inserts of these workloads may overwrite records, and their deletes may find none.
    const isCounted = ![DbBenchWorkload, TraceWorkload, StepWorkload].some((kind) => {
      return workload instanceof kind;
    });
    const count = isCounted ? counted : sampled.count;
    return { count, bytes: Math.round(count * sampled.meanBytes), isCounted };
  }
}
