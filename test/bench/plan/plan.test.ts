import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { parseExperiment } from "../../../bench/spec/experiment-file.ts";
import { planWithSeeds, planYamlLines } from "./plans.ts";

// Tests how an experiment file is expanded into runs. A run's `factors` are the settings that vary
// between runs, and `offer` is its load model. `leftOut` has the reasons for skipped combinations.
// The target `process` is a cluster in one process, and `processes` has one process per node.

const WORKLOAD_A = "workload: workloada";
const MIB = 2 ** 20;
const SWEEP_LINES = ["repeat: 3", WORKLOAD_A, "consistency: {r: [1, 2, 3], w: [1, 2, 3]}"];

test("a one-line file plans one run of a standalone engine, with all defaults", async () => {
  const { runs, leftOut } = await planYamlLines(WORKLOAD_A);
  expect(leftOut).toEqual([]);
  expect(runs).toEqual([
    {
      index: 0,
      repeat: 1,
      seed: expect.any(Number),
      target: "engine",
      engine: "lsm",
      engineSettings: {},
      durability: "os",
      cacheBytes: 32 * 2 ** 20,
      clients: 16,
      offer: { kind: "closed" },
      workload: {
        name: "workloada",
        records: 10_000,
        operations: 100_000,
        warmupOperations: 5000,
        valueBytes: 1000,
        properties: {},
      },
      faults: [],
      factors: {},
    },
  ]);
});

test("a run that only evaluates a model has no store, and cannot be given one", async () => {
  const file = "placement: {strategy: random-tokens, tokens: [4, 16]}";
  const { runs } = await planYamlLines(file);
  expect(runs.map(({ factors }) => factors.tokens).toSorted()).toEqual([16, 4]);
  expect(runs.find(({ factors }) => factors.tokens === 4)).toMatchObject({
    target: "computed",
    cacheBytes: 0,
    workload: { name: "placement", records: 0 },
    computed: { kind: "placement", strategy: "random-tokens", nodes: 30, tokens: 4, rings: 1 },
  });
  const expectedError = 'setting "workload" is missing';
  for (const computing of [file, "detection: swim", "staleness: lnkd-disk"]) {
    expect(() => parseExperiment(computing, "redis://a"), computing).toThrow(expectedError);
  }
});

test("a memory limit applies only to targets that run in their own processes", async () => {
  const { runs } = await planYamlLines(
    WORKLOAD_A,
    "target: [engine, process, processes]",
    "memory: [1MiB, 2MiB]",
  );
  const found = runs.map(({ target, memoryBytes = 0 }) => `${target} ${memoryBytes / MIB}`);
  const limited = ["engine 1", "engine 2", "processes 1", "processes 2"];
  expect(found.toSorted()).toEqual([...limited.slice(0, 2), "process 0", ...limited.slice(2)]);
  const { factors } = runs.find(({ target }) => target === "engine")!;
  expect(factors).toHaveProperty("memoryBytes");
});

test("a run omits settings that its target does not support", async () => {
  const { runs } = await planYamlLines(
    WORKLOAD_A,
    "target: [engine, process]",
    "load: {waitForCompactions: true}",
  );
  const found = runs.map(({ target, waitForCompactions, factors }) => {
    return [target, waitForCompactions, factors.waitForCompactions];
  });
  expect(new Map(found.map(([target, ...values]) => [target, values]))).toEqual(
    new Map([
      ["engine", [true, "true"]],
      ["process", [undefined, "false"]],
    ]),
  );
});

test("a trace sets its own record and operation counts, and no other workload's", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-plan-"));
  try {
    const file = path.join(dir, "a.csv");
    fs.writeFileSync(file, "operation,key,size\nget,a,\nset,b,9\nadd,c,9\n");
    const plan = (more: string) => planYamlLines(`workload: {name: [trace, workloadc], ${more}}`);
    const getTraceCounts = ({ runs }: Awaited<ReturnType<typeof planYamlLines>>) => {
      const workloads = runs.map(({ workload }) => workload);
      const [{ records, operations, trace }, other] = workloads.toSorted((a, b) => {
        return a.name.localeCompare(b.name);
      }) as [(typeof workloads)[0], (typeof workloads)[0]];
      expect([other.records, other.trace]).toEqual([10_000, undefined]);
      return { records, operations, trace };
    };
    const all = { records: 1, trace: file };
    expect(getTraceCounts(await plan(`trace: ${file}`))).toEqual({ ...all, operations: 3 });
    expect(getTraceCounts(await plan(`trace: ${file}, time: 1s`))).toEqual({
      ...all,
      operations: 0,
    });
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
});

test("converts units, levels, data centres, loads and faults for the executor", async () => {
  const { runs } = await planYamlLines(
    "target: sim",
    "workload:",
    "  {name: workloadb, records: 1M, time: 2min, value: 1KiB, properties: {zeropadding: 4}}",
    "cluster: {nodes: {eu: 3, us: 2}, wan: 40ms, latency: lnkd-ssd}",
    "keyspace: {n: {eu: 2, us: 1}, conflicts: lww, quorum: sloppy}",
    "consistency: {r: ONE, w: 2, pr: 1, fanOut: r, repair: off}",
    "load: {rate: {from: 100, to: 1k, over: 10s, steps: 4}, arrivals: poisson, clients: 64}",
    "faults:",
    "  - {kind: slow, of: [n1, n5], at: 500ms, for: 5s}",
    "  - {kind: dc-loss, of: us, at: 10s}",
  );
  expect(runs[0]).toMatchObject({
    cluster: {
      nodes: { eu: 3, us: 2 },
      replicas: { eu: 2, us: 1 },
      wanMs: 40,
      latency: "lnkd-ssd",
      conflicts: "lww",
      sloppy: true,
      write: { count: 2 },
      read: { level: "ONE", primaries: 1 },
      fanOut: "r",
      repair: "off",
    },
    workload: {
      records: 1e6,
      operations: 0,
      seconds: 120,
      valueBytes: 1024,
      properties: { zeropadding: "4" },
    },
    clients: 64,
    offer: {
      kind: "open",
      schedule: "shared",
      arrivals: "poisson",
      ratePerSec: 100,
      change: { toPerSec: 1000, overMs: 10_000, steps: 4 },
    },
    faults: [
      { kind: "slow", of: ["n1", "n5"], atMs: 500, forMs: 5000, factor: 10 },
      { kind: "dc-loss", of: ["us"], atMs: 10_000 },
    ],
  });
});

test("a list yields one run per value, each labelled with its factors", async () => {
  const { runs } = await planYamlLines(...SWEEP_LINES);
  expect(runs.length).toBe(27);
  const factors = new Set(runs.map((run) => JSON.stringify(run.factors)));
  expect([...factors].sort()).toEqual(
    [1, 2, 3].flatMap((r) => [1, 2, 3].map((w) => JSON.stringify({ r, w }))),
  );
});

test("runs with different warm-ups are not repeats of each other", async () => {
  const { runs } = await planYamlLines("workload: {name: workloada, warmup: [0, 100]}");
  expect(runs.map(({ factors }) => factors.warmupOperations).toSorted()).toEqual([0, 100]);
});

test("engine settings accept lists too, and varying ones become factors", async () => {
  const engineLine = "engine: [lsm, {name: lsm, memtableBytes: [1MiB, 4MiB], tiered: true}]";
  const { runs, leftOut } = await planYamlLines(WORKLOAD_A, engineLine, "cache: [4MiB, 32MiB]");
  const sorted = [...runs].sort((a, b) => a.index - b.index);
  const small = { memtableBytes: MIB, tiered: true };
  expect(sorted.map(({ engineSettings, factors }) => [engineSettings, factors])).toEqual([
    [{}, { cacheBytes: 4 * MIB }],
    [{}, { cacheBytes: 32 * MIB }],
    [small, { "lsm.memtableBytes": MIB, cacheBytes: 4 * MIB }],
    [small, { "lsm.memtableBytes": MIB, cacheBytes: 32 * MIB }],
    [
      { ...small, memtableBytes: 4 * MIB },
      { "lsm.memtableBytes": 4 * MIB, cacheBytes: 32 * MIB },
    ],
  ]);
  expect(leftOut).toEqual([expect.stringContaining("raise cacheBytes or lower memtableBytes")]);
});

test("an invalid combination is skipped with a reason if other ones are valid", async () => {
  const { runs, leftOut } = await planYamlLines(
    WORKLOAD_A,
    "keyspace: {n: [1, 3]}",
    "consistency: {r: [1, 2], w: 1}",
  );
  expect(runs.map(({ factors }) => factors)).toEqual(
    expect.arrayContaining([
      { n: 1, r: 1 },
      { n: 3, r: 1 },
      { n: 3, r: 2 },
    ]),
  );
  expect(runs.length).toBe(3);
  expect(leftOut).toEqual(["R 2 exceeds N 1"]);
});

test("equivalent combinations run only once", async () => {
  const quorums = "consistency: {r: [1, 2], w: [1, 2]}";
  const linearizableLines = [
    "durability: group",
    "keyspace: {conflicts: [dvv, linearizable]}",
    quorums,
  ];
  expect((await planYamlLines(WORKLOAD_A, ...linearizableLines)).runs.length).toBe(4 + 1);
  expect((await planYamlLines(WORKLOAD_A, "target: [engine, process]", quorums)).runs.length).toBe(
    1 + 4,
  );
  expect((await planYamlLines("workload: [workloada, workloada]")).runs.length).toBe(1);
});

test("a setting that only some items of a list have becomes a factor", async () => {
  const { runs } = await planYamlLines(
    WORKLOAD_A,
    "load: [{clients: 1}, {rate: 500}, {highest: {p99: 5ms, from: 9}}]",
  );
  const sorted = [...runs].sort((a, b) => a.index - b.index).map(({ factors }) => factors);
  expect(sorted).toEqual([
    { clients: 1 },
    { clients: 16, rate: 500 },
    { clients: 16, rate: "highest with p99 under 5 ms" },
  ]);
  expect(runs.find(({ search }) => search !== undefined)!.offer).toMatchObject({ ratePerSec: 9 });
});

test("each repeat runs every setting once, in a different order", async () => {
  const { runs } = await planYamlLines(...SWEEP_LINES);
  const rounds = [0, 9, 18].map((from) => runs.slice(from, from + 9));
  rounds.forEach((round, i) => {
    expect(new Set(round.map(({ repeat }) => repeat))).toEqual(new Set([i + 1]));
    expect(new Set(round.map(({ factors }) => JSON.stringify(factors))).size).toBe(9);
  });
  const orders = rounds.map((round) => round.map(({ factors }) => JSON.stringify(factors)).join());
  expect(new Set(orders).size).toBe(3);
  expect([...runs].map(({ index }) => index).sort((a, b) => a - b)).toEqual([...Array(27).keys()]);
});

test("the file's seed determines the order of the runs and one seed for each repeat", async () => {
  const { runs } = await planYamlLines("seed: 5", ...SWEEP_LINES);
  expect((await planYamlLines("seed: 5", ...SWEEP_LINES)).runs).toEqual(runs);
  expect(new Set(runs.map(({ seed }) => seed)).size).toBe(3);
  expect(new Set(runs.map(({ seed, repeat }) => `${seed} ${repeat}`)).size).toBe(3);
  const others = (await planYamlLines("seed: 6", ...SWEEP_LINES)).runs;
  expect(others.map(({ index }) => index)).not.toEqual(runs.map(({ index }) => index));
  expect(new Set([...runs, ...others].map(({ seed }) => seed)).size).toBe(6);
});

test("`parts` are sub-experiments of one plan, and inherit top-level settings", async () => {
  const { runs } = await planYamlLines(
    WORKLOAD_A,
    "repeat: 2",
    "parts:",
    "  engines: {engine: [lsm, hashlog]}",
    "  quorums: {target: sim, repeat: 1, consistency: {r: [1, 2], w: 2}}",
  );
  const sorted = [...runs]
    .sort((a, b) => a.index - b.index)
    .map((run) => [run.repeat, run.factors]);
  expect(sorted).toEqual([
    [1, { part: "engines", engine: "lsm" }],
    [2, { part: "engines", engine: "lsm" }],
    [1, { part: "engines", engine: "hashlog" }],
    [2, { part: "engines", engine: "hashlog" }],
    [1, { part: "quorums", r: 1 }],
    [1, { part: "quorums", r: 2 }],
  ]);
});

test("a run across data centres is serialised as in existing journals", async () => {
  const plan = await planWithSeeds(
    "per-run",
    "target: sim",
    "engine: memory",
    "cluster: {nodes: {eu: 3, us: 3}, wan: 40ms, costs: none}",
    "durability: os",
    "keyspace: {conflicts: lww}",
    "consistency: LOCAL_QUORUM",
    "workload: {name: write-read, records: 300, operations: 2k, value: 100}",
  );
  // This is how the run was stored before clients were placed in every data centre. It must not
  // change, so that an old output directory can be resumed.
  const run =
    '{"index":0,"repeat":1,"seed":353284259,"target":"sim","engine":"memory","engineSettings":{},' +
    '"durability":"os","cacheBytes":33554432,"cluster":{"nodes":{"eu":3,"us":3},' +
    '"replicas":{"eu":3,"us":3},"conflicts":"lww","sloppy":false,"read":{"level":"LOCAL_QUORUM"},' +
    '"write":{"level":"LOCAL_QUORUM"},"fanOut":"all","repair":"background","wanMs":40},' +
    '"workload":{"name":"write-read","records":300,"operations":2000,"warmupOperations":100,' +
    '"valueBytes":100,"properties":{}},"clients":16,"offer":{"kind":"closed"},"faults":[],' +
    '"factors":{}}';
  expect(plan.runs.map((plannedRun) => JSON.stringify(plannedRun))).toEqual([run]);
});

test("identical list items with different `as` names are separate runs", async () => {
  const stores = await planYamlLines(
    WORKLOAD_A,
    "store: [{start: redis, as: one}, {start: redis, as: other}]",
  );
  expect(stores.runs.map(({ as }) => as).toSorted()).toEqual(["one", "other"]);
  const loads = await planYamlLines(
    WORKLOAD_A,
    "load: [{as: one, clients: 2}, {as: other, clients: 2}]",
  );
  expect(loads.runs.map(({ factors }) => factors.load).toSorted()).toEqual(["one", "other"]);
});

test("an `as` alias is the factor instead of its settings, if it identifies them", async () => {
  const listFactorNames = async (load: string) => {
    const { runs } = await planYamlLines(WORKLOAD_A, "cache: [8MiB, 16MiB]", `load: [${load}]`);
    return new Set(runs.flatMap(({ factors }) => Object.keys(factors)));
  };
  const named = "{as: one, clients: 2}, {as: other, clients: 4}";
  expect(await listFactorNames(named)).toEqual(new Set(["cacheBytes", "load"]));
  const all = new Set(["cacheBytes", "clients", "load"]);
  expect(await listFactorNames(`${named}, {clients: 8}`)).toEqual(all);
  expect(await listFactorNames("{as: one, clients: [2, 4]}")).toEqual(all);
});
