// Compares several engines, each at its best. It uses the stages of tuning.ts.
//
//  1. The profiles of each engine are screened in turn, so that only its stores are on the disk.
//  2. The defaults of every engine, and the combination of its winning profiles, are loaded afresh
//     and run side by side. These trials decide both each gain and the order of the engines.
//  3. The faster of its two stores represents an engine, even if its gain is not significant:
//     otherwise an engine could lose only because its gain was hard to show.
//  4. Sustained runs confirm each significant gain, and the leaders.

import { isRanked, isRuledOut } from "../../../../reports/analysis/choice/rivals.ts";
import { DEFAULT_MARGIN } from "../../../../reports/analysis/statistics/compare.ts";
import { poolNoise } from "../../../../reports/analysis/statistics/noise.ts";
import {
  CHOICE_ERROR_RATE,
  type Choice,
  type TunedEngine,
} from "../../../../reports/model/choice.ts";
import { formatVersionedEngine } from "../../../../reports/stored/rows.ts";
import { buildChoice, collectRateSamples, isConclusive, selectLeaders } from "../choice/choice.ts";
import { isTailMetric } from "../choice/requirements.ts";
import type { ScratchRisk } from "../choice/scratch.ts";
import { LEADERS_MAX, SUSTAINED_SECONDS_MIN } from "../choice/sustained-run.ts";
import { type EngineRecord, getRound } from "../engine-record.ts";
import type { ComparedEngine } from "../questions/experiment.ts";
import { measureRounds, type Rounds } from "../race/measure.ts";
import { ROUNDS_PLANNED } from "../race/rounds.ts";
import { spendHalfway } from "../race/spending.ts";
import {
  type Candidate,
  combine,
  type Entry,
  evaluateStage,
  hasWon,
  isDecided,
  isUsable,
  lacksSustainedRun,
  lacksTrials,
  SCREENING_TIME_FRACTION,
  type StageResult,
  screenProfiles,
  selectWinners,
  type TuningTask,
} from "./tuning.ts";

/** The number of an engine's profiles that get all rounds of the screening. */
export const FINALISTS_MAX = 3;
/** Either store of one engine may meet either store of another, and the data select the pair. */
const PAIRS_PER_COMPARISON = 4;
/** The least part of the time for sustained runs that one of them gets. */
const SUSTAINED_FRACTION_MIN = 1 / 6;

type EngineTask = Pick<TuningTask, "base" | "profiles" | "merge">;

export interface TunedRaceTask extends Omit<TuningTask, keyof EngineTask> {
  readonly engines: readonly EngineTask[];
  /** See `Choice`. */
  readonly leftOutShare?: number | undefined;
  readonly scratchRisk?: ScratchRisk;
}

export interface TunedRace {
  /** Ranks the store that represents each engine, and has `tunings`. */
  readonly choice: Choice;
  /** All stores of step 2. */
  readonly records: readonly EngineRecord[];
  /** The engines whose screening the deadline has kept from finishing. */
  readonly untuned: readonly string[];
  /** Whether a deadline ended step 2 before its planned number of trials. */
  readonly isShortened: boolean;
}

interface Entrant {
  readonly task: TuningTask;
  /** Absent if the engine has no profiles, or if the deadline came first. */
  readonly tried: StageResult | undefined;
  readonly winners: readonly Candidate[];
}

/** Resolves to undefined if an interrupt or the deadline came before an answer was possible. */
export async function tuneAndRace(task: TunedRaceTask): Promise<TunedRace | undefined> {
  const { engines, seconds, signal } = task;
  const countStores = ({ profiles }: EngineTask) => (profiles.length > 0 ? profiles.length + 1 : 0);
  const stores = engines.reduce((sum, engine) => sum + countStores(engine), 0);
  const entrants: Entrant[] = [];
  for (const engine of engines) {
    const own = { ...task, ...engine, sustained: undefined };
    const share = { ...own, seconds: (seconds * countStores(engine)) / stores };
    const tried = share.seconds > 0 ? await screenProfiles(share, FINALISTS_MAX) : undefined;
    if (signal.aborted) return undefined;
    entrants.push({ task: own, tried, winners: tried ? selectEntrants(own, tried) : [] });
  }
  const race = await raceWinners(task, entrants);
  // Settings that work on their own may conflict when combined.
  const conflicts = entrants.filter(({ winners }, i) => {
    const tuned = race?.choice.tunings?.[i]?.tuned;
    return winners.length > 1 && tuned !== undefined && !isUsable(tuned);
  });
  if (conflicts.length === 0 || signal.aborted) return race;
  const reduced = entrants.map((each) => {
    return conflicts.includes(each) ? { ...each, winners: each.winners.slice(0, 1) } : each;
  });
  const repeated = await raceWinners(task, reduced);
  return repeated === undefined || repeated.isShortened || signal.aborted ? race : repeated;
}

/** If the defaults have failed, no profile has a gain, but the fastest one can still compete. */
function selectEntrants(task: TuningTask, { candidates }: StageResult): Candidate[] {
  if (isRanked(candidates[0]!)) return selectWinners(task, candidates);
  return candidates
    .filter(isUsable)
    .sort((a, b) => b.opsPerSec! - a.opsPerSec!)
    .slice(0, 1);
}

function raceWinners(task: TunedRaceTask, entrants: readonly Entrant[]) {
  const { sustained, signal } = task;
  return task.withStores("proof", entrants.flatMap(listStores), async (run) => {
    await run.load();
    const { records } = run;
    const { errorFraction, isShortened, ...measured } = await measureRounds(run, {
      seconds: (1 - SCREENING_TIME_FRACTION) * task.seconds,
      roundsMin: ROUNDS_PLANNED,
      spend: spendHalfway,
      reservedMs: sustained?.reservedMs ?? 0,
      isDecided: (_, fraction) => {
        const { choice, proofs } = evaluateRace(task, entrants, records, fraction);
        return isConclusive(choice) && proofs.every((each) => each.candidates.every(isDecided));
      },
    });
    if (records.some(lacksTrials) || measured.rounds === 0) return undefined;
    const evaluate = () => evaluateRace(task, entrants, records, errorFraction);
    await confirm(task, run, evaluate);
    const untuned = entrants.flatMap(({ task: { base, profiles }, tried }) => {
      const isCut = tried?.candidates.some(({ notMeasured }) => notMeasured) ?? profiles.length > 0;
      return isCut ? base.name : [];
    });
    const { choice } = evaluate();
    return { choice, records, untuned, isShortened: isShortened && !signal.aborted };
  });
}

function listEntries({ task, winners }: Entrant): Entry[] {
  return [combine(task, []), ...(winners.length > 0 ? [combine(task, winners)] : [])];
}

function listStores(entrant: Entrant): ComparedEngine[] {
  const { base } = entrant.task;
  const [, tuned] = listEntries(entrant);
  if (tuned === undefined) return [base];
  const { settings, label, ...parts } = base.store ?? { engine: base.engine };
  const own = label ?? (settings ? base.name : formatVersionedEngine(parts));
  const store = { ...parts, label: `${own} (tuned)` };
  const name = `${base.name} (tuned)`;
  return [base, { name, store, engine: base.engine, settings: tuned.settings }];
}

interface Evaluation {
  readonly choice: Choice;
  /** The one or two stores of each engine. */
  readonly proofs: readonly StageResult[];
}

function evaluateRace(
  task: TunedRaceTask,
  entrants: readonly Entrant[],
  records: readonly EngineRecord[],
  errorFraction: number,
): Evaluation {
  const { workload, requirements, sustained } = task;
  const noise = poolNoise(collectRateSamples(records, workload).values());
  const proofs = entrants.map((entrant) => {
    const names = listStores(entrant).map(({ name }) => name);
    const own = records.filter(({ engine }) => names.includes(engine.name));
    return evaluateStage(entrant.task, listEntries(entrant), own, errorFraction, 0, noise);
  });
  const best = proofs.map((proof) => proof.records[isTunedBest(proof) ? 1 : 0]!);
  const round = Math.max(0, ...records.flatMap(({ starts }) => starts.map(getRound)));
  const errorRate = (CHOICE_ERROR_RATE * errorFraction) / PAIRS_PER_COMPARISON;
  const choice = buildChoice(best, {
    workload,
    requirements,
    leftOutShare: task.leftOutShare,
    scratchRisk: task.scratchRisk,
    looks: [{ round, errorRate }],
    limitErrorFraction: errorFraction,
    hasSustainedRuns: sustained !== undefined,
  });
  const tunings = entrants.map(({ task: { base }, tried }, i): TunedEngine => {
    const proof = proofs[i]!;
    const [defaults, tuned] = proof.candidates as [Candidate, Candidate?];
    const isConfirmed = tuned !== undefined && hasWon(tuned) && !lacksSustainedRun(proof);
    return {
      best: best[i]!.engine.name,
      specifier: base.engine,
      defaults,
      ...(tuned && { tuned }),
      isGainConfirmed: isConfirmed && isUsable(tuned) && !task.signal.aborted,
      tried: tried?.candidates ?? [],
    };
  });
  return { choice: { ...choice, tunings }, proofs };
}

/** Step 3. A lead within the margin is not worth what a profile costs. */
function isTunedBest({ candidates: [defaults, tuned] }: StageResult): boolean {
  if (tuned === undefined || !isUsable(tuned)) return false;
  if (!isRanked(defaults!) || isRuledOut(defaults!)) return true;
  return (tuned.gain?.ratio ?? 1) > 1 + DEFAULT_MARGIN;
}

/** Step 4. A run can change which stores represent and lead, and those then get theirs. */
async function confirm(task: TunedRaceTask, run: Rounds, evaluate: () => Evaluation) {
  const { sustained, requirements } = task;
  if (sustained === undefined) return;
  const hasTailLimit = requirements.some(({ metric }) => isTailMetric(metric));
  for (let isFirst = true; ; isFirst = false) {
    const { choice, proofs } = evaluate();
    const gains = proofs.flatMap(({ records, candidates: [, tuned] }) => {
      return tuned !== undefined && isUsable(tuned) && (hasWon(tuned) || hasTailLimit)
        ? records
        : [];
    });
    const leaders = selectLeaders(run.records, choice).filter(({ engine }) => {
      return isFirst || choice.candidates!.includes(engine.name);
    });
    const due = [...new Set([...leaders, ...gains])].filter((each) => each.sustained === undefined);
    if (due.length === 0) return;
    const share = isFirst ? 1 / Math.max(LEADERS_MAX, due.length) : 0;
    const seconds = Math.max(
      SUSTAINED_SECONDS_MIN,
      Math.max(SUSTAINED_FRACTION_MIN, share) * sustained.seconds,
    );
    await run.sustain(due, seconds * due.length);
  }
}
