// A benchmark on a running cluster neither sees nor changes an application's records, and leaves
// none of its own, however it ends.

import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { Agent } from "../../../bench/agents/agent.ts";
import { ClusterClient } from "../../../cluster/client.ts";
import { newDir } from "../cli/new-dir.ts";
import { cli, runCliWithListener } from "../cli/run-cli.ts";
import { startApplicationCluster } from "./application-cluster.ts";

/** The first of YCSB's keys, and keys on both sides of ringbench's own. */
const RECORDS = { "item:0": "a", user6284781860667377211: "b", zebra: "c" };

function writeFile(name: string, text: string): string {
  const dir = newDir();
  fs.mkdirSync(dir, { recursive: true });
  fs.writeFileSync(path.join(dir, name), text);
  return path.join(dir, name);
}

function toRunArgs(address: string, workload: string): string[] {
  const text = `target: remote
addresses: ["${address}"]
workload: ${workload}
load: {clients: 2}`;
  return ["run", writeFile("mine.yaml", text), "--out", newDir()];
}

test.each(["dvv", "lww"] as const)("a run with %s removes more than a page", async (conflicts) => {
  const cluster = await startApplicationCluster(conflicts, RECORDS);
  const workload = "{name: workloade, records: 300, operations: 40, value: 20}";
  const { exit, err } = await cli(...toRunArgs(cluster.address, workload));
  expect(exit, err).toBe(0);
  expect(await cluster.readAll()).toEqual(RECORDS);
});

test("a run that is interrupted removes its records", async () => {
  const cluster = await startApplicationCluster("dvv", RECORDS);
  let isInterrupted = false;
  const { exit } = await runCliWithListener(
    ({ err }) => {
      if (isInterrupted || !err.includes("workloada ...")) return;
      isInterrupted = true;
      process.emit("SIGINT");
    },
    toRunArgs(cluster.address, "{name: workloada, records: 20, time: 60min}"),
  );
  expect(exit).toBe(130);
  expect(await cluster.readAll()).toEqual(RECORDS);
});

test("a workload file scans only its own keys, which are removed if its process ends", async () => {
  const cluster = await startApplicationCluster("lww", RECORDS);
  const file = writeFile(
    "steps.ts",
    `export const workload = {
      requires: ["scan"],
      load: (store, record) => store.put("item:" + record, "overwritten"),
      steps: { look: { async run(store) {
        const entries = await store.scan(undefined, 10);
        const keys = entries.map(({ key }) => Buffer.from(key).toString());
        process.exit(keys.join() === "item:0,item:1" ? 42 : 1);
      } } },
    };`,
  );
  const flags = ["--workload", file, "--level", "ONE", "--n", "1", "--records", "2"];
  const { exit, err } = await cli("quorum", "--target", cluster.address, ...flags);
  expect([exit, err]).toEqual([70, expect.stringContaining("exit code 42")]);
  expect(await cluster.readAll()).toEqual(RECORDS);
});

test("a trace does not find the application's keys", async () => {
  const cluster = await startApplicationCluster("lww", RECORDS);
  const trace = writeFile("trace.csv", "op,key,size\nget,zebra,\nput,zebra,10\ndelete,item:0,\n");
  const flags = ["--workload", trace, "--level", "ONE", "--n", "1"];
  const { exit, err } = await cli("quorum", "--target", cluster.address, ...flags);
  expect(exit, err).toBe(0);
  expect(await cluster.readAll()).toEqual(RECORDS);
});

test("a linearizable keyspace, which has no scans, loses the inserts of an agent too", async () => {
  const cluster = await startApplicationCluster("linearizable", RECORDS);
  const agent = await Agent.start({ listen: "127.0.0.1:0", credentials: {} });
  const put = vi.spyOn(ClusterClient.prototype, "put");
  onTestFinished(() => {
    put.mockRestore();
    agent.close();
  });
  const mix = "properties: {readproportion: 0, updateproportion: 0, insertproportion: 1}";
  const workload = `{name: workloada, records: 5, operations: 10, warmup: 0, ${mix}}`;
  const { exit, err } = await cli(
    ...toRunArgs(cluster.address, workload),
    "--agents",
    agent.address,
  );
  expect(exit, err).toBe(0);
  const written = put.mock.calls.map(([, key]) => Buffer.from(key).toString());
  expect(new Set(written).size).toBe(15);
  expect((await Promise.all(written.map(cluster.get))).flat()).toEqual([]);
  expect(await cluster.get("user6284781860667377211")).toEqual(["b"]);
});

test("`stores clear` removes the records of one killed run, and no others", async () => {
  const kept = { ...RECORDS, "ringbench:run-10:a": "another run" };
  const cluster = await startApplicationCluster("dvv", { ...kept, "ringbench:run-1:a": "left" });
  const clear = (...flags: string[]) =>
    cli("stores", "clear", "--store", cluster.address, ...flags);
  expect((await clear("--space", "run-1")).out).toContain("removed ringbench:run-1");
  expect((await clear("--space", "run-1")).out).toContain("does not exist");
  expect((await clear()).exit, "the records of ycsb have no space").toBe(64);
  expect(await cluster.readAll()).toEqual(kept);
});
