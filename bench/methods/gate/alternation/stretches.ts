// Checks what interleaved versions have measured against their stretches without a pause. A single
// run finds only a large contradiction (run/slices/unpaused-check.ts), but all pairs together also
// find a small one.

import { compare } from "../../../../reports/analysis/statistics/compare.ts";
import { geometricMean } from "../../../../reports/analysis/statistics/ranking.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { LIKELY_ALPHA } from "../verdict/comparison.ts";

type Side = "base" | "head";

export class UnpausedStretches {
  /** Each benchmark and side has one ratio per pair: its unpaused rate over its reported rate. */
  readonly #ratios = new Map<string, Record<Side, Map<number, number>>>();
  #pairCount = 0;

  add(pair: Readonly<Record<Side, Pick<Result, "rows">>>): void {
    this.#pairCount++;
    for (const side of ["base", "head"] as const) {
      const rows = pair[side].rows.filter(({ slices, opsPerSec }) => {
        return slices?.unpausedOpsPerSec && !slices.contradicted && opsPerSec;
      });
      for (const [name, repeats] of Map.groupBy(rows, (it) => `${it.engine} ${it.benchmark}`)) {
        const ratios = this.#ratios.get(name) ?? { base: new Map(), head: new Map() };
        this.#ratios.set(name, ratios);
        const values = repeats.map((row) => row.slices!.unpausedOpsPerSec! / row.opsPerSec);
        ratios[side].set(this.#pairCount, geometricMean(values));
      }
    }
  }

  /** Returns a benchmark in which head is worse without a pause than the slices have shown. */
  findContradicted(minChange: number): string | undefined {
    const options = { margin: minChange, errorRate: LIKELY_ALPHA / this.#ratios.size };
    return [...this.#ratios].find(([, { base, head }]) => {
      return compare(head, base, options).verdict === "worse";
    })?.[0];
  }
}
