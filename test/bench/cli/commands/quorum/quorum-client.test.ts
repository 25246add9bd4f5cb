// A recommendation of `quorum` names its client, and has that client's values. Speeds are planted.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { getReadMode } from "../../../../../bench/stores/measured-cluster.ts";
import type { QuorumSizing, QuorumSweep } from "../../../../../reports/model/quorum.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { cliWith } from "../../run-cli.ts";

const QUORUM = "--read-level QUORUM --write-level QUORUM --p99 20";

const FRESH: Row["staleness"] = {
  ...{ reads: 1000, writes: 1000, staleReads: 0, versionsBehindMax: 0, interval: [0, 0.001] },
  ...{ writesMissed: 0, lostUpdates: 0, ownWritesMissed: 0, readsGoneBack: 0 },
};

/** The latencies of the survey, of a default client, and of one that only lacks digests. */
type Latencies = readonly [surveyMs: number, defaultMs: number, noDigestsMs: number];

async function ask(flags: string, [surveyMs, defaultMs, noDigestsMs]: Latencies, lossMs = 0) {
  const getLatencyMs = ({ cluster, faults }: PlannedRun) => {
    const { digests, repair } = getReadMode(cluster!);
    if (digests) return defaultMs + (faults.length > 0 ? lossMs : 0);
    return repair === "off" ? surveyMs : noDigestsMs;
  };
  const fake = createFakeExecutor({
    latencyNs: (run) => 1e6 * getLatencyMs(run),
    amendRow: (row) => ({ ...row, staleness: FRESH }),
  });
  const dir = path.join(newDir(), "out");
  const args = `quorum --operations 2000 ${flags} --json --out`.split(" ");
  const { exit, out, err } = await cliWith(fake, ...args, dir);
  expect(out, err).not.toBe("");
  const document: QuorumSweep & { sizing?: QuorumSizing[] } = JSON.parse(out);
  const page = fs.readFileSync(path.join(dir, "report.html"), "utf8");
  return { exit, ...document, page };
}

test.each<[string, Latencies, object, RegExp]>([
  [
    "a default client if it meets the limits",
    [10, 12, 11],
    { digests: true, repair: "background" },
    /^Recommended: QUORUM, at a p99 of 12\.0\sms .* those of a default client\./,
  ],
  [
    "a default client if only that meets them",
    [30, 12, 30],
    { digests: true, repair: "background" },
    /^Recommended: QUORUM, at a p99 of 12\.0\sms/,
  ],
  [
    "no digests if they break a limit",
    [10, 40, 11],
    { digests: false, repair: "background" },
    /^Recommended: QUORUM, without digests, at a p99 of 11\.0\sms .* is 40\.0\sms, above 20/,
  ],
  [
    "no read repair if that breaks a limit too",
    [10, 40, 30],
    { digests: false, repair: "off" },
    /without digests and read repair, at a p99 of 10\.0\sms .*{ digests: false, repair: "off" }/,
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
});

test("a default client must meet the limits during the loss too", async () => {
  const { readMode, answer } = await ask(`${QUORUM} --survive nodes=1`, [10, 12, 11], 30);
  expect(readMode!.digests).toBe(false);
  expect(answer!.text).toMatch(/default client, p99 of reads is 42\.0\sms with n\d down/);
});

test("fan-out r is compared with the digests and the read repair of that client", async () => {
  const { fanOut } = await ask(QUORUM, [10, 40, 11]);
  expect(fanOut!.text).toMatch(/fan-out r ties with all .*median 11\.0\sms against 11\.0\sms/);
});

test("a sizing names the client, and its latencies", async () => {
  const { sizing } = await ask(`${QUORUM} --nodes 3`, [10, 40, 11]);
  expect(sizing![0]!.engines[0]!.readMode).toMatchObject({ digests: false });
  expect(sizing![0]!.text).toMatch(/with QUORUM, without digests\. .*11\.0\sms.*--digests off/);
});

test("the commands and experiments accept the client that the answer prints", async () => {
  const { readMode, answer } = await ask(QUORUM, [10, 40, 11]);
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
    expect(getReadMode(JSON.parse(out).rows.at(-1).cluster)).toEqual(readMode);
  }
});

test.each([
  ["--read-level QUORUM,ALL --write-level QUORUM,ALL --staleness 0"],
  ["--read-level ONE,ALL --write-level ONE,ALL --survive nodes=1"],
  ["--read-level ONE,QUORUM,ALL --staleness 0 --survive nodes=1"],
  ["--write-level ANY,ONE,ALL --staleness 0"],
  ["--write-level ONE,ALL --survive nodes=1"],
])("each level in `quorum %s` has a row", async (flags) => {
  const { rows } = await ask(flags, [10, 10, 10]);
  for (const [, side, names] of flags.matchAll(/--(read|write)-level (\S+)/g)) {
    const measured = rows.map((row) => (side === "read" ? row.readLevel : row.writeLevel));
    expect(new Set(measured)).toEqual(new Set(names!.split(",")));
  }
});
