// Adds up the counters of all nodes, across their restarts, and keeps them as a series.

import type { NodeActivity } from "../../cluster/activity.ts";
import type { RecoverySample } from "../../reports/model/row/recovery.ts";

/** A chart has no pixels for more samples, and a long run would make its result large. */
const SAMPLES_MAX = 600;

const REPAIR_KINDS = ["deliveredHints", "readRepairs", "antiEntropyRepairs"] as const;

type RepairCounts = Record<(typeof REPAIR_KINDS)[number], number>;

export type RepairsByNode = ReadonlyMap<string, RepairCounts>;

export class ActivityTotals {
  /** The last report of each node. Its hints stay on its disk, and pending, while it is down. */
  readonly #reports = new Map<string, NodeActivity>();
  /** The repairs since the first reports, by repaired node. */
  readonly #repairs = new Map<string, RepairCounts>();
  readonly #samples: RecoverySample[] = [];

  /** @param isBaseline whether the counts of this report date from before the run */
  add(node: string, report: NodeActivity, isBaseline: boolean): void {
    const last = this.#reports.get(node);
    this.#reports.set(node, report);
    if (isBaseline) return;
    const previous = last?.startedMs === report.startedMs ? last : undefined;
    this.#getRepairs(node).antiEntropyRepairs +=
      report.antiEntropyRepairs - (previous?.antiEntropyRepairs ?? 0);
    for (const { id, deliveredHints, readRepairs } of report.members) {
      const before = previous?.members.find((member) => member.id === id);
      this.#getRepairs(id).deliveredHints += deliveredHints - (before?.deliveredHints ?? 0);
      this.#getRepairs(id).readRepairs += readRepairs - (before?.readRepairs ?? 0);
    }
  }

  copyRepairs(): RepairsByNode {
    return structuredClone(this.#repairs);
  }

  /** Sums the repairs of these nodes, by default of all, since an earlier `copyRepairs`. */
  sumRepairs(nodes?: readonly string[], before?: RepairsByNode): RepairCounts {
    const sum = createCounts();
    for (const node of nodes ?? this.#repairs.keys()) {
      for (const kind of REPAIR_KINDS)
        sum[kind] += this.#getRepairs(node)[kind] - (before?.get(node)?.[kind] ?? 0);
    }
    return sum;
  }

  /** Sums the hints that wait for these nodes, by default for any node. */
  sumPendingHints(nodes?: readonly string[]): number {
    const members = [...this.#reports.values()].flatMap((report) => report.members);
    const targets = members.filter(({ id }) => nodes?.includes(id) ?? true);
    return targets.reduce((sum, { pendingHints }) => sum + pendingHints, 0);
  }

  takeSample(atMs: number): void {
    const sample = { atMs, pendingHints: this.sumPendingHints(), ...this.sumRepairs() };
    const lastTwo = this.#samples.slice(-2);
    const isUnchanged = (other: RecoverySample): boolean =>
      [...REPAIR_KINDS, "pendingHints" as const].every((kind) => other[kind] === sample[kind]);
    if (lastTwo.length === 2 && lastTwo.every(isUnchanged)) this.#samples.pop();
    this.#samples.push(sample);
  }

  /** Returns the series. A long one keeps its ends, and the peak of hints in each stretch. */
  listSamples(): RecoverySample[] {
    const samples = this.#samples;
    const stride = Math.ceil(samples.length / SAMPLES_MAX);
    const peaks: RecoverySample[] = [];
    for (let first = 1; first < samples.length - 1; first += stride) {
      const stretch = samples.slice(first, Math.min(first + stride, samples.length - 1));
      peaks.push(stretch.reduce((a, b) => (b.pendingHints >= a.pendingHints ? b : a)));
    }
    return samples.length < 2 ? samples : [samples[0]!, ...peaks, samples.at(-1)!];
  }

  #getRepairs(node: string): RepairCounts {
    return this.#repairs.getOrInsertComputed(node, () => createCounts());
  }
}

function createCounts(): RepairCounts {
  return { deliveredHints: 0, readRepairs: 0, antiEntropyRepairs: 0 };
}
