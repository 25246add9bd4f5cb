// Tests the marks, bars and colours of the tables that the measuring commands print.

import { expect, test } from "vitest";
import { type CliContext, withSanitizedOutput } from "../../../../bench/cli/context.ts";
import { formatNotes } from "../../../../bench/cli/terminal/note-lines.ts";
import { printLines } from "../../../../bench/cli/terminal/print-lines.ts";
import { printResult } from "../../../../bench/cli/terminal/print-result.ts";
import type { Row, Staleness } from "../../../../reports/model/result.ts";
import { formatTable, type Table, toPlainText } from "../../../../reports/text/layout/table.ts";
import { listNotes } from "../../../../reports/text/notes.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { makeQuorumRow } from "../../../reports/quorum-fixture.ts";

const TABLE: Table = {
  head: ["name", "ops/s", ["read", "p99"]],
  rows: [
    ["a", { text: "80", bar: 80, mark: "best" }, "1"],
    ["b", { text: "25", bar: 25 }, "2"],
    ["c", { text: "0.1", bar: 0.1 }, "3"],
    ["d", { text: "999" }, "4"],
  ],
};

test("bars start at zero on a common edge, and take the width that is left", () => {
  expect(toPlainText(formatTable(TABLE, 29)).split("\n")).toEqual([
    "                         read",
    "name  ops/s               p99",
    "a        80 *  ████████     1",
    "b        25    ██▌          2",
    "c       0.1    ▏            3",
    "d       999                 4",
    "",
  ]);
});

test("a narrow terminal gets the table without bars", () => {
  expect(toPlainText(formatTable(TABLE, 26)).split("\n")[2]).toBe("a        80 *     1");
});

test.each([true, false])("with colour %s, control characters in text are escaped", (colour) => {
  let output = "";
  const out = (text: string, style?: string) => {
    output += style === undefined ? text : `<${style}>${text}</>`;
  };
  const context = { out, stdout: { columns: 80, colour } } as CliContext;
  printLines(withSanitizedOutput(context, false), [[{ text: "a\x1b[2J", style: "green" }]]);
  expect(output).toBe(colour ? "<green>a\\u001b[2J</>\n" : "a\\u001b[2J\n");
});

function createRuns(engine: string, rates: readonly number[], over: Partial<Row> = {}): Row[] {
  return rates.map((opsPerSec, i) => {
    return makeRow({ opsPerSec, run: i + 1, over: { engine, stats: {}, ...over } });
  });
}

/** Returns the tables, the answer, and the notes that follow them without `--verbose`. */
function print(rows: readonly Row[][]): string {
  let text = "";
  const context = { out: (chunk: string) => void (text += chunk) } as CliContext;
  const result = makeResult(rows.flat());
  const outcome = { result, details: {}, isInterrupted: false, failures: [], canResume: false };
  printResult(context, outcome, { json: false });
  return text + toPlainText(formatNotes(listNotes([result]), Number.POSITIVE_INFINITY, false));
}

/** Returns the name, the mark and the presence of a bar for each row, in the printed order. */
function listMarks(...rows: readonly Row[][]): string[] {
  return [...print(rows).matchAll(/^(\w+) {2,}\d.*/gm)].map(([line, name]) => {
    const [, mark = ""] = / ([*+?])( |$)/.exec(line) ?? [];
    return `${name}${mark}${/[▏▎▍▌▋▊▉█]/.test(line) ? " bar" : ""}`;
  });
}

const SLOW = createRuns("slow", [100, 101, 99]);
const FAST = createRuns("fast", [200, 201, 199]);

test("a conclusive leader comes first, and is marked as best together with its equivalents", () => {
  expect(listMarks(SLOW, FAST)).toEqual(["fast* bar", "slow bar"]);
  const twin = createRuns("twin", [199, 200, 198]);
  expect(listMarks(SLOW, twin, FAST)).toEqual(["fast* bar", "twin* bar", "slow bar"]);
});

test("an inconclusive or unranked leader is not marked as best", () => {
  expect(listMarks(SLOW, createRuns("noisy", [60, 150, 300]))).toEqual(["noisy+ bar", "slow? bar"]);
  expect(listMarks(SLOW.slice(0, 1), FAST.slice(0, 1))).toEqual(["fast+ bar", "slow bar"]);
});

test("a lead that may be due to chance among many comparisons is not marked as best", () => {
  const narrow = createRuns("narrow", [125, 135, 145]);
  expect(listMarks(SLOW, narrow)[0]).toBe("narrow* bar");
  const ties = Array.from({ length: 30 }, (_, i) => {
    const over = { benchmark: `tie${i}` };
    return ["slow", "narrow"].flatMap((engine) => createRuns(engine, [100, 101, 99], over));
  });
  expect(listMarks(SLOW, narrow, ...ties)[0]).toBe("narrow+ bar");
});

test("the null engine and unusable values come last, without a mark or a bar", () => {
  const failing = createRuns("failing", [900, 901, 899], { errors: 5000 });
  const marks = listMarks(createRuns("null", [800, 801, 799]), failing, SLOW, FAST);
  expect(marks).toEqual(["fast* bar", "slow bar", "null", "failing"]);
});

test("a store whose writes were not checked does not show 0 lost writes", () => {
  const counts = { reads: 9, staleReads: 0, writes: 9, lostUpdates: 0 };
  const lose = (gone: number) => ({ staleness: { ...counts, gone } as Staleness });
  const text = print([createRuns("lossy", [1], lose(7)), createRuns("safe", [1], lose(0)), SLOW]);
  expect(text).toMatch(/^lossy .* 7$/m);
  expect(text).toMatch(/^safe .* 0$/m);
  expect(text).toMatch(/^slow .* not checked$/m);
});

test("a simulated table names its profile, and has no throughput without one", () => {
  const row = makeQuorumRow({ r: 1, w: 1, over: { opsPerSec: 77_700 } });
  expect(print([[row]])).toMatch(/77\.7 k.*Simulated with the cost profile memory \(median/s);
  const cluster = { ...row.cluster!, costProfile: undefined };
  const text = print([[{ ...row, cluster, withoutCosts: true }]]);
  expect(text).not.toMatch(/77\.7|ops\/s|unusable/);
  expect(text.match(/No throughput is shown/g)).toHaveLength(1);
});

test("an overloaded cluster has no latencies", () => {
  const loop = {
    kind: "open",
    arrivals: "constant",
    ratePerSec: 1e6,
    clients: 8,
    invalid: false,
    backlog: "growing",
  } as const;
  const text = print([[makeQuorumRow({ r: 1, w: 1, over: { loop } })]]);
  expect(text).toMatch(/^memory r1 w1 +1 +[\d.]+ k +– +overloaded +– /m);
});

test("lost updates are counted and explained", () => {
  const row = makeQuorumRow({ r: 2, w: 2, staleReads: 0 });
  const cluster = { ...row.cluster!, conflicts: "lww" };
  const text = print([[{ ...row, cluster, staleness: { ...row.staleness!, lostUpdates: 391 } }]]);
  expect(text).toMatch(/lost.updates.* 391\n.*! Last-write-wins/s);
});
