// Anti-entropy for one keyspace on one node: starts comparisons of its replicas with those of other
// nodes (comparison.ts), and responds to the comparisons that they start (responder.ts).
//
// Invariants:
//  I1. This node runs at most one comparison at a time per peer and partition. Later ones wait.

import type { NodeId } from "../runtime.ts";
import { type BulkCopyOptions, copyInBulk, isWorthAsking } from "./bulk-copy.ts";
import { PartitionClaims } from "./claims.ts";
import { type BeforeCopy, compareReplicas } from "./comparison.ts";
import {
  type AntiEntropyEvent,
  type ComparisonReport,
  createComparisonCounts,
  type Direction,
} from "./events.ts";
import type { Partition } from "./index/key-index.ts";
import type { LocalReplica } from "./local-replica.ts";
import type { ByteBudget } from "./pacing.ts";
import { PendingRepairRequests, RemoteReplica } from "./remote-replica.ts";
import { decodeRepairMessage, isRepairRequest } from "./repair-messages.ts";
import { Responder } from "./responder.ts";

/** Longer than most writes take to reach all their replicas. */
const CONFIRM_MS = 2000;

interface AntiEntropyParts extends LocalReplica {
  /** Shared by all background transfers of the node. */
  readonly budget: ByteBudget;
  /** Sends a message to another node; never called with this node's id. */
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
  readonly onEvent?: (event: AntiEntropyEvent) => void;
  /** How long a difference must persist before a two-way comparison repairs it. Default: 2000. */
  readonly confirmMs?: number;
  /** The maximum time allowed between reading versions and sending them. */
  readonly dataMs: number;
}

export class AntiEntropy {
  readonly #parts: AntiEntropyParts;
  readonly #requests: PendingRepairRequests;
  readonly #responder: Responder;
  readonly #claims: PartitionClaims;
  /** The most recently queued comparison for each peer and partition. */
  readonly #running = new Map<string, Promise<unknown>>();

  constructor(parts: AntiEntropyParts) {
    const { runtime, budget, send, watch, dataMs } = parts;
    this.#parts = parts;
    this.#requests = new PendingRepairRequests({ runtime, budget, send, dataMs });
    this.#claims = new PartitionClaims(runtime.clock);
    this.#responder = new Responder({ local: parts, claims: this.#claims, budget, send, watch });
  }

  /** Throws ClusterError CLUSTER_MESSAGE for a malformed message, which changes nothing. */
  receive(from: NodeId, payload: Uint8Array): void {
    const message = decodeRepairMessage(payload);
    if (isRepairRequest(message)) this.#responder.receive(from, message, payload.length);
    else this.#requests.receive(from, message, payload.length);
  }

  /** Compares a partition with another node. Never rejects; the report has the outcome. */
  async compare(
    direction: Direction,
    peer: NodeId,
    partition: Partition,
    beforeCopy?: BeforeCopy,
  ): Promise<ComparisonReport> {
    const queueKey = `${peer} ${partition}`;
    const previous = this.#running.get(queueKey);
    const running = this.#compareAfter(previous, direction, peer, partition, beforeCopy);
    this.#running.set(queueKey, running);
    try {
      return await running;
    } finally {
      if (this.#running.get(queueKey) === running) this.#running.delete(queueKey);
    }
  }

  /**
   * Returns the function that the pulls of these partitions call before they copy. One
   * that misses many keys starts a copy in bulk, and all wait for it. The copy is reported as pulls
   * that end as `partly`.
   */
  prepareBulkCopy(partitions: readonly Partition[], options: BulkCopyOptions) {
    const { runtime, onEvent } = this.#parts;
    const openRemote = this.getRemoteReplica.bind(this);
    const report = (remote: RemoteReplica): void => {
      onEvent?.({ kind: "pull", atMs: runtime.clock.nowMs(), ...remote.createReport("partly") });
      options.onCopied?.(remote.counts);
      Object.assign(remote.counts, createComparisonCounts());
    };
    let copy: Promise<void> | undefined;
    return async (missingKeys: number): Promise<void> => {
      if (copy === undefined && isWorthAsking(runtime, missingKeys * partitions.length)) {
        copy = copyInBulk(partitions, { ...options, openRemote, report }).finally(() => {
          copy = undefined;
        });
      }
      await copy;
    };
  }

  /** Returns the replica of a partition on another node, under the current ring. */
  getRemoteReplica(node: NodeId, partition: Partition): RemoteReplica {
    return new RemoteReplica(this.#parts, this.#requests, node, partition);
  }

  /** Ends all comparisons with the outcome `stopped`. */
  stop(): void {
    this.#requests.stop();
  }

  async #compareAfter(
    previous: Promise<unknown> | undefined,
    direction: Direction,
    peer: NodeId,
    partition: Partition,
    beforeCopy: BeforeCopy | undefined,
  ): Promise<ComparisonReport> {
    if (previous !== undefined) await Promise.allSettled([previous]);
    const { confirmMs = CONFIRM_MS, runtime, onEvent } = this.#parts;
    const remote = this.getRemoteReplica(peer, partition);
    const end = await compareReplicas(remote, direction, {
      confirmMs,
      claims: this.#claims,
      beforeCopy,
    });
    const report = remote.createReport(end);
    onEvent?.({ kind: direction, atMs: runtime.clock.nowMs(), ...report });
    return report;
  }
}
