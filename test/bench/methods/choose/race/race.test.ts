// Tests which engines a race measures, and for how long. The leads are so large, and the near ties
// so close to the margin, that the verdicts do not depend on the allowance for stores.

import { describe, expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { CHOICE_ERROR_RATE, type Choice } from "../../../../../reports/model/choice.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { type FakeRace, isSustained, runFakeRace } from "../fake-race.ts";

/** `lsm` beats the others at once, and no number of trials tells those apart. */
const ONE_AHEAD = { lsm: 2000, hashlog: 209, memory: 200 };
const ONE_BEHIND = { lsm: 2090, hashlog: 2000, memory: 200 };
/** An engine that is far behind has only these rounds, and one that is ahead has two more. */
const FIRST_ROUNDS = [1, 2];
const LEAST_ROUNDS = [1, 2, 3, 4];

const getRow = ({ rows }: Choice, name: string) => rows.find(({ engine }) => engine === name)!;
const listSustained = ({ rows }: Choice) =>
  rows.flatMap((row) => (row.sustained ? row.engine : []));

function expectValidLooks({ looks = [], rows }: Choice, measured: readonly Row[]): void {
  const rounds = looks.map(({ round }) => round);
  expect(rounds).toEqual([...new Set(rounds)].sort((a, b) => a - b));
  expect(rounds.at(-1)).toBe(Math.max(...measured.map(({ run }) => run)));
  for (const { beaten } of rows) if (beaten) expect(rounds).toContain(beaten.round);
  const spent = looks.reduce((sum, { errorRate }) => sum + errorRate, 0);
  expect(spent).toBeLessThanOrEqual(CHOICE_ERROR_RATE);
}

async function race(options: FakeRace) {
  const outcome = await runFakeRace(options);
  expectValidLooks(outcome.choice, outcome.rows);
  return outcome;
}

test("a beaten engine stops, and the others get its time", async () => {
  const { choice, looks } = await race({ speeds: ONE_BEHIND });
  expect(choice.rows.map(({ engine, trials, beaten }) => [engine, trials, beaten])).toEqual([
    ["lsm", 11, undefined],
    ["hashlog", 11, undefined],
    ["memory", 2, { by: "lsm", round: 2 }],
  ]);
  expect(choice).toMatchObject({ candidates: ["lsm", "hashlog"], starts: 11 });
  expect(choice.pairs.length + choice.equal.length + choice.undecided.length).toBe(3);
  expect(looks.length).toBeGreaterThan(2);
});

test("the trials stop when one engine remains, and has four of them", async () => {
  const { choice, looks, isShortened } = await race({ speeds: ONE_AHEAD, deadlineSeconds: 100 });
  expect(choice).toMatchObject({ candidates: ["lsm"], starts: 4, answer: { engines: ["lsm"] } });
  expect(getRow(choice, "hashlog").trials).toBe(2);
  expect(looks[0]!.errorRate).toBeLessThan(CHOICE_ERROR_RATE / 10);
  expect(isShortened).toBe(false);
});

test("after Ctrl-C in the trials, a leader is marked as lacking its sustained run", async () => {
  const { choice } = await race({
    speeds: ONE_AHEAD,
    hasSustainedRuns: true,
    onTrial: ({ repeat }, interrupt) => void (repeat === 4 && interrupt()),
  });
  expect(choice.leaders).toContain("lsm");
  expect(choice.answer.text).not.toContain("Recommended");
});

test.each([
  { hashlog: 1500, confirmed: ["lsm"] },
  { hashlog: 2000, confirmed: ["lsm", "hashlog"] },
])(
  "with a runner-up at $hashlog, $confirmed get sustained runs",
  async ({ hashlog, confirmed }) => {
    const { choice } = await race({ speeds: { lsm: 2000, hashlog }, hasSustainedRuns: true });
    expect(listSustained(choice).toSorted()).toEqual(confirmed.toSorted());
    expect(Math.round(getRow(choice, "lsm").sustained!.seconds)).toBe(5);
    expect(choice.answer.engines).toContain("lsm");
  },
);

test("an engine whose limit is undecided beats nobody", async () => {
  const { choice } = await race({ speeds: ONE_AHEAD, need: "operations < 2000" });
  expect(getRow(choice, "lsm").wishes).toMatchObject([{ verdict: "undecided" }]);
  expect(choice.candidates).toEqual(["lsm", "hashlog", "memory"]);
  expect(choice.rows.map(({ trials }) => trials)).toEqual([8, 8, 8]);
  expect(choice.answer.engines).toEqual(["hashlog"]);
});

describe("engines that a leader had beaten come back", () => {
  // Two leaders keep each other in the race, until both fail.
  const speeds = { lsm: 2090, lmdb: 2000, hashlog: 209, memory: 200 };
  const isFailing = (run: PlannedRun, round: number) => {
    return ["lsm", "lmdb"].includes(run.engine) && run.repeat >= round;
  };
  const failures = {
    "breaks a limit": (round: number): Partial<FakeRace> => ({
      need: "max < 100 ms",
      latencyNs: (run) => (isFailing(run, round) ? 2e8 : 1e6),
    }),
    "has failed operations": (round: number): Partial<FakeRace> => ({
      amendRow: (row, run) => (isFailing(run, round) ? { ...row, errors: 1 } : row),
    }),
    "fails a check of its work": (round: number): Partial<FakeRace> => ({
      amendRow: (row, run) => {
        return isFailing(run, round) ? { ...row, invalid: true, failure: "wrong value" } : row;
      },
    }),
  };
  // 48 s are two rounds of all engines and eight of the leaders.
  const cases = Object.entries(failures).flatMap(([title, create]) => {
    return [6, 10].map((round) => ({ title, round, options: create(round) }));
  });

  test.each(cases)("if it $title in round $round of 10", async ({ options, round }) => {
    const { choice, listRounds } = await race({ speeds, hasSustainedRuns: true, ...options });
    expect(choice.candidates).toEqual(["hashlog", "memory"]);
    expect(choice.answer.engines).toEqual(["hashlog"]);
    expect(listSustained(choice)).toEqual(["hashlog", "memory"]);
    const later = listRounds("memory").slice(FIRST_ROUNDS.length);
    expect(later[0]).toBeGreaterThan(round);
    // Half of the time again is six rounds of two engines.
    expect(later.filter((each) => each > 10)).toHaveLength(6);
    expect(listRounds("hashlog")).toEqual([...FIRST_ROUNDS, ...later]);
  });

  test("in the very next round, if its process fails", async () => {
    const options = failures["fails a check of its work"](5);
    const { listRounds } = await race({ speeds, seconds: 80, ...options });
    expect(listRounds("memory").slice(0, 3)).toEqual([...FIRST_ROUNDS, 6]);
  });

  test("if it slows down to their speed", async () => {
    const changeSpeed = (run: PlannedRun) => (isFailing(run, 5) ? 100 : undefined);
    const { choice, listRounds } = await race({ speeds, changeSpeed });
    expect(choice.candidates).toEqual(expect.arrayContaining(["hashlog", "memory"]));
    expect(choice.pairs.filter(({ faster }) => faster === "lsm")).toEqual([]);
    expect(listRounds("memory").length).toBeGreaterThan(4);
  });
});

test("a failure that decides the race does not count as a cut by the deadline", async () => {
  const { choice, isShortened } = await race({
    speeds: ONE_BEHIND,
    deadlineSeconds: 200,
    onTrial: ({ engine, repeat }) => {
      if (engine === "lsm" && repeat === 5) throw new Error("crashed");
    },
  });
  expect(choice).toMatchObject({ candidates: ["hashlog"], starts: 6 });
  expect(isShortened).toBe(false);
});

describe("if the leader falls in its sustained run", () => {
  const falling = {
    speeds: ONE_AHEAD,
    hasSustainedRuns: true,
    changeSpeed: (run: PlannedRun) => (run.engine === "lsm" && isSustained(run) ? 20 : undefined),
  } as const;

  test("the others get extra time, and each a sustained run of the same length", async () => {
    const { choice, listRounds, looks } = await race(falling);
    expect(getRow(choice, "lsm").sustained!.problem).toBeDefined();
    expect(choice).toMatchObject({
      candidates: ["hashlog", "memory"],
      leaders: ["lsm", "hashlog", "memory"],
      answer: { engines: ["hashlog"] },
    });
    expect(listRounds("lsm")).toEqual(LEAST_ROUNDS);
    expect(listRounds("memory")).toHaveLength(2 + 6);
    expect(looks.length).toBeGreaterThan(1);
    expect(choice.rows.map(({ sustained }) => Math.round(sustained!.seconds))).toEqual([5, 5, 5]);
  });

  test("and so does the runner-up, the third engine is confirmed and recommended", async () => {
    const { choice } = await race({
      ...falling,
      speeds: { lsm: 5000, hashlog: 500, memory: 50 },
      changeSpeed: (run) => (run.engine !== "memory" && isSustained(run) ? 5 : undefined),
    });
    expect(choice).toMatchObject({ candidates: ["memory"], answer: { engines: ["memory"] } });
    expect(listSustained(choice)).toContain("memory");
  });

  test("at a fixed rate, the others come back too", async () => {
    const { choice, listRounds } = await race({
      ...falling,
      ratePerSec: 150,
      latencyNs: (run) => 1e9 / (falling.changeSpeed(run) ?? ONE_AHEAD[run.engine as "lsm"]),
    });
    expect(getRow(choice, "lsm").sustained!.problem).toBeDefined();
    expect(choice.answer.engines[0]).toBe("hashlog");
    expect(choice.candidates).toEqual(["hashlog", "memory"]);
    expect(listSustained(choice)).toContain("memory");
    expect(listRounds("memory").length).toBeGreaterThan(4);
  });

  test.each([
    { deadlineSeconds: 49, confirmed: ["lsm"] },
    { deadlineSeconds: 62, confirmed: ["lsm", "hashlog", "memory"] },
  ])(
    "a deadline of $deadlineSeconds s shortens what follows",
    async ({ deadlineSeconds, confirmed }) => {
      const { choice, elapsedSeconds, isShortened } = await race({ ...falling, deadlineSeconds });
      expect(elapsedSeconds).toBeLessThan(deadlineSeconds);
      expect(choice.candidates).toEqual(["hashlog", "memory"]);
      expect(choice.answer.engines).toEqual(["hashlog"]);
      expect(listSustained(choice)).toEqual(confirmed);
      expect(isShortened).toBe(true);
    },
  );

  test.each([6, 7, 8])("after Ctrl-C in round %i, it beats nobody", async (round) => {
    const { choice, trials } = await race({
      ...falling,
      onTrial: ({ engine, repeat }, interrupt) => {
        if (engine === "hashlog" && repeat === round) interrupt();
      },
    });
    expect(choice.candidates).toEqual(["hashlog", "memory"]);
    expect(choice.answer.engines).not.toContain("lsm");
    expect(trials.filter(({ runs }) => runs[0]!.repeat > round)).toEqual([]);
  });
});

test("an engine that is out of a workload does not run it", async () => {
  const ended: PlannedRun[] = [];
  const { listRounds, choices } = await race({
    speeds: { lsm: 2090, hashlog: 2000, memory: 2000 },
    // `memory` is out of A and B, and `hashlog` is out of B.
    changeSpeed: ({ engine, workload: { name } }) => {
      const isSlow = engine === "memory" ? name !== "workloadc" : name === "workloadb";
      return engine !== "lsm" && isSlow ? 200 : undefined;
    },
    workloads: ["workloada", "workloadb", "workloadc"],
    seconds: 54,
    onRow: (run) => run.engine === "memory" && ended.push(run),
  });
  expect(choices.map(({ candidates }) => candidates!.length)).toEqual([2, 1, 3]);
  expect(listRounds("memory", "workloada")).toEqual(FIRST_ROUNDS);
  expect(listRounds("lsm", "workloadb")).toEqual(LEAST_ROUNDS);
  expect(listRounds("memory", "workloadc")).toEqual(listRounds("lsm", "workloada"));
  const later = ended.flatMap(({ repeat, workload }) => (repeat === 5 ? workload.name : []));
  expect(later).toEqual(["workloadc"]);
});

test("the trials of a round run one after the other, and another engine begins each", async () => {
  const ended: string[] = [];
  await race({
    speeds: { lsm: 2000, hashlog: 2090, memory: 2000 },
    workloads: ["workloada", "workloadc"],
    onRow: ({ engine, repeat }) => (repeat === 1 || repeat === 2) && ended.push(engine[0]!),
  });
  expect(ended.join("")).toBe("hhmmllmmllhh");
});

test("a lead that the sustained runs reverse is not recommended", async () => {
  const { choice } = await runFakeRace({
    speeds: { memory: 2300, lsm: 2000 },
    changeSpeed: (run) => (isSustained(run) ? (run.engine === "lsm" ? 2200 : 2150) : undefined),
    hasSustainedRuns: true,
  });
  expect(choice.rows[0]!.sustained).toMatchObject({ outrunBy: "lsm" });
  expect(choice.answer.text).not.toContain("Recommended");
});
