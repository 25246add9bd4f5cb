// Finds out whether this node has caught up with the other replicas of its partitions. The check
// repairs nothing, so it can measure how long hints, reads and anti-entropy take.
//
// Replicas that receive writes are never equal. The check therefore tests whether this node
// includes the versions that a peer had a moment ago, which works at any rate of writes.
//
// Steps, for each pair of a partition and one of its other replicas:
//  1. Find the keys that differ, as anti-entropy does (comparison.ts).
//  2. Fetch the peer's versions of a few of them, and compare them with the local versions.
//  3. Count the keys that lack a version. A check that waits repeats the local comparison instead,
//     which costs no messages, until something else has delivered the versions.
//
// Invariants:
//  I1. A check changes no store.
//  I2. After a complete check that found no key, this node has every version that a peer had when
//      the check began, or a newer one.
//
// After a power loss the check must also wait until the index is built, so the time that it takes
// is an upper bound on the time to catch up.

import { EngineError } from "../../engines/errors.ts";
import { ClusterError } from "../errors.ts";
import type { LocalKeyspace } from "../replication/replica.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { compareSets } from "../versioning/dvv-set.ts";
import { VersioningError } from "../versioning/errors.ts";
import { toMapKey } from "../wire/bytes.ts";
import { inspectDifferences } from "./comparison.ts";
import type { KeyVersions } from "./local-replica.ts";
import { forEachConcurrently, pause } from "./pacing.ts";
import { ComparisonEndedError, type RemoteReplica } from "./remote-replica.ts";
import type { Repairs } from "./repairs.ts";

/** Fetched versions use the bandwidth of repairs, so a check that waits fetches few of them. */
const BATCH_KEYS = 16;
const CONCURRENT_PAIRS = 64;
const POLL_MS = 50;
/** A wait ends after this time and is repeated, since the peer may have removed a tombstone. */
const WAIT_MAX_MS = 5000;

export interface ReplicaCheckOptions {
  readonly keyspace: string;
  /** Whether to wait until this node has caught up, instead of counting the keys that it lacks. */
  readonly waits: boolean;
  /** The replicas that are not compared, because they are down. */
  readonly skippedNodes: readonly NodeId[];
  /** Ends the check early, with an incomplete result. */
  readonly signal: AbortSignal;
}

export interface ReplicaCheck {
  /** The keys of which this node lacks a version; a lower bound if the check is incomplete. */
  readonly keysBehind: number;
  /** Whether each partition was compared with at least one replica, and no comparison failed. */
  readonly isComplete: boolean;
}

interface CheckedStores {
  readonly repairs: Repairs | undefined;
  readonly localKeyspaces: ReadonlyMap<string, LocalKeyspace>;
}

/** @throws ClusterError CLUSTER_SETTINGS if the keyspace has no anti-entropy */
export async function checkReplicas(
  runtime: Runtime,
  stores: CheckedStores,
  options: ReplicaCheckOptions,
): Promise<ReplicaCheck> {
  const { keyspace, waits, signal } = options;
  if (stores.repairs === undefined || !stores.localKeyspaces.has(keyspace)) {
    const problem = `keyspace ${JSON.stringify(keyspace)} has no replicas that can be compared`;
    throw new ClusterError("CLUSTER_SETTINGS", `${problem}: name one that is not linearizable`);
  }
  // A store that has replaced another starts anew, since it may lack what the old one had.
  const finishedPairs = new WeakMap<LocalKeyspace, Set<string>>();
  for (;;) {
    const local = stores.localKeyspaces.get(keyspace)!;
    const finished = finishedPairs.getOrInsert(local, new Set());
    const check = await new CheckPass(runtime, local, options).run(stores.repairs, finished);
    if (check.isComplete || !waits || signal.aborted) return check;
    await pause(runtime, POLL_MS);
  }
}

/** One attempt to check all pairs that are not finished. */
class CheckPass {
  readonly #runtime: Runtime;
  readonly #local: LocalKeyspace;
  readonly #options: ReplicaCheckOptions;
  readonly #keysBehind = new Set<string>();
  #hasFailed = false;

  constructor(runtime: Runtime, local: LocalKeyspace, options: ReplicaCheckOptions) {
    this.#runtime = runtime;
    this.#local = local;
    this.#options = options;
  }

  async run(repairs: Repairs, finished: Set<string>): Promise<ReplicaCheck> {
    const { keyspace, skippedNodes, waits } = this.#options;
    const repair = repairs.keyspaces.find(({ name }) => name === keyspace)!;
    const { ringEpoch } = repair;
    const held = repair.listHeldPartitions().map(({ partition, others }) => {
      return { partition, peers: others.filter(({ node }) => !skippedNodes.includes(node)) };
    });
    const pairs = held.flatMap(({ partition, peers }) =>
      peers.map(({ node }) => ({ partition, node, name: `${ringEpoch} ${partition} ${node}` })),
    );
    const checkPair = async ({ partition, node, name }: (typeof pairs)[number]): Promise<void> => {
      if (finished.has(name) || (waits && this.#hasFailed)) return;
      if (await this.#compare(repair.antiEntropy.getRemoteReplica(node, partition))) {
        finished.add(name);
      } else this.#hasFailed = true;
    };
    await forEachConcurrently(pairs, checkPair, CONCURRENT_PAIRS);
    const hasPeers = held.length > 0 && held.every(({ peers }) => peers.length > 0);
    // A replica that is being rebuilt serves no reads, even if it has all keys.
    const isServing = this.#local.completeness.isComplete;
    const isComplete = !this.#hasFailed && hasPeers && isServing && repair.ringEpoch === ringEpoch;
    return { keysBehind: this.#keysBehind.size, isComplete };
  }

  /** Runs the steps for one pair. Returns false if they must be repeated. */
  async #compare(remote: RemoteReplica): Promise<boolean> {
    try {
      this.#throwIfAborted();
      await inspectDifferences(remote, BATCH_KEYS, (batch) =>
        this.#checkBatch(batch).then(() => 0),
      );
      return remote.counts.keysFailed === 0;
    } catch (error) {
      const expected = [ComparisonEndedError, EngineError, VersioningError];
      if (expected.some((type) => error instanceof type)) return false;
      throw error;
    }
  }

  async #checkBatch(batch: readonly KeyVersions[]): Promise<void> {
    const { clock } = this.#runtime;
    const deadlineMs = clock.nowMs() + WAIT_MAX_MS;
    for (const entry of batch) {
      this.#throwIfAborted();
      if (this.#options.waits) {
        while (!(await this.#includes(entry))) {
          if (clock.nowMs() >= deadlineMs) throw new ComparisonEndedError("partly");
          await pause(this.#runtime, POLL_MS);
          this.#throwIfAborted();
        }
      } else if (!(await this.#includes(entry))) this.#keysBehind.add(toMapKey(entry.key));
    }
  }

  async #includes({ key, versions }: KeyVersions): Promise<boolean> {
    const { replica, policy } = this.#local;
    const own = await replica.read(key);
    if (own === undefined) return false;
    const order = compareSets(policy.decode(versions), policy.decode(own));
    return order === "before" || order === "equal";
  }

  #throwIfAborted(): void {
    if (this.#options.signal.aborted) throw new ComparisonEndedError("stopped");
  }
}
