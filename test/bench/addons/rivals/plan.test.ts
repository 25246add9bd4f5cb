import { expect, test } from "vitest";
import { planDbBench } from "../../../../bench/addons/rivals/db-bench/plan.ts";

const WORKLOAD = {
  name: "fillsync",
  records: 50_000,
  operations: 50_000,
  valueBytes: 100,
  warmupOperations: 0,
  properties: {},
};
const SETTINGS = {
  benchmarks: ["fillsync", "fillbatch", "fillrandom", "readrandom", "readseq", "deleterandom"],
  workload: WORKLOAD,
  durability: "os",
  clients: 1,
  latency: true,
  seed: 7,
} as const;

function planProcesses(
  change: Partial<Parameters<typeof planDbBench>[0]> = {},
  cacheBytes = 1 << 25,
) {
  const processes = planDbBench({ ...SETTINGS, ...change }, "/data", cacheBytes);
  return processes.map(({ flags, benchmarks }) => ({
    flags: new Map(flags.map((flag) => flag.slice(2).split("=") as [string, string])),
    names: benchmarks.map(({ nativeName }) => nativeName),
    // ringbench's names for the benchmarks, or undefined for an untimed fill.
    ownNames: benchmarks.map(({ benchmark }) => benchmark?.name),
  }));
}

test("benchmarks with the same flags share a process, and fillsync runs in its own", () => {
  const [synced, rest, ...more] = planProcesses();
  expect(more).toEqual([]);
  expect(synced!.names).toEqual(["fillsync"]);
  expect(rest!.names).toEqual(SETTINGS.benchmarks.slice(1));
  expect(synced!.flags.get("writes")).toBe("50");
  expect(rest!.flags.get("writes")).toBe("50000");
  expect(rest!.flags.get("benchmarks")).toBe(
    "fillbatch,waitforcompaction,stats,fillrandom,waitforcompaction,stats,readrandom,stats," +
      "readseq,stats,deleterandom,waitforcompaction,stats",
  );
  for (const { flags } of [synced!, rest!]) {
    expect(flags.get("use_existing_db")).toBe("0");
    expect(Object.fromEntries(flags)).toMatchObject({
      db: "/data",
      key_size: "16",
      value_size: "100",
      num: "50000",
      threads: "1",
      compression_type: "lz4",
      compression_ratio: "0.5",
      bloom_bits: "10",
      cache_size: "33554432",
      histogram: "1",
      seek_nexts: "1",
    });
    expect(flags.has("sync")).toBe(false);
    expect(flags.has("disable_wal")).toBe(false);
  }
});

test("only mixgraph gets the mixgraph flags", () => {
  const [{ flags }] = planProcesses({ benchmarks: ["mixgraph"] }) as [
    ReturnType<typeof planProcesses>[number],
  ];
  expect(Object.fromEntries(flags)).toMatchObject({
    keyrange_num: "30",
    mix_get_ratio: "0.83",
    mix_put_ratio: "0.14",
    mix_seek_ratio: "0.03",
  });
  expect(planProcesses()[0]!.flags.has("keyrange_num")).toBe(false);
});

test("each process has its own seed, so reads do not repeat the keys of the fill", () => {
  const processes = planProcesses({
    benchmarks: ["fillrandom", "readseq", "readrandom"],
    clients: 2,
  });
  expect(processes.map(({ flags }) => flags.get("seed"))).toEqual(["7", "1000010", "2000013"]);
});

test("compact does not restart db_bench, which would empty its cache", () => {
  const processes = planProcesses({ benchmarks: ["fillseq", "compact", "readrandom"] });
  expect(processes.map(({ names }) => names)).toEqual([["fillseq", "compact", "readrandom"]]);
});

// ringbench's readafterwrites is a readrandom that runs before the compactions have finished.
test("waits for compactions after writes, unless readafterwrites comes next", () => {
  const benchmarks = ["fillseq", "fillrandom", "readafterwrites", "readrandom", "overwrite"];
  const [single, ...more] = planProcesses({ benchmarks });
  expect(more).toEqual([]);
  expect(single!.flags.get("benchmarks")).toBe(
    "fillseq,waitforcompaction,stats,fillrandom,stats,readrandom,waitforcompaction,stats," +
      "readrandom,stats,overwrite,waitforcompaction,stats",
  );
  const [loaded] = planProcesses({ benchmarks: ["readrandom"] });
  expect(loaded!.flags.get("benchmarks")).toBe("filluniquerandom,waitforcompaction,stats");
});

test("adds an untimed fill before a read that follows no fill, or only a partial one", () => {
  const [fill, reads] = planProcesses({ benchmarks: ["readrandom", "readseq"] });
  expect(fill!.names).toEqual(["filluniquerandom"]);
  expect(fill!.ownNames).toEqual([undefined]);
  expect(fill!.flags.get("use_existing_db")).toBe("0");
  expect(reads!.names).toEqual(["readrandom", "readseq"]);
  expect(reads!.flags.get("use_existing_db")).toBe("1");
  const after = planProcesses({ benchmarks: ["fillsync", "readrandom"] });
  expect(after.map(({ names }) => names[0])).toEqual([
    "fillsync",
    "filluniquerandom",
    "readrandom",
  ]);
});

test("a fill does not join a process that reuses an existing database", () => {
  const processes = planProcesses({ benchmarks: ["readrandom", "fillrandom", "readrandom"] });
  expect(processes.map(({ names }) => names.join())).toEqual([
    "filluniquerandom",
    "readrandom",
    "fillrandom,readrandom",
  ]);
  expect(processes.map(({ flags }) => flags.get("use_existing_db"))).toEqual(["0", "1", "0"]);
});

test("maps durability to flags, and disables the WAL only if nothing is synced", () => {
  const planFlags = (durability: "memory" | "group" | "sync") =>
    planProcesses({ durability, benchmarks: ["fillsync", "fillseq"] }).map(({ flags }) => flags);
  for (const durability of ["group", "sync"] as const) {
    for (const flags of planFlags(durability)) expect(flags.get("sync")).toBe("1");
  }
  const [synced, unsynced] = planFlags("memory");
  expect(synced!.has("disable_wal")).toBe(false);
  expect(unsynced!.get("disable_wal")).toBe("1");
});

test("clients become threads that share the operations; scans use one thread", () => {
  const benchmarks = ["fillrandom", "readseq", "compact", "readrandom"];
  const processes = planProcesses({
    benchmarks,
    clients: 16,
    workload: { ...WORKLOAD, operations: 1000 },
  });
  expect(processes.map(({ names }) => names.join())).toEqual([
    "fillrandom",
    "readseq,compact",
    "readrandom",
  ]);
  expect(processes.map(({ flags }) => flags.get("threads"))).toEqual(["16", "1", "16"]);
  expect(processes[0]!.flags.get("writes")).toBe("63");
  expect(processes[1]!.flags.get("reads")).toBe("1000");
});

test("handles few records, disabled latencies, a writer rate limit and seed 0", () => {
  const workload = { ...WORKLOAD, records: 10, operations: 10 };
  const [synced] = planProcesses({ benchmarks: ["fillsync"], workload });
  expect(synced!.flags.get("num")).toBe("1000");
  expect(synced!.flags.get("writes")).toBe("1");
  const benchmarks = ["fillrandom", "readwhilewriting"];
  const change = { benchmarks, latency: false, writerOpsPerSec: 1000, seed: 0 };
  const [first, whileWriting] = planProcesses(change);
  expect(whileWriting!.flags.get("benchmark_write_rate_limit")).toBe("116000");
  expect(whileWriting!.flags.get("histogram")).toBe("0");
  // With 0, db_bench would use the current time.
  expect(first!.flags.get("seed")).toBe("1");
});

test("only steady benchmarks get --duration, and only if the time is their first limit", () => {
  const workload = { ...WORKLOAD, seconds: 1.5 };
  const benchmarks = ["fillrandom", "readrandom", "overwrite", "deleterandom"];
  const listDurations = (change: Parameters<typeof planProcesses>[0]) =>
    planProcesses({ benchmarks, workload, acceptsDuration: true, ...change }).flatMap(
      ({ names, flags }) => names.map(() => flags.get("duration") ?? "-"),
    );
  expect(listDurations({ isTimed: true }).join("")).toBe("-22-");
  expect(listDurations({ workload: { ...workload, operations: 1e9 } }).join("")).toBe("-22-");
  expect(listDurations({ ratePerSec: 1000 }).join("")).toBe("-22-");
  expect(listDurations({}).join("")).toBe("----");
  expect(listDurations({ isTimed: true, acceptsDuration: false }).join("")).toBe("----");
});
