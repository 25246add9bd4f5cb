// Tests when `quorum` recommends that reads go to only R replicas. The speeds are planted.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import type { QuorumSweep } from "../../../../../reports/model/commands/quorum.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { cliWith } from "../../run-cli.ts";

const ONE = "--read-level ONE --write-level ONE";

/** Operations take 10 ms with fan-out `all`. `amend` changes the rows with fan-out `r`. */
async function ask(flags: string, latencyMs: number, amend = (row: Row) => row) {
  const isMinimal = ({ cluster }: PlannedRun) => cluster!.fanOut === "r";
  const fake = createFakeExecutor({
    latencyNs: (run) => 1e6 * (isMinimal(run) ? latencyMs : 10),
    amendRow: (row, run) => {
      const counted = withStaleReads(row, 0);
      return isMinimal(run) ? amend(counted) : counted;
    },
  });
  const { exit, out, err } = await cliWith(
    fake,
    ...`quorum --operations 2000 ${flags} --json`.split(" "),
  );
  const reads = fake.trials.map(({ runs }) => {
    const { fanOut, repair, hedge } = runs[0]!.cluster!;
    return `${fanOut} ${repair}${hedge ? " hedged" : ""}`;
  });
  return {
    exit,
    err,
    reads,
    ...(JSON.parse(out) as QuorumSweep & { sizing?: { text: string }[] }),
  };
}

function withStaleReads(row: Row, staleReads: number): Row {
  const fraction = staleReads / 1000;
  const none = { writesMissed: 0, lostUpdates: 0, ownWritesMissed: 0, readsGoneBack: 0 };
  const counts = { reads: 1000, writes: 1000, staleReads, versionsBehindMax: 0, ...none };
  return { ...row, staleness: { ...counts, interval: [fraction, fraction + 0.001] } };
}

test("offers a faster fan-out r, with its measured effects and how to set it", async () => {
  const { reads, rows, answer } = await ask(`${ONE} --p99 20`, 6, (row) => withStaleReads(row, 20));
  expect(reads).toEqual(["all background", "r background hedged"]);
  expect(rows.map(({ fanout }) => fanout)).toEqual(["all"]);
  expect(answer!.text).toMatch(
    /would lower the median latency from 10\.0\sms to 6\.00\sms, at a p99 of 6/,
  );
  expect(answer!.text).toMatch(/stale reads go from 0\s% to 2[.0]*\s%\. Such a read repairs only/);
  expect(answer!.text).toContain('mode: { fanOut: "r", hedge: true }');
});

test.each([
  ["is slower", "", 15, 0, "is slower than all"],
  ["is faster only within the noise", "--target process", 9, 0, "within the noise of a single run"],
  ["has too many stale reads", "--staleness 1%", 6, 20, "of the reads are stale"],
])("keeps fan-out all if fan-out r %s", async (_, flags, latencyMs, staleReads, reason) => {
  const line = `${ONE} --p99 20 ${flags}`.trim();
  const { fanOut, answer } = await ask(line, latencyMs, (row) => withStaleReads(row, staleReads));
  expect(fanOut).toMatchObject({ isRecommended: false, text: expect.stringContaining(reason) });
  expect(answer!.about.at(-1)).toBe(fanOut!.text);
  expect(answer!.text).not.toMatch(/In your client|fan-out r/);
});

test("labels the further run, and leaves out the effects that do not change", async () => {
  const { err, answer } = await ask(`${ONE} --p99 20`, 6);
  expect(err).toMatch(/write-read, fan-out r: /);
  expect(answer!.text).not.toContain("stale reads go from");
});

test("the commands and experiments accept what the recommendation prints", async () => {
  const { text } = (await ask(`${ONE} --p99 20`, 6)).fanOut!;
  const [, first, second, flags] = /`([^`]+)` and `([^`]+)` take `([^`]+)`/.exec(text)!;
  const [, fields] = /experiment takes `([^`]+)`/.exec(text)!;
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "fan-out-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  const file = path.join(dir, "reads.yaml");
  const cluster = "target: process\nengine: memory\ncluster: {nodes: 3}";
  const workload = "workload: {name: workloadc, records: 10, operations: 10}";
  fs.writeFileSync(file, [cluster, workload, fields].join("\n"));
  const engines = "--engines memory --suite ycsb --benchmarks workloadc --records 10";
  const ycsb = "--engine memory --preset workloadc -p recordcount=10 -p operationcount=10";
  const store = `--nodes 3 --dir ${path.join(dir, "store")}`;
  await cliWith({}, ...`ycsb load ${ycsb} ${store} ${flags}`.split(" "));
  for (const line of [
    `${first} ${engines} --operations 10 --repeat 1 --nodes 3 ${flags}`,
    `${second} ${ycsb} ${store} ${flags}`,
    `run ${file} --out ${path.join(dir, "out")}`,
  ]) {
    // `ycsb` always opens a real store.
    const context = line.startsWith("ycsb") ? {} : createFakeExecutor();
    const { exit, out, err } = await cliWith(context, ...`${line} --json`.split(" "));
    expect(exit, err).toBe(0);
    expect(JSON.parse(out).rows.at(-1).cluster).toMatchObject({ fanOut: "r", hedge: true });
  }
});

test("recommends fan-out r in a sizing if only that meets a limit", async () => {
  const { exit, sizing } = await ask(`${ONE} --p99 8 --nodes 3`, 6);
  expect(exit).toBe(0);
  expect(sizing![0]!.text).toMatch(/^Recommended: .* using fan-out r and hedging\. .*--fan-out r/);
});

test("recommends nothing if the run with fan-out r fails a check", async () => {
  const checks = { results: { verdict: "failed", reason: "a wrong value" } } as const;
  const { exit, advice, fanOut } = await ask(`${ONE} --p99 20`, 6, (row) => ({ ...row, checks }));
  expect({ exit, advice, fanOut }).toEqual({ exit: 1, advice: null, fanOut: undefined });
});

test.each([
  [ONE, ["all background"]],
  [`${ONE} --p99 20 --hedge off`, ["r background"]],
  [`${ONE} --p99 20 --costs none`, ["all background"]],
  ["--read-level ALL --write-level ONE --p99 20", ["all background"]],
])("adds no run with another fan-out to `quorum %s`", async (flags, reads) => {
  expect((await ask(flags, 6)).reads).toEqual(reads);
});
