import { expect, test } from "vitest";
import type { Choice } from "../../../../reports/model/choice.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { createNote } from "../../../../reports/model/row/row-notes.ts";
import { listChoiceNotes } from "../../../../reports/text/choice/notes.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { makeRace } from "../../race-fixture.ts";

/** By default, a trial has 100 MB of data and a cache of 64 MiB. */
function listNotesOn(choices: Record<string, Choice>, pattern: RegExp, over: Partial<Row> = {}) {
  const rows = Object.keys(choices).map((benchmark) => makeRow({ benchmark, over }));
  return listChoiceNotes(makeResult(rows, { choices })).filter(({ text }) => pattern.test(text));
}

/** The arguments are the bytes that each engine read from the device for an operation. */
function makeReadingRace(hashlog?: number, lsm?: number): Choice {
  const toRow = (bytes?: number) => ({ readP99Ns: 1000, deviceBytesReadPerOperation: bytes });
  return makeRace({ rows: { hashlog: toRow(hashlog), lsm: toRow(lsm) } });
}

const CACHING = /page cache|device/;
const ALL_CACHED = "All data fit in the page cache; to test data that do not, set --memory.";

test("if no read reached the device, data beyond the engines' caches make a critical note", () => {
  const choices = { mix: makeReadingRace(0, 10) };
  expect(listNotesOn(choices, CACHING)).toEqual([createNote("page-cache", ALL_CACHED)]);
  expect(listNotesOn(choices, CACHING, { records: 100 })).toEqual([
    createNote("method", ALL_CACHED),
  ]);
  expect(listNotesOn(choices, CACHING, { memoryBytes: 2 ** 30 })[0]!.text).toContain(
    "lower --memory",
  );
});

test("if reads reached the device, or there were none, no note says that all data fit", () => {
  expect(listNotesOn({ mix: makeReadingRace(4096, 4096) }, CACHING)).toEqual([
    createNote("method", "Every engine read from the device."),
  ]);
  expect(listNotesOn({ mix: makeReadingRace(0, 4096) }, CACHING)).toEqual([
    createNote("page-cache", "Only hashlog found all data in memory or the page cache."),
  ]);
  expect(listNotesOn({ mix: makeRace() }, CACHING)).toEqual([]);
});

test("without the counters of the device, the size of the memory decides", () => {
  const choices = { mix: makeReadingRace() };
  expect(listNotesOn(choices, /All data/, { memoryBytes: 2 ** 30 })).toHaveLength(1);
  expect(listNotesOn(choices, /All data/, { memoryBytes: 2 ** 26 })).toEqual([]);
});

test("several workloads share one note on caching, which holds for all of them", () => {
  const cached = makeReadingRace(0, 0);
  const cold = makeReadingRace(4096, 4096);
  expect(listNotesOn({ a: cached, b: cached }, CACHING)).toEqual([
    createNote("page-cache", ALL_CACHED),
  ]);
  expect(listNotesOn({ a: cached, b: cold }, CACHING)).toEqual([
    createNote("page-cache", "The page cache served all reads in only some comparisons."),
  ]);
});

test("an excluded engine has one critical note, with the number of workloads if not all", () => {
  const failed = makeRace({ rows: { lsm: { failure: "it crashed" } } });
  expect(listNotesOn({ a: failed, b: failed }, /crashed/)).toEqual([
    createNote("failure", "lsm is excluded: it crashed"),
  ]);
  expect(listNotesOn({ a: failed, b: makeRace() }, /crashed/)).toEqual([
    createNote("failure", "lsm is excluded from 1 workload: it crashed"),
  ]);
});
