// Tests that a database without built-in support can be conformance-tested, loaded and checked
// through a user's adapter, and that an invalid adapter causes a one-line error.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parseResult } from "../../../../reports/stored/read.ts";
import { runProgram } from "../../../support/run-program.ts";
import { cli } from "../run-cli.ts";

const TINY = fileURLToPath(new URL("../../../../docs/examples/tiny-store.ts", import.meta.url));

let dir = "";
beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-own-store-"));
});
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

const runRingbench = (...args: readonly string[]) => runProgram(dir, ...args);

const formatAddress = (module: string) => `${module}#files://${dir}/records`;

test("the example adapter conforms, and a buggy one fails with the wrong value shown", () => {
  const passing = runRingbench("stores", "conform", "--store", formatAddress(TINY));
  expect(passing).toMatchObject({ exit: 0, err: "" });
  expect(passing.out.match(/^pass /gm)).toHaveLength(6);
  const buggyAdapter = path.join(dir, "mine.mts");
  const text = fs.readFileSync(TINY, "utf8");
  fs.writeFileSync(buggyAdapter, text.replace("(part, value)", "(part, value.slice(1))"));
  const failing = runRingbench(
    "stores",
    "conform",
    "--no-scans",
    "--store",
    formatAddress("./mine.mts"),
  );
  expect(failing).toMatchObject({ exit: 1, err: "" });
  expect(failing.out).toContain("the value of key 112,108,97,105,110 must be [[0,0,13,10]], got");
  expect(fs.readdirSync(path.join(dir, "records"))).toEqual([]);
});

test("an experiment measures the store, checks its history and removes its records", () => {
  const file = path.join(dir, "mine.yaml");
  const workload = "{name: workloada, records: 20, operations: 300, value: 20}";
  const lines = [`store: "${formatAddress(TINY)}"`, `workload: ${workload}`, "load: {clients: 4}"];
  fs.writeFileSync(file, lines.join("\n"));
  const outcome = runRingbench("run", file, "--out", "out");
  expect(outcome).toMatchObject({ exit: 0 });
  const { rows } = parseResult(fs.readFileSync(path.join(dir, "out", "result.json"), "utf8"));
  expect(rows[0]).toMatchObject({
    engine: "files",
    errors: 0,
    staleness: { promise: "linearizable", linearizable: { verdict: true, keys: 20 } },
  });
  expect(fs.readdirSync(path.join(dir, "records"))).toEqual([]);
});

test("records that cannot be read or removed at the end are reported", () => {
  const stuck = path.join(dir, "stuck.mts");
  const text = fs.readFileSync(TINY, "utf8");
  const clear = "clear: () => rm(dir, { recursive: true, force: true })";
  expect(text).toContain(clear);
  // STORE_LOST means that the connection to the database was lost.
  const throwingFunction = 'async () => { throw new StoreError("STORE_LOST", "gone"); }';
  const changed = text.replace(clear, `clear: ${throwingFunction}`);
  fs.writeFileSync(stuck, changed.replace("getFromAll: get,", `getFromAll: ${throwingFunction},`));
  const file = path.join(dir, "stuck.yaml");
  const workload = "{name: workloada, records: 5, operations: 20, value: 20}";
  fs.writeFileSync(file, `store: "${formatAddress(stuck)}"\nworkload: ${workload}\n`);
  const outcome = runRingbench("run", file, "--out", "stuck");
  expect(outcome).toMatchObject({ exit: 0 });
  expect(outcome.out).toContain("5 records that could not be read at the end");
  // A space is the namespace in which a run keeps its records.
  const [space] = fs.readdirSync(path.join(dir, "records"));
  const clearCommand = `stores clear --space ${space!.replace("ringbench-", "")} --store ADDRESS`;
  expect(outcome.err).toContain(`\`ringbench ${clearCommand}\` to remove them (gone)`);
  fs.rmSync(path.join(dir, "records", space!), { recursive: true });
});

test("an unsupported workload is rejected in one line, before anything is written", () => {
  const expiring = ["--preset", "workloada", "-p", "ringbench.expireseconds=5"];
  const outcome = runRingbench("ycsb", "load", "--store", formatAddress(TINY), ...expiring);
  expect(outcome).toMatchObject({ exit: 64, out: "" });
  expect(outcome.err).toMatch(
    /^ringbench: STORE_UNSUPPORTED: .*: remove ringbench.expireseconds.*\n$/,
  );
  expect(fs.readdirSync(path.join(dir, "records"))).toEqual([]);
});

test("`engines` measures the store alongside the engines, also with scans", () => {
  const suite = ["engines", "--suite", "ycsb", "--benchmarks", "workloada,workloade"];
  const sizes = ["--engines", "memory", "--records", "30", "--clients", "2", "--json"];
  const outcome = runRingbench(...suite, ...sizes, "--store", formatAddress(TINY));
  expect(outcome).toMatchObject({ exit: 0 });
  const { rows } = parseResult(outcome.out);
  expect(rows.map(({ engine, benchmark, errors }) => `${engine} ${benchmark} ${errors}`)).toEqual([
    ...["memory workloada 0", "memory workloade 0", "files workloada 0", "files workloade 0"],
  ]);
  expect(fs.readdirSync(path.join(dir, "records"))).toEqual([]);
  const strict = runRingbench(
    ...suite,
    ...sizes,
    "--store",
    formatAddress(TINY),
    "--durability",
    "group",
  );
  expect(strict.err).toContain(
    "skipping engine files: its server is configured for durability os; use --dur",
  );
});

test("an invalid or missing adapter module is rejected", async () => {
  fs.writeFileSync(path.join(dir, "empty.mjs"), "export const store = { name: 'x' };");
  const getClearError = async (address: string) => {
    return (await cli("stores", "clear", "--store", address)).err.trimEnd();
  };
  const empty = `${dir}/empty.mjs`;
  expect(await getClearError(`${empty}#x://y`)).toMatch(
    /does not export a valid ServedKind as "store": `connect` is/,
  );
  expect(await getClearError(`${dir}/none.ts#x://y`)).toMatch(
    /cannot find the module .*none\.ts; specify its/,
  );
});
