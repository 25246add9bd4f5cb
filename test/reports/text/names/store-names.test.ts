// Short names of stores, which must be the same in the report, in warnings and in the terminal. In
// the full name of a cluster, "x3 n3" means 3 nodes and 3 replicas per key. A subject is a store
// with particular settings.

import { expect, test } from "vitest";
import { listReportSubjects } from "../../../../reports/analysis/groups.ts";
import {
  formatSharedTraits,
  shortenStoreNames,
} from "../../../../reports/text/names/store-names.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { listNoteTexts } from "../../list-note-texts.ts";
import { makeMixedRows } from "../../mixed-fixture.ts";

test("a cluster compared with other stores has the same name in tables and warnings", () => {
  const rows = makeMixedRows({}).map((row) => {
    return row.target === "processes" ? { ...row, errors: 1 } : row;
  });
  const result = makeResult(rows);
  const subjects = shortenStoreNames(listReportSubjects([result], ["label"]));
  expect(subjects.map(({ name }) => name)).toContain("cluster of lsm");
  expect(formatSharedTraits(subjects)).toBe("lsm, 3 nodes, n3, QUORUM, processes");
  const failed = listNoteTexts([result], ["label"]).find((text) => text.includes("failed"));
  expect(failed).toMatch(/^Operations failed: cluster of lsm workloada run 1 \(1\)/);
});

test("consistency levels are spelled out, and settings common to all are omitted", () => {
  const rows = [
    ["LOCAL_ONE", "QUORUM"],
    ["QUORUM", "LOCAL_QUORUM"],
  ].map(([readLevel, writeLevel]) => {
    const cluster = { nodes: 9, n: 9, conflicts: "lww", readLevel, writeLevel };
    const engine = `memory x9 n9 r${readLevel} w${writeLevel} lww`;
    return makeRow({ engine, over: { target: "sim", cluster } });
  });
  const subjects = shortenStoreNames(listReportSubjects([makeResult(rows)], ["label"]));
  expect(subjects.map(({ name }) => name)).toEqual([
    "reads LOCAL_ONE writes QUORUM",
    "reads QUORUM writes LOCAL_QUORUM",
  ]);
  expect(formatSharedTraits(subjects)).toBe("memory, 9 nodes, n9, lww, sim");
});

test("a cluster without hints is not named `hints` because all lack anti-entropy", () => {
  const rows = [true, false].map((hints) => {
    const cluster = { nodes: 3, n: 3, conflicts: "dvv", hints, antiEntropy: false };
    const engine = `lsm x3 n3 ${hints ? "" : "no hints "}no anti-entropy`;
    return makeRow({ engine, over: { target: "processes", cluster } });
  });
  const subjects = shortenStoreNames(listReportSubjects([makeResult(rows)], ["label"]));
  expect(subjects.map(({ name }) => name)).toEqual(["with hints", "no hints"]);
  expect(formatSharedTraits(subjects)).toBe("lsm, 3 nodes, n3, no anti-entropy, processes");
});

test("variants of an engine are named by the settings that differ", () => {
  const listShortNames = (variants: readonly Record<string, string | number>[]) => {
    const rows = variants.map((settings) => {
      const assignments = Object.entries(settings).map(([name, value]) => ` ${name}=${value}`);
      return makeRow({ engine: `lsm${assignments.join("")}` });
    });
    const all = listReportSubjects([makeResult([...rows, makeRow({ engine: "lmdb" })])], ["label"]);
    return shortenStoreNames(all).map(({ name }) => name);
  };
  const shared = { memtableBytes: 65536, tableBytes: 262144 };
  const policies = ["leveled", "lazy-leveled", "./mine.ts"];
  expect(listShortNames(policies.map((compaction) => ({ compaction, ...shared })))).toEqual([
    ...["lsm leveled", "lsm lazy-leveled", "lsm ./mine.ts", "lmdb"],
  ]);
  expect(listShortNames([{}, shared])).toEqual([
    "lsm",
    "lsm memtableBytes=65536 tableBytes=262144",
    "lmdb",
  ]);
  expect(listShortNames([shared, { ...shared, tableBytes: 1 }])).toEqual([
    ...["lsm tableBytes=262144", "lsm tableBytes=1", "lmdb"],
  ]);
  expect(listShortNames([{ memtableBytes: 1 }])).toEqual(["lsm memtableBytes=1", "lmdb"]);
});
