// Tests a cluster of real processes, which it starts, queries and kills as a user would. Also tests
// a third-party client that shares no code with ringbench and uses only the .proto file.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import {
  credentials,
  type GrpcObject,
  loadPackageDefinition,
  type ServiceError,
} from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { wallClockMs } from "../../../../../engines/storage/machine.ts";
import { clusterDown, clusterUp, type ProcessCluster } from "../../../../support/cluster.ts";
import { cli, runCliWithListener } from "../../run-cli.ts";

const PROTO = path.resolve("cluster/transport/grpc/ringbench.proto");

/** Polls slowly, because each status request uses CPU time that concurrent tests need. */
const POLLING = { timeout: 600_000, interval: 250 };

let dir = "";
let cluster: ProcessCluster;

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-cluster-"));
  cluster = await clusterUp(dir, "--nodes", "3");
  expect(cluster.exit, cluster.err).toBeUndefined();
});

afterAll(async () => {
  // The `cluster up` command, which monitors the nodes, exits when they stop.
  expect(await clusterDown(dir)).toMatchObject({ exit: 0 });
  expect(await cluster.ended).toMatchObject({ exit: 0 });
  const verified = await cli("verify", dir, "--json");
  expect(JSON.parse(verified.out)).toMatchObject({ clean: true, engine: "cluster" });
  fs.rmSync(dir, { recursive: true, force: true });
});

function runOnCluster(...args: string[]) {
  return cli(...args, "--cluster", cluster.nodes[0]!.address);
}

describe("a cluster of processes", () => {
  test("serves puts, gets, scans and deletes, and reads through any node", async () => {
    expect(cluster.nodes.map(({ id }) => id)).toEqual(["n1", "n2", "n3"]);
    expect(await runOnCluster("put", "k", "v")).toMatchObject({ exit: 0, out: "" });
    for (const { address } of cluster.nodes) {
      const { out } = await cli("get", "k", "--cluster", address, "--json");
      expect(JSON.parse(out)).toMatchObject({ key: "k", values: ["v"] });
    }
    expect((await runOnCluster("scan")).out).toBe("k\tv\n");
    expect(await runOnCluster("delete", "k")).toMatchObject({ exit: 0 });
    expect(await runOnCluster("get", "k")).toMatchObject({ exit: 1, out: "" });
  });

  test("drops below its replication factor only with --force, and reports the loss", async () => {
    const replicaWarning = "requires 3 replicas in dc1, but only 2 would remain";
    const refused = await runOnCluster("cluster", "leave", "n3");
    expect(refused).toMatchObject({ exit: 70, out: "" });
    expect(refused.err).toMatch(new RegExp(`CLUSTER_CHANGE: .*${replicaWarning}.*force`));
    const forced = await runOnCluster("cluster", "leave", "n3", "--force", "--dry-run");
    expect(forced).toMatchObject({ exit: 0, out: expect.stringContaining(replicaWarning) });
  });

  test("stays available while a node is dead, reports it, and readmits it", async () => {
    const { id, pid, address } = cluster.nodes[1]!;
    process.kill(pid, "SIGKILL");
    expect(await runOnCluster("put", "a", "1")).toMatchObject({ exit: 0 });
    expect(await runOnCluster("get", "a", "--consistency", "QUORUM")).toMatchObject({ out: "1\n" });
    const isUp = async (): Promise<boolean> => {
      const { members } = JSON.parse((await runOnCluster("cluster", "status", "--json")).out);
      return members.find((member: { readonly id: string }) => member.id === id).isUp;
    };
    await vi.waitFor(async () => expect(await isUp()).toBe(false), POLLING);
    const { out } = await cli("cluster", "start", id, "--dir", dir, "--json");
    expect(JSON.parse(out)).toMatchObject({ id, address });
    await vi.waitFor(async () => expect(await isUp()).toBe(true), POLLING);
    const readAfterRestart = await cli("get", "a", "--cluster", address, "--consistency", "ALL");
    expect(readAfterRestart).toMatchObject({ out: "1\n" });
    // `ycsb` refuses a keyspace with other records.
    expect(await runOnCluster("delete", "a")).toMatchObject({ exit: 0 });
  });

  test("fails no request when a node dies during a run, and the report shows it", async () => {
    const { id, pid } = cluster.nodes[2]!;
    const out = path.join(dir, "report");
    const shape = ["--preset", "workloadb", "-p", "recordcount=500", "-p", "fieldcount=1"];
    const load = ["ycsb", "load", ...shape, "-threads", "64", "--json"];
    expect(await runOnCluster(...load)).toMatchObject({ exit: 0 });
    const size = ["-p", "operationcount=4000", "-threads", "64", "--out", out];
    const args = ["ycsb", "run", ...shape, ...size, "--cluster", cluster.nodes[0]!.address];
    let isKilled = false;
    const run = await runCliWithListener(({ err }) => {
      if (isKilled || !err.includes("starting ")) return;
      isKilled = true;
      process.kill(pid, "SIGKILL");
    }, args);
    expect(run.exit, run.err).toBe(0);
    const { rows } = JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8"));
    expect(rows[0]).toMatchObject({ errors: 0 });
    // The report has an event for the period in which the client could not reach the node.
    expect(fs.readFileSync(path.join(out, "events.csv"), "utf8")).toContain(`reach ${id}`);
    expect((await cli("cluster", "start", id, "--dir", dir)).exit).toBe(0);
  });

  test("serves a client that is generated from the .proto file alone", async () => {
    const proto = loadPackageDefinition(loadSync(PROTO, { longs: Number })) as GrpcObject;
    const { KeyValue } = (proto.ringbench as GrpcObject).v1 as unknown as {
      readonly KeyValue: new (address: string, credentials: unknown) => Record<string, Method>;
    };
    const client = new KeyValue(cluster.nodes[2]!.address, credentials.createInsecure());
    const call = (name: string, request: object, options = {}) =>
      new Promise<Record<string, unknown>>((resolve, reject) => {
        client[name]!(request, options, (error, response) => {
          if (error) reject(error);
          else resolve(response);
        });
      });
    const key = Buffer.from("from afar");
    const { answeredBy } = await call("put", { key, value: Buffer.from("1") });
    expect((answeredBy as { primaries: string[] }).primaries.length).toBeGreaterThanOrEqual(2);
    const { values, context } = await call("get", { key });
    expect(String((values as Buffer[])[0])).toBe("1");
    const operations = [
      { id: 1, put: { key, value: Buffer.from("2"), context } },
      { id: 2, compareAndSet: { key, value: Buffer.from("3") } },
    ];
    const { results } = await call("batch", { operations });
    expect(results).toMatchObject([
      { id: 1, write: {} },
      { id: 2, failure: {} },
    ]);
    const levels = [{ level: "ALL" }, { level: "LOCAL_QUORUM" }, { count: 1 }, { primaries: 2 }];
    for (const consistency of levels) {
      const found = await call("get", { key, consistency });
      expect((found.values as Buffer[]).map(String)).toEqual(["2"]);
    }
    const other = Buffer.from("deleted from afar");
    const deletes = [
      () => call("delete", { key: other }),
      () => call("batch", { operations: [{ id: 1, delete: { key: other } }] }),
    ];
    for (const remove of deletes) {
      for (const sibling of ["a", "b"])
        await call("put", { key: other, value: Buffer.from(sibling) });
      await remove();
      expect((await call("get", { key: other })).values ?? []).toEqual([]);
    }
    const late = Buffer.from("written after the read");
    const { context: emptyContext } = await call("get", { key: late });
    await call("put", { key: late, value: Buffer.from("a") });
    await call("put", { key: late, value: Buffer.from("b"), context: emptyContext });
    await call("delete", { key: late, context: emptyContext });
    expect((await call("get", { key: late })).values).toHaveLength(2);
    // Clients that want to wait indefinitely set a very distant deadline like this one.
    const deadline = wallClockMs() + 7 * 86_400_000;
    expect((await call("get", { key }, { deadline })).values).toHaveLength(1);
    const wrong = await call("get", { key, keyspace: "none" }).catch((error) => error);
    expect(wrong).toMatchObject({ code: 3 });
    expect((wrong as ServiceError).metadata.get("ringbench-code")).toEqual(["CLUSTER_KEYSPACE"]);
    client.close!({}, {}, () => {});
  });
});

type Method = (
  request: object,
  options: object,
  done: (error: ServiceError | null, response: Record<string, unknown>) => void,
) => void;
