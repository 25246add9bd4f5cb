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

interface Asked {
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
  readonly #open = new Map<number, Asked>();
  #lastProcess = -1;
  /** A bit mask: keys whose hash has any of these bits set are dropped. */
  #leftOut = 0;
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
    else this.#begin(client, "put", key, nameOf(write));
  }

  /** @param found for a read, the numbers of the writes whose values it returned */
  done(client: number, found?: readonly number[]): void {
    const asked = this.#end(client);
    if (asked === undefined) return;
    if (found === undefined) this.#add({ ...asked, type: "ok" });
    else {
      const siblings = found.map(nameOf);
      this.#add({ ...asked, type: "ok", value: siblings[0] ?? null, siblings });
    }
  }

  /** Records that the operation definitely did not take effect. */
  refused(client: number): void {
    const asked = this.#end(client);
    if (asked !== undefined) this.#add({ ...asked, type: "fail" });
  }

  /** Records an unknown outcome, and retires the client's process ID (I1). */
  failed(client: number, error: string): void {
    const asked = this.#end(client);
    if (asked === undefined) return;
    this.#add({ ...asked, type: "info", error });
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
    const text = textOfKey(key);
    if (this.#isLeftOut(text)) return;
    const process = this.#processes.get(client) ?? ++this.#lastProcess;
    this.#processes.set(client, process);
    const asked = { process, f, key: text, ...(value === undefined ? {} : { value }) };
    this.#open.set(client, asked);
    this.#add({ ...asked, type: "invoke" });
  }

  /**
   * Removes and returns the client's pending operation, or undefined if its key has been dropped.
   */
  #end(client: number): Asked | undefined {
    const asked = this.#open.get(client);
    this.#open.delete(client);
    return asked;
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
    const before = this.#leftOut;
    if (before >= HASH_MAX) return false;
    this.#leftOut = before * 2 + 1;
    const isKept = ({ key }: { readonly key: string }) => !this.#isLeftOut(key);
    const kept = this.#events.filter(isKept);
    if (kept.length === 0) {
      this.#leftOut = before;
      return false;
    }
    this.#events = kept.map((event, index) => ({ ...event, index }));
    for (const [client, asked] of this.#open) if (!isKept(asked)) this.#open.delete(client);
    return true;
  }

  #isLeftOut(key: string): boolean {
    return (hashOf(key) & this.#leftOut) !== 0;
  }
}

/** Returns a unique name for the value of a write. */
function nameOf(write: number): string {
  return `w${write}`;
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/**
 * Formats a key as text, or in hexadecimal if it is not printable UTF-8, so that keys stay
 * distinct.
 */
export function textOfKey(key: Uint8Array): string {
  const text = decoder.decode(key);
  return /[\p{Cc}\ufffd]/u.test(text) ? `0x${Buffer.from(key).toString("hex")}` : text;
}

function hashOf(key: string): number {
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return hash >>> 16;
}
