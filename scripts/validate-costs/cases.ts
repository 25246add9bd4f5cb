// The loads on which simulated nodes are compared with real ones. None of them is a load of the
// calibration. Do not change a case because of its result.

import type { ClusterLoad } from "../../bench/methods/calibrate/cluster-run.ts";
import { CLUSTER_DEFAULTS } from "../../cluster/node-defaults.ts";

type Group = Omit<ClusterLoad, "r" | "w"> & {
  /** The pairs of R and W. */
  readonly quorums: readonly (readonly [r: number, w: number])[];
};

const QUORUM = [2, 2] as const;
const ONE = [1, 1] as const;
const ALL = [3, 3] as const;
const A = { workload: "workloada", valueBytes: 100, clients: 64 };
const B = { ...A, workload: "workloadb" };
const WRITE_READ = { ...A, workload: "write-read" };
const SIX_NODES = { nodes: { dc1: 6 } };
const THREE_CENTRES = { eu: 1, us: 1, ap: 1 };

export const GROUPS: readonly Group[] = [
  { engine: "lsm", ...A, quorums: [QUORUM, ONE, ALL, [1, 3]] },
  { engine: "rocksdb", ...B, valueBytes: 1000, clients: 32, quorums: [QUORUM, [1, 3], [3, 1]] },
  { engine: "memory", ...WRITE_READ, clients: 16, quorums: [QUORUM, ONE, [1, 2]] },
  {
    ...{ engine: "hashlog", ...A, valueBytes: 4000, quorums: [QUORUM, ONE] },
    cluster: { ...SIX_NODES, conflicts: "dvv", repair: "background" },
  },
  {
    ...{ engine: "sqlite", ...A, workload: "workloadc", clients: 128, quorums: [QUORUM, ONE] },
    cluster: { fanOut: "r" },
  },
  { engine: "lsm", ...A, cluster: { slow: 3 }, quorums: [QUORUM, ALL] },
  {
    ...{ engine: "lmdb", ...A, quorums: [QUORUM] },
    cluster: { nodes: THREE_CENTRES, replicas: THREE_CENTRES, wanMs: 10 },
  },
  { engine: "lsm", ...A, ratePerSec: 300, quorums: [QUORUM] },
  { engine: "hashlog", ...WRITE_READ, ratePerSec: 800, quorums: [ONE] },
  { engine: "leveldb", ...B, ratePerSec: 1200, cluster: SIX_NODES, quorums: [QUORUM] },
];

const { conflicts, repair, durability } = CLUSTER_DEFAULTS;

const HELD_OUT_LOADS: readonly Group[] = [
  { engine: "hashlog", ...B, valueBytes: 500, clients: 40, quorums: [QUORUM, ONE, ALL] },
  { engine: "memory", ...A, clients: 48, cluster: { slow: 2 }, quorums: [QUORUM, ALL] },
  { engine: "lsm", ...WRITE_READ, valueBytes: 2000, clients: 20, quorums: [QUORUM, [1, 3]] },
  { engine: "lmdb", ...B, clients: 80, cluster: { fanOut: "r" }, quorums: [QUORUM, ONE] },
  { engine: "lsm", ...A, valueBytes: 300, clients: 6, quorums: [QUORUM] },
];

/**
 * The model was developed with `GROUPS`. These loads were written down before that, and serve only
 * to measure its error, on nodes with their default settings.
 */
export const HELD_OUT_GROUPS = HELD_OUT_LOADS.map((group): Group => {
  return { ...group, durability, cluster: { conflicts, repair, ...group.cluster } };
});
