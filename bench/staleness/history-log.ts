// Records invocations and completions in the history format that the consistency checkers read
// (cluster/checking/history.ts).
//
// Invariants:
//  I1. After an operation with an unknown outcome, the client continues under a new process ID.
//  I2. The log holds either all operations on a key or none, since checkers check each key
//      separately. If dropping more keys would leave none, the log is instead truncated at one
//      point in time.

import type { HistoryEvent, HistoryFunction } from "../../cluster/checking/history.ts";
import type { Clock } from "../../engines/storage/machine.ts";

interface Invocation {
  readonly process: number;
  readonly f: HistoryFunction;
  readonly key: string;
  readonly value?: string;
}

/** The maximum number of events kept per run; this many can be checked in a few seconds. */
export const EVENTS_MAX = 400_000;

const HASH_MAX = 0xffff;

export class HistoryLog {
  #events: HistoryEvent[] = [];
  readonly #clock: Clock;
  readonly #eventsMax: number;
  readonly #startNs: number;
  readonly #processes = new Map<number, number>();
  readonly #pending = new Map<number, Invocation>();
  #lastProcess = -1;
  /** A bit mask: keys whose hash has any of these bits set are dropped. */
  #dropMask = 0;
  /** Whether the log has been truncated, and accepts no more events. */
  #isFull = false;

  /** @param eventsMax when the log exceeds this size, the events of some keys are dropped */
  constructor(clock: Clock, eventsMax = Number.POSITIVE_INFINITY) {
    this.#clock = clock;
    this.#eventsMax = eventsMax;
    this.#startNs = clock.now();
  }

  get events(): readonly HistoryEvent[] {
    return this.#events;
  }

  read(client: number, key: Uint8Array): void {
    this.#begin(client, "get", key);
  }

  /** @param write the number of the write; undefined for a delete */
  write(client: number, key: Uint8Array, write: number | undefined): void {
    if (write === undefined) this.#begin(client, "delete", key);
    else this.#begin(client, "put", key, formatValueName(write));
  }

  /** @param found for a read, the numbers of the writes whose values it returned */
  recordSuccess(client: number, found?: readonly number[]): void {
    const invocation = this.#end(client);
    if (invocation === undefined) return;
    if (found === undefined) this.#add({ ...invocation, type: "ok" });
    else {
      const siblings = found.map(formatValueName);
      this.#add({ ...invocation, type: "ok", value: siblings[0] ?? null, siblings });
    }
  }

  /** Records that the operation definitely did not take effect. */
  recordRejection(client: number): void {
    const invocation = this.#end(client);
    if (invocation !== undefined) this.#add({ ...invocation, type: "fail" });
  }

  /** Records an unknown outcome, and retires the client's process ID (I1). */
  recordUnknownOutcome(client: number, error: string): void {
    const invocation = this.#end(client);
    if (invocation === undefined) return;
    this.#add({ ...invocation, type: "info", error });
    this.#processes.delete(client);
  }

  /**
   * Repeatedly drops half of the keys until at most `eventsMax` events remain. If that is not
   * possible, drops the latest events.
   */
  keepAtMost(eventsMax: number): void {
    while (this.#events.length > eventsMax && !this.#isFull) {
      if (this.#dropKeys()) continue;
      this.#isFull = true;
      this.#events = this.#events.slice(0, eventsMax);
    }
  }

  #begin(client: number, f: HistoryFunction, key: Uint8Array, value?: string): void {
    const text = formatHistoryKey(key);
    if (this.#isDropped(text)) return;
    const process = this.#processes.get(client) ?? ++this.#lastProcess;
    this.#processes.set(client, process);
    const invocation = { process, f, key: text, ...(value === undefined ? {} : { value }) };
    this.#pending.set(client, invocation);
    this.#add({ ...invocation, type: "invoke" });
  }

  /**
   * Removes and returns the client's pending operation, or undefined if its key has been dropped.
   */
  #end(client: number): Invocation | undefined {
    const invocation = this.#pending.get(client);
    this.#pending.delete(client);
    return invocation;
  }

  #add(event: Omit<HistoryEvent, "index" | "time">): void {
    if (this.#isFull) return;
    const time = Math.round(this.#clock.now() - this.#startNs);
    this.#events.push({ index: this.#events.length, time, ...event });
    this.keepAtMost(this.#eventsMax);
  }

  /**
   * Drops about half of the remaining keys (I2). Returns false, and drops nothing, if no key would
   * remain.
   */
  #dropKeys(): boolean {
    const before = this.#dropMask;
    if (before >= HASH_MAX) return false;
    this.#dropMask = before * 2 + 1;
    const isKept = ({ key }: { readonly key: string }) => !this.#isDropped(key);
    const kept = this.#events.filter(isKept);
    if (kept.length === 0) {
      this.#dropMask = before;
      return false;
    }
    this.#events = kept.map((event, index) => ({ ...event, index }));
    for (const [client, invocation] of this.#pending)
      if (!isKept(invocation)) this.#pending.delete(client);
    return true;
  }

  #isDropped(key: string): boolean {
    return (hashKey(key) & this.#dropMask) !== 0;
  }
}

/** Returns a unique name for the value of a write. */
function formatValueName(write: number): string {
  return `w${write}`;
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/**
 * Formats a key as text, or in hexadecimal if it is not printable UTF-8, so that keys stay
 * distinct.
 */
export function formatHistoryKey(key: Uint8Array): string {
  const text = decoder.decode(key);
  return /[\p{Cc}\ufffd]/u.test(text) ? `0x${Buffer.from(key).toString("hex")}` : text;
}

function hashKey(key: string): number {
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return hash >>> 16;
}
