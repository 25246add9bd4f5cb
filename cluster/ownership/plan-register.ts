// Stores the ownership in one key of a consensus register, whose voters are named in the value
// itself. Every node can read it and propose the next value. Two proposals for one epoch are
// compare-and-sets of the same value, so only one succeeds.
//
// Invariants:
//  I1. The founding value is never written: an absent value stands for it, and all founders know
//      it.

import assert from "node:assert";
import type { Engine } from "../../engines/engine.ts";
import type { VoterLists } from "../consensus/electorate.ts";
import { Registers } from "../consensus/registers.ts";
import { ONLY_TRY } from "../consensus/request.ts";
import { createKeyspace } from "../keyspace.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { decodeOwnership, encodeOwnership, type Ownership, votersOf } from "./ownership.ts";

/** Keyspaces of users cannot have this name. */
export const PLAN_KEYSPACE = "-ring-plan";
const KEY = new TextEncoder().encode("ring");
const TIMEOUT_MS = 5000;
const CLIENT_BOUND = Number.MAX_SAFE_INTEGER;

export interface PlanRegisterParts {
  readonly runtime: Runtime;
  /** Used for nothing else; its durability is `group`. */
  readonly engine: Engine;
  readonly dir: string;
  /** The ownership that this node uses. */
  readonly current: () => Ownership;
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  readonly watch: (work: Promise<unknown>) => void;
}

export class PlanRegister {
  readonly #registers: Registers;
  readonly #client: number;
  #requests = 0;
  /** The numbers of open proposals. */
  readonly #open = new Set<number>();

  constructor(parts: PlanRegisterParts) {
    const { runtime, engine, dir, send, watch, current } = parts;
    // This rule has no effect: the list determines the number of voters.
    const keyspace = createKeyspace({
      name: PLAN_KEYSPACE,
      replicas: { voters: 1 },
      conflicts: "linearizable",
    });
    let known = current();
    let lists: readonly [VoterLists] = [votersOf(known)];
    const newest = (): readonly [VoterLists] => {
      if (known !== current()) {
        known = current();
        lists = [votersOf(known)];
      }
      return lists;
    };
    this.#registers = new Registers({
      runtime,
      keyspace,
      engine,
      dir,
      send,
      watch,
      lists: newest,
      votersOf: () => newest()[0],
    });
    this.#client = 1 + runtime.random.split("plan register").nextBelow(CLIENT_BOUND);
  }

  /** Throws EngineError. */
  start(): Promise<void> {
    return this.#registers.start();
  }

  stop(): void {
    this.#registers.stop();
  }

  /** @throws ClusterError CLUSTER_MESSAGE */
  receive(from: NodeId, payload: Uint8Array): void {
    this.#registers.receive(from, payload);
  }

  /** The newest value; undefined for the founding one. @throws ClusterError CLUSTER_TIMEOUT */
  async read(): Promise<Ownership | undefined> {
    const { value } = await this.#registers.get(KEY, TIMEOUT_MS);
    return value === undefined ? undefined : decodeOwnership(new TextDecoder().decode(value));
  }

  /**
   * Replaces `current` by `next`; false when the register has another value.
   * @throws ClusterError CLUSTER_TIMEOUT when no majority agreed: the change may or may not happen
   */
  async propose(current: Ownership, next: Ownership): Promise<boolean> {
    assert(next.epoch === current.epoch + 1, "an epoch follows the one before");
    // The founding value is not in the register (I1).
    const expected = current.epoch === current.firstEpoch ? undefined : bytesOf(current);
    const number = this.#requests++;
    this.#open.add(number);
    try {
      const order = { ...ONLY_TRY, openFrom: Math.min(...this.#open) };
      const asked = [expected, bytesOf(next), { client: this.#client, number }] as const;
      const answer = await this.#registers.compareAndSet(KEY, ...asked, TIMEOUT_MS, order);
      return answer.isSwapped;
    } finally {
      this.#open.delete(number);
    }
  }
}

function bytesOf(ownership: Ownership): Uint8Array {
  return new TextEncoder().encode(encodeOwnership(ownership));
}
