// The one rule for whether time slices show the rate that a store has without a pause. If they do
// not, the caller discards their rows and measures again without slices.
//
//  1. The slices must not be much faster or much slower than a stretch without a pause.
//  2. They may cost all stores a little, but must not favour one over another.
//  3. A stretch follows a pause, so it may be over before a rate limiter has spent the credit of
//     that pause. The end of a warm-up has no such credit, but a sound engine may still be slow in
//     it. So if the slices are much faster than that, whole trials without slices decide.
//
// A long run applies the first part to itself (bench/run/slices/). The stretch of a short trial is
// too short for that, so `findContradiction` compares all trials together.

import type { Row } from "../model/result.ts";
import { type CompareOptions, compare } from "./statistics/compare.ts";
import { poolNoise, type Samples } from "./statistics/noise.ts";
import { geometricMean } from "./statistics/ranking.ts";

/** Any store is somewhat slower in short slices, which begin with cold processor caches. */
export const AGREEMENT_FACTORS = { faster: 1.25, slower: 1.4 };
/** A false suspicion costs only the precision of one round. */
const SUSPICION_ERROR_RATE = 0.05;

/** The rows of one workload by store. Rows with the same `run` were measured together. */
type StoreRows<Store> = ReadonlyMap<Store, readonly Row[]>;

interface Contradiction<Store> {
  readonly store: Store;
  /** The rate in slices over that without a pause; with a rival, over the same ratio of that. */
  readonly ratio: number;
  /** The store over which the slices favoured this one. */
  readonly rival?: Store;
}

type Evidence = Pick<CompareOptions, "margin"> & { readonly errorRate: number };

/** Returns 1 if the slices are too fast, -1 if they are too slow, and otherwise 0. */
export function compareWithUnpaused(ratio: number, faster = AGREEMENT_FACTORS.faster): number {
  if (ratio > faster) return 1;
  return ratio * AGREEMENT_FACTORS.slower < 1 ? -1 : 0;
}

export function findContradiction<Store>(
  stores: StoreRows<Store>,
  evidence: Evidence,
): Contradiction<Store> | undefined {
  return [
    ...listSuspects(stores).flatMap(({ store, verdict, ratio }) => {
      return verdict === "contradicted" ? { store, ratio } : [];
    }),
    ...listDisagreeing(stores, "unpausedOpsPerSec", evidence.errorRate / stores.size),
    ...listFavoured(stores, evidence),
  ].at(0);
}

interface Suspect<Store> extends Contradiction<Store> {
  /** What the trials without slices have shown. If it is `open`, another one is needed. */
  readonly verdict: "open" | "cleared" | "contradicted";
}

/** Returns the stores whose slices are much faster than the ends of their warm-ups. */
export function listSuspects<Store>(stores: StoreRows<Store>): Suspect<Store>[] {
  const disagreeing = listDisagreeing(stores, "warmupOpsPerSec", SUSPICION_ERROR_RATE);
  return disagreeing.flatMap(({ store, ratio: suspected }): Suspect<Store> | [] => {
    if (suspected < 1) return [];
    const rows = stores.get(store)!;
    const plain = rows.flatMap(({ slices, opsPerSec }) => (slices ? [] : opsPerSec));
    if (plain.length === 0) return { store, ratio: suspected, verdict: "open" };
    const sliced = geometricMean(rows.flatMap(({ slices }) => slices?.slicedOpsPerSec ?? []));
    const ratio = sliced / geometricMean(plain);
    if (compareWithUnpaused(ratio) <= 0) return { store, ratio, verdict: "cleared" };
    // One short trial of a sound engine is often a quarter slower than the others.
    const isClear = plain.length > 1 || ratio > AGREEMENT_FACTORS.faster ** 2;
    return { store, ratio, verdict: isClear ? "contradicted" : "open" };
  });
}

export function listFavoured<Store>(
  stores: StoreRows<Store>,
  evidence: Evidence,
): Contradiction<Store>[] {
  const ratios = readRatios(stores, "unpausedOpsPerSec");
  const pairs = Math.max(1, (ratios.size * (ratios.size - 1)) / 2);
  const noise = poolNoise([...ratios.values()]);
  const options = { ...evidence, errorRate: evidence.errorRate / pairs, noise, isModerated: true };
  return [...ratios].flatMap(([store, own]) => {
    return [...ratios].flatMap(([rival, other]) => {
      const { verdict, ratio } = compare(own, other, options);
      return verdict === "better" ? { store, ratio, rival } : [];
    });
  });
}

type PlainRate = "unpausedOpsPerSec" | "warmupOpsPerSec";

function listDisagreeing<Store>(
  stores: StoreRows<Store>,
  field: PlainRate,
  errorRate: number,
): Contradiction<Store>[] {
  const ratios = readRatios(stores, field);
  const { singleRun } = poolNoise([...ratios.values()]);
  const noise = { singleRun, pairedDifference: singleRun };
  return [...ratios].flatMap(([store, own]) => {
    const ones = new Map([...own.keys()].map((run) => [run, 1]));
    const { verdict, ratio } = compare(own, ones, { errorRate, noise, isModerated: true });
    const isCertain = verdict === "better" || verdict === "worse";
    return isCertain && compareWithUnpaused(ratio) !== 0 ? { store, ratio } : [];
  });
}

/** Returns the rate in slices over another rate of the same trial, by store and by round. */
function readRatios<Store>(stores: StoreRows<Store>, field: PlainRate): Map<Store, Samples> {
  const readRatio = ({ slices }: Row) => {
    const { slicedOpsPerSec: sliced, [field]: plain, contradicted } = slices ?? {};
    return sliced && plain && !contradicted ? [sliced / plain] : [];
  };
  const readSamples = (rows: readonly Row[]): Samples => {
    const sliced = rows.filter((row) => readRatio(row).length > 0);
    const rounds = [...Map.groupBy(sliced, ({ run }) => run)];
    return new Map(rounds.map(([run, own]) => [run, geometricMean(own.flatMap(readRatio))]));
  };
  return new Map([...stores].map(([store, rows]) => [store, readSamples(rows)]));
}
