import { expect, test } from "vitest";
import type { EngineRecord } from "../../../../bench/methods/choose/engine-record.ts";
import { isReloadDue } from "../../../../bench/methods/choose/reloads.ts";
import { makeRow } from "../../../reports/fixture.ts";

const TRIAL_MS = 1000;

/** Returns an engine whose store takes as long to load as two trials. */
function createRecord(trials: number, operation: "READ" | "UPDATE"): EngineRecord {
  const starts = Array.from({ length: trials }, (_, i) => {
    return { rows: new Map([["mix", { ...makeRow({ operations: [operation] }), run: i + 1 }]]) };
  });
  const engine = { name: "lsm", engine: "lsm", settings: {} };
  return { engine, starts, loadMs: 2 * TRIAL_MS, loadRounds: [1] };
}

const AMPLE = { totalMs: 1e6, spareMs: 1e6 };

test.each([
  { why: "their trials took less than a load", trials: 1, isDue: false },
  { why: "they took as long", trials: 2, isDue: true },
  { why: "many engines remain", trials: 4, engines: 7, isDue: false },
  { why: "the loads would displace required rounds", trials: 2, spareMs: 3999, isDue: false },
  { why: "reads do not age them", trials: 2, spareMs: 4e5, isDue: true },
  { why: "writes must age the last ones", trials: 2, spareMs: 4e5, writes: true, isDue: false },
  { why: "there is time for that later", trials: 2, spareMs: 6e5, writes: true, isDue: true },
])("stores are replaced or not because $why", (given) => {
  const { trials, engines = 2, spareMs = AMPLE.spareMs, writes, isDue } = given;
  const racing = Array(engines).fill(createRecord(trials, writes ? "UPDATE" : "READ"));
  expect(isReloadDue(racing, TRIAL_MS, { ...AMPLE, spareMs })).toBe(isDue);
});

test("no engine gets a younger store than its rivals", () => {
  const record = createRecord(5, "UPDATE");
  const kept = { ...record, engine: { ...record.engine, kept: { dir: "kept" } } } as EngineRecord;
  const renewed = { ...record, loadRounds: [1, 5] };
  expect(isReloadDue([record, kept], TRIAL_MS, AMPLE)).toBe(false);
  expect(isReloadDue([record, { ...record, loadMs: 30_000 }], TRIAL_MS, AMPLE)).toBe(false);
  expect(isReloadDue([renewed, renewed], TRIAL_MS, AMPLE)).toBe(false);
  expect(isReloadDue([renewed, record], TRIAL_MS, AMPLE)).toBe(true);
});
