// Tests the settings that give every engine or level the same time: a warm-up that is limited by
// time, and `quorum --time`.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { Result } from "../../../../reports/model/result.ts";
import { newDir } from "../new-dir.ts";
import { cli, fakeCli } from "../run-cli.ts";

async function measure(...args: string[]): Promise<Result["rows"]> {
  const out = path.join(newDir(), "out");
  const { exit, err } = await cli(...args, "--out", out);
  expect(exit, err).toBe(0);
  return JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8")).rows;
}

const ENGINES = ["engines", "--engines", "memory", "--records", "500", "--repeat", "1"];

test("a timed warm-up replaces the counted one, and a fill still has none", async () => {
  const runFor = (time: string, benchmarks: string) => {
    const times = ["--time", time, "--warmup-time", "300ms"];
    return measure(...ENGINES, "--dir", newDir(), "--benchmarks", benchmarks, ...times);
  };
  // A fill ends with its last record, so it gets more time than the slowest machine needs.
  const [fill] = await runFor("10m", "fillseq");
  const [, reads] = await runFor("200ms", "fillseq,readrandom");
  expect(fill).toMatchObject({ operations: 500 });
  expect(fill!.timedWarmup).toBeUndefined();
  expect(reads!.timedWarmup!.ms).toBeGreaterThanOrEqual(300);
  expect(reads).toMatchObject({ errors: 0, warmup: { operations: 0 } });
});

test("the measured phase continues the inserts and deletes of a timed warm-up", async () => {
  const times = ["--time", "200ms", "--warmup-time", "200ms"];
  const rows = await measure(
    ...ENGINES,
    "--dir",
    newDir(),
    "--workload",
    "queue,workloadd",
    ...times,
  );
  for (const { errors, checks } of rows)
    expect([errors, checks?.results?.verdict]).toEqual([0, "passed"]);
  expect(rows).toHaveLength(2);
});

test("`quorum --time` ends the run of each level by time", async () => {
  const levels = ["--level", "ONE,ALL", "--workload", "workloada", "--records", "100"];
  const rows = await measure("quorum", "--target", "process", ...levels, "--time", "300ms");
  expect(rows.map(({ endedByTime }) => endedByTime)).toEqual([true, true]);
});

test("with `quorum --time`, a slow level does not get the operations of a fast one", async () => {
  const cluster = ["--target", "processes", "--dc", "eu:1,us:1", "--n", "1", "--wan", "25ms"];
  const levels = ["--level", "ONE,ALL", "--workload", "workloadc", "--records", "10"];
  const rows = await measure("quorum", ...cluster, ...levels, "--clients", "1", "--time", "100ms");
  // A round trip fills a slice, so each of the two rounds has one operation.
  expect(rows.find(({ engine }) => engine.includes("ALL"))!.operations).toBe(2);
});

test.each([
  [[...ENGINES, "--warmup-time", "1s"], /requires a time for the measured phase/],
  [[...ENGINES, "--time", "1s", "--warmup-time", "1s", "--warmup", "5"], /remove one of them/],
  [[...ENGINES, "--time", "1s", "--warmup-time", "1s", "--cold"], /without warm-up/],
  [["quorum", "--time", "1s"], /--time requires --target process/],
  [["quorum", "--target", "process", "--time", "1s", "--rate", "10"], /combined with --rate/],
])("%j is refused", async (args, message) => {
  const { exit, err } = await fakeCli(...args);
  expect([exit, err]).toEqual([64, expect.stringMatching(message)]);
});
