// Goal: each trial has the machine to itself, from its start to its end, in rotating order.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { resultSchema } from "../../../../reports/model/result.ts";
import { cli } from "../../cli/run-cli.ts";

const OPERATIONS = 4000;
/** The minimum duration of a read, so that a run is long enough to be interrupted. */
const READ_MS = 0.1;

let dir: string;
let log: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-trials-"));
  log = path.join(dir, "reads");
  for (const name of ["first", "second"]) {
    fs.writeFileSync(
      path.join(dir, `${name}.mjs`),
      `import fs from "node:fs";
       import { memoryModule } from ${JSON.stringify(path.resolve("engines/memory/memory.ts"))};
       export const engine = { ...memoryModule, name: "${name}", version: () => "1",
         open: async (options) => {
           const engine = await memoryModule.open(options);
           const get = engine.get.bind(engine);
           const close = engine.close.bind(engine);
           const lines = [];
           engine.get = (...args) => {
             // All processes share hrtime, whereas timeOrigin follows the adjustable wall clock.
             const now = () => Number(process.hrtime.bigint()) / 1e6;
             const begin = now();
             lines.push("${name} " + begin);
             while (now() < begin + ${READ_MS});
             return get(...args);
           };
           engine.close = () => {
             // Write the log only on close, because writing would slow the reads.
             const text = lines.map((line) => line + "\\n").join("");
             if (text !== "") fs.appendFileSync(${JSON.stringify(log)}, text);
             return close();
           };
           return engine;
         } };`,
    );
  }
});

afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

/** Returns the engine of each trial whose reads no other engine has interrupted. */
function listWholeTrials(): string[] {
  const lines = fs.readFileSync(log, "utf8").trim().split("\n");
  fs.rmSync(log);
  const reads = lines
    .map((line) => line.split(" "))
    .map(([name, at]) => ({ name, at: Number(at) }));
  reads.sort((a, b) => a.at - b.at);
  expect(reads.length).toBeGreaterThanOrEqual(2 * OPERATIONS);
  let count = 0;
  return reads.flatMap(({ name }, i) => {
    count = name === reads[i - 1]?.name ? count + 1 : 1;
    return count % OPERATIONS === 0 ? name! : [];
  });
}

const listEngineModules = () => ["first", "second"].map((name) => path.join(dir, `${name}.mjs`));

test("`engines` runs each trial without an interruption", async () => {
  const args = ["--engines", listEngineModules().join(), "--benchmarks", "readrandom", "--json"];
  const sizes = ["--records", "100", "--operations", String(OPERATIONS), "--dir", dir];
  const { out, exit } = await cli("engines", ...args, ...sizes);
  expect(exit).toBe(0);
  const { rows } = resultSchema.parse(JSON.parse(out));
  expect(rows.map(({ operations, slices }) => slices ?? operations)).toEqual([
    OPERATIONS,
    OPERATIONS,
  ]);
  expect(listWholeTrials().toSorted()).toEqual(["first", "second"]);
});

test("`run` runs each trial without an interruption, and rotates their order", async () => {
  const file = path.join(dir, "file.yaml");
  const workload = `{name: workloadc, records: 100, operations: ${OPERATIONS}}`;
  const engines = JSON.stringify(listEngineModules());
  // At this level, the engines need no check of their durability.
  fs.writeFileSync(
    file,
    `engine: ${engines}\ndurability: memory\nworkload: ${workload}\nrepeat: 2\n`,
  );
  const { exit } = await cli("run", file, "--out", path.join(dir, "out"), "--json");
  expect(exit).toBe(0);
  expect(listWholeTrials().slice(-4)).toEqual(["second", "first", "first", "second"]);
});

test("an engine whose process dies is reported, and the other engines continue", async () => {
  const dies = path.join(dir, "dies.mjs");
  fs.writeFileSync(
    dies,
    `import { memoryModule } from ${JSON.stringify(path.resolve("engines/memory/memory.ts"))};
     export const engine = { ...memoryModule, name: "dies", version: () => "1",
       open: async (options) => {
         const engine = await memoryModule.open(options);
         engine.get = () => process.kill(process.pid, "SIGKILL");
         return engine;
       } };`,
  );
  const args = ["--engines", `memory,${dies},hashlog`, "--benchmarks", "readrandom,readseq"];
  const { out, err, exit } = await cli(
    "engines",
    ...args,
    "--records",
    "100",
    "--durability",
    "memory",
    "--json",
    "--dir",
    dir,
  );
  expect({ exit, err }).toEqual({
    exit: 70,
    err: expect.stringContaining(
      "skipping the remaining trials of dies: the worker process exited",
    ),
  });
  const { rows, skipped } = resultSchema.parse(JSON.parse(out));
  expect(rows.map(({ engine, benchmark }) => `${engine} ${benchmark}`)).toEqual([
    ...["memory readrandom", "memory readseq", "hashlog readrandom", "hashlog readseq"],
  ]);
  expect(skipped).toEqual([
    { engine: "dies", reason: expect.stringContaining("SIGKILL"), isOnlyLoss: true },
  ]);
});
