// A recommendation of `quorum` names its client, and has that client's values. Speeds are planted.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { getReadMode } from "../../../../../bench/stores/cluster/measured-cluster.ts";
import type { QuorumSizing, QuorumSweep } from "../../../../../reports/model/commands/quorum.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { cliWith } from "../../run-cli.ts";

const QUORUM = "--read-level QUORUM --write-level QUORUM --p99 20";

const FRESH: Row["staleness"] = {
  ...{ reads: 1000, writes: 1000, staleReads: 0, versionsBehindMax: 0, interval: [0, 0.001] },
  ...{ writesMissed: 0, lostUpdates: 0, ownWritesMissed: 0, readsGoneBack: 0 },
};

/** The latencies of a default client, and of one that only lacks digests. */
type Latencies = readonly [defaultMs: number, noDigestsMs: number];

/** Latencies by `READ/WRITE` levels, and with fan-out `r` by `READ/WRITE r`. */
type LatenciesBySetting = Readonly<Record<string, Latencies>>;

function createExecutor(planted: Latencies | LatenciesBySetting, lossMs = 0) {
  const getLatencyMs = ({ cluster, faults }: PlannedRun) => {
    const { digests, fanOut } = getReadMode(cluster!);
    const name = `${cluster!.read.level}/${cluster!.write.level}`;
    const [defaultMs, noDigestsMs] =
      "length" in planted
        ? (planted as Latencies)
        : (planted[`${name} ${fanOut}`] ?? planted[name]!);
    return digests ? defaultMs + (faults.length > 0 ? lossMs : 0) : noDigestsMs;
  };
  return createFakeExecutor({
    latencyNs: (run) => 1e6 * getLatencyMs(run),
    amendRow: (row) => ({ ...row, staleness: FRESH }),
  });
}

async function ask(flags: string, planted: Latencies | LatenciesBySetting, lossMs = 0) {
  const fake = createExecutor(planted, lossMs);
  const dir = path.join(newDir(), "out");
  const args = `quorum --operations 2000 ${flags} --json --out`.split(" ");
  const { exit, out, err } = await cliWith(fake, ...args, dir);
  expect(out, err).not.toBe("");
  const document: QuorumSweep & { sizing?: QuorumSizing[] } = JSON.parse(out);
  const page = fs.readFileSync(path.join(dir, "report.html"), "utf8");
  return { exit, ...document, page };
}

test.each<[string, Latencies, { digests: boolean; repair: string }, RegExp]>([
  [
    "a default client if it meets the limits",
    [12, 11],
    { digests: true, repair: "background" },
    /^Recommended: QUORUM, at a p99 of 12\.0\sms /,
  ],
  [
    "no digests if they break a limit",
    [40, 11],
    { digests: false, repair: "background" },
    /^Recommended: QUORUM, without digests, at a p99 of 11\.0\sms .* is 40\.0\sms, above 20/,
  ],
])("recommends %s", async (_, latencies, mode, text) => {
  const { exit, advice, readMode, answer, rows, page } = await ask(QUORUM, latencies);
  expect([exit, advice, readMode]).toMatchObject([0, { level: "QUORUM" }, mode]);
  expect(answer!.text).toMatch(text);
  const p99Ms = Number(/at a p99 of ([\d.]+)/.exec(answer!.text)![1]);
  expect(rows[0]!.client!.row.readLatencyNs.p99 / 1e6).toBeCloseTo(p99Ms, 1);
  expect(rows[0]!.readLatencyNs.p99 / 1e6).toBeCloseTo(latencies[0], 1);
  const tile = />p99 of (?:reads|writes)<.*?([\d.]+)\sms/s.exec(page)?.[1];
  expect(Number(tile)).toBe(p99Ms);
  const [, ...marked] = page.split('<tr class="recommended">');
  expect(Number(/([\d.]+)\sms/.exec(marked[0]!)![1])).toBe(p99Ms);
  // The two tables of details show the survey's run.
  expect(marked).toHaveLength(mode.digests ? 3 : 1);
});

test("the marked line of the table has the values of the recommendation", async () => {
  const args = `quorum --operations 2000 ${QUORUM}`.split(" ");
  const { out } = await cliWith(createExecutor([30, 12]), ...args);
  expect(out).toMatch(/^QUORUM +QUORUM \*.* 12\.0\sms/m);
  expect(out).not.toMatch(/^QUORUM .*30\.0\sms/m);
  expect(out).toContain("The row of QUORUM is for a client without digests.");
});

const TWO_WRITES = "--read-level QUORUM --write-level QUORUM,ALL --p99 20";

test.each<[string, LatenciesBySetting, object]>([
  [
    "a client without digests, although a larger one qualifies with them",
    { "QUORUM/QUORUM": [40, 12], "QUORUM/ALL": [15, 15] },
    { digests: false, fanOut: "all" },
  ],
  [
    "fan-out r, although a larger one qualifies without it",
    { "QUORUM/QUORUM": [24, 25], "QUORUM/QUORUM r": [12, 12], "QUORUM/ALL": [15, 15] },
    { digests: true, fanOut: "r", hedge: true, repair: "background" },
  ],
])("recommends the smaller quorum with %s", async (_, planted, mode) => {
  const { exit, advice, readMode, answer } = await ask(TWO_WRITES, planted);
  expect([exit, advice, readMode]).toMatchObject([0, { level: "QUORUM" }, mode]);
  expect(answer!.text).toMatch(/^Recommended: QUORUM,.* at a p99 of 12\.0\sms/);
});

test("prefers a near tie that needs no change of the client", async () => {
  const slow = [50, 50] as const;
  const { advice, readMode } = await ask("--read-level ONE,QUORUM --write-level ONE,ALL --p99 20", {
    "QUORUM/ONE": [40, 10],
    "ONE/ALL": [10.1, 10.1],
    "ONE/ONE": slow,
    "QUORUM/ALL": slow,
  });
  expect([advice, readMode]).toMatchObject([{ r: 1, w: 3 }, { digests: true }]);
});

test("the durable alternative has its values", async () => {
  const flags = "--read-level QUORUM --write-level ONE,QUORUM --p99 20 --survive nodes=1";
  const risky = `${flags} --allow-lost-writes --staleness 100%`;
  const { answer } = await ask(risky, { "QUORUM/ONE": [5, 5], "QUORUM/QUORUM": [11, 40] });
  expect(answer!.about.join("\n")).toMatch(/is QUORUM: reads take 11\.0\sms/);
});

test("a failure gives the default client's value, and does not blame the fan-out", async () => {
  const { exit, answer } = await ask(QUORUM, [60, 30]);
  expect(exit).toBe(1);
  expect(answer!.text).toMatch(/The closest is QUORUM, but p99 of reads is 60\.0\sms/);
  expect(answer!.about.at(-1)).toMatch(/fan-out r misses a limit: p99 of reads is 60\.0\sms/);
});

test("a default client must meet the limits during the loss too", async () => {
  const { readMode, answer } = await ask(`${QUORUM} --survive nodes=1`, [12, 11], 30);
  expect(readMode!.digests).toBe(false);
  expect(answer!.text).toMatch(/With digests, p99 of reads is 42\.0\sms with n\d down/);
});

test("fan-out r is compared with the digests and the read repair of that client", async () => {
  const { fanOut } = await ask(QUORUM, [40, 11]);
  expect(fanOut!.text).toMatch(/fan-out r ties with all .*median 11\.0\sms against 11\.0\sms/);
});

test("a sizing names the client, and how to set it", async () => {
  const { sizing } = await ask(`${QUORUM} --nodes 3`, [40, 11]);
  expect(sizing![0]!.engines[0]!.readMode).toMatchObject({ digests: false });
  expect(sizing![0]!.text).toMatch(/with QUORUM, without digests\. .*--digests off/);
});

test("the commands and experiments accept the client that the answer prints", async () => {
  const levels = "--read-level ALL --write-level ONE --p99 20";
  const { readMode, answer } = await ask(levels, [40, 11]);
  const [, flags, fields] = /take `([^`]+)`.* takes `([^`]+)`/.exec(answer!.text)!;
  const file = path.join(newDir(), "reads.yaml");
  const workload = "workload: {name: workloadc, records: 10, operations: 10}";
  fs.writeFileSync(
    file,
    `target: sim\nengine: memory\ncluster: {nodes: 3}\n${workload}\n${fields}`,
  );
  const engines = "--engines memory --suite ycsb --benchmarks workloadc --records 10 --repeat 1";
  for (const line of [`engines ${engines} --nodes 3 ${flags}`, `run ${file} --out ${newDir()}`]) {
    const { exit, out, err } = await cliWith(createFakeExecutor(), ...`${line} --json`.split(" "));
    expect(exit, err).toBe(0);
    const { cluster } = JSON.parse(out).rows.at(-1);
    expect(cluster).toMatchObject({ readLevel: "ALL", writeLevel: "ONE" });
    expect(getReadMode(cluster)).toEqual(readMode);
  }
});

test.each([
  ["--read-level QUORUM,ALL --write-level QUORUM,ALL --staleness 0"],
  ["--read-level ONE,ALL --write-level ONE,ALL --survive nodes=1"],
  ["--read-level ONE,QUORUM,ALL --staleness 0 --survive nodes=1"],
  ["--write-level ANY,ONE,ALL --staleness 0"],
  ["--write-level ONE,ALL --survive nodes=1"],
])("each level in `quorum %s` has a row", async (flags) => {
  const { rows } = await ask(flags, [10, 10]);
  for (const [, side, names] of flags.matchAll(/--(read|write)-level (\S+)/g)) {
    const measured = rows.map((row) => (side === "read" ? row.readLevel : row.writeLevel));
    expect(new Set(measured)).toEqual(new Set(names!.split(",")));
  }
});
