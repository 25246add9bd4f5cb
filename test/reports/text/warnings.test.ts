import { expect, test } from "vitest";
import { reportHtml } from "../../../reports/page/report-page.ts";
import { listReportWarnings } from "../../../reports/text/warnings.ts";
import { makeResult, makeRow } from "../fixture.ts";

test("a level that is another for some stores is said once, with their names", () => {
  const durabilityNote = "its syncs end in the cache of the drive";
  const engines = ["leveldb", "lmdb", "leveldb"];
  const rows = engines.map((engine) => ({ ...makeRow({ engine }), durabilityNote }));
  const result = makeResult([...rows, makeRow({ engine: "hashlog" })]);
  const said = listReportWarnings([result], ["one"]).filter((text) => text.includes("cache of"));
  expect(said).toEqual([`leveldb, lmdb: ${durabilityNote}`]);
});

test("a run that lost an agent is partial, and says which one, and of how many", () => {
  const generators = [{ agent: "a:1", opsPerSec: 1, busy: 1, isBottleneck: false }];
  const over = { partial: true, cores: 2, generators, lostAgents: ["b:1"] };
  const result = makeResult([makeRow({ over })], { partial: true });
  const why = "the agent at b:1 was lost";
  expect(listReportWarnings([result], ["one"])[0]).toBe(
    `Partial result: hashlog workloada run 1: ${why}. ` +
      "The figures are those of 1 of 2 load generators.",
  );
  const page = reportHtml([result]);
  expect(page.includes(`Not ranked: hashlog (${why})`)).toBe(true);
  expect(page.includes("load from 2 cores")).toBe(true);
  expect(/interrupted/i.exec(page)).toBeNull();
});

test("generators that were the bottleneck are counted for each run", () => {
  const generators = [true, false].map((isBottleneck) => ({ opsPerSec: 1, busy: 1, isBottleneck }));
  const rows = [makeRow({ over: { cores: 2, generators } }), makeRow({ engine: "lsm" })];
  const said = listReportWarnings([makeResult(rows)], ["one"]).filter((it) =>
    it.includes("time left"),
  );
  expect(said).toEqual([
    "Load generators had no time left, so the store may do more with more cores: " +
      "hashlog workloada run 1 (1 of 2).",
  ]);
});

test("a fault that was to come after the end of a run is named", () => {
  const faults = [1, 1e9].map((atMs) => ({ kind: "kill", atMs, of: ["redis-1"] }));
  const said = listReportWarnings([makeResult([makeRow({ over: { faults } })])], ["one"]);
  const late = said.filter((text) => text.includes("was over before"));
  expect(late).toEqual([expect.stringMatching(/^hashlog workloada run 1 .* kill redis-1 at /)]);
});

test("short runs are named, but not those that a choice has judged, nor virtual time", () => {
  const short = { ...makeRow({ engine: "lsm" }), elapsedNs: 1e8, partial: false };
  const rows = [short, { ...short, benchmark: "judged" }, { ...short, target: "sim" }];
  const choice = {
    answer: { engines: [], text: "" },
    rows: [],
    pairs: [],
    equal: [],
    undecided: [],
  };
  const result = { ...makeResult(rows), choices: { judged: { ...choice, starts: 4 } } };
  expect(
    listReportWarnings([result], ["one"]).filter((text) => text.includes("too short")),
  ).toEqual(["1 of 3 runs took less than a quarter of a second: too short to be steady."]);
});

test("failed operations are counted, with the reason of the first", () => {
  const over = { errors: 1200, errorSamples: ["127.0.0.1:1: no answer\ncame", "another"] };
  const rows = [makeRow({ over }), makeRow({ engine: "lsm", over: { errors: 1 } })];
  const said = listReportWarnings([makeResult(rows)], ["one"]).filter((it) =>
    it.includes("failed:"),
  );
  expect(said).toEqual([
    "Operations failed: hashlog workloada run 1 (1,200, the first: 127.0.0.1:1: no answer came), " +
      "lsm workloada run 1 (1).",
  ]);
});

test("policies are not compared by runs that hardly wrote a memtable", () => {
  const said = (policies: readonly string[], count: number) => {
    const rows = policies.map((compaction) => {
      const events = [{ kind: "flush", startMs: 0, count }];
      const factors = { "lsm.compaction": compaction };
      const over = { factors, stats: { writeAmplification: 1.4 }, events };
      return makeRow({ engine: `lsm compaction=${compaction}`, over });
    });
    return listReportWarnings([makeResult(rows)], ["one"]).find((it) => it.includes("policies"));
  };
  expect(said(["leveled", "tiered"], 7)).toContain("no run wrote more than 7.");
  expect(said(["leveled", "tiered"], 30)).toBeUndefined();
  expect(said(["leveled"], 7)).toBeUndefined();
});
