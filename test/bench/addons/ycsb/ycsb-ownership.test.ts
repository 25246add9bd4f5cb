// `ycsb` writes YCSB's own keys, so it refuses a store that holds an application's records.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { completeOptions } from "../../../../engines/options.ts";
import { loadEngine } from "../../../../engines/registry.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cli } from "../../cli/run-cli.ts";
import { startApplicationCluster } from "../../targets/application-cluster.ts";

const WORKLOAD = "--preset workloada -p recordcount=20 -p operationcount=20".split(" ");
const ycsb = (phase: string, ...flags: string[]) => cli("ycsb", phase, ...WORKLOAD, ...flags);

async function expectRefusals(key: string, ...flags: string[]): Promise<void> {
  for (const phase of ["load", "run"]) {
    const { exit, err } = await ycsb(phase, ...flags);
    expect([exit, err]).toEqual([70, expect.stringMatching(`STORE_FOREIGN: .*${key}`)]);
  }
}

async function expectSuccess(phase: string, ...flags: string[]): Promise<void> {
  const { exit, err } = await ycsb(phase, ...flags);
  expect(exit, err).toBe(0);
}

test.each(["item:0", "user7", "zebra"])("a keyspace with the key %s is refused", async (key) => {
  const cluster = await startApplicationCluster("dvv", { [key]: "real" });
  await expectRefusals(key, "--cluster", cluster.address);
  expect(await cluster.readAll()).toEqual({ [key]: "real" });
});

test("a loaded keyspace can be run and loaded anew, until an application uses it", async () => {
  const cluster = await startApplicationCluster("lww", { "ringbench:run-1:a": "of a killed run" });
  const flags = ["--cluster", cluster.address];
  await expectSuccess("load", ...flags);
  await expectSuccess("run", ...flags);
  await expectSuccess("load", ...flags, "-p", "fieldlength=7");
  await cluster.put("zebra", "real");
  await expectRefusals("zebra", ...flags);
});

test("a linearizable keyspace is refused if the workload would overwrite a record", async () => {
  const cluster = await startApplicationCluster("linearizable", { user7: "real" });
  await expectRefusals("user7", "--cluster", cluster.address, "-p", "insertorder=ordered");
  expect(await cluster.get("user7")).toEqual(["real"]);
});

test("the folder of an application's store is refused, and keeps its records", async () => {
  const dir = newDir();
  const open = async () => (await loadEngine("hashlog")).open(completeOptions({ dir }));
  const written = await open();
  await written.put(Buffer.from("user7"), Buffer.from("real"));
  await written.close();
  await expectRefusals("user7", "--engine", "hashlog", "--dir", dir, "-p", "insertorder=ordered");
  const reopened = await open();
  const value = Buffer.from((await reopened.get(Buffer.from("user7")))!).toString();
  await reopened.close();
  expect(value).toBe("real");
});

test("records without the mark, as an earlier release loaded them, are accepted", async () => {
  const dir = newDir();
  const flags = ["--engine", "hashlog", "--dir", dir];
  await expectSuccess("load", ...flags);
  fs.rmSync(path.join(dir, "ringbench-ycsb"));
  await expectSuccess("run", ...flags);
  await expectSuccess("load", ...flags, "-p", "fieldlength=7");
});
