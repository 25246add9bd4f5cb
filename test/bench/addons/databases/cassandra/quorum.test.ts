// Tests `quorum --target cassandra://...`. Only the last test connects to a server.

import { expect, test } from "vitest";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { prepareQuorum } from "../../../../../bench/methods/quorum/method.ts";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { runBenchmark } from "../../../../../bench/run/lifecycle.ts";
import type { Spec } from "../../../../../bench/spec/fields.ts";
import type { ByCentre } from "../../../../../bench/stores/cluster/measured-cluster.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { cli } from "../../../cli/run-cli.ts";

const target = "cassandra://me:secret@db.invalid:9042";
const NODE = process.env.RINGBENCH_CASSANDRA;

/** Each awaited replica adds latency, and rows have only what the adapter reports. */
async function measure(spec: Spec, replicas: ByCentre) {
  const n = Object.values(replicas).reduce((sum, count) => sum + count);
  const rank = (level = "") => 1 + ["ONE", "QUORUM", "ALL"].indexOf(level);
  const fake = createFakeExecutor({
    latencyNs: ({ store }) => 1e6 * (1 + rank(store!.reads) + 2 * rank(store!.writes)),
    amendRow: (row, { store }: PlannedRun) => {
      const { reads, writes } = store!;
      return { ...row, cluster: { nodes: n, n, reads, writes, conflicts: "lww" } };
    },
  });
  const cassandra = {
    address: target,
    replicas,
    version: "fake",
    durability: "memory",
  } as const;
  const options = { inspectCassandra: async () => cassandra };
  const outcome = await runBenchmark(
    (session) => prepareQuorum({ target, operations: "200", ...spec }, options, session),
    {
      ...{ ...fake, timer: systemTimer, signal: new AbortController().signal, emit: () => {} },
      ...{ argv: ["quorum"], allowMemoryLimits: async () => {} },
    },
  );
  return { ...outcome, runs: fake.trials.map(({ runs }) => runs[0]!) };
}

test("the levels of Cassandra get the same advice, and no output has the password", async () => {
  const spec = { staleness: "0", survive: ["nodes=1"] };
  const { runs, details, result } = await measure(spec, { east: 3 });
  expect(runs.every((run) => run.target === "store" && run.store!.address === target)).toBe(true);
  expect(details.document).toMatchObject({ advice: { r: 2, w: 2 }, durable: true });
  expect(JSON.stringify([details.document, result])).not.toContain("secret");
  expect(result.experiment!.quorum).not.toHaveProperty("engine");
});

test("its replicas decide which levels and losses are possible", async () => {
  const { runs } = await measure({}, { east: 1 });
  expect(runs.map(({ store }) => [store!.reads, store!.writes])).toEqual([["ONE", "ONE"]]);
  await expect(measure({ readLevel: "TWO" }, { east: 1 })).rejects.toThrow("requires 2 replicas");
  await expect(measure({ survive: ["nodes=1"] }, { east: 1 })).rejects.toThrow("only 1 replica");
  const { details } = await measure({ staleness: "0", survive: ["dc=1"] }, { a: 3, b: 3, c: 3 });
  expect(details.document).toMatchObject({ advice: { r: 5, w: 5 } });
});

test.each([
  "--engine lsm",
  "--n 3",
  "--nodes 3",
  "--hedge on",
  "--slow 4",
  "--costs auto",
  "--dc a:3",
  "--latency lan",
  "--workload workloade",
])("%s is refused for Cassandra", async (flag) => {
  const { exit, err } = await cli("quorum", "--target", target, ...flag.split(" "), "--dry-run");
  expect(exit).toBe(64);
  expect(err).toMatch(/not Cassandra's; remove it|cannot scan/);
  expect(err).not.toContain("secret");
});

test.skipIf(!NODE)(
  "recommends levels for the node at RINGBENCH_CASSANDRA",
  async () => {
    const small = ["--operations", "500", "--records", "100", "--staleness", "0", "--json"];
    const { exit, out, err } = await cli("quorum", "--target", NODE!, ...small);
    expect(exit, err).toBe(0);
    const { rows, advice } = JSON.parse(out);
    expect(advice.r + advice.w).toBeGreaterThan(rows[0].n);
    expect(rows[0].staleReadFraction).not.toBeNull();
  },
  300_000,
);
