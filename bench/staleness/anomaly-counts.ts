// Holds the counts of the staleness oracle (oracle.ts) for one measurement.

import { Histogram } from "../../reports/hdr/histogram.ts";
import type { Staleness } from "../../reports/model/result.ts";
import { computeWilsonInterval } from "./confidence.ts";

/** Read counters of one data centre. */
interface CentreReadCounts {
  readonly name: string;
  reads: number;
  staleReads: number;
}

export class AnomalyCounts {
  /** When the measurement began. */
  readonly startNs: number;
  readonly centres: readonly CentreReadCounts[];
  /** Time from the acknowledgement of the newest write to the start of a read of its key. */
  readonly gapsNs = new Histogram();
  /** For each stale read, the time since the oldest write that it missed was acknowledged. */
  readonly behindNs = new Histogram();
  /** The anomalies that remain if clocks may order two writes wrongly that are close in time. */
  readonly beyondClocks = { staleReads: 0, lostWrites: 0 };
  reads = 0;
  staleReads = 0;
  versionsBehindMax = 0;
  writes = 0;
  mergedWrites = 0;
  siblingReads = 0;
  writesMissed = 0;
  /** The lost updates that another client overwrote. */
  overwritten = 0;
  /** The other lost updates: the final read shows that the store itself lost them. */
  gone = 0;
  /** A timeline of the first write that `gone` counts. */
  goneExample: readonly string[] | undefined;
  /** Number of reads that violated read your writes. */
  ownWritesMissed = 0;
  monotonicReadViolations = 0;

  constructor(centres: readonly string[], startNs: number) {
    this.centres = centres.map((name) => ({ name, reads: 0, staleReads: 0 }));
    this.startNs = startNs;
  }

  /** @param goneEarlier the lost writes that belong to no measurement, such as those of the load */
  toStaleness(goneEarlier: number): Staleness {
    const behind = this.behindNs;
    const [p50, p99] = behind.valuesAtPercentiles([50, 99]);
    const centres = this.centres.map(({ name, ...counts }) => [name, counts] as const);
    return {
      reads: this.reads,
      staleReads: this.staleReads,
      interval: computeWilsonInterval(this.staleReads, this.reads),
      ...(centres.length === 1 ? {} : { centres: Object.fromEntries(centres) }),
      versionsBehindMax: this.versionsBehindMax,
      ...(behind.totalCount === 0
        ? {}
        : { behindMs: { p50: p50! / 1e6, p99: p99! / 1e6, max: behind.max / 1e6 } }),
      writes: this.writes,
      writesMissed: this.writesMissed,
      mergedWrites: this.mergedWrites,
      siblingReads: this.siblingReads,
      lostUpdates: this.overwritten + this.gone + goneEarlier,
      gone: this.gone,
      ...(goneEarlier > 0 && { goneEarlier }),
      ...(this.goneExample && { goneExample: [...this.goneExample] }),
      ownWritesMissed: this.ownWritesMissed,
      readsGoneBack: this.monotonicReadViolations,
    };
  }
}
