import fs from "node:fs";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { checkContribution } from "../../../../bench/addons/publish/check.ts";
import { computeSha256 } from "../../../../bench/system/package-info.ts";
import type { Choice, OrderedPair } from "../../../../reports/model/choice.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { parsePublished } from "../../../../reports/stored/read.ts";
import { repeatFirstTrials } from "../../../support/repeated-trials.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cli } from "../../cli/run-cli.ts";
import { createSiteResult, TestSite } from "./results.ts";

afterEach(() => void vi.restoreAllMocks());

const VALID_RESULT = createSiteResult({ day: 1 });

function withRow(change: (row: Row) => Partial<Row>): Result {
  return {
    ...VALID_RESULT,
    rows: VALID_RESULT.rows.map((row, i) => (i === 1 ? { ...row, ...change(row) } : row)),
  };
}

const CLAIM = { claim: "lmdb opsPerSec > lsm", verdict: "holds", unit: "times" } as const;
const CHOICE = {
  answer: { engines: [], text: "" },
  pairs: [],
  equal: [],
  undecided: [],
  // The number of trials per engine.
  starts: 3,
};

const WRITTEN = { userBytesWritten: 100, bytesWritten: { log: 200, table: 100 } };
const PAIR: OrderedPair = { faster: "lsm", slower: "lmdb", ratio: 2, ciPercent: [90, 110] };

/**
 * Creates a result with a choice (the ranking and recommendation of the `choose` command) that is
 * valid, except for the effect of the given fields.
 */
function createChoiceResult(overrides: Partial<Choice>): Result {
  const rows = Object.entries({ lsm: 200_018, lmdb: 100_009 }).map(([engine, opsPerSec]) => {
    return { engine, opsPerSec };
  });
  const choice = {
    ...CHOICE,
    answer: { engines: ["lsm"], text: "" },
    rows,
    pairs: [PAIR],
    ...overrides,
  };
  return { ...VALID_RESULT, choices: { workloada: choice } };
}

test("accepts a valid choice, and does not rank a result with unconfirmed tuning", async () => {
  const site = new TestSite(newDir());
  await site.add({ day: 1, over: { choices: createChoiceResult({}).choices } });
  expect(site.text("index.html")).toContain(
    "lsm ahead of lmdb high confidence: 2.00 x lmdb (1.90 to 2.10)",
  );
  const answer = { text: "The defaults are as good.", about: [], others: [], proved: [] };
  await site.add({
    day: 2,
    cpuModel: "Other",
    over: { choices: createChoiceResult({}).choices, answer },
  });
  expect(site.text("index.html")).toMatch(/Slow CPU.* high confidence: .*Other.* not ranked/);
});

test.each([
  ["db_bench", "fillsync"],
  ["ycsb", "workloadf"],
])("real rows of %s %s pass the check", async (suite, benchmark) => {
  const dir = newDir();
  const args = ["--suite", suite, "--benchmarks", benchmark, "--records", "2000"];
  await cli("engines", "--engines", "hashlog", ...args, "--out", dir);
  expect(await cli("publish", "--check", dir)).toMatchObject({ exit: 0 });
});

test.each<[string, unknown]>([
  ["lsm, workloada, run 2: opsPerSec is 250000, but", withRow(() => ({ opsPerSec: 250_000 }))],
  ["settled.opsPerSec is", withRow(({ opsPerSec }) => ({ settled: { ms: 500, opsPerSec } }))],
  ["succeeded, but", withRow(() => ({ errors: 1 }))],
  ["ns in its histogram", withRow(({ latencyNs }) => ({ latencyNs: { ...latencyNs!, p50: 9 } }))],
  ["unequal settings: lsm, workloada, run 2 has cache 1", withRow(() => ({ cacheBytes: 2 ** 30 }))],
  ["durability memory, but os was requested", withRow(() => ({ durability: "memory" }))],
  ['but its rows give "fails"', { ...VALID_RESULT, claims: [CLAIM] }],
  ["but its rows give 0.5", { ...VALID_RESULT, claims: [{ ...CLAIM, measured: 2 }] }],
  [
    "the recommendation for workloada: lmdb is listed with 300000",
    {
      ...VALID_RESULT,
      choices: { workloada: { ...CHOICE, rows: [{ engine: "lmdb", opsPerSec: 3e5 }] } },
    },
  ],
  [
    "it recommends lmdb, but its rows support lsm",
    createChoiceResult({ answer: { engines: ["lmdb"], text: "" } }),
  ],
  [
    "is narrower than its rows allow",
    createChoiceResult({ pairs: [{ ...PAIR, ciPercent: [101, 102] }] }),
  ],
  [
    "that lmdb is faster",
    createChoiceResult({ pairs: [{ ...PAIR, faster: "lmdb", slower: "lsm" }] }),
  ],
  ["are equally fast", createChoiceResult({ pairs: [], equal: [["lsm", "lmdb"]] })],
  ["it compares 0 pairs of stores, expected 1", createChoiceResult({ pairs: [] })],
  ["mean is 9 ns", withRow(({ latencyNs }) => ({ latencyNs: { ...latencyNs!, mean: 9 } }))],
  ["but the byte counts give", withRow(() => ({ stats: { ...WRITTEN, writeAmplification: 2 } }))],
  ["is missing the number of successful operations", withRow(() => ({ succeeded: undefined }))],
  ["appears twice", { ...VALID_RESULT, rows: [...VALID_RESULT.rows, VALID_RESULT.rows[0]] }],
  [
    '"undecided", but its rows give',
    { ...VALID_RESULT, claims: [{ ...CLAIM, verdict: "undecided" }] },
  ],
  ["not a measurement of a store", { ...VALID_RESULT, kind: "sim" }],
  ["it has schemaVersion 7", { ...VALID_RESULT, schemaVersion: 7 }],
  ["rows[1].run", withRow(() => ({ run: 0 }))],
  ["it has no rows", { ...VALID_RESULT, rows: [] }],
])("rejects an inconsistent result with the cause: %s", async (cause, document) => {
  const site = new TestSite(newDir());
  const file = site.save(document);
  const { exit, out } = await cli("publish", "--check", file);
  expect({ exit, out }).toEqual({ exit: 1, out: expect.stringContaining(cause) });
  const published = await site.run(file);
  expect([published.exit > 0, published.err]).toEqual([true, expect.stringContaining(file)]);
  expect(fs.existsSync(site.dir)).toBe(false);
});

test("detects a change to any number in a published result file", async () => {
  const site = new TestSite(newDir());
  const name = `data/${await site.add({ day: 1 }, "--by", "Ada")}.json`;
  const file = path.join(site.dir, name);
  const text = site.read(name);
  expect(await site.run("--check")).toMatchObject({
    exit: 0,
    out: `${file}: sound; CI may rerun the benchmark\n`,
  });
  // Line endings and indentation do not count as a change.
  fs.writeFileSync(file, JSON.stringify(JSON.parse(text), null, 2).replaceAll("\n", "\r\n"));
  expect(checkContribution(file, undefined).isSound).toBe(true);
  const numbers = [...text.matchAll(/\d+/g)];
  expect(numbers.length).toBeGreaterThan(100);
  const unnoticed = numbers.filter(({ 0: digits, index }) => {
    const changed = String(Number(digits) + 1);
    fs.writeFileSync(file, text.slice(0, index) + changed + text.slice(index + digits.length));
    return checkContribution(file, undefined).isSound;
  });
  expect(unnoticed).toEqual([]);
  expect(await site.run()).toMatchObject({ exit: 1, err: expect.stringContaining(file) });
});

test("lists what a valid result is missing; its code is never rerun", async () => {
  const site = new TestSite(newDir());
  const modules = [{ path: "./mine.ts", sha256: computeSha256("the code"), code: "the code" }];
  const address = await site.add({
    day: 1,
    over: { modules, rows: VALID_RESULT.rows.slice(0, 2) },
  });
  expect(site.read(`data/${address}.json`)).not.toMatch(/Histogram|intervals/);
  const { exit, out } = await site.run("--check", "--json");
  expect([exit, JSON.parse(out).results]).toMatchObject([
    0,
    [
      {
        isSound: true,
        isRepeatable: false,
        whyNotRepeatable: "the experiment runs custom modules: ./mine.ts",
        missing: ["--by", "3 runs", "a second store"].map((text) => expect.stringContaining(text)),
      },
    ],
  ]);
});

test("a real result is valid, and rerunning its published file counts as a repeat", async () => {
  const dir = newDir();
  const site = new TestSite(dir);
  const first = path.join(dir, "first");
  const second = path.join(dir, "second");
  repeatFirstTrials();
  const args = ["--reads", "100%", "--data", "100kB", "--seconds", "1", "--engines", "lmdb"];
  await cli("choose", ...args, "--dir", path.join(dir, "data"), "--out", first);
  const [{ address }] = JSON.parse((await site.run(first, "--json")).out).results;
  await cli("run", path.join(site.dir, "data", `${address}.json`), "--out", second);
  const [again] = JSON.parse((await site.run(second, "--json")).out).results;
  const { result } = parsePublished(site.read(`data/${again.address}.json`), "again");
  // `repeats` is the id of the result that this one reproduces.
  expect(result.repeats).toBe(address);
  expect(site.text(`r/${address}.html`)).toContain(`The repeat ${again.address} by anonymous`);
  expect(site.text("index.html")).toContain("100 % reads");
});
