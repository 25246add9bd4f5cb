// All repairs of one node: its settings, its keyspaces, and the one schedule of their comparisons.
//
// The files of this folder:
//
//   replicas that differ  schedule.ts says who compares what and when; comparison.ts asks the other
//                         replica, and responder.ts answers
//   what is compared      a hash tree per partition (hash-trees.ts) over the key index
//                         (key-index.ts); version-index.ts keeps both in step with the data
//   a store that fails    store-keeper.ts opens it again or replaces it, rebuild.ts copies what it
//                         lacks, and completeness.ts knows whether that is everything;
//                         rebuild-progress.ts lets a restart continue
//   damage                scrub.ts reads all stores to find it
//   deletes               reaper.ts removes tombstones when all nodes agree; witness.ts answers it
//   a change of the ring  handoff.ts moves the keys

import type { NodeId, Runtime } from "../runtime.ts";
import { KeyspaceRepair, type KeyspaceRepairParts } from "./keyspace-repair.ts";
import type { ByteBudget } from "./pacing.ts";
import { Schedule, type ScheduledKeyspace } from "./schedule.ts";
import type { ScrubSettings } from "./scrub.ts";

export interface AntiEntropySettings {
  /** The time between two comparisons of a partition with the same node. Default: 600,000. */
  readonly intervalMs?: number;
  /** How long a difference has to last before it is repaired. Default: 2000. */
  readonly confirmMs?: number;
  /**
   * The longest timeout that any client gives a write. At most 10,000, which is the default. After
   * its disk was lost, a replica answers no reads for at least this time.
   */
  readonly longestWriteMs?: number;
  /**
   * Time between the two questions before a tombstone is removed. No message may be under way for
   * longer. So a write that a client may retry for more than half of it is refused; the other half
   * is for late messages. Default: 600,000.
   */
  readonly graceMs?: number;
  /** Limits the speed at which stores are read to find damage. */
  readonly scrub?: ScrubSettings;
}

const GRACE_MS = 600_000;

export class Repairs {
  readonly #runtime: Runtime;
  readonly #settings: AntiEntropySettings;
  readonly #budget: ByteBudget;
  readonly #keyspaces = new Map<string, KeyspaceRepair>();
  #schedule: Schedule | undefined;

  /** @param budget shared by all background transfers of the node */
  constructor(runtime: Runtime, settings: AntiEntropySettings, budget: ByteBudget) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#budget = budget;
  }

  /** Opens a keyspace, or the store that replaces its previous one. Throws EngineError. */
  async open(
    parts: Omit<KeyspaceRepairParts, "budget" | "confirmMs" | "graceMs" | "runtime">,
  ): Promise<KeyspaceRepair> {
    const { confirmMs } = this.#settings;
    const runtime = this.#runtime;
    const repair = await KeyspaceRepair.open({
      ...parts,
      runtime,
      budget: this.#budget,
      confirmMs,
      graceMs: this.graceMs,
    });
    this.#keyspaces.set(parts.keyspace.name, repair);
    return repair;
  }

  /** The settings of a rebuild. */
  get limits(): Pick<AntiEntropySettings, "longestWriteMs"> {
    const { longestWriteMs } = this.#settings;
    return longestWriteMs === undefined ? {} : { longestWriteMs };
  }

  get scrub(): ScrubSettings {
    return this.#settings.scrub ?? {};
  }

  get graceMs(): number {
    return this.#settings.graceMs ?? GRACE_MS;
  }

  /** Begins to compare replicas, once all keyspaces are served. */
  start(isUp: (node: NodeId) => boolean, watch: (work: Promise<unknown>) => void): void {
    const { intervalMs } = this.#settings;
    const keyspaces = [...this.#keyspaces.keys()].map((name) => this.#scheduled(name));
    this.#schedule = new Schedule(
      { runtime: this.#runtime, keyspaces, isUp, watch },
      intervalMs === undefined ? {} : { intervalMs },
    );
    this.#schedule.refresh();
  }

  /** Adopts another ring, or another store. */
  refresh(): void {
    this.#schedule?.refresh();
  }

  /** Compares everything with this node soon, since it was down. */
  hurry(node: NodeId): void {
    this.#schedule?.hurry(node);
  }

  /** Handles a message of another node. Throws ClusterError CLUSTER_MESSAGE. */
  receive(from: NodeId, keyspace: string, payload: Uint8Array): void {
    this.#keyspaces.get(keyspace)?.receive(from, payload);
  }

  get keyspaces(): readonly KeyspaceRepair[] {
    return [...this.#keyspaces.values()];
  }

  /** Estimated bytes of the keys that belong to this node by the ring. */
  get ownBytes(): number {
    return this.keyspaces.reduce((sum, keyspace) => sum + keyspace.ownBytes, 0);
  }

  stop(): void {
    this.#schedule?.stop();
    for (const repair of this.#keyspaces.values()) repair.stop();
  }

  /** The keyspace with whatever store it has at the time. */
  #scheduled(name: string): ScheduledKeyspace {
    const repair = (): KeyspaceRepair => this.#keyspaces.get(name)!;
    return {
      name,
      partitions: () => repair().index.partitions,
      replicasOf: (partition) => repair().replicasOf(partition),
      exchange: (peer, partition) => repair().antiEntropy.compare("exchange", peer, partition),
    };
  }
}
