// A node or server that dies although no fault was planned fails the run. Every run here would last
// an hour, so a test that ends at all shows that the command did not measure on.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { parseResult } from "../../../reports/stored/read.ts";
import { hasProgram } from "../../skips/skips.ts";
import { findDescendants } from "../../support/process-tree.ts";
import { newDir } from "../cli/new-dir.ts";
import { runCliWithListener } from "../cli/run-cli.ts";

/**
 * Runs a command, and kills one of its processes as soon as the command has printed the cue.
 * @param victim a part of the command line of that process
 */
async function runAndKill(cue: RegExp, victim: string, argv: readonly string[]) {
  const others = findDescendants(process.pid, victim);
  const listOwn = () => findDescendants(process.pid, victim).filter((pid) => !others.includes(pid));
  let isKilled = false;
  const outcome = await runCliWithListener(({ err }) => {
    if (isKilled || !cue.test(err)) return;
    isKilled = true;
    process.kill(listOwn()[0]!, "SIGKILL");
  }, argv);
  expect(listOwn()).toEqual([]);
  return outcome;
}

function writeExperiment(text: string) {
  const dir = newDir();
  fs.mkdirSync(dir, { recursive: true });
  fs.writeFileSync(path.join(dir, "mine.yaml"), text);
  const out = path.join(dir, "out");
  const readRows = () => parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8")).rows;
  return { argv: ["run", path.join(dir, "mine.yaml"), "--out", out], readRows };
}

const WORKLOAD = "workload: {name: workloadb, records: 20, time: 60min}";
const MEASURING = /workloadb \.\.\./;

test("an experiment fails, even if it plans a later fault for the same node", async () => {
  const { argv, readRows } = writeExperiment(`target: processes
engine: memory
cluster: {nodes: 2}
keyspace: {n: 2}
${WORKLOAD}
faults: [{kind: kill, of: n2, at: 50min}]`);
  const { exit, err } = await runAndKill(MEASURING, "/n2/node.yaml", argv);
  const failure = expect.stringContaining("STORE_EXITED: node n2 was killed by SIGKILL");
  expect([exit, err]).toEqual([70, failure]);
  expect(readRows()).toMatchObject([{ failure, operations: 0 }]);
  expect(findDescendants(process.pid, "/run/n1/node.yaml")).toEqual([]);
});

test("quorum stops all its clusters when a node dies during a load", async () => {
  const flags = "--target processes --engine memory,hashlog --n 1 --nodes 1 --time 60min";
  const { exit, err } = await runAndKill(/loading/, "/n1/node.yaml", [
    "quorum",
    ...flags.split(" "),
  ]);
  expect([exit, err]).toEqual([70, expect.stringContaining("node n1 was killed by SIGKILL")]);
  expect(err).not.toContain("conform");
});

const redisTest = test.skipIf(!hasProgram(process.env, ["redis-server"]));
const REDIS_KILLED = expect.stringMatching(/server redis-\d was killed by SIGKILL/);

redisTest("an experiment fails when its server dies (needs redis-server)", async () => {
  const { argv, readRows } = writeExperiment(`store: {start: redis, replicas: 1}\n${WORKLOAD}`);
  const { exit, err } = await runAndKill(MEASURING, "redis-server 127.0.0.1:", argv);
  expect([exit, err]).toEqual([70, REDIS_KILLED]);
  expect(readRows()).toMatchObject([{ failure: REDIS_KILLED, operations: 0 }]);
});

redisTest("ycsb fails when the server that it started dies (needs redis-server)", async () => {
  const flags = "--store redis --preset workloadb -p operationcount=0 -p maxexecutiontime=3600";
  const argv = ["ycsb", "run", ...flags.split(" ")];
  const { exit, err } = await runAndKill(
    /starting redis workloadb/,
    "redis-server 127.0.0.1:",
    argv,
  );
  expect([exit, err]).toEqual([70, REDIS_KILLED]);
});
