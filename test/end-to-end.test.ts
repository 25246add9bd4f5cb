// Runs each benchmarking command once as a real process, at a tiny size. Most detailed tests of
// these commands are in the slow tier, so in `npm test` they are covered by this file.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { choiceSchema } from "../reports/model/choice.ts";
import { parseResult } from "../reports/stored/read.ts";
import { newDir } from "./bench/cli/new-dir.ts";
import { runProgram } from "./support/run-program.ts";

/** Runs a command that must succeed, and returns its standard output. */
function ringbench(dir: string, command: string): string {
  const { exit, out, err } = runProgram(dir, ...command.split(" "));
  expect(exit, `ringbench ${command}\n${err}`).toBe(0);
  return out;
}

/** Checks that the folder `out` has a report and a complete result, and returns the rows. */
function readRows(dir: string) {
  const read = (file: string) => fs.readFileSync(path.join(dir, "out", file), "utf8");
  expect(read("report.html")).toContain("</html>");
  const { partial, rows } = parseResult(read("result.json"));
  expect(partial).toBe(false);
  for (const row of rows) expect(row.opsPerSec).toBeGreaterThan(0);
  return rows;
}

test("start measures YCSB A, C and E, the levels on nodes, and every R and W", () => {
  const dir = newDir();
  const out = ringbench(dir, "start --engines memory --seconds 1 --quorum-operations 50 --out out");
  expect(out).toMatch(/^report: .*report\.html$/m);
  const rows = readRows(dir);
  const local = rows.filter(({ cluster }) => cluster === undefined);
  expect([...new Set(local.map(({ engine, benchmark }) => `${engine} ${benchmark}`))]).toEqual(
    [..."ace"].map((letter) => `memory workload${letter}`),
  );
  const simulated = rows.filter(({ target }) => target === "sim");
  const quorums = simulated.map(({ cluster }) => `${cluster!.r}${cluster!.w}`);
  expect(quorums.join(" ")).toBe("11 12 13 21 22 23 31 32 33");
  const grid = rows.filter(({ target }) => target === "processes");
  expect(grid.map(({ store, cluster }) => `${store!.engine} ${cluster!.level}`)).toEqual(
    ["hashlog", "lsm", "memory"].flatMap((engine) => {
      return ["ONE", "QUORUM", "ALL"].map((level) => `${engine} ${level}`);
    }),
  );
  for (const { cluster, staleness } of grid) {
    expect(staleness!.reads).toBeGreaterThan(0);
    if (cluster!.level !== "ONE") expect(staleness!.staleReads).toBe(0);
  }
  expect(out).toMatch(/^Engines alone.*^YCSB A on 3 nodes .*^QUORUM takes /ms);
  expect(out).toMatch(/ QUORUM .* 0 of [\d,]+ guaranteed$/m);
  expect(out).toMatch(/The engine took \d+ (to \d+ )?% of the processor time/);
});

test("run measures each engine and repetition of an experiment file", () => {
  const dir = newDir();
  const experiment = [
    "engine: [lsm, hashlog]",
    "workload: { name: workloada, records: 40, operations: 100 }",
    "repeat: 2",
  ];
  fs.writeFileSync(path.join(dir, "experiment.yaml"), experiment.join("\n"));
  ringbench(dir, "run experiment.yaml --out out");
  const rows = readRows(dir).map(({ engine, run, operations }) => [engine, run, operations]);
  expect(rows.toSorted()).toEqual([
    ["hashlog", 1, 100],
    ["hashlog", 2, 100],
    ["lsm", 1, 100],
    ["lsm", 2, 100],
  ]);
});

test("engines measures each benchmark on each engine", () => {
  const dir = newDir();
  const sizes = "--records 100 --operations 100 --out out";
  const out = ringbench(dir, `engines --engines lsm,memory --benchmarks fillseq,readseq ${sizes}`);
  expect(out).toMatch(/^readseq/m);
  const rows = readRows(dir).map((row) => [row.engine, row.benchmark, row.operations]);
  expect(rows.toSorted()).toEqual([
    ["lsm", "fillseq", 100],
    ["lsm", "readseq", 100],
    ["memory", "fillseq", 100],
    ["memory", "readseq", 100],
  ]);
});

test("choose recommends the engine that meets the requirement", () => {
  const dir = newDir();
  // With writes, the shortest trial takes three times as long.
  const traffic = "--reads 100% --data 100kB --seconds 1";
  const out = ringbench(
    dir,
    `choose --engines hashlog ${traffic} --need memory<4GB --out out --json`,
  );
  // The JSON output has the recommended engines (`answer`), and the trials per engine (`starts`).
  const choice = choiceSchema.parse(JSON.parse(out));
  expect(choice.answer.engines).toEqual(["hashlog"]);
  expect(readRows(dir).filter(({ engine }) => engine === "hashlog")).toHaveLength(choice.starts);
});

test("quorum finds stale reads only where R + W <= N, and recommends a safe R and W", () => {
  const dir = newDir();
  // lnkd-disk is a message latency model (docs/concepts/pbs.md).
  const cluster = "--n 2 --records 100 --operations 300 --latency lnkd-disk";
  const out = ringbench(dir, `quorum ${cluster} --staleness 0 --survive nodes=0 --out out --json`);
  expect(JSON.parse(out).advice).toEqual({ r: 2, w: 1 });
  const stale = readRows(dir).map((row) => [
    row.cluster?.r,
    row.cluster?.w,
    row.staleness!.staleReads > 0,
  ]);
  expect(stale).toEqual([
    [1, 1, true],
    [1, 2, false],
    [2, 1, false],
    [2, 2, false],
  ]);
});

test("ycsb run reads and verifies the records that ycsb load wrote", () => {
  const dir = newDir();
  const store = "--engine lsm --dir store --preset workloadc";
  const properties = "-p recordcount=40 -p operationcount=100 -p dataintegrity=true";
  const load = ringbench(dir, `ycsb load ${store} ${properties}`);
  expect(load).toContain("[INSERT], Return=OK, 40\n");
  const run = ringbench(dir, `ycsb run ${store} ${properties}`);
  expect(run).toContain("[READ], Return=OK, 100\n");
  expect(run).toContain("[VERIFY], Return=OK, 100\n");
});
