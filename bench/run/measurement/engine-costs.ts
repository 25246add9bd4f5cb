// Measures what one run of a single engine has cost on disk, in the same way for every command.
//
//  1. The size is that of the folder, after the engine has settled (measure/costs/disk-meter.ts).
//  2. The live bytes at both ends of the run give its space amplification. If a run of a set time
//     has inserted records, they also tell how far the store has outgrown the stated data.
//  3. The kernel counts a write when it dirties a clean page, and the warm-up leaves dirty pages
//     that the run then changes for free. So the device's bytes are counted from the sync before
//     the warm-up to the one after the run, and the run gets its share of them.

import type { EngineStats } from "../../../engines/engine.ts";
import { COSTS_REVISION } from "../../../reports/analysis/metrics/revisions.ts";
import type { Row } from "../../../reports/model/result.ts";
import { AgeingWorkload } from "../../../workloads/ageing/ageing-workload.ts";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import type { Workload } from "../../../workloads/workload.ts";
import { CostMeter, processTreeCounters } from "../../measure/costs/costs.ts";
import { DiskMeter } from "../../measure/costs/disk-meter.ts";
import type { MeasuredOutcome } from "../../measure/shared-workload.ts";
import type { MeasuredStore } from "../../measure/store.ts";
import type { Timer } from "../../measure/time/timer.ts";
import type { LiveData, RecordCount } from "./live-data.ts";

const SETTLING_SAMPLE_NS = 1e8;
/** Less growth is within the variation of a store's size. */
const GROWTH_FACTOR_MIN = 1.05;

interface EngineCostsParts {
  readonly dir: string;
  readonly store: Pick<MeasuredStore, "stats">;
  readonly workload: Workload;
  readonly live: LiveData;
}

export class EngineCosts {
  readonly disk: DiskMeter;
  readonly #parts: EngineCostsParts;
  readonly #device = new CostMeter(processTreeCounters);
  readonly #userBytesAtStart: number | undefined;
  /** The bytes of the other load generators, which the engine of this thread does not count. */
  readonly #otherThreads = { read: 0, written: 0 };
  #before: { readonly diskBytes?: number; readonly live?: RecordCount } = {};
  #deviceBytes: number | undefined;

  /** Call it when the store has settled, and before the warm-up. */
  constructor(parts: EngineCostsParts) {
    this.disk = new DiskMeter(parts.dir);
    this.#parts = parts;
    this.#userBytesAtStart = parts.store.stats().userBytesWritten;
  }

  /** Returns the engine's statistics, with the size of its folder and the bytes of all threads. */
  readStats(): EngineStats {
    const stats = this.disk.addSize(this.#parts.store.stats());
    const { read, written } = this.#otherThreads;
    if (read + written === 0) return stats;
    const { userBytesRead = 0, userBytesWritten = 0 } = stats;
    return {
      ...stats,
      userBytesRead: userBytesRead + read,
      userBytesWritten: userBytesWritten + written,
    };
  }

  /** Call it after each phase, also those of the warm-up. */
  addPhase({ otherUserBytes }: MeasuredOutcome): void {
    this.#otherThreads.read += otherUserBytes?.read ?? 0;
    this.#otherThreads.written += otherUserBytes?.written ?? 0;
  }

  /** Returns the statistics at the start of the phase that the row describes. */
  beginMeasurement(): EngineStats {
    const stats = this.readStats();
    const live = this.#parts.live.estimate(this.#parts.workload);
    this.#before = { diskBytes: stats.diskBytes ?? 0, ...(live && { live }) };
    return stats;
  }

  /** Follows the size of the store until it has settled, since a compaction needs extra space. */
  async followSettling<T>(settling: Promise<T> | undefined, timer: Timer): Promise<T | undefined> {
    let cancel = () => {};
    const sample = (): void => {
      this.disk.sample();
      cancel = timer.after(SETTLING_SAMPLE_NS, sample);
    };
    sample();
    const settled = await Promise.resolve(settling).finally(() => cancel());
    this.#deviceBytes = this.#device.end().deviceBytesWritten;
    return settled;
  }

  addTo(row: Row): Row {
    const { workload } = this.#parts;
    const { peakBytes } = this.disk;
    const isCompaction =
      workload instanceof DbBenchWorkload && workload.benchmark.shape === "compaction";
    const isAboutSize = isCompaction || workload instanceof AgeingWorkload;
    return {
      ...row,
      costsRevision: COSTS_REVISION,
      ...(isAboutSize && { diskBytesBefore: this.#before.diskBytes }),
      ...this.#describeData(row),
      ...this.#attributeDeviceWrites(row),
      stats: { ...row.stats, ...(peakBytes > 0 && { peakDiskBytes: peakBytes }) },
    };
  }

  #describeData(row: Row): Pick<Row, "liveBytes" | "growthFactor"> {
    const start = this.#before.live;
    const end = this.#parts.live.estimate(this.#parts.workload);
    if (start === undefined || !end?.bytes || row.dataBytes !== undefined) return {};
    const growthFactor = end.count / row.records;
    // After a fixed number of operations, all engines hold the same records.
    const hasGrown = row.endedByTime && end.isCounted && growthFactor >= GROWTH_FACTOR_MIN;
    return { liveBytes: { start: start.bytes, end: end.bytes }, ...(hasGrown && { growthFactor }) };
  }

  #attributeDeviceWrites({ costs, stats }: Row): Pick<Row, "costs"> {
    if (!costs?.userBytesWritten || this.#deviceBytes === undefined) return {};
    if (!stats.userBytesWritten) return {};
    const allBytes = this.readStats().userBytesWritten! - this.#userBytesAtStart!;
    const share = Math.min(1, costs.userBytesWritten / allBytes);
    return { costs: { ...costs, deviceBytesWritten: Math.round(share * this.#deviceBytes) } };
  }
}
