// Selects the trials that run again without time slices, after these were contradicted
// (slice-agreement.ts). That applies to all engines of the workload, since a rate without a
// pause is not comparable with one in slices.
//
// The first rounds are repeated, and the new rows take the place of the discarded ones. Later
// rounds lose the workload, so that a late contradiction does not double the time.

import { findContradiction, listSuspects } from "../../../../reports/analysis/slice-agreement.ts";
import { findWrongWork } from "../../../../reports/analysis/validity.ts";
import { formatDigits } from "../../../../reports/format.ts";
import { CHOICE_ERROR_RATE } from "../../../../reports/model/choice.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { type EngineRecord, getRound, listRemaining, type TrialSample } from "../engine-record.ts";
import { getTitle } from "../questions/experiment.ts";
import { ROUNDS_MIN } from "./estimate.ts";

export class SliceRepeats {
  readonly #records: readonly EngineRecord[];
  readonly #unsliced: Set<string>;

  /** @param unsliced the workloads that never have slices */
  constructor(records: readonly EngineRecord[], unsliced: readonly string[]) {
    this.#records = records;
    this.#unsliced = new Set(unsliced);
  }

  /** Whether the next round may have slices. One without them tests a suspicion. */
  allowsSlices(workload: string): boolean {
    if (this.#unsliced.has(workload)) return false;
    const stores = this.#collectRows(workload);
    return listSuspects(stores).every(({ store }) => {
      const isStopped = this.#findRecord(store).stopped?.has(workload);
      return isStopped || stores.get(store)!.some(({ slices }) => slices === undefined);
    });
  }

  /** Returns why the slices of the workload do not count, if that has just turned out. */
  check(workload: string): string | undefined {
    if (this.#unsliced.has(workload)) return undefined;
    const found = findContradiction(this.#collectRows(workload), { errorRate: CHOICE_ERROR_RATE });
    if (found === undefined) return undefined;
    this.#unsliced.add(workload);
    const name = (store: string) => getTitle(this.#findRecord(store).engine);
    const ratio = formatDigits(found.ratio);
    return found.rival === undefined
      ? `in them ${name(found.store)} had ${ratio} times the rate that it has without a pause`
      : `they favoured ${name(found.store)} over ${name(found.rival)} by a factor of ${ratio}`;
  }

  /** Returns the samples of the first round that has to be repeated; it may have none. */
  listDue(): Map<EngineRecord, TrialSample> {
    const due = listRemaining(this.#records).flatMap((record) => {
      const samples = record.starts.slice(0, ROUNDS_MIN).filter(this.#hasDiscarded);
      return samples.map((sample) => [record, sample] as const);
    });
    const round = Math.min(...due.map(([, sample]) => getRound(sample)));
    return new Map(due.filter(([, sample]) => getRound(sample) === round));
  }

  /** A failed check stands, since the repeat might miss it. */
  isDiscarded(row: Row | undefined): boolean {
    const isSliced = row?.slices !== undefined && !row.slices.contradicted;
    return isSliced && this.#unsliced.has(row.benchmark) && findWrongWork(row) === undefined;
  }

  /** Removes the discarded rows. If repeats are missing, the rounds from there on are removed. */
  dropDiscarded(): void {
    const firstMissing = Math.min(...[...this.listDue().values()].map(getRound));
    for (const { starts } of this.#records) {
      const complete = starts.filter((sample) => getRound(sample) < firstMissing);
      const kept = complete.map((sample) => this.combine(sample));
      starts.splice(0, starts.length, ...kept.filter(({ rows }) => rows.size > 0));
    }
  }

  /** Returns the sample without its discarded rows, and with those of their repeat. */
  combine(sample: TrialSample, repeat?: TrialSample): TrialSample {
    const kept = [...sample.rows].filter(([, row]) => !this.isDiscarded(row));
    return { ...sample, rows: new Map([...kept, ...(repeat?.rows ?? [])]) };
  }

  readonly #hasDiscarded = ({ rows }: TrialSample) => {
    return [...rows.values()].some((row) => this.isDiscarded(row));
  };

  #collectRows(workload: string): Map<string, Row[]> {
    const entries = listRemaining(this.#records).map(({ engine, starts }) => {
      return [engine.name, starts.flatMap(({ rows }) => rows.get(workload) ?? [])] as const;
    });
    return new Map(entries);
  }

  #findRecord(store: string): EngineRecord {
    return this.#records.find(({ engine }) => engine.name === store)!;
  }
}
