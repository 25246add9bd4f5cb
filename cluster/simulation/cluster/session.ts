// A client session of a simulated cluster. It sends one request at a time through the real
// ClusterClient, and records requests and responses in a Jepsen-style history.
//
// Rules of the history (cluster/checking/history.ts):
//  - An operation that ended in an error is `fail` if it is known not to have taken effect.
//    Otherwise it is `info`, and the session continues under a new process number.
//  - A compare-and-set that found a different value is `fail`, since it changed nothing.
//  - A multi-key get is recorded as one get per key, each under its own process number. The gets of
//    a scan all begin with the scan, and each ends with the page that covers its key.

import type { HistoryEvent } from "../../checking/history.ts";
import type { ClientOptions, ReadOptions } from "../../client/options.ts";
import { ClusterClient } from "../../client.ts";
import { ClusterError } from "../../errors.ts";
import type { Ring } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import type { AnsweredBy, ManyEntry } from "../../wire/message.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { World } from "../world/world.ts";
import { clientRuntime } from "./client-runtime.ts";
import { type AskMode, clientOf, type SimulatedCluster } from "./plan.ts";

/** The minimum pause between a response and the next request. */
const PAUSE_MIN_MS = 1;

type Details = Pick<HistoryEvent, "value" | "siblings" | "ctxIn" | "ctxOut" | "error">;

/** Details of a response that are not in the history. */
export interface SessionAnswer {
  readonly operation: PlannedOperation;
  /**
   * The zero-based indexes of the invocation (`call`) and its completion (`end`) in the history.
   */
  readonly call: number;
  readonly end: number;
  readonly answeredBy: AnsweredBy;
  readonly coordinator: NodeId;
  readonly attempts: number;
  readonly ask: AskMode;
  /** The data centre of the client. Default: all nodes are equally near. */
  readonly dc?: string | undefined;
}

interface SessionParts {
  readonly name: string;
  readonly world: World;
  readonly ring: Ring;
  readonly shape: SimulatedCluster;
  readonly random: RandomStream;
  /** Shared by all sessions. */
  readonly history: HistoryEvent[];
  /** Shared by all sessions. */
  readonly answers?: SessionAnswer[];
  /** The multi-key reads and scans, in the order in which they started. */
  readonly many?: ManyRead[];
  /** Returns an unused process number. */
  readonly nextProcess: () => number;
  /** The data centre of the client. Default: all nodes are equally near. */
  readonly dc?: string;
  readonly habits?: SessionHabits;
}

/** Settings of one session that override the defaults of the run. */
export interface SessionHabits {
  readonly ask?: AskMode;
  readonly client?: Partial<ClientOptions>;
  /** Whether puts return the values and the context after the write. Default: only reads do. */
  readonly wantsValues?: boolean;
  /**
   * Returns the value of the next write, which must be unique for the key. `writes` is the number
   * of the session's writes including this one, and `seen` has the last known values of the key.
   */
  readonly nextValue?: (writes: number, seen: readonly string[]) => string;
}

/** The result that the client returned for an operation that ended without an error. */
interface Told extends Pick<SessionAnswer, "answeredBy" | "coordinator" | "attempts"> {
  /** False for a compare-and-set that found a different value. */
  readonly isDone: boolean;
  readonly details: Details;
}

/** The get of one key within a multi-key operation, while it has no response. */
interface OpenGet {
  readonly each: PlannedOperation;
  readonly process: number;
  readonly call: number;
  readonly ask: AskMode;
}

export class ClientSession {
  readonly client: ClusterClient;
  readonly #parts: SessionParts;
  readonly #contexts = new Map<string, Uint8Array>();
  /** The last values of each key that the session read or wrote; a compare-and-set expects them. */
  readonly #seen = new Map<string, readonly string[]>();
  #process: number;
  #writes = 0;

  constructor(parts: SessionParts) {
    this.#parts = parts;
    this.#process = parts.nextProcess();
    const { ring, shape, dc, habits } = parts;
    this.client = new ClusterClient(
      clientRuntime(parts.world, clientOf(parts.name), parts.random),
      {
        ring,
        keyspaces: [shape.keyspace],
        timeoutMs: shape.timeoutMs,
        attemptTimeoutMs: shape.attemptTimeoutMs,
        backoffMs: 20,
        attemptsMax: 4,
        route: parts.random.nextBelow(2) === 0 ? "any" : "replica",
        ...(dc === undefined ? {} : { dc }),
        ...habits?.client,
      },
    );
  }

  /** Performs the operations in order, each no earlier than its planned time, until `untilMs`. */
  async run(operations: readonly PlannedOperation[], untilMs: number): Promise<void> {
    for (const operation of operations) {
      await this.sleepUntil(operation.atMs);
      if (this.#parts.world.nowMs >= untilMs) return;
      await this.perform(operation);
    }
  }

  /** Returns whether the operation succeeded. */
  async perform(operation: PlannedOperation, ask: AskMode = this.#ask): Promise<boolean> {
    if (operation.alsoKeys !== undefined) return this.#performMany(operation, ask);
    const asked = this.#asked(operation);
    const call = this.#note("invoke", operation, asked, this.#process);
    try {
      const told = await this.#told(operation, asked, ask);
      this.#end(operation, told, { call, process: this.#process, ask });
      return true;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const isRead = operation.f === "get";
      const type = isRead || error.fate === "not-done" ? "fail" : "info";
      this.#note(type, operation, { ...asked, error: error.code }, this.#process);
      if (type === "info") this.#process = this.#parts.nextProcess();
      return false;
    }
  }

  get #ask(): AskMode {
    const { habits, shape } = this.#parts;
    return habits?.ask ?? shape.ask;
  }

  /** Sleeps in virtual time, for at least PAUSE_MIN_MS. */
  sleepUntil(ms: number): Promise<void> {
    const { world } = this.#parts;
    const delayMs = Math.max(PAUSE_MIN_MS, ms - world.nowMs);
    return new Promise((resolve) => {
      world.scheduler.schedule(delayMs * 1000, resolve);
    });
  }

  /** Returns whether all keys were read. Each key's get ends with the page that covers it. */
  async #performMany(operation: PlannedOperation, ask: AskMode): Promise<boolean> {
    const { shape, nextProcess, many } = this.#parts;
    const open = [operation.key, ...operation.alsoKeys!].map((key, i): OpenGet => {
      const each: PlannedOperation = { ...operation, key };
      const process = i === 0 ? this.#process : nextProcess();
      return { each, process, ask, call: this.#note("invoke", each, { value: null }, process) };
    });
    const { read: consistency, mode } = ask;
    const pages: ManyPage[] = [];
    many?.push({ operation, call: open[0]!.call, pages });
    const pause = (ms: number): Promise<void> => this.sleepUntil(this.#parts.world.nowMs + ms);
    const how = { consistency, mode };
    let isDone = true;
    let code = "beyond the last page";
    try {
      for await (const page of readMany(this.client, shape.keyspace.name, operation, how, pause)) {
        pages.push(page);
        while (open.length > 0 && (page.next === undefined || open[0]!.each.key < page.next)) {
          if (!this.#endOne(page, open.shift()!)) isDone = false;
        }
      }
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      code = error.code;
    }
    for (const { each, process } of open) {
      this.#note("fail", each, { value: null, error: code }, process);
    }
    return isDone && open.length === 0;
  }

  /** Returns whether the key was read. */
  #endOne({ entries, ...told }: ManyPage, get: OpenGet): boolean {
    const { each, process } = get;
    const entry = entries.find(({ key }) => key === each.key);
    if (entry?.error !== undefined) {
      this.#note("fail", each, { value: null, error: entry.error.code }, process);
      return false;
    }
    const details = this.#read(each.key, entry?.values ?? [], entry?.context);
    this.#end(each, { ...told, isDone: true, details }, get);
    return true;
  }

  #asked({ f, key, isBlind }: PlannedOperation): Details {
    if (f === "get") return { value: null };
    const context = isBlind === true ? undefined : this.#contexts.get(key);
    const ctxIn = context === undefined ? {} : { ctxIn: textOf(context) };
    if (f === "delete") return { value: null, ...ctxIn };
    const { name, habits } = this.#parts;
    const seen = this.#seen.get(key) ?? [];
    this.#writes++;
    const value = habits?.nextValue?.(this.#writes, seen) ?? `${name}:${this.#writes}`;
    if (f === "put") return { value, ...ctxIn };
    return { value: [seen[0] ?? null, value] };
  }

  async #told(
    operation: PlannedOperation,
    asked: Details,
    { read, write, mode }: AskMode,
  ): Promise<Told> {
    const { f, key, isBlind } = operation;
    const { keyspace } = this.#parts.shape;
    const name = Buffer.from(key);
    const isRegister = keyspace.conflicts === "linearizable";
    if (f === "get") {
      const how = isRegister ? {} : { consistency: read, mode };
      const { values, context, ...told } = await this.client.get(keyspace.name, name, how);
      return { ...told, isDone: true, details: this.#read(key, values, context) };
    }
    if (f === "cas") return this.#swap(key, asked);
    const context = isBlind === true ? undefined : this.#contexts.get(key);
    const wantsValues = this.#parts.habits?.wantsValues === true;
    const how = {
      ...(isRegister ? {} : { consistency: write, wantsValues }),
      ...(context === undefined ? {} : { context }),
    };
    const answer =
      f === "delete"
        ? await this.client.delete(keyspace.name, name, { ...how, blind: true })
        : await this.client.put(keyspace.name, name, this.#bytesOf(asked.value as string), how);
    const { values, context: after, ...told } = answer;
    this.#seen.set(key, f === "delete" ? [] : [asked.value as string]);
    if (after === undefined) return { ...told, isDone: true, details: asked };
    const { siblings, ctxOut } = this.#read(key, values, after);
    return { ...told, isDone: true, details: { ...asked, siblings: siblings!, ctxOut: ctxOut! } };
  }

  async #swap(key: string, asked: Details): Promise<Told> {
    const [expected, next] = asked.value as readonly [string | null, string];
    const answer = await this.client.compareAndSet(
      this.#parts.shape.keyspace.name,
      Buffer.from(key),
      expected === null ? undefined : this.#bytesOf(expected),
      this.#bytesOf(next),
    );
    const { isSwapped, found: _, ...told } = answer;
    if (isSwapped) this.#seen.set(key, [next]);
    return { ...told, isDone: isSwapped, details: asked };
  }

  #read(key: string, values: readonly Uint8Array[], context: Uint8Array | undefined): Details {
    const siblings = values.map(textOfValue);
    const value = siblings[0] ?? null;
    this.#seen.set(key, siblings);
    if (context === undefined) return { value, siblings };
    this.#contexts.set(key, context);
    return { value, siblings, ctxOut: textOf(context) };
  }

  #bytesOf(value: string): Uint8Array {
    return bytesOfValue(value, this.#parts.shape.valueBytes);
  }

  #end(
    operation: PlannedOperation,
    { isDone, details, answeredBy, coordinator, attempts }: Told,
    { call, process, ask }: { call: number; process: number; ask: AskMode },
  ): void {
    const end = this.#note(isDone ? "ok" : "fail", operation, details, process);
    const { answers, dc } = this.#parts;
    answers?.push({ operation, call, end, answeredBy, coordinator, attempts, ask, dc });
  }

  /** Appends an event to the history, and returns its index. */
  #note(
    type: HistoryEvent["type"],
    { f, key }: PlannedOperation,
    details: Details,
    process: number,
  ): number {
    const { name: session, world, history } = this.#parts;
    const index = history.length;
    const time = world.scheduler.nowUs * 1000;
    const event: HistoryEvent = { index, time, process, session, type, f, key, ...details };
    history.push(event);
    world.noteClient(JSON.stringify(event));
    return index;
  }
}

function textOf(context: Uint8Array): string {
  return Buffer.from(context).toString("base64");
}

/** One response to a multi-key get, or one page of a scan. */
export interface ManyPage {
  readonly entries: readonly PageEntry[];
  /** The first key that the scan has not reached; undefined after the last page. */
  readonly next: string | undefined;
  readonly answeredBy: AnsweredBy;
  readonly coordinator: NodeId;
  readonly attempts: number;
}

export interface PageEntry extends Omit<ManyEntry, "key"> {
  readonly key: string;
}

/** All responses to one multi-key get or scan. */
export interface ManyRead {
  readonly operation: PlannedOperation;
  /** The zero-based index of the operation's first invocation in the history. */
  readonly call: number;
  /** In order. The last page has no `next`, unless the operation ended in an error. */
  readonly pages: ManyPage[];
}

/** The maximum number of errors after which a scan continues. */
const RESUMES_MAX = 2;

/** Yields the responses in order. If the operation fails, throws ClusterError after the last. */
async function* readMany(
  client: ClusterClient,
  keyspace: string,
  { key, alsoKeys = [], scan }: PlannedOperation,
  { consistency = {}, mode = {} }: ReadOptions,
  pause: (ms: number) => Promise<void>,
): AsyncGenerator<ManyPage, void, undefined> {
  if (scan === undefined) {
    const names = [key, ...alsoKeys].map((name) => Buffer.from(name));
    const many = await client.getMany(keyspace, names, { consistency, mode });
    yield pageOf({ ...many, next: undefined });
    return;
  }
  const { pageKeys, pauseMs, to } = scan;
  const range = { pageKeys, ...(to === undefined ? {} : { to: Buffer.from(to) }) };
  let from: Uint8Array = Buffer.from(key);
  for (let errors = 0; ; ) {
    try {
      for await (const page of client.scan(keyspace, { ...range, from }, { consistency })) {
        yield pageOf(page);
        if (page.next === undefined) return;
        from = page.next;
        await pause(pauseMs);
      }
    } catch (error) {
      if (!(error instanceof ClusterError) || ++errors > RESUMES_MAX) throw error;
      await pause(pauseMs);
    }
  }
}

interface PageAnswer extends Omit<ManyPage, "entries" | "next"> {
  readonly entries: readonly ManyEntry[];
  readonly next: Uint8Array | undefined;
}

function pageOf({ entries, next, answeredBy, coordinator, attempts }: PageAnswer): ManyPage {
  return {
    entries: entries.map((entry) => ({ ...entry, key: Buffer.from(entry.key).toString() })),
    next: next && Buffer.from(next).toString(),
    answeredBy,
    coordinator,
    attempts,
  };
}

/** The character that pads values. It does not otherwise occur in a value. */
const FILL = ".";

/** Encodes the value, padded to `minBytes`. */
function bytesOfValue(value: string, minBytes: number): Uint8Array {
  return Buffer.from(value.padEnd(minBytes, FILL));
}

/** Decodes a value and removes its padding. */
export function textOfValue(bytes: Uint8Array): string {
  const text = Buffer.from(bytes).toString();
  const end = text.indexOf(FILL);
  return end < 0 ? text : text.slice(0, end);
}
