// Measures a trial again in the plain way if its time slices were contradicted. The rest of the
// contradicted run would not do, since the engine may have credit left from its pauses.
//
//  1. The trial starts again in a new process, because each run depends on the store that the
//     earlier ones left. It has the machine to itself until its end.
//  2. The rows from before the contradiction stand.
//  3. If the plain run confirms the contradiction, later repeats of the trial have no slices.

import { compareWithUnpaused } from "../../../reports/analysis/slice-agreement.ts";
import { formatRate } from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import { addNotes, createNote } from "../../../reports/model/row/row-notes.ts";
import { Random } from "../../../workloads/random.ts";
import type { RunProgress } from "../../measure/progress.ts";
import type { PlannedTrial } from "../../plan/planned-run.ts";
import type { GateLink } from "../../system/gate-link.ts";
import type { RunObserver } from "../run-observer.ts";
import { TimeSliceScheduler } from "./time-slices.ts";

/** The trials and the other version with which a trial shares the machine. */
export interface Sharing {
  readonly timeSlices: TimeSliceScheduler;
  readonly gate: GateLink | undefined;
}

type Rows = AsyncGenerator<Row, void, undefined>;
type ExecuteShared = (observer: RunObserver, sharing: Sharing) => Rows;

const NOTE = createNote(
  "unsliced",
  "measured alone, because its rate in time slices differed from its rate without pauses",
);

export class PlainFallback {
  readonly #sharing: Sharing;
  readonly #unsliced = new Set<string>();

  constructor(sharing: Sharing) {
    this.#sharing = sharing;
  }

  async *execute(trial: PlannedTrial, observer: RunObserver, execute: ExecuteShared): Rows {
    const key = getRepeatsKey(trial);
    if (this.#unsliced.has(key)) return yield* this.#executeAlone(observer, execute, 0);
    const contradiction = yield* this.#executeSliced(observer, execute);
    if (contradiction === undefined || observer.signal.aborted) return;
    const { row: discarded, rowCount } = contradiction;
    const slices = discarded.slices!;
    observer.progress.reportSkipped(
      `${discarded.engine} ${discarded.benchmark}: ${formatRate(slices.slicedOpsPerSec!)} ops/s ` +
        `in time slices, but ${formatRate(slices.unpausedOpsPerSec!)} without pauses; ` +
        "measuring it again, alone",
    );
    const repeated = { ...observer, progress: markRepeated(observer.progress, rowCount) };
    let index = 0;
    for await (const row of this.#executeAlone(repeated, execute, rowCount)) {
      if (++index > rowCount) yield row;
      if (index !== rowCount) continue;
      if (compareWithUnpaused(slices.slicedOpsPerSec! / row.opsPerSec)) this.#unsliced.add(key);
      yield { ...row, slices };
    }
  }

  /** Yields the rows before the first contradicted one, and returns that with its 1-based place. */
  async *#executeSliced(observer: RunObserver, execute: ExecuteShared) {
    // An interrupt closes the store, whereas the end of this loop would kill it. It may be kept.
    const stop = new AbortController();
    const signal = AbortSignal.any([observer.signal, stop.signal]);
    const progress = hideContradicted(observer.progress);
    let contradiction: { readonly row: Row; readonly rowCount: number } | undefined;
    let rowCount = 0;
    for await (const row of execute({ ...observer, signal, progress }, this.#sharing)) {
      rowCount++;
      if (row.slices?.contradicted) contradiction ??= { row, rowCount };
      if (contradiction === undefined) yield row;
      else stop.abort();
    }
    return contradiction;
  }

  /**
   * Takes one slice for all runs, since a wait for other trials between two runs is a pause too.
   *
   * @param slicedCount the number of runs that the gate has already seen end
   */
  async *#executeAlone(observer: RunObserver, execute: ExecuteShared, slicedCount: number): Rows {
    const { timeSlices, gate } = this.#sharing;
    const alone = { timeSlices: new TimeSliceScheduler(new Random(0)), gate: undefined };
    const rows: Row[] = [];
    const errors = await timeSlices.runInSlices(async () => {
      try {
        for await (const row of execute(observer, alone)) rows.push(row);
        return [];
      } catch (error) {
        return [error];
      }
    });
    for (const [index, row] of rows.entries()) {
      if (index >= slicedCount) gate?.skipRun();
      yield addNotes(row, [NOTE]);
    }
    if (errors.length > 0) throw errors[0];
  }
}

/** Returns a key that the repeats of a trial have in common. */
function getRepeatsKey({ runs }: PlannedTrial): string {
  const varying = ["index", "repeat", "seed"];
  return JSON.stringify(runs, (name, value) => (varying.includes(name) ? undefined : value));
}

/** Hides a contradicted row, and whatever the trial does until it has stopped. */
function hideContradicted(progress: RunProgress): RunProgress {
  let isHidden = false;
  return {
    ...progress,
    begin(label, isMeasured) {
      if (!isHidden) progress.begin(label, isMeasured);
    },
    end(row) {
      isHidden ||= row?.slices?.contradicted === true;
      progress.end(isHidden ? undefined : row);
    },
  };
}

/** The first `runCount` runs have been counted, and all but the last have shown their rows. */
function markRepeated(progress: RunProgress, runCount: number): RunProgress {
  let begunCount = 0;
  return {
    ...progress,
    begin(label, isMeasured) {
      if (isMeasured) begunCount++;
      if (begunCount > runCount) progress.begin(label, isMeasured);
      else progress.begin(`${label}, again`, false);
    },
    end: (row) => progress.end(begunCount < runCount ? undefined : row),
  };
}
