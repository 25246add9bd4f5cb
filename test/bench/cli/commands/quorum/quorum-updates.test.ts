// Tests how `quorum` takes the user's traffic, and what it says about updates: their latency, and
// whether they are lost.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { CLUSTER_DEFAULTS } from "../../../../../cluster/node-defaults.ts";
import { computeRowLatencyNs } from "../../../../../reports/analysis/quorum/latency.ts";
import type { QuorumSweep } from "../../../../../reports/model/commands/quorum.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { newDir } from "../../new-dir.ts";
import { cli } from "../../run-cli.ts";

const SMALL = "--operations 300 --records 20 --clients 4 --costs none";
const REWRITES = `--reads 50% --rewrites 50% --level QUORUM ${SMALL}`;

async function ask(flags: string): Promise<QuorumSweep & { exit: number }> {
  const { exit, out, err } = await cli("quorum", ...`${flags} --json`.split(" "));
  expect(out, err).not.toBe("");
  return { exit, ...JSON.parse(out) };
}

async function planRuns(command: string, flags: string) {
  const { out, err } = await cli(command, ...`${flags} --dry-run --json`.split(" "));
  expect(out, err).not.toBe("");
  return JSON.parse(out).runs;
}

test("the measured cluster is that of a default node, and the answer names it", async () => {
  const { engine, durability, conflicts, repair } = CLUSTER_DEFAULTS;
  const [run] = await planRuns("quorum", SMALL);
  expect(run).toMatchObject({ engine, durability, cluster: { conflicts, repair } });
  const { out } = await cli("quorum", ...REWRITES.split(" "));
  expect(out).toContain("lsm, conflicts dvv, durability group");
  expect(out).toMatch(/50\s% reads, 50\s% read-modify-writes/);
});

test.each([
  ["lww", 1],
  ["dvv", 0],
  ["linearizable", 0],
])("--lost-updates 0 under %s exits with %i", async (policy, exit) => {
  const level = policy === "linearizable" ? REWRITES.replace(" --level QUORUM", "") : REWRITES;
  const answer = await ask(`${level} --conflicts ${policy} --lost-updates 0`);
  expect([answer.exit, answer.rows[0]!.lostUpdates! > 0]).toEqual([exit, exit === 1]);
});

test("a list of policies gets one table, and a recommendation that keeps all updates", async () => {
  const flags = `--reads 50% --rewrites 50% ${SMALL} --conflicts lww,dvv,linearizable`;
  const { exit, out } = await cli("quorum", ...flags.split(" "));
  expect(exit).toBe(0);
  expect(out).toMatch(/^lww .* [1-9]\d* +– +lost updates$/m);
  expect(out).toMatch(/^dvv .* 0 +[\d.]+\s%$/m);
  expect(out).toMatch(/^linearizable .* 0 +–$/m);
  // The retries of compare-and-set show only in the p99.
  expect(out).toMatch(/^Recommended: lsm, with conflicts dvv at [^;]*\.$/m);
});

test("writes that cannot lose updates show a dash", async () => {
  const { out } = await cli("quorum", ...`${SMALL} --level QUORUM --conflicts lww,dvv`.split(" "));
  expect(out).toMatch(/^lww .*s +– +–$/m);
});

test.each([
  ["lww", 1],
  ["dvv", 2],
])("under %s, the write of a YCSB update counts %i round trips", async (policy, trips) => {
  const cluster = `--dc a:1,b:1 --wan 40ms --level ALL --conflicts ${policy}`;
  const { rows } = await ask(`${cluster} --workload workloada ${SMALL} --records 2000`);
  const countTrips = ({ p50 }: { p50: number }) => Math.round(p50 / 80e6);
  const { whole, write } = rows[0]!.updateLatencyNs!;
  expect([whole, write, rows[0]!.writeLatencyNs].map(countTrips)).toEqual([2, 1, trips]);
});

test("the read for the context of a write does not dilute the stale reads", async () => {
  const flags = `--dc a:1,b:1 --wan 40ms --level ONE ${SMALL} --conflicts`;
  const lww = await ask(`${flags} lww`);
  const dvv = await ask(`${flags} dvv`);
  expect(dvv.rows[0]!.staleReadFraction).toBeGreaterThan(0.8 * lww.rows[0]!.staleReadFraction!);
});

test.each(["quorum", "engines"])("%s takes the flags of the traffic", async (command) => {
  const flags = "--reads 70% --rewrites 30% --value 200..1000 --skew uniform --data 61600";
  const [{ workload }] = await planRuns(command, flags);
  expect(workload).toMatchObject({ name: "mix", records: 100, valueBytes: 600 });
  expect(workload.properties).toMatchObject({
    readmodifywriteproportion: "30",
    valuesize: "uniform:200,1000",
  });
});

test("a YCSB file keeps YCSB's record size, and its consistency levels", async () => {
  const file = path.join(newDir(), "orders.properties");
  const levels = "cassandra.readconsistencylevel=ONE\ncassandra.writeconsistencylevel=ALL";
  fs.writeFileSync(file, `recordcount=50\noperationcount=100\n${levels}\n`);
  const runs = await planRuns("quorum", `--workload ${file}`);
  const cluster = { read: { level: "ONE" }, write: { level: "ALL" } };
  expect(runs).toMatchObject([{ workload: { valueBytes: 1000 }, cluster }]);
});

test("a limit on operations that the workload lacks is refused", async () => {
  const { exit, err } = await cli("quorum", "--workload", "workloadc", "--write-p99", "5");
  expect([exit, err]).toEqual([64, expect.stringContaining("workloadc has no writes")]);
});

test("levels that wait for the same replicas are not ranked", async () => {
  const { out } = await cli("quorum", ...`--level TWO,QUORUM ${SMALL}`.split(" "));
  expect(out).toContain("same replicas");
});

test("--p99 is not met if the workload's writes never ran", async () => {
  const { exit } = await ask(`--reads 99.999% --updates 0.001% --level QUORUM --p99 50 ${SMALL}`);
  expect(exit).toBe(2);
});

test("an experiment prefers a policy that keeps updates, and counts their reads", async () => {
  const file = path.join(newDir(), "policies.json");
  const cluster = { nodes: { a: 1, b: 1, c: 1 }, wan: "20ms", costs: "none" };
  const workload = { name: ["workloadf", "workloadc"], records: 20, operations: 200 };
  const keyspace = { conflicts: ["lww", "dvv"] };
  const experiment = { target: "sim", cluster, keyspace, consistency: "QUORUM", workload };
  fs.writeFileSync(file, JSON.stringify({ ...experiment, load: { clients: 6 } }));
  const out = newDir();
  const text = (await cli("run", file, "--out", out)).out.replace(/\n +/g, " ");
  expect(text).toMatch(/^workloadf: Recommended: lsm QUORUM, the only .* or lost updates\./m);
  expect(text).toMatch(/^lww .* –$/m);
  const [row] = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8")).rows;
  // Half of the operations take one round trip, and the others two.
  expect(computeRowLatencyNs(row!)! / 40e6).toBeGreaterThan(1.4);
});
