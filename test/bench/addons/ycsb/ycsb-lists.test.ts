// Tests that `ycsb run` runs once for each combination of listed values, and labels the results of
// each run. A flag that accepts only one value rejects a list, and is named in the error.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { resultSchema } from "../../../../reports/model/result.ts";
import { reservePort } from "../../../support/free-port.ts";
import { cli } from "../../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-ycsb-lists-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

const SIZES = ["-p", "recordcount=100", "-p", "operationcount=200", "-p", "fieldlength=10"];
const STORE_ARGS = [
  "--engine",
  "hashlog",
  "--dir",
  path.join(dir, "data"),
  "--preset",
  "workloadd",
];

test("each combination runs on the store as the previous run left it", async () => {
  expect(await cli("ycsb", "load", ...STORE_ARGS, ...SIZES)).toMatchObject({ exit: 0 });
  const lists = ["-threads", "1,4", "--durability", "os,group", "--cache", "8MiB"];
  const outcome = await cli("ycsb", "run", ...STORE_ARGS, ...SIZES, ...lists, "--json");
  expect(outcome, outcome.err).toMatchObject({ exit: 0 });
  const { rows, config } = resultSchema.parse(JSON.parse(outcome.out));
  const found = rows.map(({ factors, concurrency, durability }) => {
    return [factors, concurrency, durability];
  });
  expect(found).toEqual([
    [{ clients: 1, durability: "os" }, 1, "os"],
    [{ clients: 1, durability: "group" }, 1, "group"],
    [{ clients: 4, durability: "os" }, 4, "os"],
    [{ clients: 4, durability: "group" }, 4, "group"],
  ]);
  expect(config).toMatchObject({ durability: ["os", "group"], cacheBytes: 8 * 2 ** 20 });
  expect(config.properties).toMatchObject({ threadcount: ["1", "4"], recordcount: "100" });
  const mentionsEarlierRun = rows.map(({ notes }) =>
    notes.some((note) => note.includes("earlier run")),
  );
  expect(mentionsEarlierRun).toEqual([false, true, true, true]);
});

test("the first list on the command line varies most slowly", async () => {
  const lists = ["--cache", "8MiB,16MiB", "-threads", "1,4"];
  const outcome = await cli("ycsb", "run", ...STORE_ARGS, ...SIZES, ...lists, "--json");
  const { rows } = resultSchema.parse(JSON.parse(outcome.out));
  expect(rows.map(({ concurrency }) => concurrency)).toEqual([1, 4, 1, 4]);
});

test("YCSB's text output names the varied settings before the results of each run", async () => {
  const outcome = await cli("ycsb", "run", ...STORE_ARGS, ...SIZES, "--think-time", "0ms,1ms");
  expect(outcome, outcome.err).toMatchObject({ exit: 0 });
  const heads = outcome.out.match(/^\[OVERALL\], (ThinkMs, \d|Throughput)/gm);
  expect(heads).toEqual([0, 1].flatMap((ms) => [`[OVERALL], ThinkMs, ${ms}`, THROUGHPUT]));
});

const THROUGHPUT = "[OVERALL], Throughput";

test.each([
  ["load -threads 1,4", "ycsb load accepts only one value of -threads"],
  ["run -threads 1,0", 'threadcount: "0"'],
  ["run --memory 100MB,1GB", "accepts only one value here"],
  [
    "run --think-time 0ms,1ms -p exporter=site.ycsb.measurements.exporter.JSONMeasurementsExporter",
    "a single value of --think-time",
  ],
  ["run --warmup 0,10 -p hdrhistogram.fileoutput=true", "a single value of --warmup"],
])("ycsb %s is rejected before anything runs", async (args, reason) => {
  const [phase, ...flags] = args.split(" ");
  const outcome = await cli("ycsb", phase!, ...STORE_ARGS, ...SIZES, ...flags);
  expect(outcome).toMatchObject({ exit: 64, out: "", err: expect.stringContaining(reason) });
});

test("a list of durabilities is rejected for a database that is already running", async () => {
  const store = ["--store", `redis://127.0.0.1:${await reservePort()}`, "--preset", "workloadb"];
  const outcome = await cli("ycsb", "run", ...store, "--durability", "os,group");
  expect(outcome).toMatchObject({
    exit: 64,
    err: expect.stringContaining("--durability has no effect on a running server"),
  });
});
