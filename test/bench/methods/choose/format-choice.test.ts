import { expect, test } from "vitest";
import { formatChoice, formatChoices } from "../../../../bench/methods/choose/format-choice.ts";
import type { Choice, ChoiceRow } from "../../../../reports/model/choice.ts";
import { toPlainText } from "../../../../reports/text/table.ts";

/**
 * Creates a choice (the answer of the `choose` command) from four trials (`starts`), which
 * recommends the engine of the first row.
 */
function createChoice(rows: ChoiceRow[]): Choice {
  const answer = { engines: [rows[0]!.engine], text: "Recommended." };
  return { answer, rows, pairs: [], equal: [], undecided: [], starts: 4 };
}

/** Formats the rows, and splits each line of the two tables into cells, without marks and bars. */
function formatTableCells(rows: ChoiceRow[]): Record<"speed" | "costs", string[][]> {
  const choice = { ...createChoice(rows), answer: { engines: [], text: "None." } };
  const [, ...parts] = toPlainText(formatChoice(choice, 0)).split("\n\n");
  const [speed = [], costs = []] = parts.slice(0, -1).map((table) => {
    return table.split("\n").map((line) => line.trim().split(/ {2,}/));
  });
  return { speed, costs };
}

test("the column titles match the report, and memory and disk are the first costs", () => {
  const metrics = { opsPerSec: 90, readP99Ns: 4000, peakMemoryBytes: 2048, diskBytes: 1024 };
  expect(formatTableCells([{ engine: "lsm", ...metrics, writeAmplification: 2 }])).toEqual({
    speed: [["Reads,"], ["Engine", "Operations/s", "p99"], ["lsm", "90.0", "4.00 µs"]],
    costs: [
      ["Write"],
      ["Peak", "Size on", "amplification"],
      ["Engine", "memory", "disk", "(device)"],
      ["lsm", "2.00 KiB", "1.00 KiB", "2.00x"],
    ],
  });
});

test("only a conclusive leader is marked as best, and the harness gets no mark or bar", () => {
  const rows = [
    { engine: "a", opsPerSec: 90 },
    { engine: "b", opsPerSec: 45 },
  ];
  const decided = { ...createChoice(rows), harness: { engine: "null", opsPerSec: 900 } };
  expect(toPlainText(formatChoice(decided))).toMatch(
    /^a +90\.0 \* {2}█{24}\nb +45\.0 {4}█{12}\n\(null\) +900\n\* best, or equivalent to it$/m,
  );
  const open: Choice = { ...decided, undecided: [["a", "b"]] };
  for (const lines of [formatChoice(open), formatChoices({ reads: open })]) {
    const text = toPlainText(lines);
    expect(text).toMatch(/^a +90\.0 \+ .*\nb +45\.0 \? /m);
    expect(text).toContain("+ highest in these runs (not a verdict)   ? may be as fast\n");
    expect(text).not.toContain("*");
  }
  const pair = { ahead: "a", behind: "b", ratio: 2, ciPercent: [-19.5, 397] as [number, number] };
  const race = { ...open, candidates: ["a", "b"], inconclusive: [pair] };
  expect(toPlainText(formatChoices({ reads: race }))).toMatch(/^a or b\. a is at most 20 % /m);
});

test("shows 0 for no device reads, and omits columns that add no information", () => {
  // `opsPerSec` includes the time of pending compactions, and `opsPerSecBusy` does not.
  const idle = { engine: "idle", opsPerSec: 90, opsPerSecBusy: 90, operations: 100 };
  const noReads = { ...idle, deviceBytesRead: 0 };
  const someReads = { ...idle, engine: "some", deviceBytesRead: 100_000 };
  expect(formatTableCells([noReads, someReads]).costs.slice(-2)).toEqual([
    ["idle", "0 B"],
    ["some", "1000 B"],
  ]);
  expect(formatTableCells([noReads, { ...someReads, deviceBytesRead: 10 }]).costs).toEqual([]);
  const late = { ...noReads, engine: "late", opsPerSecBusy: 120 };
  expect(formatTableCells([late, noReads]).speed.slice(-2)).toEqual([
    ["late", "90.0", "120"],
    ["idle", "90.0", "90.0"],
  ]);
});

test("a dash is explained only if the table contains one", () => {
  const full = { engine: "full", opsPerSec: 90, diskBytes: 1024 };
  expect(toPlainText(formatChoice(createChoice([full])))).not.toContain("–");
  const text = toPlainText(formatChoice(createChoice([full, { engine: "half", opsPerSec: 80 }])));
  expect(text).toMatch(/^half +80\.0 .*^half +–$/ms);
  expect(text).toContain("– marks a value that is not available.");
});

test("the note that the memory engine persists data appears only if it is recommended", () => {
  const [memory, lsm] = ["memory", "lsm"].map((engine) => ({ engine, opsPerSec: 90 }));
  const won = createChoice([memory!, lsm!]);
  const lost = createChoice([lsm!, memory!]);
  const note = /^The memory engine also persists its data to disk; all keys stay in RAM\.$/m;
  expect(toPlainText(formatChoice(won))).toMatch(note);
  expect(toPlainText(formatChoice(lost))).not.toMatch(note);
  expect(toPlainText(formatChoices({ a: lost, b: won }))).toMatch(note);
  expect(toPlainText(formatChoices({ a: lost, b: lost }))).not.toMatch(note);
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
