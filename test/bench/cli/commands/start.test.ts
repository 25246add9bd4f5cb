import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { resultSchema } from "../../../../reports/model/result.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { newDir } from "../new-dir.ts";
import { withOneDataSet } from "../one-data-set.ts";
import { cli, cliWith } from "../run-cli.ts";

afterEach(() => void vi.restoreAllMocks());

test("start runs one comparison per listed value, and labels its rows and answers", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-start-lists-"));
  try {
    const args = ["--engines", "memory", "--seconds", "1", "--quorum-operations", "0"];
    const outcome = await cliWith(
      withOneDataSet(createFakeExecutor()),
      "start",
      ...args,
      "--clients",
      "1,3",
      "--out",
      path.join(dir, "out"),
    );
    expect(outcome, outcome.err).toMatchObject({ exit: 0 });
    expect(outcome.out.match(/^clients \d:$/gm)).toEqual(["clients 1:", "clients 3:"]);
    const text = fs.readFileSync(path.join(dir, "out", "result.json"), "utf8");
    const { rows, choices, config, experiment } = resultSchema.parse(JSON.parse(text));
    const expectedNames = ["1", "3"].flatMap((clients) => {
      return ["a", "c", "e"].map((letter) => `workload${letter}, clients ${clients}`);
    });
    expect(Object.keys(choices!)).toEqual(expectedNames);
    expect([...new Set(rows.map(({ benchmark }) => benchmark))]).toEqual(expectedNames);
    for (const { benchmark, concurrency } of rows) {
      expect(benchmark).toContain(`clients ${concurrency}`);
    }
    expect(config.clients).toEqual([1, 3]);
    expect(experiment).toMatchObject({ start: { clients: ["1", "3"] } });
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
});

test("start rejects --keep, and suggests the command that supports it", async () => {
  const outcome = await cli("start", "--keep", "stores");
  expect(outcome).toMatchObject({
    exit: 64,
    err: expect.stringMatching(/inserts.*engines --suite/),
  });
});

test("start fits a screen, begins with the engines, and simulates nothing", async () => {
  const out = path.join(newDir(), "out");
  const outcome = await cliWith(withOneDataSet(createFakeExecutor()), "start", "--out", out);
  expect(outcome, outcome.err).toMatchObject({ exit: 0 });
  // The notes on the test's machine and its fake rows follow the tables.
  const lines = outcome.out
    .replaceAll(out, "out")
    .replace(/^!.*(?=^report: )/ms, "")
    .split("\n");
  expect(lines.length).toBeLessThanOrEqual(45);
  expect(lines.filter((line) => line.length > 100)).toEqual([]);
  expect(outcome.out).toMatch(
    /^Engines alone.*^YCSB A on 3 nodes.*^next.* choose .*^next.* quorum /ms,
  );
  expect(outcome.out).not.toMatch(/^!.*page cache|--verbose/m);
  const { rows } = resultSchema.parse(JSON.parse(fs.readFileSync(`${out}/result.json`, "utf8")));
  const alone = rows.filter(({ cluster }) => cluster === undefined);
  expect(new Set(alone.map(({ engine }) => engine))).toEqual(new Set(["hashlog", "lsm", "memory"]));
  for (const { records, valueBytes, cacheBytes } of alone)
    expect((records * valueBytes) / cacheBytes).toBeCloseTo(3, 1);
  expect(rows.filter(({ target }) => target === "sim")).toEqual([]);
});

test.each([
  ["", false, true],
  ["--costs none", true, true],
  ["--quorum-operations 100", true, true],
  ["--costs none --quorum-operations 0", false, false],
])("start %s plans a sweep: %s, and a grid: %s", async (flags, hasSweep, hasGrid) => {
  const { out } = await cli(...`start --dry-run ${flags}`.trim().split(" "));
  expect([/^quorums: 9 /m.test(out), /^levels: 9 /m.test(out)]).toEqual([hasSweep, hasGrid]);
});

test("a saved start simulates nothing either", async () => {
  const file = path.join(newDir(), "start.yaml");
  await cli("start", "--dry-run", "--save", file);
  const { out } = await cli("run", file, "--dry-run");
  expect(out).toMatch(/^levels: /m);
  expect(out).not.toMatch(/^quorums: /m);
});
