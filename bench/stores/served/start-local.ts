// The stores that ringbench can start on this machine, by their names.

import type { Durability } from "../../../engines/engine.ts";
import type { LinkWorld } from "../../faults/server-links.ts";
import { networkMisfit } from "../../faults/server-network.ts";
import { StoreError } from "../../system/store-error.ts";
import type { LocalOptions, LocalServers } from "./local-servers.ts";

export interface LocalShape extends LocalOptions {
  /** Servers that take writes. */
  readonly nodes: number;
  /** Servers that copy each of them. */
  readonly replicas: number;
  /** What an acknowledged write survives on each server. */
  readonly durability: Durability;
  /** Whether programs may be downloaded. Default: false. */
  readonly downloads?: boolean;
}

export interface LocalKind {
  readonly nodes: { readonly default: number; readonly max: number };
  /** 0 where all nodes have all records. */
  readonly replicasMax: number;
  /** Why there are no such servers, with the cure; undefined if there are. */
  readonly misfit?: (shape: LocalCounts) => string | undefined;
  /** Rejects with the errors of `startServers`. */
  readonly start: (dir: string, shape: LocalShape, world: LinkWorld) => Promise<LocalServers>;
}

type LocalCounts = Pick<LocalShape, "nodes" | "replicas" | "canCut">;

/** Each has two of the ports that a group of servers can have. */
const CLUSTERED_MAX = 10;

function redisMisfit({ nodes, replicas, canCut }: LocalCounts): string | undefined {
  if (nodes === 1) return undefined;
  if (nodes === 2)
    return "2 nodes of redis cannot agree which of them is lost: give 1, or at least 3";
  const servers = nodes * (1 + replicas);
  if (servers > CLUSTERED_MAX) {
    return `${servers} servers are too many: a cluster of redis has up to ${CLUSTERED_MAX} here`;
  }
  return canCut === true ? networkMisfit() : undefined;
}

/** Their modules load when they are started. */
export const LOCAL_KINDS = {
  redis: {
    nodes: { default: 1, max: CLUSTERED_MAX },
    replicasMax: 5,
    misfit: redisMisfit,
    async start(dir, { durability, ...shape }, world) {
      const reason = redisMisfit(shape);
      if (reason !== undefined) throw new StoreError("STORE_UNSUPPORTED", reason);
      // One sync is for all writes of a turn, also where each may have its own.
      const level = durability === "sync" ? "group" : durability;
      if (shape.nodes > 1) {
        const { startLocalRedisCluster } = await import("./local-redis-cluster.ts");
        return startLocalRedisCluster(dir, { ...shape, durability: level }, world);
      }
      const { startLocalRedis } = await import("./local-redis.ts");
      return startLocalRedis(dir, { ...shape, durability: level }, world);
    },
  },
  etcd: {
    // The makers of etcd advise against larger clusters.
    nodes: { default: 3, max: 7 },
    replicasMax: 0,
    async start(dir, { nodes, ...shape }, world) {
      const { startLocalEtcd } = await import("./local-etcd.ts");
      return startLocalEtcd(dir, { ...shape, members: nodes }, world);
    },
  },
  postgres: {
    nodes: { default: 1, max: 1 },
    replicasMax: 5,
    async start(dir, shape, world) {
      const { startLocalPostgres } = await import("./local-postgres.ts");
      return startLocalPostgres(dir, shape, world);
    },
  },
  cassandra: {
    nodes: { default: 3, max: 3 },
    replicasMax: 0,
    misfit: ({ canCut }) => (canCut === true ? networkMisfit() : undefined),
    async start(dir, shape, world) {
      const { startLocalCassandra } = await import("./local-cassandra.ts");
      return startLocalCassandra(dir, shape, world);
    },
  },
} as const satisfies Readonly<Record<string, LocalKind>>;

export type LocalStore = keyof typeof LOCAL_KINDS;
export const LOCAL_STORES = Object.keys(LOCAL_KINDS) as readonly LocalStore[];

/** Where all nodes have all records, those that copy the first one are nodes too. */
export function countsOf(
  kind: LocalStore,
  { nodes = 1, replicas }: { readonly nodes?: number; readonly replicas: number },
): { readonly nodes: number; readonly replicas: number } {
  const hasReplicas = LOCAL_KINDS[kind].replicasMax > 0;
  return hasReplicas ? { nodes, replicas } : { nodes: nodes + replicas, replicas: 0 };
}
