// Releases before `costsRevision` 3 measured several engines in time slices, and had another
// definition of the settled rate.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { findAgreement } from "../../../../bench/addons/claims/repeated.ts";
import { addToHistory } from "../../../../bench/methods/gate/history/run-history.ts";
import { toRunSet } from "../../../../bench/methods/gate/run-set.ts";
import { OPS_PER_SEC, SETTLED_OPS_PER_SEC } from "../../../../reports/analysis/metrics/metrics.ts";
import { withholdFormerMetrics } from "../../../../reports/analysis/metrics/revisions.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cli } from "../../cli/run-cli.ts";
import { unwrap } from "../../cli/unwrap.ts";

const FORMER = { costsRevision: 2 };
const SLICED = { ...FORMER, slices: { count: 10, dropped: 0 } };
const REMEASURED = { ...FORMER, slices: { ...SLICED.slices, contradicted: true as const } };
const CURRENT = { costsRevision: 3 };
const BOTH = ["hashlog", "lsm"];

/** Each engine is twice as fast as the one before it. */
function makeRuns(rate: number, more: Partial<Row>, engines = ["hashlog"]): Row[] {
  return engines.flatMap((engine, place) =>
    Array.from({ length: 8 }, (_, i) => {
      const opsPerSec = 2 ** place * rate + i;
      const settled = { ms: 1, opsPerSec: opsPerSec / (more.costsRevision === 3 ? 1.1 : 2) };
      const over = { stats: {}, settled, ...more };
      return makeRow({ engine, run: i + 1, opsPerSec, intervals: 2, over });
    }),
  );
}

function makeResultOfDay(rows: readonly Row[], day: number) {
  const startedAt = new Date(Date.UTC(2026, 0, day)).toISOString();
  const environment = { ...makeResult([]).environment, gitCommit: String(day).padStart(40, "0") };
  return makeResult(rows, { startedAt, environment });
}

function save(rows: readonly Row[], day = 1): string {
  const file = path.join(newDir(), "result.json");
  fs.writeFileSync(file, JSON.stringify(makeResultOfDay(rows, day)));
  return file;
}

async function saveBaseline(rows: readonly Row[], omittedField?: string): Promise<string> {
  const file = path.join(newDir(), "baseline.json");
  const { out } = await cli("gate", "baseline", save(rows));
  const omit = (name: string, value: unknown) => (name === omittedField ? undefined : value);
  fs.writeFileSync(file, JSON.stringify(JSON.parse(out), omit));
  return file;
}

async function compare(base: string, head: readonly Row[], metrics?: string) {
  const flags = metrics === undefined ? [] : ["--metrics", metrics];
  const { exit, out } = await cli("gate", "compare", base, save(head, 2), ...flags);
  return { exit, out: unwrap(out) };
}

test("a sliced rate gets no verdict against an uninterrupted one, but limits do", async () => {
  const head = makeRuns(500, CURRENT);
  for (const base of [save(makeRuns(1000, SLICED)), await saveBaseline(makeRuns(1000, SLICED))]) {
    const { exit, out } = await compare(base, head);
    expect([exit, out]).toEqual([2, expect.stringMatching(/in time slices; record a new base/)]);
    expect((await compare(base, head, "cpu")).exit).toBe(0);
    expect((await compare(base, head, "opsPerSec > 400")).exit).toBe(0);
    expect((await compare(base, head, "opsPerSec > 600")).exit).toBe(1);
  }
});

test.each([FORMER, REMEASURED])(
  "without slices, only the settled rate is lost: %j",
  async (old) => {
    const base = save(makeRuns(1000, old, BOTH));
    const same = await compare(base, makeRuns(1000, CURRENT, BOTH));
    expect(same.exit).toBe(0);
    expect(same.out).toContain("settledOpsPerSec is not comparable");
    expect((await compare(base, makeRuns(500, CURRENT, BOTH))).exit).toBe(1);
    expect((await compare(base, makeRuns(1000, CURRENT, BOTH), "settled")).exit).toBe(2);
  },
);

test.each<[string, Partial<Row>, string[], number]>([
  ["several engines", {}, BOTH, 2],
  ["one engine", {}, ["hashlog"], 1],
  ["several load generators", { cores: 2 }, BOTH, 1],
  ["simulations", { target: "sim" }, BOTH, 1],
])("an old baseline of %s exits with the right code", async (_, more, engines, exit) => {
  const base = await saveBaseline(makeRuns(1000, { ...FORMER, ...more }, engines), "sliced");
  const head = makeRuns(500, { ...CURRENT, ...more }, engines);
  expect((await compare(base, head, "opsPerSec")).exit).toBe(exit);
});

test("a new baseline of several engines is comparable in both rates", async () => {
  const base = await saveBaseline(makeRuns(1000, CURRENT, BOTH));
  for (const metric of ["opsPerSec", "settled"])
    expect((await compare(base, makeRuns(500, CURRENT, BOTH), metric)).exit).toBe(1);
});

/** Adds twelve results as an earlier release did, and then four of this release. */
async function runHistory(engines: string[], rate: number) {
  const file = path.join(newDir(), "history.db");
  const sets = Array.from({ length: 16 }, (_, i) => {
    if (i >= 12) return toRunSet(makeResultOfDay(makeRuns(rate, CURRENT, engines), i + 1));
    const set = toRunSet(makeResultOfDay(makeRuns(1000, FORMER, engines), i + 1));
    return { ...set, metrics: set.metrics.map(({ isSliced: _, ...runs }) => runs) };
  });
  addToHistory(file, sets);
  const { exit, out } = await cli("gate", "history", "--db", file);
  return { exit, out: unwrap(out) };
}

test("a history of several engines begins a new series", async () => {
  const { exit, out } = await runHistory(BOTH, 500);
  expect([exit, out]).toEqual([2, expect.stringMatching(/a new series .* in time slices/)]);
});

test("a history of one engine goes on, without its former settled rates", async () => {
  const { exit, out } = await runHistory(["hashlog"], 1000);
  expect([exit, out]).toEqual([0, expect.stringMatching(/a new series .* defined it differently/)]);
});

test.each([
  [SLICED, "in time slices"],
  [FORMER, "defined it differently"],
])("a rerun does not compare the speeds of %j", (old, reason) => {
  const rerun = makeRuns(1000, CURRENT, BOTH.toReversed());
  const { outcome, notCompared } = findAgreement(makeResult(makeRuns(1000, old, BOTH)), rerun);
  expect(outcome).toBe("inconclusive");
  expect(notCompared[0]!.reason).toContain(reason);
});

test("a resumed result withholds only what has changed", () => {
  const rows = withholdFormerMetrics([SLICED, FORMER, CURRENT].map((it) => makeRuns(1000, it)[0]!));
  expect(rows.map(OPS_PER_SEC.read)).toEqual([undefined, 1000, 1000]);
  expect(rows.map(SETTLED_OPS_PER_SEC.read)).toEqual([undefined, undefined, 1000 / 1.1]);
});
