// The interface through which operators and autoscalers preview, begin and monitor ring changes.
//
// Steps of a requested change:
//  1. Joining nodes must respond, or the change would wait for them forever. Nodes declared gone
//     (permanently lost) must not respond, or their data would be lost needlessly. No member may
//     report that its keys cannot move.
//  2. The change is planned from the newest ring, and rejected if replicas would be lost
//     (change-plan.ts).
//  3. The consensus register decides the change (steward.ts). The nodes then complete it
//     automatically.

import type { Keyspace } from "../keyspace.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import {
  type ChangePreview,
  type ChangeRequest,
  checkLosses,
  createChangeError,
  planChange,
} from "./change-plan.ts";
import type { Follower } from "./follower.ts";
import { listChangeMembers, type Ownership, type OwnershipStep } from "./ownership.ts";
import type { Steward } from "./steward.ts";

export interface ChangeStatus {
  readonly epoch: number;
  readonly step: OwnershipStep;
  /** The time since this node adopted the step. */
  readonly forMs: number;
  /** The members that are not ready for the next step; empty if the step is `stable`. */
  readonly waitsFor: readonly AwaitedMember[];
}

export interface AwaitedMember {
  readonly node: NodeId;
  /**
   * `silent`: the member does not respond; if it never will, declare it gone. `behind`: it has not
   * adopted the step yet. `busy`: it has not finished its work for the step.
   */
  readonly why: "silent" | "behind" | "busy";
  /** The remaining work that a busy member reports. */
  readonly says?: string;
}

interface RingChangesParts {
  readonly runtime: Pick<Runtime, "nodeId" | "clock" | "random">;
  readonly keyspaces: readonly Keyspace[];
  readonly current: () => Ownership;
  /** Describes the work that this node must finish before the step can end; undefined if none. */
  readonly whyBusy: (ownership: Ownership) => string | undefined;
  readonly poller: MemberPoller;
  readonly begin: Steward["begin"];
  readonly continueWithout: Steward["goOnWithout"];
}

export class RingChanges {
  readonly #parts: RingChangesParts;
  /** The time at which this node adopted the step. */
  #sinceMs = 0;

  constructor(parts: RingChangesParts) {
    this.#parts = parts;
  }

  /** Called when another step has begun. */
  adopt(): void {
    this.#sinceMs = this.#parts.runtime.clock.nowMs();
  }

  /** Plans the change from this node's current ring. @throws ClusterError CLUSTER_CHANGE */
  preview(request: ChangeRequest): ChangePreview {
    const current = this.#parts.current();
    if (current.step === "stable") return this.#plan(current, request).preview;
    throw createChangeError(
      "a ring change is already in progress; wait for it to finish, " +
        "or abandon it with `cluster abandon`",
    );
  }

  /** Resolves when the change is decided. @throws ClusterError CLUSTER_CHANGE, CLUSTER_TIMEOUT */
  async begin(request: ChangeRequest): Promise<ChangePreview> {
    await this.#checkPresence(request);
    let preview: ChangePreview | undefined;
    await this.#parts.begin((current) => {
      const planned = this.#plan(current, request);
      preview = planned.preview;
      return planned.change;
    });
    return preview!;
  }

  /**
   * Continues a change without members that were permanently lost after it could no longer be
   * abandoned.
   * @throws ClusterError CLUSTER_CHANGE, CLUSTER_TIMEOUT
   */
  async declareGone(gone: readonly NodeId[], force = false): Promise<void> {
    await this.#checkPresence({ gone, force });
    await this.#parts.continueWithout(({ step, change, ring }) => {
      if (step === "stable")
        throw createChangeError(
          "no ring change is in progress; request a change with `gone` instead",
        );
      if (step === "transfer")
        throw createChangeError(
          "the change is still in the transfer step; abandon it, and " +
            "request a new change with `gone`",
        );
      const known = new Set([...ring.nodes, ...change!.ring.nodes].map(({ id }) => id));
      const unknownNode = gone.find((node) => !known.has(node));
      if (unknownNode !== undefined)
        throw createChangeError(`${unknownNode} is not part of the ring change`);
      // Members declared gone earlier count too.
      const all = { gone: [...change!.gone, ...gone], force };
      checkLosses(change!.ring, this.#parts.keyspaces, change!.ring.nodes, all);
      return gone;
    });
  }

  async status(): Promise<ChangeStatus> {
    const { runtime, current, whyBusy, poller } = this.#parts;
    const ownership = current();
    const { epoch, step } = ownership;
    const waitsFor: AwaitedMember[] = [];
    const members = step === "stable" ? [] : listChangeMembers(ownership);
    const others = members.filter((node) => node !== runtime.nodeId);
    const responses = await poller.pollNodes(others, epoch);
    for (const node of members) {
      const own = { epoch, whyBusy: whyBusy(ownership) };
      const member = node === runtime.nodeId ? own : responses.get(node);
      if (member === undefined) waitsFor.push({ node, why: "silent" });
      else if (member.epoch < epoch) waitsFor.push({ node, why: "behind" });
      else if (member.whyBusy !== undefined) {
        waitsFor.push({ node, why: "busy", says: member.whyBusy });
      }
    }
    const forMs = runtime.clock.nowMs() - this.#sinceMs;
    return { epoch, step, forMs, waitsFor };
  }

  #plan(current: Ownership, request: ChangeRequest): ReturnType<typeof planChange> {
    const { runtime, keyspaces } = this.#parts;
    // The seed depends only on the epoch, so the change matches its preview.
    const random = runtime.random.split("ring changes").split(current.epoch);
    return planChange(current, keyspaces, request, random);
  }

  /** Checks which nodes respond (step 1 at the top of this file). */
  async #checkPresence({
    join = [],
    replace = [],
    gone = [],
    force,
  }: ChangeRequest): Promise<void> {
    const { poller, current, runtime } = this.#parts;
    const joining = [...join, ...replace.map(({ by }) => by)].map(({ id }) => id);
    const ownership = current();
    const polled = new Set([...joining, ...gone, ...listChangeMembers(ownership)]);
    polled.delete(runtime.nodeId);
    const responses = await poller.pollNodes([...polled], ownership.epoch);
    for (const node of joining) {
      if (node === runtime.nodeId || responses.has(node)) continue;
      throw createChangeError(
        `${node} does not respond; start it first, with nodes of this cluster as seeds`,
      );
    }
    for (const node of gone) {
      if (force === true || (node !== runtime.nodeId && !responses.has(node))) continue;
      throw createChangeError(
        `cannot declare ${node} gone, because it still responds; let it leave instead, so ` +
          "that it hands over its data",
      );
    }
    if (ownership.step !== "stable") return;
    for (const [node, { epoch, whyBusy }] of responses) {
      // Ignore a node at a different epoch: its busy reason refers to another step.
      if (epoch !== ownership.epoch || whyBusy === undefined) continue;
      throw createChangeError(`${node} blocks all ring changes: ${whyBusy}`);
    }
  }
}

// Polls nodes for whether they are up, and for their progress in a ring change.

/** Polls are repeated, since messages may be lost. */
const POLL_INTERVAL_MS = 250;
const POLL_ATTEMPTS = 4;

interface NodeProgress {
  /** The epoch of the ring that the node uses. */
  readonly epoch: number;
  /** The node's remaining work in this epoch; undefined when done. */
  readonly whyBusy: string | undefined;
}

interface PendingPoll {
  readonly missing: Set<NodeId>;
  readonly found: Map<NodeId, NodeProgress>;
  readonly end: () => void;
}

export class MemberPoller {
  readonly #timers: Runtime["timers"];
  readonly #follower: Pick<Follower, "poll">;
  readonly #open = new Set<PendingPoll>();

  constructor(timers: Runtime["timers"], follower: Pick<Follower, "poll">) {
    this.#timers = timers;
    this.#follower = follower;
  }

  /** Polls the nodes. Resolves when all have responded, or after a second with partial results. */
  pollNodes(nodes: readonly NodeId[], epoch: number): Promise<ReadonlyMap<NodeId, NodeProgress>> {
    const responses = new Map<NodeId, NodeProgress>();
    if (nodes.length === 0) return Promise.resolve(responses);
    return new Promise((resolve) => {
      let cancel = (): void => {};
      const end = (): void => {
        cancel();
        this.#open.delete(pending);
        resolve(responses);
      };
      const pending: PendingPoll = { missing: new Set(nodes), found: responses, end };
      this.#open.add(pending);
      const pollMissing = (attemptsLeft: number): void => {
        if (attemptsLeft === 0) {
          end();
          return;
        }
        cancel = this.#timers.after(POLL_INTERVAL_MS, () => pollMissing(attemptsLeft - 1));
        for (const node of pending.missing) this.#follower.poll(node, epoch);
      };
      pollMissing(POLL_ATTEMPTS);
    });
  }

  onPolled(node: NodeId, epoch: number, whyBusy: string | undefined): void {
    for (const pending of this.#open) {
      if (!pending.missing.delete(node)) continue;
      pending.found.set(node, { epoch, whyBusy });
      if (pending.missing.size === 0) pending.end();
    }
  }

  /** Ends all open polls with the responses received so far. */
  stop(): void {
    for (const pending of this.#open) pending.end();
  }
}
