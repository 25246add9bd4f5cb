// Tests `--batch`, `--multi-get`, `--misses`, `--key-shape` and `--scan-mode` in the commands.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { Exit } from "../../../../bench/system/usage.ts";
import { isOverloaded } from "../../../../reports/analysis/overload.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { getConditionsKey } from "../../../../reports/stored/conditions.ts";
import { newDir } from "../new-dir.ts";
import { fakeCli, inProcessCli } from "../run-cli.ts";

const split = (args: string) => args.split(" ");

async function measure(args: string) {
  const common = ["--engines", "memory", "--records", "1000"];
  if (!args.includes("--keep")) common.push("--dir", newDir());
  const out = path.join(newDir(), "out");
  const printed = await inProcessCli(
    "engines",
    ...common,
    ...split(args),
    "--out",
    out,
    "--verbose",
  );
  const result: Result = JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  const csv = fs.readFileSync(path.join(out, "rows.csv"), "utf8");
  return { ...result, csv, err: printed.err, text: printed.out.replaceAll(/\s+/g, " ") };
}

test("a list of batch sizes gives rows that count keys and are never compared", async () => {
  const { rows, text, csv } = await measure("--workload fillrandom --batch 1,64");
  const [single, batched] = rows.toSorted(
    (a, b) => Number("keysPerCall" in a) - Number("keysPerCall" in b),
  );
  expect(single).not.toHaveProperty("conditions");
  expect(batched).toMatchObject({ operations: 1000, keysPerCall: { write: 64, read: 1 } });
  expect(batched!.stats.userBytesWritten).toBe(single!.stats.userBytesWritten);
  expect(getConditionsKey(batched!)).not.toBe(getConditionsKey(single!));
  expect(csv).toContain(",keysPerWrite,keysPerRead,misses,keyShape,scanMode");
  expect(csv).toMatch(/,64,1,,,[,\r\n]/);
  expect(text).toContain("keys/s");
  expect(text).toContain("With batches of 64, rates count keys; latencies and shares count calls.");
});

test("a fixed rate is kept if its calls had fewer keys than expected", async () => {
  const [row] = (await measure("--workload mix --batch 100 --operations 2000")).rows;
  const [read, update] = row!.perOperation;
  // 300 reads and 100 batches were sent in 4 s, on a schedule of 100 calls per second.
  const perOperation = [
    { ...read!, count: 300 },
    { ...update!, count: 10_000 },
  ];
  const offer = { kind: "open", arrivals: "constant", ratePerSec: 5050 } as const;
  const loop = { ...offer, clients: 1, invalid: false };
  const paced = { ...row!, loop, perOperation, operations: 10_300, opsPerSec: 10_300 / 4 };
  expect(isOverloaded(paced)).toBe(false);
  expect(isOverloaded({ ...paced, opsPerSec: 10_300 / 8 })).toBe(true);
});

test("misses are no failures, and multireadrandom gets several keys in a call", async () => {
  const [mixed] = (await measure("--workload workloadc --misses 90% --multi-get 5")).rows;
  expect(mixed).toMatchObject({ errors: 0, checks: { results: { verdict: "passed" } } });
  expect(mixed).not.toHaveProperty("incomparable");
  expect(mixed!.perOperation.map(({ operation }) => operation)).toEqual(["READ"]);
  const [row] = (await measure("--workload multireadrandom")).rows;
  expect(row!.keysPerCall).toEqual({ write: 1, read: 32, expected: 32 });
});

test("notes name padding, and a setting without an effect", async () => {
  const small = "--workload mix --property keysize=32 --value 8";
  expect((await measure(small)).text).toMatch(/60 % of each record is padding .* --key-shape/);
  const { text } = await measure(`${small} --key-shape random --scan-mode keys`);
  expect(text).not.toContain("padding");
  expect(text).toContain("--scan-mode has no effect");
});

test("a kept store is not used for keys of another shape", async () => {
  const keep = newDir();
  for (const shape of ["padded", "random", "random"]) {
    const { rows } = await measure(`--workload readrandom --key-shape ${shape} --keep ${keep}`);
    expect(rows[0]!.perOperation[0]!.returns).toEqual({ OK: 1000 });
  }
  expect(fs.globSync("*/ringbench-store.json", { cwd: keep })).toHaveLength(2);
});

test.each([
  ["quorum --batch 10", "--batch requires atomic batches, which a cluster does not support"],
  ["quorum --multi-get 10", "--multi-get requires reads of several keys"],
  ["quorum --workload feed", "feed requires scans by prefix"],
  ["choose --store redis --batch 10", "which a database does not support; remove --store"],
  ["choose --trace TRACE --key-shape random", "defines its own keys and calls; remove --key-shape"],
  ["engines --engines lsm --workload TRACE --misses 5%", "remove --misses"],
  ["choose --workload workloada --key-shape rising", "workloada has YCSB's own keys"],
  ["choose --like workloadf --batch 2", "read-modify-writes, which a batch cannot hold"],
  ["engines --engines lsm --workload readmissing --misses 5%", "all reads of readmissing miss"],
  ["choose --misses 90", '"90" is not a share'],
  ["choose --scan-mode backwards", "any of prefix, reverse, keys"],
])("%s is refused", async (args, message) => {
  const trace = path.join(newDir(), "operations.csv");
  fs.writeFileSync(trace, "op,key,size\nput,a,1\nget,a,1\n");
  const { exit, err } = await fakeCli(
    ...split(args).map((arg) => arg.replace("TRACE", trace)),
    "--dry-run",
  );
  expect(err).toContain(message);
  expect(exit).toBe(Exit.usage);
});

test("choose gives one answer for each value, and spells a scan mode in one way", async () => {
  const args = "choose --engines lsm,memory --scans 50% --scan-mode plain,reverse+prefix --dry-run";
  const { out } = await fakeCli(...split(args));
  expect(out).toContain("2 configurations");
  expect(out).toContain("in values of 400 B, scan mode prefix+reverse");
});

test("choose warns of a setting without an effect before it measures", async () => {
  const { out, err } = await fakeCli(...split("choose --reads 100% --batch 100 --dry-run"));
  expect(out + err).toContain("--batch has no effect");
});

test("engines says which mix runs if the proportions do not add up", async () => {
  const { err } = await measure("--workload mix --property insertproportion=1 --operations 100");
  expect(err).toContain("mix runs 25 % reads, 25 % updates, 50 % inserts");
});

test("the writer of readwhilewriting writes batches too", async () => {
  const { text, rows } = await measure("--workload readwhilewriting --batch 7 --operations 7000");
  const keys = Number(rows[0]!.stats.userBytesWritten) / 116;
  expect(keys).toBeGreaterThan(0);
  expect(keys % 7).toBe(0);
  expect(text).not.toContain("--batch has no effect");
});
