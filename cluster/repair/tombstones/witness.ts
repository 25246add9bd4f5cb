// The responding side of tombstone removal (reaper.ts): confirms tombstones, and removes them on
// request. Every node must confirm a tombstone in two queries, called surveys, before it is
// removed.
//
// Invariants:
//  I1. Each response carries a term: a number that changes whenever this node can no longer rule
//      out that an older version exists. That is the case after a restart, after a stall of the
//      process, and after keys of the partition were transferred to other nodes. If two responses
//      have the same term, this node held no older version in between.
//  I2. All writes are made durable before the response to the second survey, so that a power loss
//      cannot bring back older versions.
//  I3. Versions are removed only if they have the hash that all nodes confirmed.
//  I4. The second survey keeps its term only if a restore of this node to a state without the
//      tombstones would be detected.

import type { MaybePromise } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Runtime } from "../../runtime.ts";
import { computeVersionsHash, NO_HASH } from "../../versioning/codec.ts";
import type { Partition } from "../index/key-index.ts";
import type { VersionIndex } from "../index/version-index.ts";
import type { RepairRequest, RepairResponse } from "../repair-messages.ts";

const TERM_BOUND = 2 ** 40;
const HIDDEN_BUGS = ["reap-at-once", "reap-asks-who-is-up", "reap-asks-replicas-alone"];

interface WitnessDeps {
  readonly runtime: Runtime;
  readonly index: VersionIndex;
  readonly replica: Pick<Replica, "drop">;
  /** Makes all writes durable. Throws EngineError. */
  readonly flush: () => MaybePromise<void>;
  /** Whether this node is a primary replica of the partition. */
  readonly isPrimary: (partition: Partition) => boolean;
  /** The minimum time between the two surveys of a key. */
  readonly graceMs: number;
  /** Whether all members would detect a restore that undid a change from before this time. */
  readonly isKnownSince?: ((timeMs: number) => boolean) | undefined;
  /** Whether a snapshot is being taken, during which nothing may be removed. */
  readonly keepsRecords?: (() => boolean) | undefined;
  readonly onDropped?: ((keys: number) => void) | undefined;
}

/** A key that has only tombstones, and the hash of those tombstones. */
export interface Tombstone {
  readonly key: Uint8Array;
  readonly hash: number;
}

export type SurveyResponse = Pick<RepairResponse<"survey">, "term" | "unconfirmed">;

export class Witness {
  readonly #deps: WitnessDeps;
  #lastTerm: number;
  #term: number;
  /** The partitions whose term differs from `#term`, keyed by their end position. */
  readonly #terms = new Map<number, number>();
  #flushedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: WitnessDeps) {
    this.#deps = deps;
    const { random, clock } = deps.runtime;
    // Adding the time makes the term differ from that of an earlier store in the same process.
    const openedUs = Math.ceil(1000 * clock.nowMs());
    this.#lastTerm = 1 + random.split("terms").nextBelow(TERM_BOUND) + openedUs;
    this.#term = this.#lastTerm;
  }

  /** Starts a new term after the process stalled, which may delay its messages beyond any limit. */
  recordStall(): void {
    this.#term = ++this.#lastTerm;
    this.#terms.clear();
  }

  /** Starts a new term for a partition whose keys were sent to other nodes and may be in flight. */
  recordTransfer({ to }: Partition): void {
    this.#terms.set(to, ++this.#lastTerm);
  }

  /** May be called only while the index is ready. Throws EngineError. */
  async survey({
    partition,
    isLast,
    tombstones,
  }: Pick<
    RepairRequest<"survey">,
    "partition" | "isLast" | "tombstones"
  >): Promise<SurveyResponse> {
    const { index, isPrimary } = this.#deps;
    const unconfirmed: number[] = [];
    const isReplica = isPrimary(partition);
    if (tombstones.length === 0 && index.treeOf(partition)?.keys !== 0) unconfirmed.push(0);
    for (const [i, { key, hash }] of tombstones.entries()) {
      const storedHash = await index.hashOf(key);
      // By the second survey, a replica may already have removed the key at the request of a node
      // that then crashed.
      const isConfirmed = isReplica
        ? storedHash === hash || (isLast && storedHash === NO_HASH)
        : storedHash === NO_HASH;
      if (!isConfirmed) unconfirmed.push(i);
    }
    if (isLast) await this.#flush();
    const { runtime, graceMs, isKnownSince } = this.#deps;
    // The stamps of a member that is down would hide these planted bugs.
    const isChecked = isLast && !HIDDEN_BUGS.some((bug) => runtime.probes.isPlanted(bug));
    if (isChecked && isKnownSince?.(runtime.clock.nowMs() - graceMs) === false) {
      this.recordTransfer(partition);
    }
    return { term: this.#terms.get(partition.to) ?? this.#term, unconfirmed };
  }

  /**
   * Removes the tombstones concurrently, so that they can share an fsync. Returns how many failed.
   */
  async drop(tombstones: readonly Tombstone[]): Promise<number> {
    const { replica, runtime, keepsRecords } = this.#deps;
    if (keepsRecords?.() === true) return tombstones.length;
    // The planted bug removes the key's versions without checking their hash (I3).
    const isBugPlanted = runtime.probes.isPlanted("reap-whatever-is-there");
    const results = await Promise.allSettled(
      tombstones.map(async ({ key, hash }) => {
        await replica.drop(
          key,
          (versions) => isBugPlanted || computeVersionsHash(key, versions) === hash,
        );
      }),
    );
    let failed = 0;
    for (const result of results) {
      if (result.status === "fulfilled") continue;
      if (!(result.reason instanceof EngineError)) throw result.reason;
      failed++;
    }
    this.#deps.onDropped?.(tombstones.length - failed);
    return failed;
  }

  /**
   * Makes all writes durable (I2), whatever the durability of the keyspace. A flush within the last
   * half of `graceMs` is sufficient, because it came after the first survey.
   */
  async #flush(): Promise<void> {
    const { runtime, flush, graceMs } = this.#deps;
    const nowMs = runtime.clock.nowMs();
    if (nowMs - this.#flushedMs < graceMs / 2) return;
    await flush();
    this.#flushedMs = nowMs;
  }
}
