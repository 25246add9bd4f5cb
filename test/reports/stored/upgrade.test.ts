import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { serializeResult } from "../../../reports/addons/publish/published-text.ts";
import { getResultAddress } from "../../../reports/analysis/address.ts";
import { fingerprintRows } from "../../../reports/analysis/provenance.ts";
import type { Result } from "../../../reports/model/result.ts";
import { addNotes, createNote, Weight } from "../../../reports/model/row/row-notes.ts";
import { parsePublished, parseResult } from "../../../reports/stored/read.ts";
import { getStore, listNotesOfKind } from "../../../reports/stored/rows.ts";
import { upgradeResult, upgradeRow } from "../../../reports/stored/upgrade.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { RELEASES, unpackRelease } from "../../promises/releases.ts";
import { makeResult, makeRow } from "../fixture.ts";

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
    expect(getStore(upgradeRow({ ...makeRow(), ...row }))).toEqual(store);
  });
});

test("a recorded store is used as it is", () => {
  const store = { engine: "lsm", label: "a=b c" };
  expect(upgradeRow({ ...makeRow(), engine: "a=b c", store }).store).toBe(store);
});

test("the notes of an earlier release get their kinds from their texts", () => {
  const notes = ["trace: short", "its memtables and block cache have 192 MiB", "lsm warns: x", "y"];
  const row = upgradeRow({ ...makeRow(), engine: "lsm", notes });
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
  const plain = { ...makeRow(), store: { engine: "lsm" }, notes: [] };
  const row = upgradeRow(addNotes(plain, ["trace: a", typed]));
  expect(row.notes).toEqual(["trace: a", "reworded"]);
  expect(listNotesOfKind([row], "workload")).toEqual([]);
  expect(listNotesOfKind([row], "unchecked")).toEqual([typed]);
});

test.each(RELEASES)(
  "the results of $commit keep their identity, and are upgraded once",
  (release) => {
    const dir = newDir();
    unpackRelease(release, dir);
    const files = fs.globSync("results/*/result.json", { cwd: dir });
    expect(files).not.toEqual([]);
    const identify = (result: Result) => [getResultAddress(result), fingerprintRows(result)];
    for (const file of files) {
      const text = fs.readFileSync(path.join(dir, file), "utf8");
      const stored: Result = JSON.parse(text);
      const upgraded = parseResult(text);
      expect(upgraded.rows).toMatchObject(stored.rows);
      expect(identify(upgraded)).toEqual(identify(stored));
      expect(upgradeResult(upgraded)).toStrictEqual(upgraded);
    }
  },
);

test("the checksum of a site's entry is that of its stored form", () => {
  const stored = makeResult([{ ...makeRow(), engine: "lsm compress=false" }]);
  const text = serializeResult(stored, { makerOf: [], licence: "CC0-1.0" });
  const { result, isSealed } = parsePublished(text, "entry");
  expect([result.rows[0]!.store?.settings, isSealed]).toEqual([{ compress: "false" }, true]);
});
