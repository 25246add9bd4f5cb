// Counts the responses that clients have not read yet against the node's memory limit. A client
// that stops reading would hold that memory forever, so it is disconnected when others need it.

import { type MemoryLimit, ReadAccount } from "../../replication/memory-limit.ts";
import type { NodeTimers } from "../../runtime.ts";

const CHECK_INTERVAL_MS = 1000;
const STALLED_CHECKS_MAX = 10;
/** Progress shows only after a whole message, so a large backlog gets one more check per part. */
const BYTES_PER_CHECK = 2 * 1024 * 1024;

/** The responses to one session, batch or connection. */
export class Outbox extends ReadAccount {
  /** The bytes that were written to the connection, but have not left this process. */
  unsentBytes = 0;
  stalledChecks = 0;
  readonly disconnect: () => void;
  readonly #owner: UnsentResponses;

  constructor(owner: UnsentResponses, disconnect: () => void) {
    super(owner.memory);
    this.#owner = owner;
    this.disconnect = disconnect;
  }

  /** Counts bytes until `markSent` is called with them, or the outbox is closed. */
  addUnsent(bytes: number): void {
    this.hold(bytes);
    this.unsentBytes += bytes;
    this.#owner.startChecks();
  }

  markSent(bytes: number): void {
    this.release(bytes);
    this.unsentBytes -= bytes;
    this.stalledChecks = 0;
  }

  override close(): void {
    super.close();
    this.#owner.outboxes.delete(this);
  }
}

export class UnsentResponses {
  readonly memory: MemoryLimit;
  readonly outboxes = new Set<Outbox>();
  /** Each returns whether requests are short of something that a stalled client may be holding. */
  readonly shortages: (() => boolean)[] = [() => this.memory.isShort];
  readonly #timers: NodeTimers;
  #cancelCheck: (() => void) | undefined;

  constructor(memory: MemoryLimit, timers: NodeTimers) {
    this.memory = memory;
    this.#timers = timers;
  }

  open(disconnect: () => void): Outbox {
    const outbox = new Outbox(this, disconnect);
    this.outboxes.add(outbox);
    return outbox;
  }

  startChecks(): void {
    this.#cancelCheck ??= this.#timers.after(CHECK_INTERVAL_MS, () => this.#check());
  }

  stop(): void {
    this.#cancelCheck?.();
    // A cancel function that stays in place keeps `startChecks` from setting another timer.
    this.#cancelCheck = () => {};
  }

  #check(): void {
    this.#cancelCheck = undefined;
    const isShort = this.shortages.some((check) => check());
    for (const outbox of this.outboxes) {
      if (outbox.unsentBytes === 0) continue;
      this.startChecks();
      const checksMax = STALLED_CHECKS_MAX + outbox.unsentBytes / BYTES_PER_CHECK;
      if (++outbox.stalledChecks > checksMax && isShort) outbox.disconnect();
    }
  }
}
