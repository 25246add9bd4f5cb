// The components that a node needs to serve requests: its stores and hints, the request handlers,
// and the background maintenance that keeps every copy of a key on the right nodes.
//
// Invariants:
//  I1. Every component is notified of every ring that the node adopts.

import path from "node:path";
import type { MaybePromise } from "../engines/engine.ts";
import type { NodeActivity } from "./activity.ts";
import { Hosting } from "./hosting.ts";
import { type KeyCopy, type KeyCopyRequest, readKeyCopy } from "./inspection/key-copy.ts";
import { NodeContext } from "./node-context.ts";
import { NODE_DEFAULTS } from "./node-defaults.ts";
import type { CompleteNodeParts, NodeEvent } from "./node-parts.ts";
import { type Ownership, staysInRing } from "./ownership/ownership.ts";
import type { PartitionHandedOffEvent, ReapingEvent } from "./repair/events.ts";
import { Handoff, Transfers } from "./repair/handoff.ts";
import type { KeyspaceRepair } from "./repair/keyspace-repair.ts";
import { ByteBudget } from "./repair/pacing.ts";
import {
  checkReplicas,
  type ReplicaCheck,
  type ReplicaCheckOptions,
} from "./repair/replica-check.ts";
import { Reaper } from "./repair/tombstones/reaper.ts";
import { type HintCounters, type HintsEvent, ZERO_HINT_COUNTERS } from "./replication/backlog.ts";
import { Coordinator } from "./replication/coordinator.ts";
import { HintDelivery } from "./replication/hint-delivery.ts";
import type { HintLimits } from "./replication/hint-store.ts";
import { mergeAllCopies } from "./replication/merge-copies.ts";
import { ReplicaService } from "./replication/replica-service.ts";
import type { NodeLimits } from "./replication/request-table.ts";
import { RetryLedger } from "./replication/retry-ledger.ts";
import type { RollbackWatch } from "./rollback/rollback-watch.ts";
import type { NodeId } from "./runtime.ts";

type SharedContext = Pick<
  NodeContext,
  "runtime" | "liveness" | "requests" | "send" | "onOtherEpoch" | "clocks"
>;

interface ServingParts extends SharedContext {
  readonly node: CompleteNodeParts;
  readonly ownership: Ownership;
  readonly limits: NodeLimits;
  readonly hintLimits: HintLimits;
  readonly rollbacks: RollbackWatch | undefined;
  /** Whether a snapshot needs the node to keep all its records for now. */
  readonly keepsRecords: () => boolean;
  readonly onEvent: (event: NodeEvent) => void;
}

/** The components that handle messages once the stores are open. */
export interface Receivers {
  readonly coordinator: Coordinator;
  readonly replicas: ReplicaService;
  readonly hosting: Hosting;
}

/** The components that exist once the stores are open. */
interface Running {
  readonly self: NodeContext;
  readonly maintenance: Maintenance;
}

export class Serving {
  readonly hosting: Hosting;
  readonly #parts: ServingParts;
  readonly #budget: ByteBudget;
  readonly #started: { readonly wallMs: number; readonly atMs: number };
  /** The time at which the failure detector last changed its view of each node. */
  readonly #changedAtMs = new Map<NodeId, number>();
  #ownership: Ownership;
  #running: Running | undefined;

  constructor(parts: ServingParts) {
    this.#parts = parts;
    const { runtime, ownership } = parts;
    const { dir, openEngine, watch, pending, antiEntropy = {}, upkeepBytesPerSecond } = parts.node;
    // The setting `upkeepBytesPerSecond` limits the bandwidth of background maintenance. `watch`
    // supervises a background task: if the task rejects, the node stops.
    const bytesPerSecond = upkeepBytesPerSecond ?? NODE_DEFAULTS.upkeepBytesPerSecond;
    const budget = new ByteBudget(runtime, { bytesPerSecond });
    this.#budget = budget;
    const { clock } = runtime;
    this.#started = { wallMs: Math.floor(clock.wallMs()), atMs: clock.nowMs() };
    parts.liveness.onChange((node) => this.#changedAtMs.set(node, clock.nowMs()));
    this.#ownership = ownership;
    this.hosting = new Hosting({ ...parts, dir, openEngine, watch, pending, antiEntropy, budget });
  }

  /** Opens the stores. Throws EngineError and ClusterError. */
  async open(): Promise<Receivers> {
    const { runtime, hintLimits, limits, onEvent } = this.#parts;
    const { dir, hintObserver: observer, keyspaces, watch, storesHints = true } = this.#parts.node;
    const { probes, clock } = runtime;
    const { hosting } = this;
    const hintOptions = { clock, probes, observer, limits: hintLimits };
    const hints = await hosting.openHints(path.join(dir, "hints"), hintOptions);
    for (const keyspace of keyspaces) await hosting.open(keyspace);
    const retries = new RetryLedger({
      ...this.#parts,
      watch,
      graceMs: hosting.repairs?.graceMs,
      mergeAllCopies: (name, key) => mergeAllCopies(self, hosting.localKeyspaces.get(name)!, key),
    });
    const contextParts = { ...this.#parts, hints, retries, storesHints, watch };
    const self: NodeContext = new NodeContext(this.#ownership, contextParts);
    this.#running = { self, maintenance: new Maintenance(self, hosting, this.#budget, onEvent) };
    this.#updateHintAdmission();
    return {
      hosting,
      replicas: new ReplicaService(self, hosting.localKeyspaces, limits.replicas),
      coordinator: new Coordinator(self, hosting.served, limits.clients),
    };
  }

  /** Starts the background work. Throws EngineError. */
  async start(): Promise<void> {
    const { liveness } = this.#parts;
    await this.hosting.start((node) => liveness.isUp(node));
    this.#running!.maintenance.start(this.#ownership);
  }

  /**
   * Switches to a new ring. Ends all open requests, because the responses of a quorum must come
   * from one epoch.
   */
  adopt(ownership: Ownership): void {
    this.#ownership = ownership;
    this.#running?.self.adopt(ownership);
    this.#updateHintAdmission();
    this.hosting.adopt(ownership);
    this.#parts.requests.endAll();
    this.#running?.maintenance.adopt(ownership);
  }

  /**
   * Returns the work that this node must finish before the ring change can continue, or undefined
   * if there is none. The text is sent to other nodes and is part of simulation digests.
   */
  findBusyReason(ownership: Ownership): string | undefined {
    return this.#running === undefined
      ? "it is still starting"
      : this.#running.maintenance.findBusyReason(ownership);
  }

  /**
   * Discards the data left from this node's earlier membership of the ring. Returns true
   * synchronously if there is no such data, and false until the stores are open.
   */
  discardStaleData(): MaybePromise<boolean> {
    return this.#running !== undefined && this.hosting.releaseData();
  }

  #updateHintAdmission(): void {
    const { runtime } = this.#parts;
    const running = this.#running;
    if (running === undefined) return;
    running.self.hints.isClosed = !staysInRing(this.#ownership, runtime.nodeId);
  }

  get hints(): HintCounters {
    return this.#running?.self.hints.sumCounters() ?? ZERO_HINT_COUNTERS;
  }

  checkReplicas(options: ReplicaCheckOptions): Promise<ReplicaCheck> {
    return checkReplicas(this.#parts.runtime, this.hosting, options);
  }

  async inspectKey(request: KeyCopyRequest): Promise<KeyCopy> {
    const copy = await readKeyCopy(this.hosting.served.get(request.keyspace), request);
    const hintsFor = this.#running?.self.hints.listTargets(request) ?? [];
    return { ...copy, node: this.#parts.runtime.nodeId, epoch: this.#ownership.epoch, hintsFor };
  }

  /** Returns undefined until the stores are open. */
  getActivity(clientRequests: number): NodeActivity | undefined {
    if (this.#running === undefined) return undefined;
    const { runtime, liveness, requests } = this.#parts;
    const { self, maintenance } = this.#running;
    const { repairs } = this.hosting;
    const members = [...new Set([...requests.members, ...self.hints.targets])].map((id) => {
      const { pending: pendingHints, delivered: deliveredHints } = self.hints.getCounters(id);
      return {
        id,
        isUp: id === runtime.nodeId || liveness.isUp(id),
        unchangedMs: runtime.clock.nowMs() - (this.#changedAtMs.get(id) ?? this.#started.atMs),
        pendingHints,
        deliveredHints,
        readRepairs: self.readRepairs.get(id) ?? 0,
      };
    });
    return {
      startedMs: this.#started.wallMs,
      clientRequests,
      members,
      storesHints: self.storesHints,
      schedulesAntiEntropy: repairs?.isAutomatic ?? false,
      antiEntropyRepairs: repairs?.repairedKeys ?? 0,
      dueComparisons: (repairs?.countDueComparisons() ?? 0) + this.hosting.checking.size,
      ...maintenance.transferProgress,
    };
  }

  stop(): void {
    this.#running?.maintenance.stop();
    this.hosting.stop();
    this.#budget.stop();
  }
}

/**
 * The background maintenance of a node, which keeps every copy of a key on the right nodes:
 *
 *   replication/hint-delivery.ts  delivers hinted writes to their replicas
 *   repair/handoff.ts             fetches keys that the node will own, and removes keys it gave up
 *   consensus/sweep.ts            transfers registers to their next voters, and then drops them
 *   repair/tombstones/reaper.ts              removes tombstones on all nodes
 *   repair/anti-entropy.ts        compares replicas and repairs them (opened by hosting.ts)
 */
class Maintenance {
  readonly #node: NodeContext;
  readonly #hosting: Hosting;
  readonly #hintDelivery: HintDelivery;
  readonly #transfers: Transfers;
  readonly #handoff: Handoff | undefined;
  readonly #reaper: Reaper | undefined;

  constructor(
    self: NodeContext,
    hosting: Hosting,
    budget: ByteBudget,
    onEvent: (event: HintsEvent | ReapingEvent | PartitionHandedOffEvent) => void,
  ) {
    const { runtime, watch, liveness } = self;
    this.#node = self;
    this.#hosting = hosting;
    const isUp = (node: NodeId): boolean => liveness.isUp(node);
    const { repairs, localKeyspaces } = hosting;
    const expediteRepair = (node: NodeId): void => {
      if (repairs?.isAutomatic !== true) return;
      // The planted bug skips the immediate repair of a node that has missed writes.
      if (!runtime.probes.isPlanted("return-unnoticed")) repairs.expedite(node);
    };
    this.#hintDelivery = new HintDelivery({
      self,
      localKeyspaces,
      budget,
      onEvent: (event) => {
        // Anti-entropy repairs the writes whose hints expired or were refused.
        if (event.expired + event.refused > 0) expediteRepair(event.node);
        onEvent(event);
      },
    });
    this.#transfers = new Transfers({
      runtime,
      watch,
      isUp,
      keyspaces: () => (hosting.localKeyspaces.size === 0 ? [] : hosting.repairs?.keyspaces),
    });
    if (repairs !== undefined) {
      const { graceMs } = repairs;
      const keyspaces = (): readonly KeyspaceRepair[] => repairs.keyspaces;
      this.#handoff = new Handoff({ runtime, watch, isUp, keyspaces, onEvent });
      this.#reaper = new Reaper({ runtime, watch, isUp, keyspaces, graceMs, onEvent });
    }
    liveness.onChange((node, isUp) => {
      if (isUp) expediteRepair(node);
    });
  }

  get transferProgress(): Transfers["progress"] {
    return this.#transfers.progress;
  }

  /** Starts maintenance. Call it once all keyspaces are being served. */
  start(ownership: Ownership): void {
    this.#hintDelivery.start();
    this.adopt(ownership);
  }

  /** Switches to a new ring. */
  adopt(ownership: Ownership): void {
    this.#transfers.adopt(ownership);
    this.#handoff?.adopt(ownership);
    this.#reaper?.adopt(ownership);
  }

  /**
   * Returns the work that this node must finish before the ring change can continue, or undefined
   * if there is none. The text is sent to other nodes and is part of simulation digests.
   */
  findBusyReason(ownership: Ownership): string | undefined {
    const blocker = this.#hosting.getHandoverBlocker();
    if (blocker !== undefined) return blocker;
    // The node is still copying the keys that it will own.
    if (!this.#transfers.isReady(ownership)) {
      const { copiedPartitions, incomingPartitions } = this.transferProgress;
      // The steps are coarse, because a command that waits prints each new text.
      const percent = 10 * Math.floor((10 * copiedPartitions) / Math.max(1, incomingPartitions));
      return `it takes over keys that will be its own (${percent} % copied)`;
    }
    const { hints, runtime } = this.#node;
    const { pending } = hints.sumCounters();
    if (ownership.step === "switch" && pending > 0 && !staysInRing(ownership, runtime.nodeId)) {
      // The node is leaving the ring, and must first deliver its hints or pass them on.
      return `it leaves, and hands back ${pending} keys that it keeps for others`;
    }
    if (ownership.step !== "transfer") return undefined;
    for (const { keyspace, registers } of this.#hosting.served.values()) {
      const why = registers?.getBusyReason();
      if (why !== undefined) return `keyspace ${keyspace.name}: ${why}`;
    }
    return undefined;
  }

  stop(): void {
    this.#hintDelivery.stop();
    this.#transfers.stop();
    this.#handoff?.stop();
    this.#reaper?.stop();
  }
}
