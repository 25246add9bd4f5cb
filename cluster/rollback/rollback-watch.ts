// The stamps of one node: those of its own stores, and its records of other nodes (stamp.ts).

import path from "node:path";
import type { Engine } from "../../engines/engine.ts";
import { EngineError, ignoreIoErrors } from "../../engines/errors.ts";
import type { VoteLog } from "../consensus/vote-log.ts";
import { PLAN_KEYSPACE } from "../ownership/plan-register.ts";
import type { StoreFolder } from "../repair/store-folder.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { Generations, type RestoreEvidence } from "./generation.ts";
import { PEERS_FOLDER, PeerStamps } from "./peer-stamps.ts";
import {
  type Ancestry,
  decodeStampMessage,
  encodeOffer,
  encodeReply,
  RollbackError,
  type StampMessage,
} from "./stamp.ts";
import { StampHistory } from "./stamp-history.ts";
import { StoreStamp } from "./store-stamp.ts";
import { openVoteCount, VoteCounter } from "./vote-counter.ts";

const ID_BOUND = 2 ** 48;
const BEFORE_RESTORE = "it is from before a restore";

interface RollbackWatchParts {
  readonly runtime: Runtime;
  /** The folder of the node. */
  readonly dir: string;
  /** Returns the other members of the ring. */
  readonly listMembers: () => readonly NodeId[];
  /** Whether the node knows the ring, without which `listMembers` and `isMember` fail. */
  readonly hasRing: () => boolean;
  /** Whether this node is in the ring, and not merely joining it. */
  readonly isMember: () => boolean;
  /** The names of the node's keyspaces. */
  readonly keyspaces: readonly string[];
  readonly send: (to: NodeId, store: string, payload: Uint8Array) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

export interface StampedStoreOptions {
  /** The keyspace that the store's messages name. */
  readonly name: string;
  readonly folder: StoreFolder;
  /** The first actor epoch of a store of versions; undefined for a store of votes. */
  readonly firstEpoch: number | undefined;
  readonly openEngine: () => Promise<Engine>;
  /** Called if a rollback is detected while the store is open. */
  readonly onRollback: (error: RollbackError) => void;
}

export interface StampedStore {
  readonly engine: Engine;
  readonly stamp: StoreStamp;
  /** Undefined for a store of versions. */
  readonly votes: VoteLog | undefined;
}

export class RollbackWatch {
  readonly #parts: RollbackWatchParts;
  readonly #process: number;
  readonly #peers: PeerStamps;
  readonly #generations: Generations;
  readonly #processByNode = new Map<NodeId, number>();
  readonly #stores = new Map<string, StoreStamp>();
  readonly #silent = new Set<NodeId>();
  #idCount = 0;
  /** Whether the data is from a release without stamps; undefined until a store is opened. */
  #predatesStamps: boolean | undefined;

  /** Throws EngineError. */
  constructor(parts: RollbackWatchParts) {
    this.#parts = parts;
    const { runtime, dir, watch } = parts;
    this.#process = this.#drawId();
    this.#peers = new PeerStamps({
      runtime,
      watch,
      dir: path.join(dir, PEERS_FOLDER),
      reply: (to, store, reply, replaced) => {
        parts.send(to, store, encodeReply(reply, this.#process, this.#trace(replaced)));
      },
    });
    this.#generations = new Generations({
      ...parts,
      forgetPeers: () => this.#peers.forgetAll(),
      onGoneBack: (peer) => {
        const evidence = `${BEFORE_RESTORE} of the cluster, which ${peer} has seen`;
        for (const name of parts.keyspaces) this.#stores.get(name)?.fail(evidence);
      },
      onChange: () => {
        for (const node of parts.listMembers()) this.#greet(node);
      },
    });
  }

  /**
   * Opens the engine of a store, and asks the other members whether the store is current. Rejects
   * with RollbackError or EngineError, and then leaves nothing open.
   */
  async open(options: StampedStoreOptions): Promise<StampedStore> {
    const { name, folder, firstEpoch, onRollback } = options;
    const { runtime, listMembers, send, watch } = this.#parts;
    const holdsVotes = firstEpoch === undefined;
    const restored = folder.readRestoreMark();
    if (restored === "alone") throw new RollbackError("it was restored from a snapshot");
    const history = new StampHistory(runtime.files, folder);
    const isNew =
      restored !== undefined ||
      (holdsVotes ? !folder.hasVoterFile() : history.store === 0 && !folder.hasData());
    const origin = { maySucceed: isNew, isFromSnapshot: restored === "cluster" };
    const wasStamped = !isNew && history.store !== 0;
    const id = origin.isFromSnapshot ? folder.readRestoredId() : this.#drawId();
    const hadData = folder.hasData();
    if (wasStamped) this.#checkFolder(name, history, hadData);
    else await history.renew(id, origin);
    this.#predatesStamps ??= history.predatesStamps;
    const { era } = this.#generations;
    if (restored !== undefined) folder.removeRestoreMarks();
    const engine = await options.openEngine();
    const run = firstEpoch ?? this.#drawId();
    const stamp = new StoreStamp({
      ...{ runtime, history, run, listMembers, onRollback, watch },
      isNew: isNew && !origin.isFromSnapshot,
      silent: this.#silent,
      send: (to, offer) =>
        send(to, name, encodeOffer(offer, this.#process, this.#trace(history.replaced))),
    });
    try {
      // An earlier release removes the count after a ring change, like any key of other voters.
      const onMissing = async (): Promise<void> => {
        if (wasStamped && hadData) await history.renew(id, { maySucceed: true });
      };
      const count = holdsVotes ? await openVoteCount(engine, onMissing) : undefined;
      await history.beginRun(run, count, era);
      this.#stores.set(name, stamp);
      // A peer may have revealed that while the engine was being opened.
      if (name !== PLAN_KEYSPACE && era < this.#generations.era) stamp.fail(BEFORE_RESTORE);
      ignoreIoErrors(() => this.#generations.foundIfUndecided());
      await stamp.start();
      if (count === undefined) return { engine, stamp, votes: undefined };
      return {
        engine,
        stamp,
        votes: new VoteCounter(engine, stamp, count, folder.followsRollback()),
      };
    } catch (error) {
      await Promise.allSettled([stamp.close(), engine.close()]);
      throw error;
    }
  }

  /** Throws RollbackError if the node's own files show that the store has gone back in time. */
  #checkFolder(name: string, history: StampHistory, hasData: boolean): void {
    const generations = this.#generations;
    const { era } = history;
    if (era !== undefined && this.#peers.wasEmpty && this.#parts.listMembers().length > 0) {
      generations.wasReset = true;
    }
    const { probes } = this.#parts.runtime;
    if (hasData && history.hasOlderFiles && !probes.isPlanted("engine-files-unchecked")) {
      probes.mark("an engine had older files than its stamp");
      throw new RollbackError("the files of its engine have gone back in time");
    }
    // A restore keeps the votes on the ring.
    if (name === PLAN_KEYSPACE) return;
    if (era === undefined ? generations.hasGoneBack : era < generations.era) {
      const message = `its folder has gone back in time: ${BEFORE_RESTORE}`;
      throw new RollbackError(message, history.listRunsAfterLoss());
    }
  }

  /** Returns whether data of this keyspace may pass between this node and the other. */
  admits(node: NodeId, keyspace: string): boolean {
    const { foreign } = this.#generations;
    if (foreign.size > 0 && foreign.has(node)) return false;
    return this.#stores.get(keyspace)?.admits(node) ?? true;
  }

  /** Returns the members that were left out when the cluster was restored. */
  listUnrestored(): NodeId[] {
    const all = [...this.#stores.values()].flatMap(({ unrestored }) => [...unrestored]);
    const isEarlier = (node: NodeId) => this.#generations.foreign.get(node)?.isEarlier === true;
    return this.#parts.listMembers().filter((node) => all.includes(node) || isEarlier(node));
  }

  /** Offers all stamps to the members that lack them, after the ring has changed. */
  announce(): void {
    for (const stamp of this.#stores.values()) stamp.announce();
  }

  /** @throws ClusterError CLUSTER_MESSAGE for a malformed message, which changes nothing */
  receive(from: NodeId, store: string, payload: Uint8Array): void {
    const message = decodeStampMessage(payload);
    this.#silent.delete(from);
    const ancestry = "ancestry" in message ? message.ancestry : undefined;
    const isPlaced = ancestry === undefined || this.#tryObserve(from, store, message, ancestry);
    // The sender repeats a message that is ignored.
    const isForeign = !isPlaced || this.#generations.foreign.has(from);
    const replaced = ancestry?.replaced ?? [];
    const own = this.#stores.get(store);
    // A release without generations is known to be left out by its records of this node. Once it
    // is restored too, a record of it would make this node seem left out.
    if ("stamp" in message && !isForeign && !own?.unrestored.has(from)) {
      this.#peers.receive(from, store, message, replaced);
    }
    if (this.#processByNode.get(from) !== message.process) {
      this.#processByNode.set(from, message.process);
      this.#greet(from);
    }
    if ("known" in message && !isForeign) own?.receive(from, message, replaced);
    if (own?.unrestored.has(from)) this.#peers.forget(from, store);
  }

  /** Returns false if the sender's generation cannot be compared yet, or if the disk fails. */
  #tryObserve(from: NodeId, store: string, message: StampMessage, ancestry: Ancestry): boolean {
    if (!this.#parts.hasRing()) return false;
    const [theirs] = ancestry.generation;
    try {
      return this.#generations.observe(from, theirs, () => {
        return this.#evaluateRestore(from, store, message);
      });
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      return false;
    }
  }

  /** A folder of an earlier release has missed a restore if it knows only a store from before. */
  #evaluateRestore(from: NodeId, store: string, message: StampMessage): RestoreEvidence {
    if (this.#predatesStamps === undefined) return "unknown";
    if (this.#predatesStamps) return "missed";
    if (this.#peers.wasEmpty) return "shared";
    if (!("stamp" in message) || store === PLAN_KEYSPACE) return "unknown";
    const known = this.#peers.findEarlierStore(from, store) ?? message.stamp.store;
    return known === message.stamp.store ? "shared" : "missed";
  }

  #greet(node: NodeId): void {
    for (const stamp of this.#stores.values()) stamp.greet(node);
  }

  /** Stops all announcements, and saves the records of other nodes. */
  close(): Promise<void> {
    for (const stamp of this.#stores.values()) stamp.stop();
    this.#generations.close();
    return this.#peers.close();
  }

  #trace(replaced: readonly number[]): Ancestry | undefined {
    if (this.#parts.runtime.probes.isPlanted("ancestry-withheld")) return undefined;
    const { current } = this.#generations;
    return { generation: current === undefined ? [] : [current], replaced };
  }

  /** The wall clock is mixed in, so that equal random streams give other ids at other times. */
  #drawId(): number {
    const { random, clock } = this.#parts.runtime;
    const stream = random
      .split("stamps")
      .split(this.#idCount++)
      .split(String(clock.wallMs()));
    return 1 + stream.nextBelow(ID_BOUND);
  }
}
