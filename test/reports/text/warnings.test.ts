import { expect, test } from "vitest";
import { reportHtml } from "../../../reports/page/report-page.ts";
import { makeResult, makeRow } from "../fixture.ts";
import { listNoteTexts } from "../list-note-texts.ts";

test("a durability note shared by several stores appears once, with their names", () => {
  const durabilityNote = "its syncs reach only the drive's cache";
  const engines = ["leveldb", "lmdb", "leveldb"];
  const rows = engines.map((engine) => ({ ...makeRow({ engine }), durabilityNote }));
  const result = makeResult([...rows, makeRow({ engine: "hashlog" })]);
  const warnings = listNoteTexts([result], ["one"]).filter((text) =>
    text.includes("drive's cache"),
  );
  expect(warnings).toEqual([`leveldb and lmdb: ${durabilityNote}.`]);
});

// An agent is a load generator on another machine.
test("a run that lost an agent is partial, and the warning names the agent", () => {
  const generators = [{ agent: "a:1", opsPerSec: 1, busy: 1, isBottleneck: false }];
  const over = { partial: true, cores: 2, generators, lostAgents: ["b:1"] };
  const result = makeResult([makeRow({ over })], { partial: true });
  const why = "the agent at b:1 was lost";
  expect(listNoteTexts([result], ["one"])[0]).toBe(
    `Partial result: hashlog workloada run 1: ${why}. The ` +
      "values cover 1 of 2 load generators.",
  );
  const page = reportHtml([result]);
  expect(page.includes(`Not ranked: hashlog (${why})`)).toBe(true);
  expect(page.includes("load from 2 cores")).toBe(true);
  expect(/interrupted/i.exec(page)).toBeNull();
});

test("saturated load generators are counted for each run", () => {
  const generators = [true, false].map((isBottleneck) => ({ opsPerSec: 1, busy: 1, isBottleneck }));
  const rows = [makeRow({ over: { cores: 2, generators } }), makeRow({ engine: "lsm" })];
  const warnings = listNoteTexts([makeResult(rows)], ["one"]).filter((it) =>
    it.includes("were saturated"),
  );
  expect(warnings).toEqual([
    "Load generators were saturated, so the store may be faster with more cores: hashlog " +
      "workloada run 1 (1 of 2).",
  ]);
});

test("a fault scheduled after the end of a run causes a warning", () => {
  const faults = [1, 1e9].map((atMs) => ({ kind: "kill", atMs, of: ["redis-1"] }));
  const warnings = listNoteTexts([makeResult([makeRow({ over: { faults } })])], ["one"]);
  const late = warnings.filter((text) => text.includes("ended before"));
  expect(late).toEqual([
    expect.stringMatching(/^Too short: hashlog workloada run 1: .* kill redis-1 at /),
  ]);
});

test("short runs cause a warning, unless simulated or evaluated by `choose`", () => {
  const short = { ...makeRow({ engine: "lsm" }), elapsedNs: 1e8, partial: false };
  const rows = [short, { ...short, benchmark: "chosen" }, { ...short, target: "sim" }];
  // The recommendation that the `choose` command stores for a benchmark; `starts` is the number of
  // trials per engine.
  const choice = {
    answer: { engines: [], text: "" },
    rows: [],
    pairs: [],
    equal: [],
    undecided: [],
  };
  const result = { ...makeResult(rows), choices: { chosen: { ...choice, starts: 4 } } };
  expect(listNoteTexts([result], ["one"]).filter((text) => text.includes("too short"))).toEqual([
    "1 of 3 runs took less than a quarter of a second, which is too short for stable results.",
  ]);
});

test("failed operations are counted, and the first error is quoted", () => {
  const over = { errors: 1200, errorSamples: ["127.0.0.1:1: no answer\ncame", "another"] };
  const rows = [makeRow({ over }), makeRow({ engine: "lsm", over: { errors: 1 } })];
  const warnings = listNoteTexts([makeResult(rows)], ["one"]).filter((it) =>
    it.includes("failed:"),
  );
  expect(warnings).toEqual([
    "Operations failed: hashlog workloada run 1 (1,200, first error: 127.0.0.1:1: no answer " +
      "came), lsm workloada run 1 (1).",
  ]);
});

test("comparing compaction policies with too few flushes causes a warning", () => {
  const findWarning = (policies: readonly string[], count: number) => {
    const rows = policies.map((compaction) => {
      const events = [{ kind: "flush", startMs: 0, count }];
      const factors = { "lsm.compaction": compaction };
      const over = { factors, stats: { writeAmplification: 1.4 }, events };
      return makeRow({ engine: `lsm compaction=${compaction}`, over });
    });
    return listNoteTexts([makeResult(rows)], ["one"]).find((it) => it.includes("policies"));
  };
  expect(findWarning(["leveled", "tiered"], 7)).toContain("no run had more than 7.");
  expect(findWarning(["leveled", "tiered"], 30)).toBeUndefined();
  expect(findWarning(["leveled"], 7)).toBeUndefined();
});
