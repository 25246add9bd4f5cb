import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { resultSchema } from "../../../../../reports/model/result.ts";
import { cli } from "../../run-cli.ts";

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-cli-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

const SMALL = ["-p", "recordcount=100", "-p", "operationcount=200", "-p", "fieldlength=10"];

describe("an in-process cluster", () => {
  test("is loaded by `ycsb load`, and reopened by a separate `ycsb run`", async () => {
    const store = ["--engine", "memory", "--nodes", "3", "--dir", path.join(dir, "store")];
    const workload = ["--preset", "workloada", ...SMALL, "-threads", "8"];
    const load = await cli("ycsb", "load", ...store, ...workload);
    expect(load).toMatchObject({ exit: 0 });
    expect(load.out).toContain("[INSERT], Return=OK, 100\n");
    const quorum = ["--r", "1", "--w", "3"];
    const run = await cli("ycsb", "run", ...store, ...workload, ...quorum, "--json");
    expect(run).toMatchObject({ exit: 0 });
    const [row] = resultSchema.parse(JSON.parse(run.out)).rows;
    // The label gives the engine, the number of nodes (x3), and N, R and W.
    expect(row).toMatchObject({ engine: "memory x3 n3 r1 w3", durability: "group", errors: 0 });
    expect(row!.operations).toBe(200);
    expect(row!.notes[0]).toContain("N 3, R 1, W 3");
    const cluster = { nodes: 3, n: 3, r: 1, w: 3, conflicts: "dvv" };
    const settings = { ...cluster, fanOut: "all", repair: "background" };
    expect(row!.cluster).toEqual(settings);
    const { config } = resultSchema.parse(JSON.parse(run.out));
    expect(config.cluster).toEqual({ "memory x3 n3 r1 w3": settings });
    // Each write is stored on three replicas, and an update reads and rewrites the entire record.
    const { stats } = row!;
    expect(stats.writeAmplification).toBeGreaterThan(3);
    expect(stats.writeAmplification).toBeLessThan(9);
    const other = await cli("ycsb", "run", ...store, ...workload, "--n", "2");
    expect(other).toMatchObject({ exit: 64 });
    expect(other.err).toContain("use --engine memory --nodes 3 --n 3 --conflicts dvv, or");
    const alone = await cli("ycsb", "run", "--engine", "memory", ...store.slice(4), ...workload);
    expect(alone).toMatchObject({ exit: 64 });
    expect(alone.err).toContain("use --engine memory --nodes 3 --n 3 --conflicts dvv");
    const none = [...store.slice(0, 4), "--dir", path.join(dir, "nothing")];
    const unloaded = await cli("ycsb", "run", ...none, ...workload);
    expect(unloaded).toMatchObject({ exit: 64 });
    expect(unloaded.err).toMatch(
      /load it first with ringbench ycsb load --engine memory --nodes 3 --n 3/,
    );
    expect(fs.existsSync(path.join(dir, "nothing"))).toBe(false);
  });

  test("cannot be opened in the folder of a single engine", async () => {
    const store = ["--engine", "memory", "--dir", path.join(dir, "alone")];
    const workload = ["--preset", "workloadc", ...SMALL];
    expect(await cli("ycsb", "load", ...store, ...workload)).toMatchObject({ exit: 0 });
    const { exit, err } = await cli("ycsb", "run", ...store, ...workload, "--nodes", "3");
    expect(exit).toBe(64);
    expect(err).toContain("contains data of engine memory, not a cluster: remove --nodes");
  });

  test("has its ring and every store of every node checked by `verify`", async () => {
    const folder = path.join(dir, "verified");
    const store = ["--engine", "memory", "--nodes", "3", "--dir", folder];
    await cli("ycsb", "load", ...store, "--preset", "workloada", ...SMALL);
    const { exit, out } = await cli("verify", folder, "--json");
    expect(exit).toBe(0);
    const { engine, clean, stores, recordsChecked } = JSON.parse(out);
    expect([engine, clean]).toEqual(["cluster:memory:nodes=3:n=3:dvv", true]);
    const data = stores.filter((storeReport: { dir: string }) =>
      storeReport.dir.includes("keyspaces"),
    );
    expect(
      data.map((storeReport: { dir: string }) => path.relative(folder, storeReport.dir)),
    ).toEqual(["n1", "n2", "n3"].map((node) => path.join(node, "keyspaces", "ycsb", "data")));
    for (const storeReport of data) expect(storeReport.recordsChecked).toBeGreaterThanOrEqual(100);
    expect(recordsChecked).toBeGreaterThanOrEqual(300);
    const [log] = fs.readdirSync(data[1].dir).filter((name: string) => name.endsWith(".log"));
    const file = path.join(data[1].dir, log!);
    const bytes = fs.readFileSync(file);
    bytes[bytes.length >> 1]! ^= 1;
    fs.writeFileSync(file, bytes);
    const damaged = await cli("verify", folder);
    expect(damaged.exit).toBe(1);
    expect(damaged.out).toContain(`PROBLEM ${file}`);
    expect(damaged.out).toContain(`${data[0].dir}: memory, `);
    fs.writeFileSync(path.join(folder, "RING"), "no ring");
    expect((await cli("verify", folder)).out).toContain(`PROBLEM ${path.join(folder, "RING")}`);
  });

  test("gets its own rows in `engines`, after the rows of the single engines", async () => {
    const selection = ["--engines", "memory,null", "--suite", "ycsb", "--benchmarks", "workloadb"];
    const size = ["--records", "100", "--operations", "200", "--value", "50"];
    const shape = ["--nodes", "3", "--r", "1,2", "--w", "1,2", "--clients", "4"];
    const { exit, out, err } = await cli(
      ...["engines", ...selection, ...size, ...shape, "--dir", dir, "--json"],
    );
    expect(exit).toBe(0);
    const { rows, skipped, config } = resultSchema.parse(JSON.parse(out));
    const names = ["memory", "null", "memory x3 n3 r1 w1", "memory x3 n3 r2 w2"];
    expect(rows.map(({ engine }) => engine)).toEqual(names);
    expect(rows.map(({ durability }) => durability)).toEqual(["os", "os", "group", "group"]);
    for (const row of rows) expect(row.errors).toBe(0);
    expect(config.engines).toEqual(["memory", "null"]);
    expect(Object.keys(config.cluster as object)).toEqual(names.slice(2));
    expect(rows.map(({ cluster }) => cluster?.r)).toEqual([undefined, undefined, 1, 2]);
    const skippedNames = ["null x3 n3 r1 w1", "null x3 n3 r2 w2"];
    expect(skipped.map(({ engine }) => engine)).toEqual(skippedNames);
    expect(err).toContain("skipping engine null x3 n3 r1 w1: it cannot be used in a cluster");
  });

  test.each([
    ["--r 1", /--r requires a cluster; add --nodes/],
    ["--fan-out r", /--fan-out requires a cluster/],
    ["--hedge on", /--hedge requires a cluster/],
    ["--nodes 3 --hedge on", /--hedge requires .* add --fan-out r/],
    ["--nodes 0", /--nodes "0" must be at least 1/],
    ["--nodes 2 --n 3", /--n 3 requires at least 3 nodes, got --nodes 2/],
    ["--nodes 3 --r 1", /--r: r and w must be set together/],
    ["--nodes 3 --w 1", /--w: r and w must be set together/],
    [
      "--nodes 3 --r 1 --w 1 --level ONE",
      /--level: level cannot be combined with r and w; remove r and w/,
    ],
    ["--nodes 3 --r 4 --w 1", /CLUSTER_SETTINGS: R 4 exceeds N 3/],
    ["--nodes 3 --level TREE", /--level: unknown level "TREE"; did you mean "THREE"\?/],
    ["--nodes 3 --level ANY", /level ANY is valid only for writes/],
    ["--nodes 3 --conflicts newest", /"newest"; expected one of dvv, vector-clock, lww, linear/],
    ["--nodes 3 --conflicts linearizable --r 1 --w 1", /--r has no effect with/],
    [
      "--nodes 3 --conflicts linearizable --durability os",
      /requires durability group or sync, so that votes survive a power loss, got os/,
    ],
    ["--nodes 3 --level ONE,TWO", /only one consistency level/],
    ["--nodes 3 --r 1,2 --w 1", /must list the same number of values/],
    ["--nodes 3 --r 1,1 --w 2,2", /x3 n3 r1 w2 is specified twice/],
    ["--nodes 3 --level ONE,ONE", /x3 n3 ONE is specified twice/],
  ])("ycsb run %s is rejected", async (flags, message) => {
    const store = ["--engine", "memory", "--dir", path.join(dir, "none")];
    const workload = ["--preset", "workloadc", ...SMALL];
    const { exit, err } = await cli("ycsb", "run", ...store, ...workload, ...flags.split(" "));
    expect(err).toMatch(message);
    expect(exit).toBe(64);
    expect(fs.existsSync(path.join(dir, "none"))).toBe(false);
  });

  test("`engines --nodes` requires a suite that supports clusters", async () => {
    const { exit, err } = await cli("engines", "--engines", "memory", "--nodes", "3");
    expect(exit).toBe(64);
    expect(err).toContain("--nodes requires suite ycsb or patterns; add --suite ycsb");
  });
});
