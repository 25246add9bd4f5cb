// Tests what users read about a race: in its answer, in the report and on a site.

import { expect, test } from "vitest";
import { buildRanking } from "../../../../reports/addons/publish/summary.ts";
import { findLossBound } from "../../../../reports/analysis/choice/lead.ts";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import type { Choice, ChoiceRow } from "../../../../reports/model/choice.ts";
import { reportHtml } from "../../../../reports/page/report-page.ts";
import { describeLeadObstacle, summarizeChoices } from "../../../../reports/text/choice/answer.ts";
import { formatChoice } from "../../../../reports/text/choice/format-choice.ts";
import { listChoiceReasons } from "../../../../reports/text/choice/sentences.ts";
import { adviseOnWorkloads } from "../../../../reports/text/choice/start-advice.ts";
import { formatComparison } from "../../../../reports/text/choice/start-table.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { listNoteTexts } from "../../list-note-texts.ts";
import { makeRace } from "../../race-fixture.ts";
import { sliceBetween } from "../../slice-between.ts";

const LEAD =
  "memory was ahead, 1.06 times hashlog (0.86 to 1.30): too close to call, given the noise.";
const OTHERS = "leveldb is slower. lsm is slower than hashlog.";
const KNOWN = `${LEAD} ${OTHERS}`;

const toPlain = (text: string) => text.replaceAll("\u202f", " ");
const findBound = (choice: Choice) => findLossBound(choice, "memory");

test("the answer begins with the measured lead, and advises on the candidates alone", () => {
  const { answer } = makeRace();
  expect({ ...answer, text: toPlain(answer.text) }).toEqual({
    engines: ["memory"],
    lossBoundPercent: 14,
    text: `${KNOWN} With only the candidates, --seconds 200 would probably decide.`,
  });
});

test("a sole candidate is recommended, although only another engine has beaten the third", () => {
  const beaten = { by: "memory", round: 12 };
  const { answer } = makeRace({ candidates: ["memory"], rows: { hashlog: { beaten } } });
  // No pair shows the lead over hashlog, and the one over leveldb would overstate it.
  expect(toPlain(answer.text)).toBe("Recommended: memory, with 85.0 k operations/s.");
  expect(answer.lossBoundPercent).toBe(0);
});

test("a recommendation states the margin over the next engine", () => {
  const pairs = [
    { faster: "memory", slower: "hashlog", ratio: 1.16, ciPercent: [8, 25] as [number, number] },
  ];
  const rows = { hashlog: { beaten: { by: "memory", round: 12 } } };
  expect(makeRace({ candidates: ["memory"], pairs, rows }).answer.text).toBe(
    "Recommended: memory, 1.16 times as fast as hashlog (at least 1.08).",
  );
});

test.each<[string, Partial<ChoiceRow>, string]>([
  ["failed", { failure: "it crashed" }, "left, and compared with none"],
  ["missed a limit", { misses: ["p99 < 1 ms"] }, "that qualifies"],
])("if all others %s, the last engine is not called the best", (_, other, reason) => {
  const rows = { hashlog: other, lsm: other, leveldb: other };
  const choice = makeRace({
    candidates: ["memory"],
    pairs: [],
    undecided: [],
    inconclusive: [],
    rows,
  });
  expect(toPlain(choice.answer.text)).toBe(
    `Recommended: memory, the only engine ${reason} (85.0 k operations/s).`,
  );
  expect(readText(reportHtml([makeRaceResult(["workloada"], choice)]))).not.toMatch(
    /conclusively|(is|was) the (best|fastest)/,
  );
});

test("a leader without its sustained run is not recommended, but the beaten stay slower", () => {
  const rows = { hashlog: { beaten: { by: "memory", round: 12 } } };
  const { answer } = makeRace({ candidates: ["memory"], leaders: ["memory", "hashlog"], rows });
  expect(answer.text).toMatch(
    new RegExp(`^memory was ahead, .* had no sustained run: no verdict\\. ${OTHERS}$`),
  );
});

test("the line of a beaten engine names its winner, its trials and one bound", () => {
  expect(listChoiceReasons(makeRace())).toEqual([
    "hashlog: inconclusive against memory, which was 1.06 times as fast (0.86 to 1.30)",
    "lsm: beaten after 5 trials: hashlog was 2.00 times as fast (at least 1.50)",
    "leveldb: beaten after 3 trials: memory was 10.9 times as fast (at least 1.84)",
  ]);
});

test.each<[string, Parameters<typeof makeRace>[0], number]>([
  ["is rounded up", { open: { ciPercent: [-14.01, 30] } }, 15],
  ["inverts a pair", { open: { ahead: "hashlog", behind: "memory", ciPercent: [-10, 25] } }, 20],
  ["is the margin for equal engines", { equal: [["hashlog", "memory"]] }, 5],
  ["holds for a lead within the margin", { open: { ratio: 1.04, ciPercent: [1, 7] } }, 1],
])("the bound %s", (_, changes, percent) => {
  expect(findBound(makeRace(changes))).toEqual({ percent });
});

test("at a fixed rate, the lead is about the p99", () => {
  expect(makeRace({ ratePerSec: 1000 }).answer.text).toContain(
    "memory was ahead; the p99 of hashlog was 1.06 times as high (0.86 to 1.30): too close",
  );
});

const LAPSED = { ratio: 1.3, ciPercent: [10, 50] as [number, number] };

test.each<[string, Parameters<typeof makeRace>[0]]>([
  ["lsm was not measured", { rows: { lsm: { failure: "late", notMeasured: true } } }],
  ["memory and hashlog had no sustained run", { leaders: ["memory", "hashlog"] }],
  ["the lead is within the overhead of a driver", { open: { isWithinOverhead: true } }],
  ["the lead is within the overhead of a driver", { open: LAPSED }],
  [
    "memory has slowed down since hashlog stopped",
    { open: { ...LAPSED, startsNeeded: undefined } },
  ],
  [
    "memory and hashlog (group) ran at different durability levels",
    { rows: { hashlog: { durability: "group" } } },
  ],
])("there is no verdict and no bound if %s", (reason, changes) => {
  const { answer } = makeRace(changes);
  expect(answer.text).toContain(`, but ${reason}: no verdict.`);
  expect(answer.text).not.toMatch(/Recommended|fastest|too close/);
  expect(answer.lossBoundPercent).toBeUndefined();
});

test("the overhead of a third engine's driver is not blamed on the runner-up", () => {
  const obstacle = { kind: "overhead", engines: ["memory", "leveldb"] } as const;
  expect(describeLeadObstacle(obstacle, makeRace().rows, "hashlog")).toMatch(/^against leveldb, /);
});

test.each([{ secondsNeeded: 900 }, { startsNeeded: 100 }])("%o is not suggested", (open) => {
  const { text } = makeRace({ open }).answer;
  expect(text).toContain("too close to tell apart in 15 minutes; choose by another column.");
  expect(text).not.toContain("--seconds");
});

const makeNoisyRace = (lossPercent: number) =>
  makeRace({ open: { ratio: 0.9, ciPercent: [-lossPercent, 300], startsNeeded: 100 } });

test("wide intervals are blamed on noise, and a loss of 90 % allows no advice", () => {
  expect(makeNoisyRace(21).answer.text).toMatch(
    /given the noise\. .* trials vary too much to decide/,
  );
  for (const [percent, low] of [
    [90, "0.10"],
    [99.5, "0.005"],
  ] as const) {
    expect(makeNoisyRace(percent).answer.text).toBe(
      `memory was about level, 0.90 times hashlog (${low} to 4.00): too close to call, ` +
        `given the noise. ${OTHERS}`,
    );
  }
});

test("short trials that decide nothing lead to the default duration, with the same flags", () => {
  const advise = (seconds: string) => {
    const start = { engines: ["memory", "lsm"], seconds, clients: ["1", "4"] };
    const choices = { "a (1)": makeNoisyRace(95), "a (4)": makeRace({ candidates: ["memory"] }) };
    const rows = [1, 4].map((clients) => makeRow({ over: { factors: { clients } } }));
    return adviseOnWorkloads({ experiment: { start }, choices, rows });
  };
  expect(advise("20")).toEqual([
    "These trials were short; try `ringbench start --engines memory,lsm --seconds 55 " +
      "--clients 1,4 --quorum-operations 0` (about 3 min).",
  ]);
  expect(advise("150")).toEqual(["In a (1), the trials vary too much to decide in 15 minutes."]);
});

const START = { start: { engines: ["all"], seconds: "150" } };

test("a longer run of several workloads has all their candidates, and is practical", () => {
  const candidates = ["memory", "hashlog", "lsm"];
  const three = makeRace({ candidates, rows: { lsm: { beaten: undefined } } });
  const cheap = three.inconclusive!.map((pair) => {
    return { ...pair, startsNeeded: 20, secondsNeeded: 90 };
  });
  const choices = new Map([
    ["A", makeRace()],
    ["B", { ...three, inconclusive: cheap }],
    // This would take under 15 minutes with its own two engines, but not with three.
    ["C", makeRace({ open: { secondsNeeded: 700 } })],
    ["D", makeRace({ candidates: ["memory"] })],
  ]);
  const result = { experiment: START, choices: Object.fromEntries(choices), rows: [] };
  expect(adviseOnWorkloads(result)).toEqual([
    "In A and B, `ringbench start --engines memory,hashlog,lsm --seconds 300 " +
      "--quorum-operations 0` (about 6 min) would probably decide.",
    "In C, a decision needs a run of its own.",
  ]);
});

test("a note states the allowance for stores only if trials shared one", () => {
  const readNotes = (loadRounds: number[]) => {
    const choice = makeRace({ storeDeviation: 0.1, rows: { leveldb: { loadRounds } } });
    return listNoteTexts([makeResult([], { choices: { mix: choice } })]).join(" ");
  };
  expect(readNotes([1, 3])).toContain(
    "loaded or overwritten 2 times, so the verdicts allow for 10 % of difference between one load",
  );
  expect(readNotes([1, 2, 3])).not.toContain("loaded");
});

/** The rows have no noise, so a ranking of them would name memory as the winner. */
function makeRaceResult(benchmarks: readonly string[], choice = makeRace()) {
  const rows = benchmarks.flatMap((benchmark) => {
    return choice.rows.flatMap(({ engine, opsPerSec, trials }) => {
      return Array.from({ length: trials! }, (_, i) => {
        return makeRow({ engine, benchmark, opsPerSec: opsPerSec!, run: i + 1 });
      });
    });
  });
  const choices = Object.fromEntries(benchmarks.map((benchmark) => [benchmark, choice]));
  return makeResult(rows, { choices });
}

function readText(page: string): string {
  const main = sliceBetween(page, "<main", "</main");
  return toPlain(main.replace(/<[^>]*>/g, " ").replace(/\s+/g, " "));
}

test("the report begins with the lead, and shows the numbers of trials", () => {
  const page = reportHtml([makeRaceResult(["workloada"])]);
  expect(page).toContain(`<p class="answer">${LEAD}</p>`);
  expect(readText(page)).toContain("Ahead in these runs memory");
  expect(readText(page)).toContain("How sure No verdict");
  expect(page.split("99 % confidence")).toHaveLength(2);
  expect(page).toContain('<th class="n">Trials</th>');
  expect(readText(page)).not.toMatch(/trials of each|Recommended/);
});

test("the report of start has the terminal's summary and leader, and one advice", () => {
  // The paired ratio is below 1, although memory has the higher median.
  const choice = makeRace({ open: { ratio: 0.98 } });
  const result = { ...makeRaceResult(["workloada", "workloadc"], choice), experiment: START };
  const page = reportHtml([result]);
  const summary = "memory was ahead in both workloads: too close to call.";
  expect(page).toContain(`<p class="answer">${summary}</p>`);
  expect(formatComparison(result, 100)).toContainEqual([{ text: summary, style: "bold" }]);
  const text = readText(page);
  expect(text).toContain("YCSB C memory was about level, 0.98 times hashlog (0.86 to 1.30)");
  expect(text.match(/memory ahead /g)).toHaveLength(2);
  expect(text.match(/would probably decide/g)).toHaveLength(1);
  expect(text).not.toContain("`");
});

test("the summary recommends an engine only if it has won every workload", () => {
  const rows = { hashlog: { beaten: { by: "memory", round: 12 } } };
  const won = makeRace({ candidates: ["memory"], rows });
  const summarize = (choices: Record<string, Choice>) =>
    summarizeChoices(new Map(Object.entries(choices)));
  expect(summarize({ A: makeRace(), B: makeRace(), C: won })).toBe(
    "memory was the fastest in C; it is too close to call in A and B.",
  );
  expect(summarize({ A: won, B: won })).toBe("Recommended: memory, the fastest in both workloads.");
});

test("a report of several results does not rank the rows of a race again", () => {
  const other = makeResult([1, 2, 3].map((run) => makeRow({ benchmark: "workloada", run })));
  const text = readText(reportHtml([makeRaceResult(["workloada"]), other]));
  expect(text).toContain("Not ranked together, because choose and start stop beaten engines");
  expect(text).toContain(KNOWN);
  expect(text).not.toMatch(/the fastest|Winner/);
});

test("a site names the candidates, and never ranks a race again", () => {
  const result = makeRaceResult(["workloada"]);
  const rank = (rows = result.rows) => {
    const results = [{ ...result, rows }];
    const [set] = buildComparisonSets(results, listReportSubjects(results, [""]));
    return buildRanking(results[0]!, set!);
  };
  expect(rank()).toMatchObject({
    leaders: ["memory", "hashlog"],
    sure: "inconclusive: with only the candidates, --seconds 200 would probably decide",
  });
  const uncovered = rank(result.rows.filter(({ engine }) => engine !== "lsm"));
  expect(uncovered).toMatchObject({ leaders: [], sure: "not ranked" });
});

test("the bound is never below the loss in the sustained runs", () => {
  const toRow = (engine: string, opsPerSec: number) => {
    return { engine, opsPerSec: 300, sustained: { seconds: 10, opsPerSec } };
  };
  const inconclusive = [
    { ahead: "a", behind: "b", ratio: 1.2, ciPercent: [-9, 54] as [number, number] },
  ];
  const findPercent = (rivalOpsPerSec: number) => {
    const rows = [toRow("a", 300), toRow("b", rivalOpsPerSec)];
    const verdicts = { pairs: [], equal: [], undecided: [], inconclusive };
    return findLossBound({ rows, candidates: ["a", "b"], ...verdicts }, "a").percent;
  };
  expect([400, 310, 200].map(findPercent)).toEqual([25, 9, 9]);
});

test("the table gives a beaten engine only the bound that was shown", () => {
  const readShares = (choice: Choice) => {
    const lines = formatChoice(choice, 200).map((line) => toPlain(JSON.stringify(line)));
    return lines.flatMap((line) => /\d+ % \([^)]+\)/.exec(line) ?? []);
  };
  // The candidate keeps both ends, and nothing was shown between lsm and the leader.
  expect(readShares(makeRace())).toEqual([
    "94 % (77 to 116)",
    "50 % (behind hashlog)",
    "9 % (at most 54)",
  ]);
  expect(readShares(makeRace({ ratePerSec: 1000 })).at(-1)).toBe("1090 % (at least 184)");
});
