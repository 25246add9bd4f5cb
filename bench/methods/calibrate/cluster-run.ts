// Plans the same load for simulated and for real nodes, so that the two can be compared.

import type { CostProfile } from "../../../reports/model/cost-profile.ts";
import { DEFAULT_CENTRE } from "../../measure/loops/centres.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { MeasuredCluster } from "../../stores/cluster/measured-cluster.ts";

/**
 * The factor by which all nodes are slowed. Six nodes then need little more than one core together.
 * With longer sleeps, their CPU time would depend on what else has used the caches meanwhile.
 */
export const SLOWNESS = 5;

/** The latencies between the processes of one machine, as a file for `--latency`. */
export const LOOPBACK_LATENCIES = [
  "leg,quantile,latencyMs",
  ...["W", "A", "R", "S"].flatMap((leg) => [`${leg},0,0.05`, `${leg},1,0.05`]),
].join("\n");

export interface ClusterLoad {
  readonly engine: string;
  readonly r: number;
  readonly w: number;
  readonly workload: string;
  readonly valueBytes: number;
  readonly clients: number;
  /** The rate of Poisson arrivals. Default: a closed loop. */
  readonly ratePerSec?: number;
  /** Default: `os`, because a calibration times syncs separately. */
  readonly durability?: PlannedRun["durability"];
  /** Default: three nodes that do the least work, with `lww` and without read repair. */
  readonly cluster?: Partial<MeasuredCluster>;
}

const THREE_NODES = { [DEFAULT_CENTRE]: 3 };

export function planClusterRun(
  {
    engine,
    r,
    w,
    workload,
    valueBytes,
    clients,
    ratePerSec,
    cluster,
    durability = "os",
  }: ClusterLoad,
  seconds: number,
): PlannedRun {
  const sizes = { records: 1000, operations: 0, warmupOperations: 0, seconds, valueBytes };
  return {
    ...{ index: 0, repeat: 1, seed: 1, target: "processes", engine, engineSettings: {} },
    ...{ durability, cacheBytes: 96 * 2 ** 20, faults: [], clients },
    offer:
      ratePerSec === undefined
        ? { kind: "closed" }
        : { kind: "open", arrivals: "poisson", ratePerSec, schedule: "shared" },
    workload: { name: workload, ...sizes, properties: {} },
    cluster: {
      ...{ nodes: THREE_NODES, replicas: THREE_NODES, read: { count: r }, write: { count: w } },
      ...{ conflicts: "lww", sloppy: false, fanOut: "all", repair: "off", wanMs: 0 },
      slowAll: SLOWNESS,
      ...cluster,
    },
  };
}

/**
 * Returns the same run for simulated nodes that are as slow as the slowed processes. A node that
 * sleeps longer loses more of its caches, so the sleep factor grows with the sleep.
 */
export function toSimulatedRun(run: PlannedRun, { sleepFactor = 1 }: CostProfile): PlannedRun {
  const addSleep = (slowness: number) => {
    return slowness * (1 + ((sleepFactor - 1) * (slowness - 1)) / (SLOWNESS - 1));
  };
  const { slow } = run.cluster!;
  const slowAll = addSleep(SLOWNESS);
  const slowness = { slowAll, ...(slow && { slow: addSleep(SLOWNESS * slow) / slowAll }) };
  return { ...run, target: "sim", cluster: { ...run.cluster!, costs: "auto", ...slowness } };
}
