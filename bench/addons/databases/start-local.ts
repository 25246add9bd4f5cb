// The stores that ringbench can start on this machine, by name.

import type { ServerLinkDeps } from "../../faults/server-links.ts";
import type { LocalStore } from "../../spec/store-addresses.ts";
import { StoreError } from "../../system/store-error.ts";
import type { LocalOptions, LocalServers } from "./servers/local-servers.ts";
import { findNamespaceProblem } from "./servers/network.ts";

interface LocalKind {
  readonly nodes: { readonly default: number; readonly max: number };
  /**
   * The maximum number of replicas per node; 0 for stores in which every node holds every record.
   */
  readonly replicasMax: number;
  /** Returns why this topology is not supported, with advice, or undefined if it is supported. */
  readonly findIncompatibility?: (options: LocalCounts) => string | undefined;
  /** Rejects with the errors of `startServers`. */
  readonly start: (
    dir: string,
    options: LocalOptions,
    linkDeps: ServerLinkDeps,
  ) => Promise<LocalServers>;
}

/** `canCut` says whether network partitions can be injected between the servers. */
type LocalCounts = Pick<LocalOptions, "nodes" | "replicas" | "canCut">;

/** Each Redis Cluster server uses two of the 20 ports in a port block (port-block.ts). */
const REDIS_CLUSTER_SERVERS_MAX = 10;

function findRedisIncompatibility({ nodes, replicas, canCut }: LocalCounts): string | undefined {
  if (nodes === 1) return undefined;
  if (nodes === 2)
    return "2 redis nodes cannot form a majority to detect a failure; use 1 node, or at least 3";
  const servers = nodes * (1 + replicas);
  if (servers > REDIS_CLUSTER_SERVERS_MAX) {
    return (
      "a local redis cluster supports at most " +
      `${REDIS_CLUSTER_SERVERS_MAX} servers, got ${servers}`
    );
  }
  return canCut === true ? findNamespaceProblem() : undefined;
}

/** The module for each store is imported only when that store is started. */
export const LOCAL_KINDS: Readonly<Record<LocalStore, LocalKind>> = {
  redis: {
    nodes: { default: 1, max: REDIS_CLUSTER_SERVERS_MAX },
    replicasMax: 5,
    findIncompatibility: findRedisIncompatibility,
    async start(dir, options, linkDeps) {
      const reason = findRedisIncompatibility(options);
      if (reason !== undefined) throw new StoreError("STORE_UNSUPPORTED", reason);
      return options.nodes > 1
        ? (await import("./redis/local-cluster.ts")).startRedisCluster(dir, options, linkDeps)
        : (await import("./redis/local.ts")).startLocalRedis(dir, options, linkDeps);
    },
  },
  etcd: {
    // The etcd maintainers advise against larger clusters.
    nodes: { default: 3, max: 7 },
    replicasMax: 0,
    start: async (...args) => (await import("./etcd/local.ts")).startLocalEtcd(...args),
  },
  postgres: {
    nodes: { default: 1, max: 1 },
    replicasMax: 5,
    start: async (...args) => (await import("./postgres/local.ts")).startLocalPostgres(...args),
  },
  cassandra: {
    nodes: { default: 3, max: 3 },
    replicasMax: 0,
    findIncompatibility: ({ canCut }) => (canCut === true ? findNamespaceProblem() : undefined),
    start: async (...args) => (await import("./cassandra/local.ts")).startLocalCassandra(...args),
  },
};

/**
 * Normalises the node and replica counts. For stores in which every node holds every record,
 * replicas count as additional nodes.
 */
export function normaliseServerCounts(
  kind: LocalStore,
  { nodes = 1, replicas }: { readonly nodes?: number; readonly replicas: number },
): { readonly nodes: number; readonly replicas: number } {
  const hasReplicas = LOCAL_KINDS[kind].replicasMax > 0;
  return hasReplicas ? { nodes, replicas } : { nodes: nodes + replicas, replicas: 0 };
}
