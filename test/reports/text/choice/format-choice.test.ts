import { expect, test } from "vitest";
import type { Choice, ChoiceRow } from "../../../../reports/model/choice.ts";
import { formatChoice } from "../../../../reports/text/choice/format-choice.ts";
import { formatComparison } from "../../../../reports/text/choice/start-table.ts";
import { toPlainText } from "../../../../reports/text/layout/table.ts";
import { makeResult } from "../../fixture.ts";
import { listNoteTexts } from "../../list-note-texts.ts";

/**
 * Creates a choice (the answer of the `choose` command) from four trials (`starts`), which
 * recommends the engine of the first row.
 */
function createChoice(rows: ChoiceRow[]): Choice {
  const answer = { engines: [rows[0]!.engine], text: "Recommended." };
  return { answer, rows, pairs: [], equal: [], undecided: [], starts: 4 };
}

/** Splits each line of the two tables of `--verbose` into cells, without bars. */
function formatTableCells(rows: ChoiceRow[]): Record<"speed" | "costs", string[][]> {
  const parts = toPlainText(formatChoice(createChoice(rows), 0, true)).split("\n\n");
  const tables = parts.filter((part) => /^Engine /m.test(part));
  const [speed = [], costs = []] = tables.map((table) => {
    return table.split("\n").map((line) => line.trim().split(/ {2,}/));
  });
  return { speed, costs };
}

test("the column titles match the report, and memory and disk are the first costs", () => {
  const metrics = { opsPerSec: 90, readP99Ns: 4000, engineMemoryBytes: 2 ** 21, diskBytes: 1024 };
  expect(
    formatTableCells([{ engine: "lsm", trials: 4, ...metrics, writeAmplification: 2 }]),
  ).toEqual({
    speed: [
      ["Reads,"],
      ["Engine", "Operations/s", "p99", "Trials"],
      ["lsm", "90.0", "4.00 µs", "4"],
    ],
    costs: [
      ["Write"],
      ["Size on", "amplification"],
      ["Engine", "Memory", "disk", "(device)"],
      ["lsm", "2.00 MiB", "1.00 KiB", "2.00x"],
    ],
  });
});

const PAIR = [
  { engine: "a", opsPerSec: 90_000 },
  { engine: "b", opsPerSec: 45_000 },
];

test("the harness is shown only with --verbose, and gets no bar", () => {
  const choice = { ...createChoice(PAIR), harness: { engine: "null", opsPerSec: 900_000 } };
  expect(toPlainText(formatChoice(choice, undefined, true))).toMatch(
    /^a +90\.0 k {2}█{24} +–\nb +45\.0 k {2}█{12} +–\n\(harness alone\) +900 k +–$/m,
  );
  expect(toPlainText(formatChoice(choice))).toMatch(
    /^a +90\.0 k {2}█{24}\nb +45\.0 k {2}█{12}\n\n/m,
  );
});

test("only a conclusive leader is recommended, or marked as the fastest by start", () => {
  const formatBoth = (choice: Choice) => {
    const result = makeResult([], { choices: { workloadc: choice } });
    return [formatChoice(choice), formatComparison(result, 100)].map(toPlainText);
  };
  const [decided, decidedStart] = formatBoth(createChoice(PAIR));
  expect(decided).toMatch(/^Recommended: a/m);
  expect(decidedStart).toMatch(/^a +90\.0 \*\nb +45\.0\n\* fastest\. Confidence/m);
  const [open, openStart] = formatBoth({
    ...createChoice(PAIR),
    undecided: [["a", "b"]],
    candidates: ["a", "b"],
    inconclusive: [{ ahead: "a", behind: "b", ratio: 2, ciPercent: [-19.5, 397] }],
  });
  expect(open).toMatch(/^a was ahead, 2\.00 times b \(0\.80 to 4\.97\): too close to call/m);
  expect(openStart).toMatch(
    /^a +90\.0 \+\nb +45\.0\nlead +2\.00× \(0\.80–4\.97\)\n\+ ahead, but no verdict\. /m,
  );
  expect(`${open}${openStart}`).not.toMatch(/\*|Recommended/);
});

test("start says that a leader has skipped its compactions", () => {
  const unreclaimed = { allocatedBytes: 2000, liveBytes: 100 };
  const choice = createChoice(PAIR);
  const rows = choice.rows.map((row, i) => (i === 0 ? { ...row, unreclaimed } : row));
  const result = makeResult([], { choices: { workloada: { ...choice, rows } } });
  expect(toPlainText(formatComparison(result, 100))).toContain(
    "The rate of a omits compactions: it left 20 times its data on disk.",
  );
});

test("shows 0 for no device reads, and omits columns that add no information", () => {
  // `opsPerSec` includes the time of pending compactions, and `opsPerSecBusy` does not.
  const idle = { engine: "idle", opsPerSec: 90, opsPerSecBusy: 90, operations: 100, trials: 4 };
  const noReads = { ...idle, deviceBytesReadPerOperation: 0 };
  const someReads = { ...idle, engine: "some", deviceBytesReadPerOperation: 1000 };
  expect(formatTableCells([noReads, someReads]).costs.slice(-2)).toEqual([
    ["idle", "0 B"],
    ["some", "1000 B"],
  ]);
  const fewReads = { ...someReads, deviceBytesReadPerOperation: 0.1 };
  expect(formatTableCells([noReads, fewReads]).costs).toEqual([]);
  const late = { ...noReads, engine: "late", opsPerSecBusy: 120 };
  expect(formatTableCells([late, noReads]).speed.slice(-2)).toEqual([
    ["late", "90.0", "120", "4"],
    ["idle", "90.0", "90.0", "4"],
  ]);
});

test("a value that is not available is a dash", () => {
  const full = { engine: "full", opsPerSec: 90, engineMemoryBytes: 1024 };
  expect(toPlainText(formatChoice(createChoice([full])))).not.toContain("–");
  const text = toPlainText(formatChoice(createChoice([full, { engine: "half", opsPerSec: 80 }])));
  expect(text).toMatch(/^half +80\.0 .* –$/m);
});

test("the note that the memory engine persists data appears only if it is recommended", () => {
  const [memory, lsm] = ["memory", "lsm"].map((engine) => ({ engine, opsPerSec: 90 }));
  const won = createChoice([memory!, lsm!]);
  const lost = createChoice([lsm!, memory!]);
  const note = "memory also persists its data; all keys stay in RAM.";
  const listNotes = (choices: Record<string, Choice>) =>
    listNoteTexts([makeResult([], { choices })]);
  expect(listNotes({ a: won })).toContain(note);
  expect(listNotes({ a: lost })).not.toContain(note);
  expect(listNotes({ a: lost, b: won })).toContain(note);
  expect(listNotes({ a: lost, b: lost })).not.toContain(note);
});

test("several memory sizes get their own table", () => {
  const createPoint = (engine: string, memoryBytes: number, opsPerSec: number) => {
    return {
      engine,
      memoryBytes,
      dataPerMemory: 1,
      opsPerSec: 2 * opsPerSec,
      settledOpsPerSec: opsPerSec,
    };
  };
  const curve = [
    createPoint("lsm", 2048, 90),
    createPoint("lmdb", 2048, 80),
    createPoint("lsm", 1024, 40),
  ];
  const alone = createChoice([{ engine: "lsm", opsPerSec: 90 }]);
  const lines = toPlainText(formatChoice({ ...alone, curve })).split("\n");
  const table = lines.slice(lines.findIndex((line) => line.startsWith("Memory")));
  expect(table.slice(0, 3).map((line) => line.trim().split(/ {2,}/))).toEqual([
    ["Memory", "2.00 KiB", "1.00 KiB"],
    ["lsm", "90.0", "40.0"],
    ["lmdb", "80.0", "–"],
  ]);
  expect(toPlainText(formatChoice(alone))).not.toContain("Memory");
});
