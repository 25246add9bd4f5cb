// Passes single calls from JavaScript to the native clients of a driver, so that a call which waits
// blocks only its own client.

import type { WriteBatch } from "../../../engines/batch.ts";
import type { WriteDelegate } from "../../../engines/drivers/driver-engine.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import type { ClientPool } from "./client-pool.ts";
import { createNativeOperation, setBatch } from "./operation-queue.ts";
import { Action, Flag, OWN_TAG_SHIFT, ResultWord } from "./protocol.ts";
import type { ResultLane, ResultVisitor } from "./result-lane.ts";

const NO_BYTES = new Uint8Array(0);
const ID_MASK = 2 ** (31 - OWN_TAG_SHIFT) - 1;

type Value = Uint8Array | undefined;

interface PendingCall extends PromiseWithResolvers<Value> {
  readonly name: string;
}

export class DirectCalls implements WriteDelegate, ResultVisitor, Disposable {
  readonly #pool: ClientPool;
  readonly #pending = new Map<number, PendingCall>();
  readonly #operation = createNativeOperation();
  #nextId = 0;

  /**
   * Releases the pool when it is disposed.
   *
   * @param client the index of the only client that makes the calls; by default any free one does
   */
  constructor(pool: ClientPool, client = -1) {
    this.#pool = pool;
    this.#operation.client = client + 1;
    pool.configure({});
    pool.listen(() => {
      pool.arm();
      pool.readResults(this);
    });
    pool.open(systemClock);
  }

  canTake(bytes: number): boolean {
    const { queue } = this.#pool;
    return bytes <= queue.requestBytesMax && queue.freeBytes >= 0;
  }

  get(key: Uint8Array): Promise<Value> {
    return this.#call("get", Action.get | Flag.details, key, NO_BYTES);
  }

  write(key: Uint8Array, value: Value): Promise<void> {
    const result =
      value === undefined
        ? this.#call("delete", Action.delete, key, NO_BYTES)
        : this.#call("put", Action.put, key, value);
    return result as Promise<void>;
  }

  batch(batch: WriteBatch): Promise<void> {
    const operation = this.#operation;
    setBatch(operation, batch);
    return this.#call("batch", Action.batch, operation.key, operation.value) as Promise<void>;
  }

  visit(lane: ResultLane, at: number): boolean {
    const tag = lane.words[at + ResultWord.tag]!;
    const status = lane.words[at + ResultWord.status]!;
    const id = tag >>> OWN_TAG_SHIFT;
    const { name, resolve, reject } = this.#pending.get(id)!;
    this.#pending.delete(id);
    if (status < -1) reject(this.#pool.engine.createError(status, name, lane.getMessage(at)));
    else if (status === -1 || (tag & Flag.details) === 0) resolve(undefined);
    else resolve(lane.getDetails(at).response.slice());
    return true;
  }

  [Symbol.dispose](): void {
    this.#pool.release();
  }

  #call(name: string, tag: number, key: Uint8Array, value: Uint8Array): Promise<Value> {
    const pool = this.#pool;
    const operation = this.#operation;
    const id = this.#nextId;
    this.#nextId = (id + 1) & ID_MASK;
    operation.tag = tag | Flag.urgent | (id << OWN_TAG_SHIFT);
    operation.key = key;
    operation.value = value;
    pool.queue.append(operation);
    pool.queue.publish();
    pool.wake(operation.client !== 0);
    const call = { name, ...Promise.withResolvers<Value>() };
    this.#pending.set(id, call);
    return call.promise;
  }
}
