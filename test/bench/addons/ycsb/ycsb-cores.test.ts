// Tests that `ycsb run --cores` sends the same load from several load generators (threads or
// processes), to an engine or a running cluster, and names any option that cannot be used with
// several generators.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { makeWorkload, toNamedWorkload } from "../../../../bench/measure/shared-workload.ts";
import { resultSchema } from "../../../../reports/model/result.ts";
import { parseResult } from "../../../../reports/stored/read.ts";
import { resolveProperties } from "../../../../workloads/ycsb/core-settings.ts";
import type { CoreWorkload } from "../../../../workloads/ycsb/core-workload.ts";
import { hasProgram } from "../../../skips/skips.ts";
import { writeEngineVariant, writeSingleThreadedEngine } from "../../../support/changed-engine.ts";
import { clusterUp, stopAllClusters } from "../../../support/cluster.ts";
import { reservePort } from "../../../support/free-port.ts";
import { startServer, stopServers } from "../../../support/server-process.ts";
import { cli } from "../../cli/run-cli.ts";

let dir: string;
beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-ycsb-cores-"));
});
afterAll(async () => {
  await stopAllClusters();
  fs.rmSync(dir, { recursive: true, force: true });
});

const SIZES = ["-p", "recordcount=300", "-p", "operationcount=2000", "-p", "fieldlength=10"];
/** At any other durability, each command puts a user's engine through the cases of `conform`. */
const UNCHECKED = ["--durability", "memory"];

test("several processes generate the load on a running cluster", async () => {
  const { address } = await clusterUp(path.join(dir, "cluster"), "--nodes", "1");
  const args = ["--cluster", address, "--preset", "workloadd", ...SIZES, "--json"];
  expect(await cli("ycsb", "load", ...args)).toMatchObject({ exit: 0 });
  const outcome = await cli("ycsb", "run", ...args, "-threads", "3", "--cores", "2");
  expect(outcome, outcome.err).toMatchObject({ exit: 0 });
  const [row] = resultSchema.parse(JSON.parse(outcome.out)).rows;
  expect(row).toMatchObject({ operations: 2000, errors: 0, cores: 2, concurrency: 3 });
  expect(row!.generators!.map(({ agent }) => agent)).toEqual([
    expect.stringContaining("127.0.0.1:"),
    expect.stringContaining("127.0.0.1:"),
  ]);
});

test("each value of --cores gets its own YCSB summary and result row", async () => {
  const out = path.join(dir, "out");
  const args = ["--engine", "lsm", "--dir", path.join(dir, "lsm"), "--preset", "workloada"];
  expect(await cli("ycsb", "load", ...args, ...SIZES)).toMatchObject({ exit: 0 });
  const coreArgs = [...args, ...SIZES, "-threads", "3", "--cores", "2,1"];
  const outcome = await cli("ycsb", "run", ...coreArgs, "--out", out);
  expect(outcome, outcome.err).toMatchObject({ exit: 0 });
  const texts = outcome.out.split(/^(?=\[OVERALL\], Cores, )/m);
  expect(texts).toEqual([1, 2].map((cores) => expect.stringContaining(`Cores, ${cores}\n`)));
  for (const text of texts) expect(text.match(/^\[OVERALL\], Throughput/gm)).toHaveLength(1);
  const kept = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  expect(kept.rows.map(({ cores, operations }) => [cores, operations])).toEqual([
    [1, 2000],
    [2, 2000],
  ]);
});

test("a failure with more cores keeps the results for fewer cores", async () => {
  const engineFile = writeEngineVariant(
    dir,
    "lonely",
    '{ attach: () => Promise.reject(new Error("no thread")) }',
  );
  const store = ["--engine", engineFile, "--dir", path.join(dir, "lonely"), ...UNCHECKED];
  const args = [...store, "--preset", "workloada"];
  expect(await cli("ycsb", "load", ...args, ...SIZES)).toMatchObject({ exit: 0 });
  const coreArgs = ["-threads", "2", "--cores", "1,2"];
  const outcome = await cli("ycsb", "run", ...args, ...SIZES, ...coreArgs);
  expect(outcome).toMatchObject({ exit: 70, err: expect.stringContaining("no thread") });
  expect(outcome.out.match(/^\[OVERALL\], Cores, \d/gm)).toEqual(["[OVERALL], Cores, 1"]);
});

test("a permanent engine failure keeps the results measured up to that point", async () => {
  const failing = `{ open: async (options) => {
    const opened = await memoryModule.open(options);
    const put = opened.put.bind(opened);
    let puts = 0;
    opened.put = (key, value) => {
      if (++puts > 500) throw new TypeError("a bug of the engine");
      return put(key, value);
    };
    return opened;
  } }`;
  const engineFile = writeEngineVariant(dir, "failing", failing);
  const store = ["--engine", engineFile, "--dir", path.join(dir, "failing"), ...UNCHECKED];
  const args = [...store, "--preset", "workloada"];
  expect(await cli("ycsb", "load", ...args, ...SIZES)).toMatchObject({ exit: 0 });
  const outcome = await cli("ycsb", "run", ...args, ...SIZES, "-threads", "2", "--cores", "2");
  expect(outcome).toMatchObject({ exit: 70, err: expect.stringContaining("a bug of the engine") });
  expect(outcome.out).toContain("[UPDATE], Return=OK");
});

test.each([
  ["with custom properties", ["insertorder=ordered", "insertstart=100", "readproportion=0.2"]],
  ["with uniform requests", ["requestdistribution=uniform", "ringbench.seed=7", "threadcount=3"]],
])("a worker process rebuilds the same workload, %s", (_, overrides) => {
  const resolved = resolveProperties([], ["recordcount=500", ...overrides]);
  const workload = makeWorkload(toNamedWorkload(resolved)) as CoreWorkload;
  expect(workload.settings).toEqual(resolved.core);
});

test.each([
  ["--engine lsm --dir DIR -threads 2 --cores 3", "add -threads 3"],
  ["--engine lsm --dir DIR -threads 2 --cores 2 -s", "remove either -s or --cores"],
  ["--engine lsm --dir DIR --nodes 3 -threads 2 --cores 2", "use --cluster"],
  ["--engine lsm --dir DIR -threads 2 --cores 1,3", "add -threads 3"],
  [
    "--engine lsm --dir DIR -threads 2 --cores 1,2 -p hdrhistogram.fileoutput=true",
    "a single value of --cores",
  ],
  ["--cluster ADDRESS -threads 2 --cores 3", "add -threads 3"],
  ["--cluster ADDRESS -threads 2 --cores 2 --watch", "--watch shows one process"],
  [
    "--cluster ADDRESS -threads 2 --cores 2 -p fieldlengthdistribution=histogram",
    "requires a file",
  ],
])("ycsb run %s is rejected before a store is opened", async (args, reason) => {
  fs.writeFileSync(path.join(dir, "hist.txt"), "BlockSize\t10\n0\t1\n");
  const histogram = ["-p", `fieldlengthhistogram=${path.join(dir, "hist.txt")}`];
  const address = `127.0.0.1:${await reservePort()}`;
  const flags = args
    .replace("ADDRESS", address)
    .replace("DIR", path.join(dir, "absent"))
    .split(" ");
  const outcome = await cli("ycsb", "run", "--preset", "workloada", ...histogram, ...flags);
  expect(outcome).toMatchObject({ exit: 64, err: expect.stringContaining(reason) });
});

test("ycsb run --cores rejects a single-threaded engine by name", async () => {
  const engineFile = writeSingleThreadedEngine(dir);
  const args = ["--engine", engineFile, "--dir", path.join(dir, "mine"), "--preset", "workloada"];
  const outcome = await cli("ycsb", "run", ...args, "-threads", "2", "--cores", "2");
  expect(outcome).toMatchObject({
    exit: 64,
    err: expect.stringContaining("mine.mjs: only one thread"),
  });
});

test("ycsb run --cores rejects a custom store module", async () => {
  const customStoreArgs = [
    "ycsb",
    "run",
    "--store",
    "./mine.ts#mine://here",
    "--preset",
    "workloada",
  ];
  const outcome = await cli(...customStoreArgs, "-threads", "2", "--cores", "2");
  expect(outcome).toMatchObject({
    exit: 64,
    err: expect.stringContaining("cannot load a custom store module"),
  });
});

describe.skipIf(!hasProgram(process.env, ["redis-server"]))(
  "with a real Redis server (needs redis-server)",
  () => {
    afterAll(stopServers);

    test("several processes generate the load on a database", async () => {
      const port = await reservePort();
      const serverArgs = ["--bind", "127.0.0.1", "--save", "", "--dir", dir];
      await startServer("redis-server", ["--port", `${port}`, ...serverArgs], port);
      const args = ["--store", `redis://127.0.0.1:${port}`, "--preset", "workloadb", ...SIZES];
      expect(await cli("ycsb", "load", ...args)).toMatchObject({ exit: 0 });
      const outcome = await cli("ycsb", "run", ...args, "-threads", "3", "--cores", "2", "--json");
      expect(outcome, outcome.err).toMatchObject({ exit: 0 });
      const [row] = parseResult(outcome.out).rows;
      expect(row).toMatchObject({ engine: "redis", operations: 2000, errors: 0, cores: 2 });
      expect(row!.generators).toHaveLength(2);
    });
  },
);

test.skipIf(!hasProgram(process.env, ["redis-server"]))(
  "the results of a database that ycsb starts are checked (needs redis-server)",
  async () => {
    const args = ["--store", "redis", "--preset", "workloada", ...SIZES, "-threads", "2"];
    const { out } = await cli("ycsb", "run", ...args, "--cores", "2", "--json");
    const [row] = resultSchema.parse(JSON.parse(out)).rows;
    expect(row!.checks).toEqual({ results: { verdict: "passed" } });
  },
);
