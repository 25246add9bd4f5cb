// The stamps of one node: those of its own stores, and its records of other nodes (stamp.ts).

import path from "node:path";
import type { Engine } from "../../engines/engine.ts";
import type { VoteLog } from "../consensus/vote-log.ts";
import type { StoreFolder } from "../repair/store-folder.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { PEERS_FOLDER, PeerStamps } from "./peer-stamps.ts";
import {
  decodeStampMessage,
  encodeStampMessage,
  RollbackError,
  type StampMessage,
} from "./stamp.ts";
import { StampHistory } from "./stamp-history.ts";
import { StoreStamp } from "./store-stamp.ts";
import { openVoteCount, VoteCounter } from "./vote-counter.ts";

const ID_BOUND = 2 ** 48;

interface RollbackWatchParts {
  readonly runtime: Runtime;
  /** The folder of the node. */
  readonly dir: string;
  /** Returns the other members of the ring. */
  readonly listMembers: () => readonly NodeId[];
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
  readonly #processByNode = new Map<NodeId, number>();
  readonly #stores = new Map<string, StoreStamp>();
  readonly #silent = new Set<NodeId>();
  #idCount = 0;

  /** Throws EngineError. */
  constructor(parts: RollbackWatchParts) {
    this.#parts = parts;
    const { runtime, dir, watch } = parts;
    this.#process = this.#drawId();
    this.#peers = new PeerStamps({
      runtime,
      watch,
      dir: path.join(dir, PEERS_FOLDER),
      reply: (to, store, reply) => this.#send(to, store, { ...reply, process: this.#process }),
    });
  }

  /**
   * Opens the engine of a store, and asks the other members whether the store is current. Rejects
   * with RollbackError or EngineError, and then leaves nothing open.
   */
  async open(options: StampedStoreOptions): Promise<StampedStore> {
    const { name, folder, firstEpoch, onRollback } = options;
    const { runtime, listMembers, watch } = this.#parts;
    const holdsVotes = firstEpoch === undefined;
    const restored = folder.readRestoreMark();
    if (restored === "alone") throw new RollbackError("it was restored from a snapshot");
    const history = new StampHistory(runtime.files, folder.dir);
    const isNew =
      restored !== undefined ||
      (holdsVotes ? !folder.hasVoterFile() : history.store === 0 && !folder.hasData());
    const origin = { maySucceed: isNew, isFromSnapshot: restored === "cluster" };
    const wasStamped = !isNew && history.store !== 0;
    const id = origin.isFromSnapshot ? folder.readRestoredId() : this.#drawId();
    if (!wasStamped) await history.renew(id, origin);
    const hadData = folder.hasData();
    if (restored !== undefined) folder.removeRestoreMarks();
    const engine = await options.openEngine();
    const run = firstEpoch ?? this.#drawId();
    const stamp = new StoreStamp({
      ...{ runtime, history, run, listMembers, onRollback, watch },
      isNew: isNew && !origin.isFromSnapshot,
      silent: this.#silent,
      send: (to, offer) => this.#send(to, name, { ...offer, process: this.#process }),
    });
    try {
      // An earlier release removes the count after a ring change, like any key of other voters.
      const onMissing = async (): Promise<void> => {
        if (wasStamped && hadData) await history.renew(id, { maySucceed: true });
      };
      const count = holdsVotes ? await openVoteCount(engine, onMissing) : undefined;
      await history.beginRun(run, count);
      this.#stores.set(name, stamp);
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

  /** Returns whether data of this keyspace may pass between this node and the other. */
  admits(node: NodeId, keyspace: string): boolean {
    return this.#stores.get(keyspace)?.admits(node) ?? true;
  }

  /** Returns the members that were left out when the cluster was restored. */
  listUnrestored(): NodeId[] {
    const all = [...this.#stores.values()].flatMap(({ unrestored }) => [...unrestored]);
    return this.#parts.listMembers().filter((node) => all.includes(node));
  }

  /** Offers all stamps to the members that lack them, after the ring has changed. */
  announce(): void {
    for (const stamp of this.#stores.values()) stamp.announce();
  }

  /** @throws ClusterError CLUSTER_MESSAGE for a malformed message, which changes nothing */
  receive(from: NodeId, store: string, payload: Uint8Array): void {
    const message = decodeStampMessage(payload);
    this.#silent.delete(from);
    // Once such a node is restored too, a record of it would make this node seem left out.
    const isUnrestored = () => this.#stores.get(store)?.unrestored.has(from) === true;
    if (message.kind === "offer" && !isUnrestored()) this.#peers.receive(from, store, message);
    if (this.#processByNode.get(from) !== message.process) {
      this.#processByNode.set(from, message.process);
      for (const stamp of this.#stores.values()) stamp.greet(from);
    }
    if (message.kind === "reply") this.#stores.get(store)?.receive(from, message);
    if (isUnrestored()) this.#peers.forget(from, store);
  }

  /** Stops all announcements, and saves the records of other nodes. */
  close(): Promise<void> {
    for (const stamp of this.#stores.values()) stamp.stop();
    return this.#peers.close();
  }

  #send(to: NodeId, store: string, message: StampMessage): void {
    this.#parts.send(to, store, encodeStampMessage(message));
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
