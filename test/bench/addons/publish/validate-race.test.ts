// Tests that a recommendation from a race is accepted in its published form, and only as it was.

import { expect, test } from "vitest";
import { findChoiceContradictions } from "../../../../bench/addons/publish/validate-choice.ts";
import { buildChoice } from "../../../../bench/methods/choose/choice/choice.ts";
import type { Choice } from "../../../../reports/model/choice.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { toPublishedResult } from "../../../calibration/outputs.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { isSustained, runFakeRace } from "../../methods/choose/fake-race.ts";

const ROW = makeRow({ benchmark: "mix", intervals: 2 });

/** @param loadRounds the first round on each store of every engine */
function createRace(rates: Record<string, number[]>, rounds: number[], loadRounds = [1]) {
  const records = Object.entries(rates).map(([engine, values]) => ({
    engine: { name: engine, engine, settings: {} },
    loadRounds,
    starts: values.map((value, i) => {
      const row = { ...ROW, engine, run: i + 1, opsPerSec: 1000.123457 * value };
      return { rows: new Map([["mix", row]]) };
    }),
  }));
  const looks = rounds.map((round) => ({ round, errorRate: 0.01 / 3 }));
  const rows = records.flatMap(({ starts }) => starts.map((trial) => trial.rows.get("mix")!));
  return publish(buildChoice(records, { workload: "mix", looks }), rows);
}

function publish(choice: Choice, all: Row[]) {
  const name = all[0]!.benchmark;
  const { choices, rows } = toPublishedResult(makeResult(all, { choices: { [name]: choice } }));
  const published = choices![name]!;
  const check = (changes: Partial<Choice> = {}) => {
    return findChoiceContradictions(name, { ...published, ...changes }, rows).join("\n");
  };
  expect(findChoiceContradictions(name, choice, all)).toEqual([]);
  return { choice: published, check };
}

const RATES = {
  first: [107, 101, 109, 103, 104, 108, 99, 106],
  second: [100, 103, 98, 104, 101, 97, 102, 100],
  last: [10.1, 10.3, 9.8, 10],
};
const createUnequalRace = () => createRace(RATES, [4, 6, 8], [1, 3, 5, 7]);

test("a race with unequal trials and several stores is accepted after rounding", () => {
  const { choice, check } = createUnequalRace();
  expect(check()).toBe("");
  expect(choice.candidates).toEqual(["first", "second"]);
  expect(choice.rows.at(-1)).toMatchObject({ trials: 4, beaten: { by: "first", round: 4 } });
});

test("so is one whose interval nearly reaches a loss of 100 %", () => {
  for (const rate of [105, 106, 107, 108, 109, 110]) {
    const { choice, check } = createRace({ a: [rate, 100], b: [99, 100] }, [2]);
    expect(choice.inconclusive![0]!.ciPercent[0]).toBeLessThan(-99);
    expect(check(), `${rate}`).toBe("");
  }
});

test("so is one whose leader fell in its sustained run", async () => {
  const { choice, rows } = await runFakeRace({
    speeds: { lsm: 2000, hashlog: 209, memory: 200 },
    hasSustainedRuns: true,
    changeSpeed: (run) => (run.engine === "lsm" && isSustained(run) ? 20 : undefined),
  });
  expect(choice.answer.engines).toEqual(["hashlog"]);
  expect(publish(choice, rows).check()).toBe("");
});

type Complete = { [Key in keyof Choice]-?: NonNullable<Choice[Key]> };
type Change = (choice: Complete) => Partial<Choice>;

const changeLooks = (change: (round: number) => object): Change => {
  return ({ looks }) => ({ looks: looks.map((look) => ({ ...look, ...change(look.round) })) });
};
const changeOpenPair = (change: (ciPercent: [number, number]) => object): Change => {
  return ({ inconclusive: [pair] }) => ({
    inconclusive: [{ ...pair!, ...change(pair!.ciPercent) }],
  });
};

test.each<[string, Change, string]>([
  ["has no looks", () => ({ looks: undefined }), "does not record its race"],
  ["spends too much", changeLooks(() => ({ errorRate: 0.004 })), "only 0.01 is allowed"],
  ["spends less than it used", changeLooks(() => ({ errorRate: 1e-4 })), "is narrower"],
  ["leaves out its last trials", ({ looks }) => ({ looks: looks.slice(0, 2) }), "last round"],
  ["has looks out of order", changeLooks((round) => ({ round: round === 4 ? 7 : round })), "order"],
  ["drops a candidate", () => ({ candidates: ["first"] }), "second cannot be the best"],
  ["adds a candidate", () => ({ candidates: Object.keys(RATES) }), "last can be the best"],
  [
    "invents a defeat",
    ({ rows }) => ({ rows: rows.with(1, { ...rows[1]!, beaten: { by: "first", round: 8 } }) }),
    "second was beaten",
  ],
  [
    "invents an order",
    ({ pairs, inconclusive: [pair] }) => ({
      pairs: [...pairs, { faster: "first", slower: "second", ...pair! }],
      undecided: [],
      inconclusive: [],
    }),
    "do not show that first is faster than second",
  ],
  [
    "invents a tie",
    ({ undecided }) => ({ equal: undecided, undecided: [], inconclusive: [] }),
    "equally fast",
  ],
  ["omits a pair", ({ pairs }) => ({ pairs: pairs.slice(1) }), "expected 3"],
  ["omits an open interval", () => ({ inconclusive: [] }), "no confidence interval"],
  ["raises a lower end", changeOpenPair(([, high]) => ({ ciPercent: [-1, high] })), "narrower"],
  ["lowers an upper end", changeOpenPair(([low]) => ({ ciPercent: [low, 6] })), "narrower"],
  [
    "swaps the engines of an interval",
    changeOpenPair(() => ({ ahead: "second", behind: "first" })),
    "but the rows give",
  ],
  [
    "miscounts trials",
    ({ rows }) => ({ rows: rows.map((row) => ({ ...row, trials: 8 })) }),
    "last has 4 rows for 8 trials",
  ],
])("a race that %s is refused", (_, change, problem) => {
  const { choice, check } = createUnequalRace();
  expect(check(change(choice as Complete))).toContain(problem);
});
