// Goal: every output that compares engines says if they had different numbers of threads.

import { parse } from "csv-parse/sync";
import { expect, test } from "vitest";
import { summariseResult } from "../../../reports/addons/publish/summary.ts";
import { formatRowsCsv } from "../../../reports/files/csv.ts";
import type { Row } from "../../../reports/model/result.ts";
import { reportHtml } from "../../../reports/page/report-page.ts";
import { isCritical, listNotes } from "../../../reports/text/notes.ts";
import { makeResult, makeRow } from "../fixture.ts";

function createRow(engine: string, concurrency: number, threads: number): Row {
  const isNative = engine === "pebble" || engine === "fjall";
  const native = isNative && ({ via: "driver", nativeClients: "threads" } as const);
  return makeRow({ engine, intervals: 2, over: { concurrency, threads, ...native } });
}

function listThreadNotes(...rows: Row[]) {
  return listNotes([makeResult(rows)]).filter(({ kind }) => kind === "threads");
}

const ROWS = [createRow("lsm", 16, 1), createRow("pebble", 16, 16), createRow("fjall", 16, 16)];
const NOTE =
  "pebble and fjall were called from 16 threads, and lsm from 1; --cores gives lsm more.";

test("unequal counts get one note, which is never hidden", () => {
  const notes = listThreadNotes(...ROWS);
  expect(notes.map((note) => [note.text, isCritical(note)])).toEqual([[NOTE, true]]);
});

test("a sweep of the clients gets one note, without the counts that were equal", () => {
  const rows = [1, 4, 16].flatMap((n) => [createRow("pebble", n, n), createRow("lsm", n, 1)]);
  expect(listThreadNotes(...rows).map(({ text }) => text)).toEqual([
    "pebble was called from 4 to 16 threads, and lsm from 1; --cores gives lsm more.",
  ]);
});

test("--cores is not suggested for a driver that has only one session", () => {
  const [note] = listThreadNotes(createRow("pebble", 16, 16), createRow("fjall", 16, 1));
  expect(note!.text).toBe("pebble was called from 16 threads, and fjall from 1.");
});

test("equal counts, different clients and the null engine get no note", () => {
  expect(listThreadNotes(...ROWS.slice(1), createRow("null", 16, 1))).toEqual([]);
  expect(listThreadNotes(createRow("pebble", 16, 16), createRow("lsm", 1, 1))).toEqual([]);
});

test("a site ranks the engines together, with the note", () => {
  const publisher = { makerOf: [], licence: "CC0-1.0" };
  const { standings } = summariseResult({ result: makeResult(ROWS), publisher, isSealed: true });
  expect(standings.map(({ stores, note }) => [stores.length, note])).toEqual([[3, NOTE]]);
});

test("the report and the CSV file have the counts", () => {
  const result = makeResult(ROWS);
  const page = reportHtml([result]);
  expect(page).toContain("were called from 16 threads");
  expect(page).toMatch(/>Threads<\/th>/);
  const lines: Record<string, string>[] = parse(formatRowsCsv([result], [""]), { columns: true });
  const overall = lines.filter(({ operation }) => operation === "OVERALL");
  expect(overall.map(({ threads }) => threads)).toEqual(["1", "16", "16"]);
});
