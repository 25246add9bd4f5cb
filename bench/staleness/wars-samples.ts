// The WARS model has four latencies per replica: write (W), acknowledgement (A), read (R) and
// response (S). A write goes to all N replicas and is acknowledged after W responses. A time t
// later, a read goes to all N and uses the first R responses. The read is consistent if at least
// one of these replicas received the write before the read. Source: Bailis et al., VLDB 2012,
// section 4.1. The direction of the inequality follows the authors' code (acknowledged + t + R >=
// W); the text of the CACM version has <=.
//
//  1. Draw W, A, R, S for each replica, and order the replicas by W + A and by R + S.
//  2. If a replica is both in the write quorum and in the read quorum, the read is consistent at
//     any t, and the sample counts as 0.
//  3. Otherwise all R replicas acknowledged late. The only thing known about their writes is that W
//     was longer than `acknowledged - A`, independently for each. So instead of 0 or 1, the sample
//     counts as the probability, given all other draws, that all R writes arrive after their reads
//     (conditional Monte Carlo):
//
//        product of P(W > acknowledged + t + R) / P(W > acknowledged - A)
//
// Counting each sample as 0 or 1 has the same mean. For the published models, however, it needs 60
// to 700 times as many samples to estimate a 1-in-1000 event with the same precision.

import assert from "node:assert";
import type { Histogram } from "../../reports/hdr/histogram.ts";
import { Random } from "../../workloads/random.ts";
import type { LatencyModel } from "./latency-model.ts";
import type { Leg } from "./leg.ts";

interface WarsOptions {
  readonly model: LatencyModel;
  /** N, 1 to 255. */
  readonly replicas: number;
  /** Number of samples, at least 1; each takes 25 bytes per replica. */
  readonly samples: number;
  readonly random: Random;
  /** Called occasionally with the number of samples drawn so far. */
  readonly onDrawn: (drawn: number) => void;
}

/** Number of samples between two calls of `onDrawn`. */
const SAMPLES_PER_PROGRESS_UPDATE = 1 << 14;

/** Samples of writes and reads, shared by all R and W. */
export class WarsSamples {
  readonly #replicas: number;
  readonly #samples: number;
  readonly #leg: Leg;
  /** For each sample, the replicas' write round-trip times (W + A), in ascending order. */
  readonly #ackedMs: Float64Array;
  /**
   * Each replica's position in the order of acknowledgements. This array and the next two list the
   * replicas of each sample in the order in which they respond to the read.
   */
  readonly #ackRank: Uint8Array;
  /** A write misses the read if it takes longer than this plus the acknowledgement time plus t. */
  readonly #readMs: Float64Array;
  /** A replica that acknowledged late had W > acknowledgement time * `#outShare` - this value. */
  readonly #backMs: Float64Array;
  /** 1, or 1/2 if the outbound and return legs are each half of one round trip. */
  readonly #outShare: number;

  constructor({ model, replicas, samples, random, onDrawn }: WarsOptions) {
    assert(
      replicas >= 1 && replicas <= 255 && samples >= 1,
      "replicas must be 1 to 255, samples >= 1",
    );
    this.#replicas = replicas;
    this.#samples = samples;
    this.#leg = model.write.out;
    this.#outShare = model.write.back === undefined ? 0.5 : 1;
    this.#ackedMs = new Float64Array(samples * replicas);
    this.#ackRank = new Uint8Array(samples * replicas);
    this.#readMs = new Float64Array(samples * replicas);
    this.#backMs = new Float64Array(samples * replicas);
    this.#draw(model, random, onDrawn);
  }

  #draw(model: LatencyModel, random: Random, onDrawn: (drawn: number) => void): void {
    const { write, read, remoteMs, isCoordinatorReplica = false } = model;
    const hasLocalReplica = remoteMs > 0 || isCoordinatorReplica;
    const replicas = this.#replicas;
    const writeMs = new Float64Array(replicas);
    const outMs = new Float64Array(replicas);
    const backOffsetMs = new Float64Array(replicas);
    const readMs = new Float64Array(replicas);
    const ranks = new Uint8Array(replicas);
    const byWrite = new Uint8Array(replicas);
    const byRead = new Uint8Array(replicas);
    for (let sample = 0, at = 0; sample < this.#samples; sample++) {
      const writeLocalReplica = hasLocalReplica ? random.nextBelow(replicas) : 0;
      const readLocalReplica = hasLocalReplica ? random.nextBelow(replicas) : 0;
      for (let i = 0; i < replicas; i++) {
        const writeFarMs = i === writeLocalReplica ? 0 : remoteMs;
        const readFarMs = i === readLocalReplica ? 0 : remoteMs;
        let w = write.out.drawMs(random) + writeFarMs;
        let a = write.back === undefined ? w : write.back.drawMs(random) + writeFarMs;
        let r = read.out.drawMs(random) + readFarMs;
        let s = read.back === undefined ? r : read.back.drawMs(random) + readFarMs;
        if (isCoordinatorReplica && i === writeLocalReplica) w = a = 0;
        if (isCoordinatorReplica && i === readLocalReplica) r = s = 0;
        writeMs[i] = w + a;
        readMs[i] = r + s;
        // The leg's distribution excludes the extra delay to remote replicas, so subtract that
        // delay in both the numerator and the denominator.
        outMs[i] = r - writeFarMs;
        backOffsetMs[i] = writeFarMs + (write.back === undefined ? 0 : a);
      }
      sortReplicas(byWrite, writeMs);
      sortReplicas(byRead, readMs);
      for (let rank = 0; rank < replicas; rank++) {
        ranks[byWrite[rank]!] = rank;
        this.#ackedMs[at + rank] = writeMs[byWrite[rank]!]!;
      }
      for (let i = 0; i < replicas; i++, at++) {
        const replica = byRead[i]!;
        this.#ackRank[at] = ranks[replica]!;
        this.#readMs[at] = outMs[replica]!;
        this.#backMs[at] = backOffsetMs[replica]!;
      }
      if ((sample + 1) % SAMPLES_PER_PROGRESS_UPDATE === 0) onDrawn(sample + 1);
    }
    onDrawn(this.#samples);
  }

  /** Returns the samples that can be stale for this R and W, each from 1 to N. */
  selectMisses(r: number, w: number): MissSamples {
    const replicas = this.#replicas;
    assert(r >= 1 && r <= replicas && w >= 1 && w <= replicas, "1 <= R, W <= N");
    let count = 0;
    for (let at = 0; at < this.#ackRank.length; at += replicas) {
      if (this.#areQuorumsDisjoint(at, r, w)) count++;
    }
    const writeDeadlinesMs = new Float64Array(count * r);
    const scale = new Float64Array(count * r);
    let next = 0;
    for (let at = 0; at < this.#ackRank.length; at += replicas) {
      if (!this.#areQuorumsDisjoint(at, r, w)) continue;
      const ackedMs = this.#ackedMs[at + w - 1]!;
      for (let i = at; i < at + r; i++, next++) {
        // A write that arrives at the same time as the read is visible. Adding the slack restores
        // the ties that TableLeg moved apart.
        writeDeadlinesMs[next] = ackedMs + this.#readMs[i]! + this.#leg.slackMs;
        const late = this.#leg.survival(ackedMs * this.#outShare - this.#backMs[i]!);
        // Rounding may place a draw at the very end of a table beyond that end.
        scale[next] = late > 0 ? 1 / late : 0;
      }
    }
    return new MissSamples(this.#leg, this.#samples, r, writeDeadlinesMs, scale);
  }

  /** Whether the read quorum and the write quorum of a sample are disjoint (step 2). */
  #areQuorumsDisjoint(at: number, r: number, w: number): boolean {
    for (let i = at; i < at + r; i++) {
      if (this.#ackRank[i]! < w) return false;
    }
    return true;
  }
}

/** The relevant samples for one R and W (step 3). */
class MissSamples {
  readonly #leg: Leg;
  readonly #samples: number;
  readonly #r: number;
  /** R values per sample. A write misses a read at time t if its latency exceeds this value + t. */
  readonly #writeDeadlinesMs: Float64Array;
  /** 1 / P(W > acknowledged - A), the denominator in step 3. */
  readonly #scale: Float64Array;

  constructor(
    leg: Leg,
    samples: number,
    r: number,
    writeDeadlinesMs: Float64Array,
    scale: Float64Array,
  ) {
    this.#leg = leg;
    this.#samples = samples;
    this.#r = r;
    this.#writeDeadlinesMs = writeDeadlinesMs;
    this.#scale = scale;
  }

  /** P(a read that starts `tMs` after the acknowledgement misses the write), `tMs` at least 0. */
  computeProbability(tMs: number): number {
    const r = this.#r;
    const writeDeadlinesMs = this.#writeDeadlinesMs;
    const scale = this.#scale;
    let sum = 0;
    for (let at = 0; at < scale.length; at += r) {
      let miss = 1;
      for (let i = at; i < at + r; i++) {
        miss *= this.#leg.survival(writeDeadlinesMs[i]! + tMs) * scale[i]!;
      }
      sum += miss;
    }
    return sum / this.#samples;
  }
}

/** Sorts the replicas by their times with an insertion sort, since there are few. */
function sortReplicas(order: Uint8Array, timesMs: Float64Array): void {
  for (let i = 0; i < order.length; i++) {
    const timeMs = timesMs[i]!;
    let at = i;
    while (at > 0 && timesMs[order[at - 1]!]! > timeMs) {
      order[at] = order[at - 1]!;
      at--;
    }
    order[at] = i;
  }
}

/** Enough to estimate a probability of 0.5 with an error of a third of a percentage point. */
const SAMPLES = 50_000;
const GAP_QUANTILES = 64;

interface StaleFractionOptions {
  readonly model: LatencyModel;
  /** N, R and W. */
  readonly replicas: number;
  readonly r: number;
  readonly w: number;
  /** Time from the acknowledgement of the newest write to the start of a read. */
  readonly gapsNs: Histogram;
  /**
   * Extra time that replicas have to catch up, because messages to and from clients also take time.
   */
  readonly clientTripMs: number;
  /** Total number of reads, at least 1. */
  readonly reads: number;
  readonly seed: number;
}

/**
 * Returns the fraction of stale reads that Probabilistically Bounded Staleness predicts, 0 to 1,
 * from message latencies and the time between writes and reads of a key, never from observed
 * staleness.
 *
 *  1. `WarsSamples` gives the probability that a read misses the newest write, for any time since
 *     its acknowledgement.
 *  2. This probability is averaged over the measured times of all reads of written keys; other
 *     reads miss nothing.
 */
export function predictStaleFraction(options: StaleFractionOptions): number {
  const { model, replicas, r, w, gapsNs, clientTripMs, reads, seed } = options;
  if (r + w > replicas || gapsNs.totalCount === 0) return 0;
  const random = new Random(seed);
  const wars = new WarsSamples({ model, replicas, samples: SAMPLES, random, onDrawn: () => {} });
  const misses = wars.selectMisses(r, w);
  const percentiles = Array.from(
    { length: GAP_QUANTILES },
    (_, i) => (100 * (i + 0.5)) / GAP_QUANTILES,
  );
  let sum = 0;
  for (const gapNs of gapsNs.valuesAtPercentiles(percentiles)) {
    sum += misses.computeProbability(clientTripMs + gapNs / 1e6);
  }
  return ((sum / GAP_QUANTILES) * gapsNs.totalCount) / reads;
}
