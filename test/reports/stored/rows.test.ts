import { describe, expect, test } from "vitest";
import { addNotes, createNote, Weight } from "../../../reports/model/row/row-notes.ts";
import { getStore, listNotesOfKind } from "../../../reports/stored/rows.ts";
import { makeRow } from "../fixture.ts";

const cluster = { nodes: 3, n: 3, r: 1, w: 2, conflicts: "dvv", hints: false };

describe("the store of a row that an earlier release wrote", () => {
  test.each([
    [{ engine: "lsm" }, { engine: "lsm" }],
    [
      { engine: "lsm compress=false blockBytes=16KiB#2" },
      { engine: "lsm", settings: { compress: "false", blockBytes: "16KiB" } },
    ],
    [
      { engine: "rocksdb-native options=a=1;b=2" },
      { engine: "rocksdb-native", settings: { options: "a=1;b=2" } },
    ],
    [{ engine: "my engine" }, { engine: "my", label: "my engine" }],
    [{ engine: "memory x3 n3 r1 w2 no hints", cluster }, { engine: "memory" }],
    [
      { engine: "lsm small strict", cluster, factors: { cluster: "small", consistency: "strict" } },
      { engine: "lsm", aliases: ["small", "strict"] },
    ],
  ])("is derived from %j", (row, store) => {
    expect(getStore(row)).toEqual(store);
  });
});

test("a recorded store is used as it is", () => {
  const store = { engine: "lsm", label: "a=b c" };
  expect(getStore({ engine: "a=b c", store })).toBe(store);
});

test("the notes of an earlier release get their kinds from their texts", () => {
  const notes = ["trace: short", "its memtables and block cache have 192 MiB", "lsm warns: x", "y"];
  const row = { ...makeRow(), engine: "lsm", notes };
  const kinds = ["workload", "memory-budget", "rival", "description"] as const;
  expect(kinds.flatMap((kind) => listNotesOfKind([row], kind))).toEqual([
    { kind: "workload", weight: Weight.doubt, text: notes[0] },
    { kind: "memory-budget", weight: Weight.critical, text: notes[1] },
    { kind: "rival", weight: Weight.doubt, text: notes[2] },
    { kind: "description", weight: Weight.none, text: notes[3] },
  ]);
});

test("in a new row, only the recorded kind counts, whatever a note says", () => {
  const typed = createNote("unchecked", "reworded");
  const row = addNotes({ ...makeRow(), store: { engine: "lsm" }, notes: [] }, ["trace: a", typed]);
  expect(row.notes).toEqual(["trace: a", "reworded"]);
  expect(listNotesOfKind([row], "workload")).toEqual([]);
  expect(listNotesOfKind([row], "unchecked")).toEqual([typed]);
});
