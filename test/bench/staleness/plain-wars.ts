// A naive simulation of the WARS latency model (write, acknowledgement, read, response), used as a
// reference. It simulates one complete write and then one complete read: slow, but easy to verify.

import type { LatencyModel } from "../../../bench/staleness/latency-model.ts";
import type { Random } from "../../../workloads/random.ts";

export interface PlainSample {
  /** Time from the write to the W-th acknowledgement, for each W. */
  readonly ackedMs: readonly number[];
  /** Time from the read to the R-th response, for each R. */
  readonly respondedMs: readonly number[];
  /** Whether a read that starts `tMs` after the acknowledgement sees the write. */
  sees(r: number, w: number, tMs: number): boolean;
}

const ascending = (a: number, b: number) => a - b;

export function drawPlainSample(model: LatencyModel, n: number, random: Random): PlainSample {
  const { write, read, remoteMs } = model;
  // The replicas that are local to the writer and to the reader. The others are `remoteMs` further
  // away.
  const writeHome = random.nextBelow(n);
  const readHome = random.nextBelow(n);
  const replicas = Array.from({ length: n }, (_, i) => {
    const w = write.out.drawMs(random);
    const a = write.back?.drawMs(random) ?? w;
    const r = read.out.drawMs(random);
    const s = read.back?.drawMs(random) ?? r;
    const writeRemoteMs = i === writeHome ? 0 : remoteMs;
    const readRemoteMs = i === readHome ? 0 : remoteMs;
    return {
      arrivedMs: w + writeRemoteMs,
      ackMs: w + a + 2 * writeRemoteMs,
      readMs: r + readRemoteMs,
      responseMs: r + s + 2 * readRemoteMs,
    };
  });
  const ackedMs = replicas.map(({ ackMs }) => ackMs).sort(ascending);
  const byResponseTime = replicas.toSorted((a, b) => a.responseMs - b.responseMs);
  return {
    ackedMs,
    respondedMs: byResponseTime.map(({ responseMs }) => responseMs),
    sees: (r, w, tMs) => {
      for (let i = 0; i < r; i++) {
        const { readMs, arrivedMs } = byResponseTime[i]!;
        if (ackedMs[w - 1]! + tMs + readMs >= arrivedMs) return true;
      }
      return false;
    },
  };
}
