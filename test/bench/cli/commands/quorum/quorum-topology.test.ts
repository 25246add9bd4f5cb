// Tests `quorum` and experiments on data centres that are unlike. The expected latencies are the
// round trips that a request must wait for.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { QuorumSweep } from "../../../../../reports/model/commands/quorum.ts";
import { newDir } from "../../new-dir.ts";
import { cli } from "../../run-cli.ts";

const SMALL = "--workload workloadc --operations 400 --records 40 --clients 6 --costs none";

async function ask(flags: string) {
  const { exit, out, err } = await cli("quorum", ...`${flags} ${SMALL} --json`.split(" "));
  expect(out, err).not.toBe("");
  const document: QuorumSweep = JSON.parse(out);
  const medians = Object.entries(document.rows[0]!.byCentre ?? {}).map(([centre, own]) => {
    return [centre, own.readLatencyNs.p50 / 1e6];
  });
  return { exit, ...document, mediansMs: Object.fromEntries(medians) };
}

/** The nodes add up to 2 ms, and the link varies by 2 %. */
function expectRoundTrip(measuredMs: number, roundTripMs: number): void {
  expect(measuredMs).toBeGreaterThanOrEqual(roundTripMs);
  expect(measuredMs).toBeLessThan(1.03 * roundTripMs + 2);
}

test("each pair of data centres has its own distance", async () => {
  const wan = "--wan a-b:2ms,a-c:70ms,b-c:70ms";
  const { mediansMs } = await ask(`--dc a:1,b:1,c:1 ${wan} --level QUORUM`);
  expectRoundTrip(mediansMs.a, 4);
  expectRoundTrip(mediansMs.b, 4);
  expectRoundTrip(mediansMs.c, 140);
});

test("a limit must hold in each data centre that has clients, and only there", async () => {
  const asked = "--dc main:3,standby:2 --wan 50ms --level QUORUM --p99 20";
  const everywhere = await ask(asked);
  expect(everywhere.exit).toBe(1);
  expect(everywhere.nearest!.misses[0]).toMatch(/^p99 of reads in standby is 10\d/);
  const main = await ask(`${asked} --client-dc main`);
  expect(main.rows[0]!.readLatencyNs.p99).toBeLessThan(20e6);
  expect(main.exit).not.toBe(1);
});

test("an experiment takes the same topology, and reports each data centre", async () => {
  const file = path.join(newDir(), "unlike.json");
  const wan = { "a-b": "2ms", "a-c": "70ms", "b-c": "70ms" };
  const cluster = { nodes: { a: 1, b: 1, c: 1 }, wan, clientDc: ["a", "c"], costs: "none" };
  const workload = { name: "workloadc", records: 40, operations: 400 };
  const experiment = { target: "sim", cluster, consistency: "QUORUM", workload };
  fs.writeFileSync(file, JSON.stringify({ ...experiment, load: { clients: 4 } }));
  const { exit, out, err } = await cli("run", file, "--out", newDir());
  expect(exit, err).toBe(0);
  expect(out).toMatch(/ a +[45]\.\d+\sms/);
  expect(out).toMatch(/ c +14\d\sms/);
  expect(out).not.toMatch(/ b +\d/);
});

test.each([
  ["--dc a,b,c --wan a-b:2ms", "a-c"],
  ["--dc a,b --wan a-x:2ms", "x"],
  ["--dc a,b --wan 2ms --client-dc x", "x"],
  ["--dc 2 --wan 30ms", "--dc 2 is one data centre"],
  ["--client-dc a", "--client-dc requires data centres"],
])("refuses %s", async (flags, text) => {
  const { exit, err } = await cli("quorum", ...flags.split(" "));
  expect([exit, err]).toEqual([64, expect.stringContaining(text)]);
});

test("clients that lose their only data centre all move to the nearest standby", async () => {
  const topology = "--dc a,b,c --wan a-b:30ms,a-c:5ms,b-c:30ms --client-dc a";
  const asked = "--level LOCAL_QUORUM --survive dc=1 --allow-lost-writes";
  const { rows, answer } = await ask(`${topology} ${asked}`);
  const moved = rows[0]!.duringLoss!.filter(({ standby }) => standby !== undefined);
  expect(moved).toMatchObject([{ of: ["a"], standby: "c" }]);
  expect(answer!.text).toContain("If that is a, your clients must move to c.");
});

test("with one data centre, each level has one name", async () => {
  const { rows } = await ask("--read-level QUORUM --p99 20");
  expect(rows.map(({ writeLevel }) => writeLevel)).toEqual(["ALL", "QUORUM", "ONE"]);
});
