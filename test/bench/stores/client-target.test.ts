import { describe, expect, test } from "vitest";
import { createServedModule } from "../../../bench/addons/databases/measured-store.ts";
import type { ServedStore } from "../../../bench/addons/databases/served-store.ts";
import { Recorder } from "../../../bench/measure/record/recorder.ts";
import type { StoreClient } from "../../../bench/measure/store-client.ts";
import { newOperation, Outcome, PENDING, type Target } from "../../../bench/measure/target.ts";
import { ClientTarget } from "../../../bench/stores/client-target.ts";
import {
  STORE_ERRORS,
  StoreError,
  type StoreErrorCode,
} from "../../../bench/system/store-error.ts";
import { completeOptions } from "../../../engines/options.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { type Operation, OperationKind } from "../../../workloads/workload.ts";
import type { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { bytes, text } from "../../engines/support/stores.ts";
import {
  countByOperation,
  createYcsbWorkload,
  type OpenCluster,
  runYcsbPhase,
  withCluster,
} from "./clusters.ts";

const KEY = bytes("user1");
const VERIFY_DATA = "dataintegrity=true";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const ALL_PRESETS = ["workloada", "workloadb", "workloadc", "workloadf", "workloadd", "workloade"];
const PRESETS = isNightly ? ALL_PRESETS : ["workloada", "workloadf", "workloade"];
const SETTINGS = [
  ["dvv", 16],
  ["lww", 16],
  ["dvv", 1],
  ["vector-clock", 16],
] as const;

describe("YCSB on a cluster", () => {
  test.each(SETTINGS.slice(0, isNightly ? 4 : 2))(
    "%s, %i clients: every read finds its record, with the data that was written",
    async (conflicts, clients) => {
      await withCluster({ changes: { conflicts } }, async (cluster) => {
        const load = await runYcsbPhase(
          cluster,
          createYcsbWorkload("workloada", VERIFY_DATA),
          "load",
          clients,
        );
        expect(load.errors).toBe(0);
        expect(countByOperation(load).INSERT).toBe(150);
        for (const preset of PRESETS) {
          const run = await runYcsbPhase(
            cluster,
            createYcsbWorkload(preset, VERIFY_DATA),
            "run",
            clients,
          );
          expect(run.errorSamples).toEqual([]);
          expect(run.operations).toBe(400);
          for (const { operation, returns } of run.perOperation) {
            expect(Object.keys(returns), `${preset} ${operation}`).toEqual(["OK"]);
          }
          const { READ = 0, VERIFY = 0, ...counts } = countByOperation(run);
          expect(VERIFY).toBe(READ);
          if (preset !== "workloadf") continue;
          expect(counts["READ-MODIFY-WRITE"]).toBe(counts.UPDATE);
        }
      });
    },
  );
});

test("in a linearizable keyspace, every read finds the data that was written", async () => {
  const changes = { conflicts: "linearizable" } as const;
  await withCluster({ changes, durability: "group" }, async (cluster) => {
    const load = await runYcsbPhase(
      cluster,
      createYcsbWorkload("workloada", VERIFY_DATA),
      "load",
      16,
    );
    expect(load.errors).toBe(0);
    for (const preset of ["workloada", "workloadf", "workloadd"]) {
      const run = await runYcsbPhase(cluster, createYcsbWorkload(preset, VERIFY_DATA), "run", 16);
      expect(run.errorSamples).toEqual([]);
      expect(run.operations).toBe(400);
      const { READ = 0, VERIFY = 0 } = countByOperation(run);
      expect(VERIFY).toBe(READ);
      expect(READ).toBeGreaterThan(0);
    }
    const target = createTarget(cluster, createYcsbWorkload("workloada", "fieldcount=1"));
    expect(await runOperation(target, createOperation(OperationKind.insert, "one"))).toBe(
      Outcome.ok,
    );
    expect(await runOperation(target, createOperation(OperationKind.update, "two"))).toBe(
      Outcome.ok,
    );
    const { values, context } = await cluster.client.get("ycsb", KEY);
    expect({ values: values.map(text), context }).toEqual({ values: ["two"], context: undefined });
    expect(await runOperation(target, createOperation(OperationKind.delete))).toBe(Outcome.ok);
    expect(await runOperation(target, createOperation(OperationKind.read))).toBe(Outcome.notFound);
    // Linearizability is per key, so the keyspace does not support scans.
    const scan = { ...createOperation(OperationKind.scan), scanLength: 3 };
    expect(await runOperation(target, scan)).toBe(Outcome.error);
    expect(target.fatal).toMatchObject({ code: "CLUSTER_KEYSPACE" });
  });
});

test("user bytes are counted once, and file bytes once per replica", async () => {
  await withCluster({}, async (cluster) => {
    const target = createTarget(cluster, createYcsbWorkload("workloada", "fieldcount=1"));
    const sumBytesWritten = () => {
      return Object.values(cluster.stats().bytesWritten!).reduce((sum, count) => sum + count, 0);
    };
    const before = sumBytesWritten();
    const value = "v".repeat(1000);
    for (let i = 0; i < 20; i++) {
      const operation = { ...createOperation(OperationKind.insert, value), key: bytes(`key${i}`) };
      expect(await runOperation(target, operation)).toBe(Outcome.ok);
    }
    await cluster.flush();
    const keyBytes = 10 * 4 + 10 * 5;
    expect(cluster.stats()).toMatchObject({
      userBytesWritten: 20_000 + keyBytes,
      userBytesRead: 0,
    });
    // By now, two or three replicas have written each value.
    expect(sumBytesWritten() - before).toBeGreaterThan(2 * 20_000);
    expect(cluster.stats().spaceAmplification).toBeUndefined();
    const read = { ...createOperation(OperationKind.read), key: bytes("key7") };
    expect(await runOperation(target, read)).toBe(Outcome.ok);
    expect(cluster.stats().userBytesRead).toBe(1004);
  });
});

/** Runs one operation to completion. */
async function runOperation(target: Target, operation: Operation): Promise<Outcome> {
  let outcome = target.start(0, operation);
  while (outcome === PENDING) {
    try {
      const value = await target.pending;
      outcome = target.resume(0, operation, value);
    } catch (error) {
      outcome = target.fail(0, operation, error);
    }
  }
  target.finish(0, operation, outcome, 0, 0, systemClock.now());
  return outcome;
}

function createTarget(cluster: OpenCluster, workload: CoreWorkload): Target {
  const recorder = new Recorder({
    latency: true,
    openLoop: false,
    startNs: 0,
    notFoundFails: true,
  });
  return cluster.newTarget({ workload, clients: 1, clock: systemClock, recorder });
}

const createOperation = (kind: OperationKind, value = ""): Operation => {
  return { ...newOperation(), kind, key: KEY, value: bytes(value) };
};

describe("one operation on a cluster", () => {
  const workload = createYcsbWorkload("workloada", "fieldcount=1");

  test("an update replaces the previous value, and leaves no siblings", async () => {
    await withCluster({}, async (cluster) => {
      const target = createTarget(cluster, workload);
      expect(await runOperation(target, createOperation(OperationKind.read))).toBe(
        Outcome.notFound,
      );
      expect(await runOperation(target, createOperation(OperationKind.insert, "one"))).toBe(
        Outcome.ok,
      );
      for (const value of ["two", "three"]) {
        expect(await runOperation(target, createOperation(OperationKind.update, value))).toBe(
          Outcome.ok,
        );
        const { values } = await cluster.client.get("ycsb", KEY);
        expect(values.map(text)).toEqual([value]);
      }
      expect(target.notes!()).toEqual([]);
      expect(await runOperation(target, createOperation(OperationKind.delete))).toBe(Outcome.ok);
      expect(await runOperation(target, createOperation(OperationKind.read))).toBe(
        Outcome.notFound,
      );
    });
  });

  test("siblings are counted, and resolved by the next update", async () => {
    await withCluster({}, async (cluster) => {
      const target = createTarget(cluster, workload);
      for (const value of ["b", "c", "a"]) await cluster.client.put("ycsb", KEY, bytes(value));
      expect(await runOperation(target, createOperation(OperationKind.read))).toBe(Outcome.ok);
      expect(target.notes!()).toEqual(["1 read returned multiple siblings, at most 3 per key"]);
      expect(await runOperation(target, createOperation(OperationKind.update, "d"))).toBe(
        Outcome.ok,
      );
      expect(await runOperation(target, createOperation(OperationKind.read))).toBe(Outcome.ok);
      expect(target.notes!()).toEqual(["2 reads returned multiple siblings, at most 3 per key"]);
      const { values } = await cluster.client.get("ycsb", KEY);
      expect(values.map(text)).toEqual(["d"]);
    });
  });

  test("a read of siblings uses the bytewise greatest value", async () => {
    await withCluster({}, async (cluster) => {
      const target = createTarget(cluster, createYcsbWorkload("workloada"));
      for (const letter of ["b", "c", "a"]) {
        await cluster.client.put("ycsb", KEY, bytes(letter.repeat(60)));
      }
      const field = { ...createOperation(OperationKind.update, "x".repeat(20)), field: 2 };
      expect(await runOperation(target, field)).toBe(Outcome.ok);
      const { values } = await cluster.client.get("ycsb", KEY);
      expect(values.map(text)).toEqual(["c".repeat(40) + "x".repeat(20)]);
    });
  });

  test("a field update misses an absent record, and otherwise keeps other fields", async () => {
    await withCluster({}, async (cluster) => {
      const fields = createYcsbWorkload("workloada");
      const target = createTarget(cluster, fields);
      const update = { ...createOperation(OperationKind.update, "x".repeat(20)), field: 1 };
      expect(await runOperation(target, update)).toBe(Outcome.notFound);
      const record = "a".repeat(20) + "b".repeat(20) + "c".repeat(20);
      await runOperation(target, createOperation(OperationKind.insert, record));
      expect(await runOperation(target, update)).toBe(Outcome.ok);
      const { values } = await cluster.client.get("ycsb", KEY);
      expect(text(values[0])).toBe("a".repeat(20) + "x".repeat(20) + "c".repeat(20));
    });
  });

  test("a failed operation counts as an error, but a closed client ends the run", async () => {
    await withCluster({}, async (cluster) => {
      const target = createTarget(cluster, workload);
      const long = { ...createOperation(OperationKind.insert), key: new Uint8Array(70_000) };
      expect(await runOperation(target, long)).toBe(Outcome.error);
      expect(target.fatal).toBeUndefined();
      cluster.client.close();
      expect(await runOperation(target, createOperation(OperationKind.read))).toBe(Outcome.error);
      expect(target.fatal).toMatchObject({ code: "CLUSTER_CLOSED" });
    });
  });
});

test("a compare-and-set update is abandoned if its reads stay stale", async () => {
  const old = { values: [bytes("a".repeat(60))], attempts: 1 };
  const staleClient: StoreClient = {
    wantsContext: false,
    get: async () => old,
    getFromAll: async () => old,
    put: async () => old,
    compareAndSet: async () => false,
    delete: async () => old,
    scan: async () => ({ entries: [], next: undefined }),
    codeOf: () => undefined,
    isFatal: () => false,
  };
  let nowNs = 0;
  const clock = { now: () => (nowNs += 1e9) };
  const recorder = new Recorder({
    latency: true,
    openLoop: false,
    startNs: 0,
    notFoundFails: true,
  });
  const workload = createYcsbWorkload("workloada", "ringbench.compareandset=true");
  const options = { workload, clients: 1, clock, recorder };
  const target = new ClientTarget(options, {
    clients: [staleClient],
    userBytes: { written: 0, read: 0 },
  });
  const update = { ...createOperation(OperationKind.update, "x".repeat(20)), field: 0 };
  expect(await runOperation(target, update)).toBe(Outcome.error);
  expect(target.fatal).toBeUndefined();
  // STORE_OUTRUN is the code for a compare-and-set that kept failing until it was abandoned.
  expect(target.notes()).toContain("operations that failed: 1 STORE_OUTRUN");
});

describe("a store that rejects writes", () => {
  const found = { values: [bytes("a".repeat(60))], attempts: 1 };
  const createRejectingClient = (code: () => StoreErrorCode | undefined): StoreClient => {
    const write = async () => {
      const currentCode = code();
      if (currentCode !== undefined)
        throw new StoreError(currentCode, "here: rejected by the test");
      return found;
    };
    return {
      wantsContext: false,
      ...STORE_ERRORS,
      get: async () => found,
      getFromAll: async () => found,
      put: write,
      delete: write,
      scan: async () => ({ entries: [], next: undefined }),
    };
  };
  /** Issues one write per scripted response, and returns the outcomes until the run ends. */
  const collectOutcomes = async (
    responses: readonly (StoreErrorCode | "ok")[],
    isLoaded = false,
  ) => {
    let currentCode: StoreErrorCode | undefined;
    const time = { latency: true, openLoop: false, startNs: 0, notFoundFails: true };
    const recorder = new Recorder(time);
    const options = {
      workload: createYcsbWorkload("workloada"),
      clients: 1,
      clock: systemClock,
      recorder,
    };
    // How the store is used: the key space, and the read and write consistency levels.
    const levels = { space: "one", read: "primary", write: "async", clients: 1, scans: false };
    // `promise` is the store's consistency guarantee for reads.
    const info = { version: "1", copies: 1, durability: "os", notes: [], promise: "fresh" };
    const clients = [createRejectingClient(() => currentCode)];
    const store = { ...info, clients } as unknown as ServedStore;
    const module = createServedModule("fake", store, levels, { clients, isLoaded });
    const target = (await module.open(completeOptions({ dir: "." }))).newTarget(options);
    const outcomes: string[] = [];
    for (const answer of responses) {
      currentCode = answer === "ok" ? undefined : answer;
      const outcome = await runOperation(target, createOperation(OperationKind.insert, "one"));
      outcomes.push(outcome === Outcome.ok ? "ok" : "error");
      if (target.fatal !== undefined) return [...outcomes, "end"];
    }
    return outcomes;
  };

  test.each(["STORE_READ_ONLY", "STORE_FULL"] as const)(
    "%s ends the run on the first write, but is a temporary error afterwards",
    async (code) => {
      expect(await collectOutcomes([code, "ok"])).toEqual(["error", "end"]);
      const responses = ["ok", code, code, "ok"] as const;
      expect(await collectOutcomes(responses)).toEqual(["ok", "error", "error", "ok"]);
      expect(await collectOutcomes([code, "ok"], true)).toEqual(["error", "ok"]);
    },
  );

  // STORE_FOREIGN means that the key space contains data that ringbench did not write.
  test.each(["STORE_PASSWORD", "STORE_FOREIGN"] as const)(
    "%s always ends the run",
    async (code) => {
      expect(await collectOutcomes(["ok", code, "ok"])).toEqual(["ok", "error", "end"]);
    },
  );

  // STORE_LOST means a lost connection, and STORE_REPLICAS that too few replicas responded.
  test.each(["STORE_LOST", "STORE_TIMEOUT", "STORE_UNREACHABLE", "STORE_REPLICAS"] as const)(
    "%s never ends the run",
    async (code) => {
      expect(await collectOutcomes([code, "ok"])).toEqual(["error", "ok"]);
    },
  );
});
