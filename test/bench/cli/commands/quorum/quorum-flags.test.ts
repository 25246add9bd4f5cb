// Tests the flags of `quorum` that describe the cluster and its load: the runs that they plan, the
// values that are refused, and the commands of earlier releases, which had none of these flags.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { writeCostProfile } from "../../../../support/cost-profile.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { cli, cliWith } from "../../run-cli.ts";

/** Returns the run of each combination at ONE. */
async function plan(line: string): Promise<PlannedRun[]> {
  const args = `${line} --read-level ONE --write-level ONE --dry-run --json`.split(" ");
  const { exit, out, err } = await cli("quorum", ...args);
  expect(exit, err).toBe(0);
  return JSON.parse(out).runs;
}

describe("the cluster", () => {
  test("has each listed engine on each number of nodes, with N replicas", async () => {
    const runs = await plan("--engine lsm,rocksdb --nodes 3,6");
    expect(runs.map(({ engine, cluster }) => [engine, cluster!.nodes, cluster!.replicas])).toEqual(
      ["lsm", "rocksdb"].flatMap((engine) => [3, 6].map((n) => [engine, { dc1: n }, { dc1: 3 }])),
    );
  });

  test("has only the last engine if the flag is repeated, as in earlier releases", async () => {
    const runs = await plan("--engine lsm --engine hashlog");
    expect(runs.map(({ engine }) => engine)).toEqual(["hashlog"]);
  });

  test("is hedged or not at the same fan-out, and may have a slow node", async () => {
    const runs = await plan("--hedge off,on --slow 4");
    expect(runs.map(({ cluster }) => [cluster!.fanOut, cluster!.hedge, cluster!.slow])).toEqual([
      ["r", undefined, 4],
      ["r", true, 4],
    ]);
  });

  test("takes each profile for the engine that it names, and built-in ones otherwise", async () => {
    const dir = newDir();
    const [lsm, mine] = ["lsm", "mine"].map((engine) => writeCostProfile(dir, { engine }, engine));
    const runs = await plan(`--engine mine,memory,lsm --costs ${lsm},${mine}`);
    expect(runs.map(({ cluster }) => cluster!.costs)).toEqual([".../mine", "auto", ".../lsm"]);
    expect((await plan("--costs none"))[0]!.cluster).not.toHaveProperty("costs");
  });
});

describe("at a rate", () => {
  test.each([
    ["--rate 20k --workload workloada", { clients: 2000, operations: 20_000, records: 1000 }],
    ["--rate 20k --workload workloada --p99 200", { clients: 8000, operations: 80_000 }],
    ["--rate 20k --workload workloada --dc a:3,b:3 --wan 50ms", { clients: 4000 }],
    ["--rate 20k --workload workloada --target processes", { operations: 100_000 }],
    ["--rate 100", { clients: 64, operations: 20_000, records: 1000 }],
    ["--rate 20k --threads 5 --operations 7", { clients: 5, operations: 7 }],
    ["--rate 20k --workload time-series", { clients: 2000, records: 1000 }],
    // Each client of the default workload owns records.
    ["--rate 20k", { clients: 2000, records: 2000 }],
    ["--rate 20k --records 1000", { clients: 1000, records: 1000 }],
  ])("%s has enough clients and operations", async (line, expected) => {
    const [{ clients, workload }] = (await plan(line)) as [PlannedRun];
    expect({ clients, ...workload }).toMatchObject(expected);
  });

  const ONE = "--read-level ONE --costs none --operations 1000 --json";
  const measure = async (line: string) => {
    return JSON.parse((await cli("quorum", ...`${ONE} ${line}`.split(" "))).out);
  };

  test("spare clients do not hide the stale reads of write-read", async () => {
    const { rows, warnings } = await measure("--write-level ONE --rate 5k --latency lnkd-disk");
    expect(rows[0].staleReadFraction).toBeGreaterThan(0.1);
    expect(String(warnings)).not.toContain("clients");
  });

  test("too few clients get a warning", async () => {
    const { warnings } = await measure("--write-level ALL --rate 5k --clients 2");
    expect(warnings[0]).toMatch(/waited for one of the 2 clients.* needs --clients 500/);
  });

  test("a result runs again with the same clients and operations", async () => {
    const out = path.join(newDir(), "out");
    const fake = createFakeExecutor();
    await cliWith(fake, "quorum", "--n", "1", "--rate", "1k,3k", "--out", out);
    await cliWith(fake, "run", path.join(out, "result.json"), "--out", `${out}-2`);
    expect(fake.trials.map(({ runs }) => runs[0]!.clients)).toEqual([100, 300, 100, 300]);
  });
});

test("bad input is refused before the start, with its cause", async () => {
  const dir = newDir();
  const lsm = writeCostProfile(dir, { engine: "lsm" }, "lsm.json");
  const again = writeCostProfile(dir, { engine: "lsm" }, "again.json");
  const broken = writeCostProfile(dir, { frameUs: -1 }, "broken.json");
  const many = Array.from({ length: 20 }, (_, i) => i + 3).join();
  for (const [line, cause] of [
    [`--engine memory,lsm --costs ${lsm},${broken}`, "broken.json is not a valid cost profile"],
    [`--engine memory,hashlog --costs ${lsm}`, "is the cost profile of lsm, not of memory"],
    [`--engine lsm --costs ${lsm},${again}`, "are both profiles of lsm"],
    [`--engine lsm --costs none,${lsm}`, "only files"],
    ["--costs fast", "auto, none or the path"],
    ["--engine lsm,rocksdb --costs none", "rocksdb cannot run in virtual time without"],
    ["--engine lsm,rocksbd", 'unknown engine "rocksbd"'],
    [`--nodes ${many} --clients ${many}`, "400 combinations (20 of --nodes × 20 of --clients)"],
    ["--costs auto --target processes", "--costs applies only to target sim"],
    ["--slow 4 --costs none", "remove --slow or --costs none"],
    ["--slow 4 --target process", "--slow applies only to target sim, processes"],
    ["--nodes 2,6", "--nodes 2 is fewer than the 3 replicas"],
    ["--nodes 6 --dc a:3,b:3", "remove --nodes, or write --dc a,b"],
    ["--nodes 2 --dc a,b", "--nodes 2 is fewer than the 3 replicas"],
    ["--durability disk", "--durability: "],
    ["--durability sync --target 127.0.0.1:7101 --dry-run", "--durability cannot change"],
    ["--nodes 6 --target 127.0.0.1:7101 --dry-run", "--nodes cannot change a running cluster"],
    ["--engine lsm,memory --target 127.0.0.1:7101 --dry-run", "--engine cannot change"],
    ["--arrivals poisson", "add --rate"],
    ["--hedge maybe", "--hedge: "],
  ] as const) {
    const fake = createFakeExecutor();
    const { exit, err } = await cliWith(fake, "quorum", ...line.split(" "));
    expect([line, exit, fake.trials.length]).toEqual([line, 64, 0]);
    expect(err).toContain(cause);
  }
});

describe("the nodes of earlier releases had no costs", () => {
  const SMALL = ["--n", "2", "--operations", "100"];
  const removeCosts = (file: string) => {
    const text = fs.readFileSync(file, "utf8");
    fs.writeFileSync(file, text.replace(/,\s*"costs": ?"none"/g, ""));
  };
  async function listCosts(...args: string[]) {
    const fake = createFakeExecutor();
    const { exit, err } = await cliWith(fake, ...args);
    expect(exit, err).toBe(0);
    return fake.trials.map(({ runs }) => runs[0]!.cluster!.costs ?? "none");
  }

  test("so their result runs again without", async () => {
    const out = path.join(newDir(), "out");
    const file = path.join(out, "result.json");
    await listCosts("quorum", ...SMALL, "--costs", "none", "--out", out);
    removeCosts(file);
    expect(await listCosts("run", file, "--out", `${out}-2`)).toEqual(Array(4).fill("none"));
  });

  test("so their saved command runs without, unlike one of today", async () => {
    const dir = newDir();
    const file = path.join(dir, "saved.yaml");
    await listCosts("quorum", "--n", "1", "--operations", "100", "--save", file);
    expect(await listCosts("run", file, "--out", path.join(dir, "new"))).toEqual(["auto"]);
    fs.writeFileSync(file, "quorum: {n: 1, operations: 100}");
    expect(await listCosts("run", file, "--out", path.join(dir, "old"))).toEqual(["none"]);
  });
});

describe("--calibrate", () => {
  test.each([
    ["--rate 5k", "--rate has no effect with --calibrate"],
    ["--costs mine.json", "choose a folder with --out"],
    ["--engine lsm,memory", "--calibrate fits one engine"],
    ["--engine lms", "lsm"],
    ["--predict", "--calibrate has no effect with --predict"],
  ])("refuses %s before it starts", async (line, message) => {
    const { exit, err } = await cli("quorum", "--calibrate", ...line.split(" "));
    expect(exit).toBe(64);
    expect(err).toContain(message);
  });

  test("does not replace a file that is not a profile", async () => {
    const dir = newDir();
    fs.mkdirSync(dir, { recursive: true });
    fs.writeFileSync(path.join(dir, "costs-lsm.json"), '{"mine": true}');
    const { exit, err } = await cli("quorum", "--calibrate", "--engine", "lsm", "--out", dir);
    expect(exit).toBe(64);
    expect(err).toContain("not a cost profile");
  });
});
