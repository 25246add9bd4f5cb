// Simulates whole races of engines whose true speeds are known. The schedule of the looks, their
// error rates and their evaluation are those of `choose`. Only the trials are generated, as bare
// numbers of equal cost, since building their rows would take a hundred times as long.

import type { EngineRecord } from "../../bench/methods/choose/engine-record.ts";
import { measureRounds, type Rounds } from "../../bench/methods/choose/race/measure.ts";
import {
  EXTRA_TIME_FRACTION,
  FIRST_LOOK,
  STAGE_ERROR_FRACTION,
  spendInRace,
} from "../../bench/methods/choose/race/spending.ts";
import type { Samples } from "../../reports/analysis/statistics/noise.ts";
import { evaluateRace, type Look, type Race } from "../../reports/analysis/statistics/race.ts";
import { geometricMean, rank } from "../../reports/analysis/statistics/ranking.ts";
import { CHOICE_ERROR_RATE } from "../../reports/model/choice.ts";
import { Random } from "../../workloads/random.ts";
import { drawNormal, drawSamples } from "../reports/analysis/samples.ts";

export interface Truth {
  /** Returns the geometric mean of the trials of the engine with this index. Default: 1. */
  readonly speed?: (engine: number) => number;
  /** Returns the standard deviation of the logarithm of a trial. Default: 0.1. */
  readonly noise?: (engine: number) => number;
  /** Returns the probability that a trial has a third of the usual rate. Default: 0. */
  readonly stalls?: (engine: number) => number;
  /** The standard deviation of a step of the machine's speed, a random walk. Default: 0. */
  readonly drift?: number;
  /** The number of trials on each store. Default: stores do not differ. */
  readonly trialsPerStore?: number;
  /** The time of the race, in rounds of all engines. Default: 12. */
  readonly rounds?: number;
}

/** Stores differ twice as much as the trials on one of them, and the race is told so. */
const STORE_NOISE = 0.2;

class SimulatedRace {
  readonly samples: Map<string, Samples & Map<number, number>>;
  readonly #truth: Truth;
  readonly #random: Random;
  readonly #looks: Look[] = [];
  readonly #storeOffsets: number[] = [];
  #racing: readonly string[];
  #beaten: readonly string[] = [];
  #returned: string[] = [];
  #round = 0;
  #pace = 0;

  constructor(truth: Truth, engines: number, seed: number) {
    this.#truth = truth;
    this.#random = new Random(seed);
    this.#racing = Array.from({ length: engines }, (_, i) => `${i}`);
    const withLoads = () => {
      const loads = truth.trialsPerStore && { loads: { repeats: [], deviation: STORE_NOISE } };
      return Object.assign(new Map<number, number>(), loads);
    };
    this.samples = new Map(this.#racing.map((name) => [name, withLoads()]));
  }

  async run(): Promise<Race> {
    const trials = (this.#truth.rounds ?? 12) * this.samples.size;
    let race = await this.#runStage(trials);
    while (this.#returned.splice(0).some((name) => this.#racing.includes(name))) {
      race = await this.#runStage(EXTRA_TIME_FRACTION * trials);
    }
    return race;
  }

  /** A trial takes one second. */
  async #runStage(seconds: number): Promise<Race> {
    const spent = this.#looks.reduce((sum, { errorRate }) => sum + errorRate, 0);
    const errorRate = STAGE_ERROR_FRACTION * (CHOICE_ERROR_RATE - spent);
    const run: Rounds = {
      records: [{} as EngineRecord],
      load: async () => {},
      sustain: async () => {},
      estimateRound: () => ({
        measuredMs: 500 * this.#racing.length,
        otherMs: 500 * this.#racing.length,
      }),
      runRounds: async (rule) => {
        for (let rounds = 0, ms = 0; rule({ rounds, roundMs: ms / rounds || 0 }) > 0; rounds++) {
          ms += 1000 * this.#racing.length;
          this.#runRound();
        }
      },
    };
    let race: Race | undefined;
    const { errorFraction } = await measureRounds(run, {
      seconds,
      spend: spendInRace,
      firstLook: FIRST_LOOK,
      isDecided: (_, fraction) => {
        race = this.#look(fraction * errorRate);
        return this.#racing.length === 0;
      },
    });
    return this.#racing.length === 0 ? race! : this.#look(errorFraction * errorRate);
  }

  #runRound(): void {
    const { speed, noise, stalls, drift = 0, trialsPerStore } = this.#truth;
    this.#round++;
    this.#pace += drift * drawNormal(this.#random);
    for (const name of this.#racing) {
      const i = Number(name);
      const samples = this.samples.get(name)!;
      if (trialsPerStore !== undefined && samples.size % trialsPerStore === 0) {
        this.#storeOffsets[i] = STORE_NOISE * drawNormal(this.#random);
        (samples.loads!.repeats as number[]).push(this.#round);
      }
      const stallRate = stalls?.(i) ?? 0;
      const stall = Math.log(3) * (stallRate - Number(this.#random.nextDouble() < stallRate));
      const own = (noise?.(i) ?? 0.1) * drawNormal(this.#random) + (this.#storeOffsets[i] ?? 0);
      samples.set(this.#round, (speed?.(i) ?? 1) * Math.exp(this.#pace + stall + own));
    }
  }

  #look(errorRate: number): Race {
    this.#looks.push({ round: this.#round, errorRate });
    const race = evaluateRace(this.samples, { looks: this.#looks, better: "higher" });
    const { candidates } = race;
    const isOpen = candidates.some((a, i) => {
      return candidates.slice(0, i).some((b) => race.compare(a, b).verdict === "inconclusive");
    });
    this.#racing = isOpen ? candidates : [];
    this.#returned.push(...this.#beaten.filter((name) => candidates.includes(name)));
    this.#beaten = [...race.defeats.keys()];
    return race;
  }
}

/** Returns how often, in percent of the seeds from 1 on, each outcome occurs. */
export async function simulateRaces(truth: Truth, engines: number, seeds: number) {
  const getSpeed = (name: string) => truth.speed?.(Number(name)) ?? 1;
  const counts = { bestBeaten: 0, boundWrong: 0, bestNamed: 0 };
  for (let seed = 1; seed <= seeds; seed++) {
    const simulated = new SimulatedRace(truth, engines, seed);
    const { candidates, defeats, compare } = await simulated.run();
    const best = Math.max(...[...simulated.samples.keys()].map(getSpeed));
    const getMean = (name: string) => geometricMean([...simulated.samples.get(name)!.values()]);
    const [leader, ...rivals] = candidates.toSorted((a, b) => getMean(b) - getMean(a));
    const bound = Math.max(1, ...rivals.map((rival) => compare(rival, leader!).interval[1]));
    if ([...defeats.keys()].some((name) => getSpeed(name) === best)) counts.bestBeaten++;
    if (best / getSpeed(leader!) > bound) counts.boundWrong++;
    if (rivals.length === 0 && getSpeed(leader!) === best) counts.bestNamed++;
  }
  const toPercent = (count: number) => (100 * count) / seeds;
  return {
    bestBeaten: toPercent(counts.bestBeaten),
    boundWrong: toPercent(counts.boundWrong),
    bestNamed: toPercent(counts.bestNamed),
  };
}

/**
 * Returns how often, in percent, method 2 named the first engine as the best. It compared all pairs
 * halfway with a fifth of the error rate, if that was after four rounds, and at the end.
 */
export function simulateMethod2(truth: Truth, engines: number, seeds: number): number {
  const { speed, noise, rounds } = truth as Required<Truth>;
  const known = Array.from({ length: engines }, (_, i) => ({ speed: speed(i), noise: noise(i) }));
  const looks = [{ last: rounds, fraction: 0.8 }];
  if (rounds >= 8) looks.push({ last: rounds / 2, fraction: 0.2 });
  let named = 0;
  for (let seed = 1; seed <= seeds; seed++) {
    const all = drawSamples(new Random(seed), known, rounds);
    const isNamed = looks.some(({ last, fraction }) => {
      const seen = all.map((samples) => new Map([...samples].slice(0, last)));
      const { compare } = rank(new Map(seen.entries()), {
        errorRate: fraction * CHOICE_ERROR_RATE,
      });
      return seen.every((_, i) => i === 0 || compare(0, i).verdict === "better");
    });
    if (isNamed) named++;
  }
  return (100 * named) / seeds;
}

const forFirst = (first: number, others: number) => (i: number) => (i === 0 ? first : others);

/** The rows of the table of error rates in docs/results/verdicts.md. */
export const TRUTHS: Readonly<Record<string, Truth>> = {
  "all equal": {},
  "all equal, 4 rounds": { rounds: 4 },
  "one 2.5 times as noisy": { noise: forFirst(0.25, 0.1) },
  "one 5 times as noisy": { noise: forFirst(0.5, 0.1) },
  "one 5 times as noisy, 4 rounds": { noise: forFirst(0.5, 0.1), rounds: 4 },
  "two tied, the others 10 % behind": { speed: (i) => (i < 2 ? 1 : 0.9) },
  "two tied, the others 25 % behind": { speed: (i) => (i < 2 ? 1 : 0.75) },
  "one 3 % ahead": { speed: forFirst(1.03, 1) },
  "a tenth of all trials at a third of the rate": { stalls: () => 0.1 },
  "the machine drifts by 20 % a round": { drift: 0.2 },
  "stores differ, one for each engine": { trialsPerStore: Number.POSITIVE_INFINITY },
  "stores differ, a new one every 4 trials": { trialsPerStore: 4 },
  "stores differ, a new one for each trial": { trialsPerStore: 1 },
};

/** Only one engine has slow trials, and its others are faster, so that the means are equal. */
export const ONE_STALLS: Truth = { stalls: forFirst(0.1, 0) };

export function createLead(noise: number, rounds: number): Truth {
  return { speed: forFirst(1.2, 1), noise: () => noise, rounds };
}
