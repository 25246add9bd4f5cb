// Settings of the autoscaler: the limits of the cluster's size, and the target load of a node.

import { ClusterError } from "../errors.ts";
import type { RingNode } from "../ring/nodes.ts";
import type { NodeId } from "../runtime.ts";

export interface AutoscaleSettings {
  /**
   * The minimum number of nodes per data centre, 1 to 1000. The replica count applies if higher.
   */
  readonly min: number;
  /** The maximum number of nodes in each data centre, from `min` to 1000. */
  readonly max: number;
  /**
   * The target number of requests per second for a node of capacity 1. It includes replica requests
   * from other nodes. Default: 50,000.
   */
  readonly requestsPerSecond?: number;
  /** The target number of stored bytes for a node of capacity 1. Default: 64 GiB. */
  readonly storedBytes?: number;
  /** The accepted relative deviation from the target load, 0 to 0.5. Default: 0.1. */
  readonly tolerance?: number;
  /** The time between two evaluations of the load, in ms. Default: 5000. */
  readonly intervalMs?: number;
  /** The window over which requests are counted, in ms. Default: 30,000. */
  readonly smoothingMs?: number;
  /** A node is removed after it has been unneeded for this long, in ms. Default: 300,000. */
  readonly coolDownMs?: number;
  /**
   * The time within which a started machine must report, and the time after which a machine that is
   * not in the ring is dismissed, in ms. Default: 120,000.
   */
  readonly graceMs?: number;
  /** Reports decisions without carrying them out. Default: false. */
  readonly isDryRun?: boolean;
}

export type Autoscale = Required<AutoscaleSettings>;

const NODES_MAX = 1000;
const DAY_MS = 86_400_000;
const GIB = 2 ** 30;

const DEFAULTS = {
  requestsPerSecond: 50_000,
  storedBytes: 64 * GIB,
  tolerance: 0.1,
  intervalMs: 5000,
  smoothingMs: 30_000,
  coolDownMs: 300_000,
  graceMs: 120_000,
  isDryRun: false,
};
const KNOWN_SETTINGS: ReadonlySet<string> = new Set(["min", "max", ...Object.keys(DEFAULTS)]);

/** Fills in the defaults. @throws ClusterError CLUSTER_SETTINGS */
export function createAutoscale(settings: AutoscaleSettings): Autoscale {
  const resolved: Autoscale = { ...DEFAULTS, ...settings };
  const { min, max, intervalMs, smoothingMs, coolDownMs } = resolved;
  for (const name of ["min", "max"] as const) {
    if (!Number.isInteger(resolved[name]))
      throw createSettingsError(`${name} must be an integer, got ${resolved[name]}`);
  }
  checkRange("min", min, 1, NODES_MAX);
  checkRange("max", max, min, NODES_MAX);
  checkRange("requestsPerSecond", resolved.requestsPerSecond, 1, 1e9);
  checkRange("storedBytes", resolved.storedBytes, 1, Number.MAX_SAFE_INTEGER);
  checkRange("tolerance", resolved.tolerance, 0, 0.5);
  checkRange("intervalMs", intervalMs, 1, DAY_MS);
  checkRange("smoothingMs", smoothingMs, intervalMs, DAY_MS);
  checkRange("coolDownMs", coolDownMs, smoothingMs, DAY_MS);
  checkRange("graceMs", resolved.graceMs, intervalMs, DAY_MS);
  for (const name of Object.keys(settings)) {
    if (!KNOWN_SETTINGS.has(name))
      throw createSettingsError(`unknown setting ${JSON.stringify(name)}; check its spelling`);
  }
  return resolved;
}

function checkRange(name: string, value: number, min: number, max: number): void {
  if (value >= min && value <= max) return;
  throw createSettingsError(`${name} must be a number from ${min} to ${max}, got ${value}`);
}

function createSettingsError(problem: string): ClusterError {
  return new ClusterError("CLUSTER_SETTINGS", `autoscale: ${problem}`);
}

// A provider starts and stops machines or processes: a cloud, a supervisor or a simulation.

/** The requested placement of new nodes. */
export interface Wish {
  readonly dc: string;
  /** One rack per new node, chosen to spread replicas best. */
  readonly racks: readonly string[];
}

/** Errors of a provider are reported as events, and a later evaluation retries. */
export interface Provider {
  /**
   * Starts up to `count` nodes with empty folders and new unique names, with the current or the
   * initial ring, and with the same autoscaler settings as all other nodes. Resolves with the nodes
   * that are starting, which may be fewer than requested. They send load reports once they are up.
   */
  start(count: number, placement: Wish): Promise<readonly RingNode[]>;
  /** Terminates a node and deletes its data, which other nodes now hold. Must be idempotent. */
  stop(node: NodeId): Promise<void>;
}
