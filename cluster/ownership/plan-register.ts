// Stores the ownership (the plan, see ownership.ts) under one key of a consensus register, whose
// voters are named in the value itself. Every node can read it and propose the next value. Two
// proposals for the same epoch are compare-and-sets that expect the same value, so only one
// succeeds.
//
// Invariants:
//  I1. The cluster's initial ownership is never written. An absent value represents it, and all
//      founding nodes have it in their settings.

import assert from "node:assert";
import type { Engine } from "../../engines/engine.ts";
import type { VoterLists } from "../consensus/electorate.ts";
import { Registers } from "../consensus/registers.ts";
import { NO_RETRIES } from "../consensus/request.ts";
import type { VoteLog } from "../consensus/vote-log.ts";
import { createKeyspace } from "../keyspace.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import {
  decodeOwnership,
  encodeOwnership,
  getRegisterVoters,
  type Ownership,
} from "./ownership.ts";

/** The register's keyspace. User keyspaces cannot have this name. */
export const PLAN_KEYSPACE = "-ring-plan";
const KEY = new TextEncoder().encode("ring");
const TIMEOUT_MS = 5000;
const CLIENT_ID_BOUND = Number.MAX_SAFE_INTEGER;

export interface PlanRegisterParts {
  readonly runtime: Runtime;
  /** An engine dedicated to the register, with durability `group`. */
  readonly engine: Engine;
  readonly votes?: VoteLog | undefined;
  readonly dir: string;
  /** The ownership that this node uses. */
  readonly current: () => Ownership;
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class PlanRegister {
  readonly #registers: Registers;
  readonly #client: number;
  #requests = 0;
  /** The request numbers of the proposals in progress. */
  readonly #openRequests = new Set<number>();

  constructor(parts: PlanRegisterParts) {
    const { runtime, engine, votes, dir, send, watch, current } = parts;
    // The replica count is a placeholder: the voter list determines the number of voters.
    const keyspace = createKeyspace({
      name: PLAN_KEYSPACE,
      replicas: { voters: 1 },
      conflicts: "linearizable",
    });
    let known = current();
    let lists: readonly [VoterLists] = [getRegisterVoters(known)];
    const getVoterLists = (): readonly [VoterLists] => {
      if (known !== current()) {
        known = current();
        lists = [getRegisterVoters(known)];
      }
      return lists;
    };
    this.#registers = new Registers({
      runtime,
      keyspace,
      engine,
      votes,
      dir,
      send,
      watch,
      lists: getVoterLists,
      getVoters: () => getVoterLists()[0],
    });
    this.#client = 1 + runtime.random.split("plan register").nextBelow(CLIENT_ID_BOUND);
  }

  /** Throws EngineError. */
  start(): Promise<void> {
    return this.#registers.start();
  }

  stop(): void {
    this.#registers.stop();
  }

  /** Whether all these nodes have stored this disk's id. Starts a handshake with the rest. */
  isKnownTo(nodes: readonly NodeId[]): boolean {
    return this.#registers.isKnownTo(nodes);
  }

  /** @throws ClusterError CLUSTER_MESSAGE */
  receive(from: NodeId, payload: Uint8Array): void {
    this.#registers.receive(from, payload);
  }

  /**
   * Reads the newest value; undefined for the initial ownership.
   * @throws ClusterError CLUSTER_TIMEOUT
   */
  async read(): Promise<Ownership | undefined> {
    const { value } = await this.#registers.get(KEY, TIMEOUT_MS);
    return value === undefined ? undefined : decodeOwnership(new TextDecoder().decode(value));
  }

  /**
   * Replaces `current` with `next`. Returns false if the register holds a different value.
   * @throws ClusterError CLUSTER_TIMEOUT if no majority agreed: the change may or may not take
   *         effect
   */
  async propose(current: Ownership, next: Ownership): Promise<boolean> {
    assert(next.epoch === current.epoch + 1, "the proposed epoch must follow the current epoch");
    // The initial ownership is not stored in the register (I1).
    const expected = current.epoch === current.firstEpoch ? undefined : encodeToBytes(current);
    const number = this.#requests++;
    this.#openRequests.add(number);
    try {
      // `openFrom` is the lowest request number that is still in progress.
      const retryInfo = { ...NO_RETRIES, openFrom: Math.min(...this.#openRequests) };
      const args = [expected, encodeToBytes(next), { client: this.#client, number }] as const;
      const answer = await this.#registers.compareAndSet(KEY, ...args, TIMEOUT_MS, retryInfo);
      return answer.isSwapped;
    } finally {
      this.#openRequests.delete(number);
    }
  }
}

function encodeToBytes(ownership: Ownership): Uint8Array {
  return new TextEncoder().encode(encodeOwnership(ownership));
}
