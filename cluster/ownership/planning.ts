// A node's role in managing the ring: it follows the ownership, votes on it if it is a voter, and
// carries out changes. The files, in the order in which a change passes through them:
//
//   ring-changes.ts   receives the request, and checks that the named nodes respond
//   change-plan.ts    plans the next ring: how much moves, and which replicas would be lost
//   plan-register.ts  decides each step by a majority of the voters
//   steward.ts        leads the change to its next step when all members are ready (ownership.ts)
//   follower.ts       delivers each step to every node, and stores it on disk
//   admission.ts      admits new nodes, and refuses nodes of other clusters
//
// Changes are requested by operators or by the autoscaler (autoscaler.ts).

import path from "node:path";
import { ClusterError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import type { Liveness, RefusedEvent } from "../membership/events.ts";
import type { EngineStore } from "../repair/store-keeper.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { Kind, type Message } from "../wire/message.ts";
import { Admission, createIntroduction } from "./admission.ts";
import { createChangeError } from "./change-plan.ts";
import { Follower, type FollowerParts } from "./follower.ts";
import { listRingNodes, type Ownership, type RingChange } from "./ownership.ts";
import { PLAN_KEYSPACE, PlanRegister } from "./plan-register.ts";
import { MemberPoller, RingChanges } from "./ring-changes.ts";
import { Steward } from "./steward.ts";

/** The callbacks and settings for the store of vote records. */
export interface VoteStoreOptions {
  readonly onOpened: (store: EngineStore) => Promise<void>;
  readonly onClosing: () => void;
  /** Whether there are other voters, from which lost records can be restored. */
  readonly hasOtherVoters: boolean;
}

export interface PlanningParts {
  readonly runtime: Runtime;
  readonly dir: string;
  readonly cluster: string;
  /**
   * The initial ownership. Undefined for a joining node, which gets the ownership from its seeds.
   */
  readonly founding: Ownership | undefined;
  readonly seeds: readonly NodeId[];
  readonly keyspaces: readonly Keyspace[];
  readonly liveness: Liveness;
  /**
   * Opens the vote store, and resolves after `onOpened`, which runs again if the store is replaced.
   */
  readonly openStore: (dir: string, options: VoteStoreOptions) => Promise<void>;
  /** Sends a message to another node; never called with this node's id. */
  readonly send: (to: NodeId, message: Message) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
  readonly adopt: (ownership: Ownership) => void;
  /** Moves aside the data from this node's earlier membership of the ring. */
  readonly releaseData: FollowerParts["letGo"];
  /**
   * Describes the work that this node must finish before the current step of a ring change can end;
   * undefined if there is none.
   */
  readonly whyBusy: (ownership: Ownership) => string | undefined;
  /** Returns why keys cannot move to other nodes, or undefined if they can. */
  readonly getHandoverBlocker: () => string | undefined;
  readonly onRefused: (event: RefusedEvent) => void;
  /** Called if this node started alone and was later refused by the other nodes. */
  readonly onRejected: (error: ClusterError) => void;
}

/**
 * How the node started. `again`: it restarted with a ring on its disk. `founding`: it was
 * configured with the initial ring. `joining`: it is joining an existing cluster.
 */
type StartMode = "again" | "founding" | "joining";

export class Planning {
  readonly #parts: PlanningParts;
  /** The interface for changes requested by operators and autoscalers. */
  readonly changes: RingChanges;
  /** Keeps this node's copy of the ownership up to date. */
  readonly follower: Follower;
  readonly #admission: Admission;
  readonly #poller: MemberPoller;
  #register: PlanRegister | undefined;
  /** Leads ring changes while this node is the ownership register's first voter that is up. */
  #steward: Steward | undefined;

  constructor(parts: PlanningParts) {
    this.#parts = parts;
    const { runtime, dir, cluster, keyspaces, send, whyBusy } = parts;
    this.#admission = new Admission({
      runtime,
      cluster,
      keyspaces,
      seeds: parts.seeds,
      current: () => this.follower.current,
      send: (to, payload) => send(to, { kind: Kind.plan, keyspace: PLAN_KEYSPACE, payload }),
      onMessage: (from, message) => this.follower.take(from, message),
      onRefused: parts.onRefused,
      onRejected: parts.onRejected,
    });
    this.follower = new Follower({
      runtime,
      cluster,
      dir: path.join(dir, "known"),
      whyBusy,
      letGo: parts.releaseData,
      watch: parts.watch,
      introduction: createIntroduction(runtime.nodeId, undefined, keyspaces),
      send: (to, body) => this.#admission.send(to, body),
      adopt: (ownership) => {
        this.changes.adopt();
        parts.adopt(ownership);
      },
      onPolled: (from, epoch, busyReason) => {
        this.#poller.onPolled(from, epoch, busyReason);
        this.#steward?.onPolled(from, epoch, busyReason);
      },
    });
    this.#poller = new MemberPoller(runtime.timers, this.follower);
    this.changes = new RingChanges({
      runtime,
      keyspaces,
      poller: this.#poller,
      whyBusy,
      current: () => this.follower.current!,
      begin: (plan) => this.begin(plan),
      continueWithout: (selectNodes) => this.#requireSteward().goOnWithout(selectNodes),
    });
  }

  /**
   * Resolves once this node has an ownership; a new node is admitted first. Throws EngineError, and
   * the same ClusterErrors as Admission.requestAdmission.
   */
  async loadOwnership(): Promise<StartMode> {
    if (this.follower.start(this.#parts.founding)) return "again";
    const { current } = this.follower;
    await this.#admission.requestAdmission(current === undefined ? [] : listRingNodes(current));
    return current === undefined ? "joining" : "founding";
  }

  /** Starts to vote and to carry out changes. Throws EngineError. */
  async start(): Promise<void> {
    const { runtime, dir, openStore, liveness, watch, whyBusy } = this.#parts;
    const follower = this.follower;
    await openStore(path.join(dir, "register"), {
      onOpened: (store) => this.#startVoting(store),
      onClosing: () => this.#register?.stop(),
      hasOtherVoters: follower.current!.voters.length > 1,
    });
    const register: Pick<PlanRegister, "read" | "propose"> = {
      read: () => this.#register!.read(),
      propose: (current, next) => this.#register!.propose(current, next),
    };
    this.#steward = new Steward({ runtime, follower, register, liveness, whyBusy, watch });
    this.#steward.start();
  }

  /** Starts to vote with the records of this store, under the disk id stored with them. */
  async #startVoting({ engine, votes, dir }: EngineStore): Promise<void> {
    const { runtime, send, watch } = this.#parts;
    this.#register = new PlanRegister({
      runtime,
      engine,
      votes,
      dir: path.join(dir, "identity"),
      watch,
      current: () => this.follower.current!,
      send: (to, payload) => send(to, { kind: Kind.consensus, keyspace: PLAN_KEYSPACE, payload }),
    });
    await this.#register.start();
  }

  stop(): void {
    this.#admission.stop();
    this.follower.stop();
    this.#poller.stop();
    this.#steward?.stop();
    this.#register?.stop();
  }

  /** @throws ClusterError as Steward.begin, and CLUSTER_CHANGE when keys cannot move */
  async begin(plan: (ownership: Ownership) => RingChange): Promise<Ownership> {
    const blocker = this.#parts.getHandoverBlocker();
    if (blocker !== undefined) throw createChangeError(blocker);
    return this.#requireSteward().begin(plan);
  }

  /** @throws ClusterError as Steward.abandon */
  async abandon(): Promise<Ownership> {
    return this.#requireSteward().abandon();
  }

  /**
   * Prepares this node to vote in the step `switch`, and returns whether it can. A disk votes only
   * once every other voter has stored its id (voter-eligibility.ts), so this must happen while the
   * change can still be abandoned.
   */
  greetNextVoters({ step, voters, change }: Ownership): boolean {
    if (step !== "transfer") return true;
    const all = [...voters, ...change!.voters].filter((node) => !change!.gone.includes(node));
    return !all.includes(this.#parts.runtime.nodeId) || this.#register?.isKnownTo(all) === true;
  }

  /** Returns those of the other nodes that respond within a second. */
  async findResponding(nodes: readonly NodeId[]): Promise<NodeId[]> {
    return [...(await this.#poller.pollNodes(nodes, this.follower.current!.epoch)).keys()];
  }

  #requireSteward(): Steward {
    if (this.#steward !== undefined) return this.#steward;
    throw new ClusterError("CLUSTER_CLOSED", "the node is still starting; retry shortly");
  }

  /** @throws ClusterError CLUSTER_MESSAGE */
  receive(from: NodeId, payload: Uint8Array): void {
    this.#admission.receive(from, payload);
  }

  /** Handles a consensus message for the register. @throws ClusterError CLUSTER_MESSAGE */
  receiveVote(from: NodeId, payload: Uint8Array): void {
    this.#register?.receive(from, payload);
  }
}
