// Rumours to be gossiped, after memberlist's TransmitLimitedQueue. The rumours sent least often go
// first; ties go to the longest, then to the newest.
//
// `take` returns, in that order, each rumour that still fits, and drops the rumours that have
// reached the transmission limit.
//
// Invariants:
//  I1. There is at most one rumour per name: a newer one replaces it.
//  I2. A rumour is dropped as soon as a transmission reaches the limit that applies at that time.

export interface Broadcast {
  /** The member that the rumour is about. */
  readonly name: string;
  readonly bytes: Uint8Array;
  /** Called once, when the rumour leaves the queue for any reason. */
  readonly onDone: (() => void) | undefined;
  transmits: number;
  /** Increases in the order in which rumours were added. */
  readonly number: number;
}

export class BroadcastQueue {
  readonly #byName = new Map<string, Broadcast>();
  #lastNumber = 0;

  get length(): number {
    return this.#byName.size;
  }

  /** Queues a rumour. `transmits` is the number of times that it has already been sent. */
  add(name: string, bytes: Uint8Array, onDone?: () => void, transmits = 0): void {
    const before = this.#byName.get(name);
    this.#byName.delete(name);
    before?.onDone?.();
    const number = ++this.#lastNumber;
    this.#byName.set(name, { name, bytes, onDone, transmits, number });
  }

  /** Returns rumours that total at most `limitBytes`, counting `overheadBytes` extra for each. */
  take(overheadBytes: number, limitBytes: number, transmitsMax: number): Uint8Array[] {
    if (this.#byName.size === 0) return [];
    const taken: Uint8Array[] = [];
    let freeBytes = limitBytes;
    for (const broadcast of this.listInSendOrder()) {
      const bytes = broadcast.bytes.length + overheadBytes;
      if (bytes > freeBytes) continue;
      freeBytes -= bytes;
      taken.push(broadcast.bytes);
      if (++broadcast.transmits >= transmitsMax) this.#drop(broadcast);
    }
    return taken;
  }

  /** Drops the rumours that would be sent last, until at most `max` are left. */
  prune(max: number): void {
    if (this.#byName.size <= max) return;
    for (const broadcast of this.listInSendOrder().slice(max)) this.#drop(broadcast);
  }

  /** All rumours in the order in which they are sent. */
  listInSendOrder(): Broadcast[] {
    return [...this.#byName.values()].sort(
      (a, b) => a.transmits - b.transmits || b.bytes.length - a.bytes.length || b.number - a.number,
    );
  }

  #drop(broadcast: Broadcast): void {
    this.#byName.delete(broadcast.name);
    broadcast.onDone?.();
  }
}
