// The store of a linearizable keyspace, which hosting.ts opens and replaces.

import path from "node:path";
import type { Capabilities } from "../engines/engine.ts";
import { Registers } from "./consensus/registers.ts";
import type { StoreServices } from "./hosted-store.ts";
import type { Keyspace } from "./keyspace.ts";
import type { KeyVoters } from "./ownership/key-voters.ts";
import { type StoreFolder, VOTER_PATH } from "./repair/store-folder.ts";
import { EngineStore, type ManagedStore, type OnFailure } from "./repair/store-keeper.ts";
import type { SnapshotSource } from "./snapshot/snapshot.ts";
import { Kind } from "./wire/message.ts";

interface RegisterStoreParts extends StoreServices {
  readonly keyspace: Keyspace;
  readonly keyVoters: KeyVoters;
}

/**
 * One linearizable keyspace on this node: its registers, and the engine that stores their votes.
 * Its folder also holds the disk id: a voter that has lost its votes counts as a new voter, and
 * does not vote until it has caught up (consensus/voter-eligibility.ts).
 */
export class RegisterStore implements ManagedStore {
  readonly registers: Registers;
  readonly snapshotSource: SnapshotSource;
  readonly #store: EngineStore;
  #isStopped = false;

  private constructor(keyspace: string, registers: Registers, store: EngineStore) {
    const voterFile = path.join(store.dir, VOTER_PATH);
    // The voter file itself records which votes may be missing.
    this.snapshotSource = { keyspace, engine: store.engine, isLacking: false, voterFile };
    this.registers = registers;
    this.#store = store;
  }

  /** Opens the engine; registers are started later. Throws EngineError, and leaves nothing open. */
  static async open(
    parts: RegisterStoreParts,
    folder: StoreFolder,
    onFailure: OnFailure,
  ): Promise<RegisterStore> {
    const { runtime, keyspace, keyVoters, openEngine, send, watch, budget, rollbacks } = parts;
    const { name, durability } = keyspace;
    const stamps = rollbacks && { rollbacks, keyspace: name };
    const store = await EngineStore.open(
      { name, durability, openEngine, stamps },
      folder,
      onFailure,
    );
    const { engine, votes } = store;
    const registers = new Registers({
      runtime,
      keyspace,
      engine,
      votes,
      watch,
      lists: () => keyVoters.all,
      getVoters: (key) => keyVoters.getVoters(key),
      pace: (bytes) => budget.take(bytes),
      dir: path.join(folder.dir, path.dirname(VOTER_PATH)),
      send: (to, payload) => send(to, { kind: Kind.consensus, keyspace: name, payload }),
    });
    return new RegisterStore(name, registers, store);
  }

  get supports(): Capabilities {
    return this.#store.engine.supports;
  }

  /** Starts to vote, unless the store is already being replaced. Throws EngineError. */
  async start(): Promise<void> {
    if (!this.#isStopped) await this.registers.start();
  }

  stop(): void {
    this.#isStopped = true;
    this.registers.stop();
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}
