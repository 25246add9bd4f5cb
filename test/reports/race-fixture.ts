// Builds the choice of a race by hand: memory leads, hashlog remains, and two engines are beaten.

import type { Choice, ChoiceRow, InconclusivePair } from "../../reports/model/choice.ts";
import { buildAnswer } from "../../reports/text/choice/answer.ts";

interface RaceChanges extends Partial<Omit<Choice, "rows">> {
  /** Changes to the rows, by engine. */
  readonly rows?: Readonly<Record<string, Partial<ChoiceRow>>>;
  /** Changes to the pair of memory and hashlog. */
  readonly open?: Partial<InconclusivePair>;
}

const ROWS: readonly ChoiceRow[] = [
  { engine: "memory", opsPerSec: 85_000, trials: 12 },
  { engine: "hashlog", opsPerSec: 80_000, trials: 12 },
  { engine: "lsm", opsPerSec: 40_000, trials: 5, beaten: { by: "hashlog", round: 5 } },
  { engine: "leveldb", opsPerSec: 8000, trials: 3, beaten: { by: "memory", round: 3 } },
];

/** Only hashlog has beaten lsm, whose comparison with the leader is inconclusive. */
export function makeRace({ rows = {}, open, ...changes }: RaceChanges = {}): Choice {
  const needed = { startsNeeded: 40, secondsNeeded: 200 };
  const ranked: Omit<Choice, "answer"> = {
    rows: ROWS.map((row) => ({ ...row, ...rows[row.engine] })),
    candidates: ["memory", "hashlog"],
    looks: [{ round: 12, errorRate: 0.01 }],
    pairs: [
      { faster: "memory", slower: "leveldb", ratio: 10.9, ciPercent: [84, 6400] },
      { faster: "hashlog", slower: "lsm", ratio: 2, ciPercent: [50, 167] },
    ],
    equal: [],
    undecided: [
      ["memory", "hashlog"],
      ["memory", "lsm"],
    ],
    inconclusive: [
      { ahead: "memory", behind: "hashlog", ratio: 1.06, ciPercent: [-14, 30], ...needed, ...open },
      { ahead: "memory", behind: "lsm", ratio: 2, ciPercent: [-40, 560], startsNeeded: 100 },
    ],
    method: 3,
    aggregation: "median",
    starts: 12,
    ...changes,
  };
  return { answer: buildAnswer(ranked), ...ranked };
}
