// Measures engines in a race, in which the time goes to those that can still be the best.
//
//  1. After some rounds, a look compares the engines (reports/analysis/statistics/race.ts). An
//     engine stops running each workload in which it is beaten or ruled out, and all stop one that
//     is decided.
//  2. A stage of the race ends when every workload is decided, or its time is up.
//  3. The leader is confirmed, and a runner-up that it has not beaten, by a sustained run.
//  4. If an engine that beat others was ruled out in step 1 or 3, those come back, and get a
//     further stage.

import { listScratchOnly } from "../../../../reports/analysis/choice/rivals.ts";
import type { Look } from "../../../../reports/analysis/statistics/race.ts";
import { joinWithConjunction } from "../../../../reports/format.ts";
import { CHOICE_ERROR_RATE, type Choice } from "../../../../reports/model/choice.ts";
import { buildChoice, type ChoiceOptions, isConclusive, selectLeaders } from "../choice/choice.ts";
import { LEADERS_MAX } from "../choice/sustained-run.ts";
import { type EngineRecord, getRound, listRemaining } from "../engine-record.ts";
import { type Measured, type MeasureOptions, measureRounds } from "./measure.ts";
import { ROUNDS_MIN } from "./rounds.ts";
import { EXTRA_TIME_FRACTION, FIRST_LOOK, STAGE_ERROR_FRACTION, spendInRace } from "./spending.ts";
import type { SideBySide } from "./trials.ts";

export interface RaceOptions extends Omit<MeasureOptions, "spend" | "isDecided"> {
  /** Each workload has its own options, such as the user's limits. */
  readonly asked: readonly ChoiceOptions[];
  /** The time that the first leaders share, and the part of a deadline that they leave. */
  readonly sustained?: { readonly seconds: number; readonly reservedMs: number } | undefined;
  readonly signal: AbortSignal;
  readonly warn: (line: string) => void;
  /** The trials of a leader that has beaten others with fewer. Default: `ROUNDS_MIN`. */
  readonly trialsMin?: number;
}

export interface RaceOutcome extends Pick<Measured, "isShortened"> {
  readonly looks: readonly Look[];
  /** The mean duration of a trial. */
  readonly trialSeconds: number;
}

/** Loads the engines and runs the race. The samples are added to the records of `run`. */
export async function raceEngines(run: SideBySide, options: RaceOptions): Promise<RaceOutcome> {
  await run.load();
  const race = new EngineRace(run, options);
  const first = await race.runStage(options.seconds, options.roundsMin);
  const trials = run.records.reduce((sum, { starts }) => sum + starts.length, 0);
  const trialSeconds = first.seconds / Math.max(1, trials);
  let { isShortened } = first;
  for (;;) {
    // After an interrupt the leaders are still marked, as lacking their sustained runs.
    const returned = options.signal.aborted ? [] : race.takeReturned();
    if (returned.length > 0) {
      options.warn(`measuring ${joinWithConjunction(returned)} again: a leader has fallen back`);
      const extra = await race.runStage(EXTRA_TIME_FRACTION * options.seconds);
      isShortened ||= extra.isShortened;
    } else if (!(await race.confirmLeaders())) break;
  }
  return { looks: race.looks, isShortened, trialSeconds };
}

class EngineRace {
  readonly looks: Look[] = [];
  readonly #run: SideBySide;
  readonly #options: RaceOptions;
  /** The engines that were beaten or passed over at the last evaluation, by workload. */
  readonly #beaten = new Map<string, readonly string[]>();
  /** The workloads in which an engine has come back since the last stage began. */
  readonly #returned = new Map<string, Set<string>>();

  constructor(run: SideBySide, options: RaceOptions) {
    this.#run = run;
    this.#options = options;
  }

  async runStage(seconds: number, roundsMin = ROUNDS_MIN): Promise<Measured> {
    const spent = this.looks.reduce((sum, { errorRate }) => sum + errorRate, 0);
    const errorRate = STAGE_ERROR_FRACTION * (CHOICE_ERROR_RATE - spent);
    const { records } = this.#run;
    let isDecided = false;
    let remaining = listRemaining(records).length;
    let lastFraction = 1;
    const measured = await measureRounds(this.#run, {
      ...this.#options,
      seconds,
      roundsMin,
      spend: spendInRace,
      firstLook: FIRST_LOOK,
      onRound: (rounds) => {
        // An earlier look may have decided, and have left only these trials to do.
        if (rounds === ROUNDS_MIN) this.#stopEngines(lastFraction);
        // A failure calls back those that the engine had beaten, without waiting for a look.
        if (listRemaining(records).length < remaining) this.#stopEngines();
        remaining = listRemaining(records).length;
      },
      isDecided: (_, errorFraction) => {
        this.#addLook(errorFraction * errorRate);
        lastFraction = errorFraction;
        isDecided = this.#stopEngines(errorFraction);
        return isDecided;
      },
    });
    if (!isDecided) this.#addLook(measured.errorFraction * errorRate);
    return { ...measured, isShortened: measured.isShortened && !this.#stopEngines() };
  }

  /** Returns the engines that have come back in a workload that is still open. */
  takeReturned(): string[] {
    this.#stopEngines();
    const names = [...this.#returned].flatMap(([workload, engines]) => {
      const isRacing = ({ engine, stopped }: EngineRecord) => {
        return engines.has(engine.name) && !stopped?.has(workload);
      };
      return this.#run.records.filter(isRacing).map(({ engine }) => engine.name);
    });
    this.#returned.clear();
    return [...new Set(names)];
  }

  /** Gives sustained runs to the leaders. Resolves to false if none was due. */
  async confirmLeaders(): Promise<boolean> {
    const { sustained, asked } = this.#options;
    const { records } = this.#run;
    const isAnswerable = listRemaining(records).every(({ starts }) => starts.length >= 2);
    if (sustained === undefined || !isAnswerable) return false;
    const choice = buildChoice(records, { ...asked[0]!, looks: this.looks });
    const isFirst = records.every((record) => record.sustained === undefined);
    const leaders = selectLeaders(records, choice);
    // If the leader's run was cut, nothing shows that it does not fall back.
    const isCut = leaders[0]?.sustained?.isCut === true && !leaders[0].sustained.sample;
    const due = leaders.filter(({ engine, sustained: run }) => {
      return !run && (isCut || choice.candidates!.includes(engine.name));
    });
    if (due.length === 0) return false;
    const seconds = (sustained.seconds * due.length) / (isFirst ? leaders.length : LEADERS_MAX);
    await this.#run.sustain(due, seconds, sustained.reservedMs);
    return true;
  }

  #addLook(errorRate: number): void {
    const round = Math.max(0, ...this.#run.records.flatMap(({ starts }) => starts.map(getRound)));
    // An interrupt or the deadline can end a stage without a round since its last look.
    const same = this.looks.at(-1)?.round === round ? this.looks.pop() : undefined;
    this.looks.push({ round, errorRate: errorRate + (same?.errorRate ?? 0) });
  }

  /**
   * Decides which workloads each engine still runs, and returns whether there are none.
   *
   * @param limitErrorFraction keeps repeated looks at the user's limits within their error rate
   */
  #stopEngines(limitErrorFraction = 1): boolean {
    if (this.looks.length === 0) return false;
    const { records } = this.#run;
    const { trialsMin = ROUNDS_MIN } = this.#options;
    const choices = this.#options.asked.map((asked) => {
      const choice = buildChoice(records, { ...asked, looks: this.looks, limitErrorFraction });
      this.#recordReturns(asked.workload, choice);
      const neededTrials = choice.rows.some(({ beaten }) => beaten) ? trialsMin : ROUNDS_MIN;
      const isOver = choice.starts >= neededTrials && isConclusive(choice);
      return { workload: asked.workload, racing: isOver ? [] : listRacing(choice) };
    });
    for (const record of records) {
      const left = choices.filter(({ racing }) => !racing.includes(record.engine.name));
      record.stopped = new Set(left.map(({ workload }) => workload));
    }
    return choices.every(({ racing }) => racing.length === 0);
  }

  #recordReturns(workload: string, { rows, candidates }: Choice): void {
    const returned = this.#beaten.get(workload)?.filter((name) => candidates!.includes(name)) ?? [];
    this.#returned.set(workload, new Set([...(this.#returned.get(workload) ?? []), ...returned]));
    const out = rows.filter(({ beaten, scratchOnly }) => beaten || scratchOnly === "passed-over");
    this.#beaten.set(
      workload,
      out.map(({ engine }) => engine),
    );
  }
}

/**
 * An engine whose load generator was late may yet get enough valid trials. The answer states the
 * rate of the fastest scratch-only engine, so that one gets as many trials as a leader needs.
 */
function listRacing({ candidates, rows }: Choice): string[] {
  const [scratch] = listScratchOnly(rows);
  return [
    ...candidates!,
    ...(scratch?.scratchOnly === "passed-over" && scratch.trials! < ROUNDS_MIN
      ? [scratch.engine]
      : []),
    ...rows.flatMap(({ engine, notMeasured }) => (notMeasured ? engine : [])),
  ];
}
