// Prints how the overhead of a cluster grows with the number of nodes and data centres. The table
// on failure detection in docs/results/cluster.md is an excerpt. Everything runs in virtual time,
// so the same commit prints the same tables.
//
// `npm run -s scaling:report` takes a few minutes, mostly for the cluster of 1,000 members.

import { createKeyspace } from "../cluster/keyspace.ts";
import { resolveMembershipSettings } from "../cluster/membership/settings.ts";
import type { Level } from "../cluster/replication/consistency.ts";
import { encodeRing } from "../cluster/ring/encoding.ts";
import { fixedPartitions } from "../cluster/ring/fixed-partitions.ts";
import type { RingNode } from "../cluster/ring/nodes.ts";
import { idealShare, movedShare, plan } from "../cluster/ring/plan.ts";
import { runCluster } from "../cluster/simulation/cluster/cluster-run.ts";
import type { ClusterPlan } from "../cluster/simulation/cluster/plan.ts";
import { measureGossip } from "../cluster/simulation/membership/gossip-cluster.ts";
import { STORE_DURABILITY } from "../cluster/simulation/world/stores.ts";
import { Random } from "../workloads/random.ts";

const SIZES = [3, 10, 30, 100, 300, 1000];
/** Gives each node at least ten partitions. */
const choosePartitionCount = (nodes: number): number => 2 ** Math.ceil(Math.log2(10 * nodes));

function printTable(
  title: string,
  header: readonly string[],
  rows: readonly (readonly string[])[],
) {
  console.log(`\n### ${title}\n`);
  console.log(`| ${header.join(" | ")} |\n|${"---|".repeat(header.length)}`);
  for (const row of rows) console.log(`| ${row.join(" | ")} |`);
}

function createNodes(count: number, centres = 1): RingNode[] {
  return Array.from({ length: count }, (_, i) => {
    return { id: `n${i + 1}`, capacity: 1, rack: `r${i % 30}`, dc: `dc${1 + (i % centres)}` };
  });
}

function printRing(): void {
  const rules = { replicas: { dc1: 3 } };
  const rows = SIZES.map((nodes) => {
    const strategy = fixedPartitions(choosePartitionCount(nodes + 1));
    const { ring } = plan(undefined, createNodes(nodes), rules, strategy, new Random(1));
    const joined = plan(ring, createNodes(nodes + 1), rules, strategy, new Random(2));
    const formatPercent = (fraction: number): string => `${(100 * fraction).toFixed(2)} %`;
    return [
      ...[nodes, ring.tokens.length, encodeRing(ring).length].map((count) =>
        count.toLocaleString("en"),
      ),
      // The fraction of the data that moved, and the minimum fraction that had to move.
      formatPercent(movedShare(joined.moves)),
      formatPercent(idealShare(createNodes(nodes), createNodes(nodes + 1))),
      joined.imbalance.replicas.heaviest.toFixed(3),
    ];
  });
  const header = [
    "nodes",
    "partitions",
    "encoded ring, bytes",
    "moved by a join",
    "minimum to move",
  ];
  printTable("Ring", [...header, "most loaded node afterwards, replicas / fair share"], rows);
}

async function printMembership(): Promise<void> {
  const rows: string[][] = [];
  for (const members of SIZES) {
    const deaths = Math.max(1, Math.floor(members / 50));
    const measured = await measureGossip({
      random: new Random(1).split(members),
      members,
      deaths,
      // The time from the last crash to the end of the run.
      afterMs: 30_000,
      detector: "swim",
      // No deliberate bug is enabled.
      planted: undefined,
    });
    const { idleMessages, idleBytes, joinMs, allDeadMs } = measured;
    const formatSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
    rows.push([
      ...[String(members), idleMessages.toFixed(1), idleBytes.toFixed(0)],
      ...[formatSeconds(joinMs), formatSeconds(allDeadMs)],
    ]);
  }
  const { probeIntervalMs } = resolveMembershipSettings("lan");
  const header = ["nodes", "messages per node per second", "bytes", "time until all see a join"];
  printTable(
    `Membership, probes every ${probeIntervalMs} ms`,
    [...header, "time until all see a failure"],
    rows,
  );
}

/** Counts the datagrams delivered during a run of `requests` requests at 100 per second. */
async function countDatagrams(
  centres: number,
  f: "get" | "put",
  level: Level,
  requests: number,
): Promise<number> {
  const ringNodes = createNodes(3 * centres, centres);
  const replicas = Object.fromEntries(ringNodes.map(({ dc }) => [dc, 3]));
  const mode = { fanOut: "all", digests: true, repair: "off", hedge: false } as const;
  const clusterPlan: ClusterPlan = {
    nodes: ringNodes.map(({ id }) => ({ id, engine: "memory" })),
    chaosMs: 10 * requests,
    faults: [],
    operations: Array.from({ length: requests }, (_, i) => {
      return { session: 0, atMs: 10 * i, f, key: "k", isBlind: false };
    }),
    durability: STORE_DURABILITY,
    isBuggifyDisabled: true,
    shape: {
      ringNodes,
      partitions: 16,
      requestSettings: { read: { level }, write: { level }, mode },
      // With siblings, writes without a context would accumulate until the store rejected them.
      keyspace: createKeyspace({ name: "data", replicas, conflicts: "lww" }),
      timeoutMs: 2000,
      attemptTimeoutMs: 2000,
      valueBytes: 100,
      requestsMax: 1000,
    },
  };
  const { world } = await runCluster(clusterPlan, new Random(1), undefined);
  return world.network.delivered;
}

async function printCentres(): Promise<void> {
  const rows: string[][] = [];
  for (const centres of [1, 2, 3, 5]) {
    const row = [String(centres), String(3 * centres)];
    for (const f of ["get", "put"] as const) {
      for (const level of ["LOCAL_QUORUM", "QUORUM"] as const) {
        // The difference between two runs cancels out the final checks and the background traffic.
        const few = 200;
        const many = 600;
        const extraDatagrams =
          (await countDatagrams(centres, f, level, many)) -
          (await countDatagrams(centres, f, level, few));
        row.push((extraDatagrams / (many - few)).toFixed(1));
      }
    }
    rows.push(row);
  }
  const header = ["data centres", "replicas per key", "get at LOCAL_QUORUM", "at QUORUM"];
  printTable("Datagrams per request", [...header, "put at LOCAL_QUORUM", "at QUORUM"], rows);
}

printRing();
await printCentres();
await printMembership();
