import { expect, test } from "vitest";
import { createKeyspace } from "../../../../cluster/keyspace.ts";
import { runCluster } from "../../../../cluster/simulation/cluster/cluster-run.ts";
import {
  type ClusterPlan,
  createShape,
  NO_REPAIR_READ_MODE,
  placeInOneDc,
} from "../../../../cluster/simulation/cluster/plan.ts";
import { defaultScenario } from "../../../../cluster/simulation/scenarios/default.ts";
import { Random } from "../../../../workloads/random.ts";
import { runScenario } from "../run-scenario.ts";

// A simulated run has a fault phase (`chaosMs`), a time to settle, and then an audit, which reads
// every key and compares the replicas. The `shape` of a plan is the configuration of its cluster.

const IDLE_MS = 5000;

const PLAN: ClusterPlan = {
  chaosMs: 100,
  settleMs: 100,
  idleMs: IDLE_MS,
  faults: [],
  operations: [],
  nodes: [{ id: "n1", engine: "memory" }],
  shape: createShape(placeInOneDc(["n1"]), {
    keyspace: { replicas: { dc1: 1 } },
    requestSettings: { read: { count: 1 }, write: { count: 1 }, mode: NO_REPAIR_READ_MODE },
  }),
};

test("a run continues for the full idle period after the audit begins", async () => {
  for (let seed = 1; seed <= 8; seed++) {
    const { world, auditMs } = await runCluster(PLAN, new Random(seed), undefined);
    expect(world.nowMs, `seed ${seed}`).toBeGreaterThanOrEqual(auditMs + IDLE_MS);
  }
});

/** A node loses its disk just before the faults end, and rebuilds for at least `rebuildMs`. */
async function runWithRebuild(rebuildMs: number) {
  const ids = ["n1", "n2", "n3"];
  const plan: ClusterPlan = {
    chaosMs: 5000,
    nodes: ids.map((id) => ({ id, engine: "memory" })),
    faults: [{ kind: "disk-loss", node: "n2", atMs: 4500, forMs: 100 }],
    operations: [0, 1].map((session) => ({ session, atMs: 1000, f: "get", key: "k" })),
    shape: {
      ...PLAN.shape,
      ringNodes: placeInOneDc(ids),
      keyspace: createKeyspace({ name: "data", replicas: { dc1: 3 } }),
      requestSettings: { read: { count: 3 }, write: { count: 3 }, mode: NO_REPAIR_READ_MODE },
      // A rebuild first waits for the writes in flight, which take up to `longestWriteMs`.
      antiEntropy: { intervalMs: 1e6, longestWriteMs: rebuildMs },
    },
  };
  const { verdicts } = await defaultScenario.run(plan, new Random(1), undefined);
  return verdicts.flatMap(({ violations }) => violations.map(({ message }) => message));
}

test("the audit and the last reads wait for a rebuild", async () => {
  expect(await runWithRebuild(40_000)).toEqual([]);
});

test("a rebuild that does not finish in time is a violation", async () => {
  expect(await runWithRebuild(100_000)).toContain(
    "n2 is still rebuilding 60 s after the planned start of the audit",
  );
});

test("default seed 114, whose rebuilds once outlasted a fixed wait, passes", async () => {
  const { violations } = await runScenario(defaultScenario, { seeds: [114], minutes: 1 });
  expect(violations.map(({ message }) => message)).toEqual([]);
});
