// The interface through which operators and autoscalers preview, begin and monitor ring changes.
//
// Steps of a requested change:
//  1. Joining nodes must respond, or the change would wait for them forever. Nodes declared gone
//     must not respond, or their data would be lost needlessly. No member may report that its keys
//     cannot move.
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
  planChange,
  refusal,
} from "./change-plan.ts";
import type { Follower } from "./follower.ts";
import { membersOf, type Ownership, type OwnershipStep } from "./ownership.ts";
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
  readonly rollCall: RollCall;
  readonly begin: Steward["begin"];
  readonly goOnWithout: Steward["goOnWithout"];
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
    if (current.step === "stable") return this.#planned(current, request).preview;
    throw refusal(
      "a ring change is already in progress; wait for it to finish, " +
        "or abandon it with `cluster abandon`",
    );
  }

  /** Resolves when the change is decided. @throws ClusterError CLUSTER_CHANGE, CLUSTER_TIMEOUT */
  async begin(request: ChangeRequest): Promise<ChangePreview> {
    await this.#checkPresence(request);
    let preview: ChangePreview | undefined;
    await this.#parts.begin((current) => {
      const planned = this.#planned(current, request);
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
    await this.#parts.goOnWithout(({ step, change, ring }) => {
      if (step === "stable")
        throw refusal("no ring change is in progress; request a change with `gone` instead");
      if (step === "transfer")
        throw refusal(
          "the change is still in the transfer step; abandon it, and " +
            "request a new change with `gone`",
        );
      const known = new Set([...ring.nodes, ...change!.ring.nodes].map(({ id }) => id));
      const stranger = gone.find((node) => !known.has(node));
      if (stranger !== undefined) throw refusal(`${stranger} is not part of the ring change`);
      // Members declared gone earlier count too.
      const all = { gone: [...change!.gone, ...gone], force };
      checkLosses(change!.ring, this.#parts.keyspaces, change!.ring.nodes, all);
      return gone;
    });
  }

  async status(): Promise<ChangeStatus> {
    const { runtime, current, whyBusy, rollCall } = this.#parts;
    const ownership = current();
    const { epoch, step } = ownership;
    const waitsFor: AwaitedMember[] = [];
    const members = step === "stable" ? [] : membersOf(ownership);
    const others = members.filter((node) => node !== runtime.nodeId);
    const found = await rollCall.ask(others, epoch);
    for (const node of members) {
      const own = { epoch, whyBusy: whyBusy(ownership) };
      const member = node === runtime.nodeId ? own : found.get(node);
      if (member === undefined) waitsFor.push({ node, why: "silent" });
      else if (member.epoch < epoch) waitsFor.push({ node, why: "behind" });
      else if (member.whyBusy !== undefined) {
        waitsFor.push({ node, why: "busy", says: member.whyBusy });
      }
    }
    const forMs = runtime.clock.nowMs() - this.#sinceMs;
    return { epoch, step, forMs, waitsFor };
  }

  #planned(current: Ownership, request: ChangeRequest): ReturnType<typeof planChange> {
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
    const { rollCall, current, runtime } = this.#parts;
    const coming = [...join, ...replace.map(({ by }) => by)].map(({ id }) => id);
    const ownership = current();
    const asked = new Set([...coming, ...gone, ...membersOf(ownership)]);
    asked.delete(runtime.nodeId);
    const found = await rollCall.ask([...asked], ownership.epoch);
    for (const node of coming) {
      if (node === runtime.nodeId || found.has(node)) continue;
      throw refusal(
        `${node} does not respond; start it first, with nodes of this cluster as seeds`,
      );
    }
    for (const node of gone) {
      if (force === true || (node !== runtime.nodeId && !found.has(node))) continue;
      throw refusal(
        `cannot declare ${node} gone, because it still responds; let it leave instead, so ` +
          "that it hands over its data",
      );
    }
    if (ownership.step !== "stable") return;
    for (const [node, { epoch, whyBusy }] of found) {
      // Ignore a node at a different epoch: its busy reason refers to another step.
      if (epoch !== ownership.epoch || whyBusy === undefined) continue;
      throw refusal(`${node} blocks all ring changes: ${whyBusy}`);
    }
  }
}

// Polls nodes for whether they are up, and for their progress in a ring change.

/** Polls are repeated, since messages may be lost. */
const ASK_EVERY_MS = 250;
const QUESTIONS = 4;

interface Attendance {
  /** The epoch of the ring that the node uses. */
  readonly epoch: number;
  /** The node's remaining work in this epoch; undefined when done. */
  readonly whyBusy: string | undefined;
}

interface Call {
  readonly missing: Set<NodeId>;
  readonly found: Map<NodeId, Attendance>;
  readonly end: () => void;
}

export class RollCall {
  readonly #timers: Runtime["timers"];
  readonly #follower: Pick<Follower, "poll">;
  readonly #open = new Set<Call>();

  constructor(timers: Runtime["timers"], follower: Pick<Follower, "poll">) {
    this.#timers = timers;
    this.#follower = follower;
  }

  /** Polls the nodes. Resolves when all have responded, or after a second with partial results. */
  ask(nodes: readonly NodeId[], epoch: number): Promise<ReadonlyMap<NodeId, Attendance>> {
    const found = new Map<NodeId, Attendance>();
    if (nodes.length === 0) return Promise.resolve(found);
    return new Promise((resolve) => {
      let cancel = (): void => {};
      const end = (): void => {
        cancel();
        this.#open.delete(call);
        resolve(found);
      };
      const call: Call = { missing: new Set(nodes), found, end };
      this.#open.add(call);
      const askAll = (left: number): void => {
        if (left === 0) {
          end();
          return;
        }
        cancel = this.#timers.after(ASK_EVERY_MS, () => askAll(left - 1));
        for (const node of call.missing) this.#follower.poll(node, epoch);
      };
      askAll(QUESTIONS);
    });
  }

  onPolled(node: NodeId, epoch: number, whyBusy: string | undefined): void {
    for (const call of this.#open) {
      if (!call.missing.delete(node)) continue;
      call.found.set(node, { epoch, whyBusy });
      if (call.missing.size === 0) call.end();
    }
  }

  /** Ends all open polls with the responses received so far. */
  stop(): void {
    for (const call of this.#open) call.end();
  }
}
