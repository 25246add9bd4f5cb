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
import { createSimulatedClientRuntime } from "./client-runtime.ts";
import { getSessionClientId, type SessionRequestSettings, type SimulatedCluster } from "./plan.ts";

/** The minimum pause between a response and the next request. */
const PAUSE_MIN_MS = 1;

type Details = Pick<HistoryEvent, "value" | "siblings" | "ctxIn" | "ctxOut" | "error">;

/** Details of a response that are not in the history. */
export interface SessionResponse {
  readonly operation: PlannedOperation;
  /** The zero-based history indexes of the invocation (`call`) and of its completion. */
  readonly call: number;
  readonly completion: number;
  readonly answeredBy: AnsweredBy;
  readonly coordinator: NodeId;
  readonly attempts: number;
  readonly requestSettings: SessionRequestSettings;
  /** The data centre of the client. Default: all nodes are equally near. */
  readonly dc?: string | undefined;
}

interface SessionOptions {
  readonly name: string;
  readonly world: World;
  readonly ring: Ring;
  readonly shape: SimulatedCluster;
  readonly random: RandomStream;
  /** Shared by all sessions. */
  readonly history: HistoryEvent[];
  /** Shared by all sessions. */
  readonly answers?: SessionResponse[];
  /** The multi-key reads and scans, in the order in which they started. */
  readonly multiKeyReads?: MultiKeyRead[];
  /** Returns an unused process number. */
  readonly nextProcess: () => number;
  /** The data centre of the client. Default: all nodes are equally near. */
  readonly dc?: string | undefined;
  readonly overrides?: SessionOverrides;
}

/** Settings of one session that override the defaults of the run. */
export interface SessionOverrides {
  readonly requestSettings?: SessionRequestSettings;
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
interface OperationResult extends Pick<SessionResponse, "answeredBy" | "coordinator" | "attempts"> {
  /** False for a compare-and-set that found a different value. */
  readonly isOk: boolean;
  readonly details: Details;
}

/** An operation without a response. A multi-key operation has one for the get of each key. */
interface PendingOperation {
  readonly operation: PlannedOperation;
  readonly process: number;
  readonly call: number;
  readonly requestSettings: SessionRequestSettings;
}

export class ClientSession {
  readonly client: ClusterClient;
  readonly #options: SessionOptions;
  readonly #contexts = new Map<string, Uint8Array>();
  /** The last values of each key that the session read or wrote; a compare-and-set expects them. */
  readonly #seen = new Map<string, readonly string[]>();
  #process: number;
  #writes = 0;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#process = options.nextProcess();
    const { ring, shape, dc, overrides } = options;
    this.client = new ClusterClient(
      createSimulatedClientRuntime(options.world, getSessionClientId(options.name), options.random),
      {
        ring,
        keyspaces: [shape.keyspace],
        timeoutMs: shape.timeoutMs,
        attemptTimeoutMs: shape.attemptTimeoutMs,
        backoffMs: 20,
        attemptsMax: 4,
        route: options.random.nextBelow(2) === 0 ? "any" : "replica",
        ...(dc === undefined ? {} : { dc }),
        ...overrides?.client,
      },
    );
  }

  /** Performs the operations in order, each no earlier than its planned time, until `untilMs`. */
  async run(operations: readonly PlannedOperation[], untilMs: number): Promise<void> {
    for (const operation of operations) {
      await this.sleepUntil(operation.atMs);
      if (this.#options.world.nowMs >= untilMs) return;
      await this.perform(operation);
    }
  }

  /** Returns whether the operation succeeded. */
  async perform(
    operation: PlannedOperation,
    requestSettings: SessionRequestSettings = this.#requestSettings,
  ): Promise<boolean> {
    if (operation.alsoKeys !== undefined) return this.#performMultiKey(operation, requestSettings);
    const invocation = this.#describeInvocation(operation);
    const call = this.#record("invoke", operation, invocation, this.#process);
    try {
      const result = await this.#execute(operation, invocation, requestSettings);
      this.#recordCompletion({ operation, call, process: this.#process, requestSettings }, result);
      return true;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const isRead = operation.f === "get";
      // The fate "not-done" means that the write certainly did not take effect.
      const type = isRead || error.fate === "not-done" ? "fail" : "info";
      this.#record(type, operation, { ...invocation, error: error.code }, this.#process);
      if (type === "info") this.#process = this.#options.nextProcess();
      return false;
    }
  }

  get #requestSettings(): SessionRequestSettings {
    const { overrides, shape } = this.#options;
    return overrides?.requestSettings ?? shape.requestSettings;
  }

  /** Sleeps in virtual time, for at least PAUSE_MIN_MS. */
  sleepUntil(ms: number): Promise<void> {
    const { world } = this.#options;
    return world.sleep(Math.max(PAUSE_MIN_MS, ms - world.nowMs));
  }

  /** Returns whether all keys were read. Each key's get ends with the page that covers it. */
  async #performMultiKey(
    operation: PlannedOperation,
    requestSettings: SessionRequestSettings,
  ): Promise<boolean> {
    const { shape, nextProcess, multiKeyReads } = this.#options;
    const pending = [operation.key, ...operation.alsoKeys!].map((key, i): PendingOperation => {
      const keyOperation: PlannedOperation = { ...operation, key };
      const process = i === 0 ? this.#process : nextProcess();
      return {
        operation: keyOperation,
        process,
        requestSettings,
        call: this.#record("invoke", keyOperation, { value: null }, process),
      };
    });
    const { read: consistency, mode } = requestSettings;
    const pages: MultiKeyPage[] = [];
    multiKeyReads?.push({ operation, call: pending[0]!.call, pages });
    const pause = (ms: number): Promise<void> => this.sleepUntil(this.#options.world.nowMs + ms);
    const requestOptions = { consistency, mode };
    let isOk = true;
    // The error recorded for keys that no page covered.
    let code = "beyond the last page";
    try {
      for await (const page of readPages(
        this.client,
        shape.keyspace.name,
        operation,
        requestOptions,
        pause,
      )) {
        pages.push(page);
        while (
          pending.length > 0 &&
          (page.next === undefined || pending[0]!.operation.key < page.next)
        ) {
          if (!this.#completeGet(page, pending.shift()!)) isOk = false;
        }
      }
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      code = error.code;
    }
    for (const { operation: keyOperation, process } of pending) {
      this.#record("fail", keyOperation, { value: null, error: code }, process);
    }
    return isOk && pending.length === 0;
  }

  /** Returns whether the key was read. */
  #completeGet({ entries, ...result }: MultiKeyPage, get: PendingOperation): boolean {
    const { operation: keyOperation, process } = get;
    const entry = entries.find(({ key }) => key === keyOperation.key);
    if (entry?.error !== undefined) {
      this.#record("fail", keyOperation, { value: null, error: entry.error.code }, process);
      return false;
    }
    const details = this.#rememberRead(keyOperation.key, entry?.values ?? [], entry?.context);
    this.#recordCompletion(get, { ...result, isOk: true, details });
    return true;
  }

  #describeInvocation({ f, key, isBlind }: PlannedOperation): Details {
    if (f === "get") return { value: null };
    const context = isBlind === true ? undefined : this.#contexts.get(key);
    const ctxIn = context === undefined ? {} : { ctxIn: Buffer.from(context).toString("base64") };
    if (f === "delete") return { value: null, ...ctxIn };
    const { name, overrides } = this.#options;
    const seen = this.#seen.get(key) ?? [];
    this.#writes++;
    const value = overrides?.nextValue?.(this.#writes, seen) ?? `${name}:${this.#writes}`;
    if (f === "put") return { value, ...ctxIn };
    return { value: [seen[0] ?? null, value] };
  }

  async #execute(
    operation: PlannedOperation,
    invocation: Details,
    { read, write, mode }: SessionRequestSettings,
  ): Promise<OperationResult> {
    const { f, key, isBlind } = operation;
    const { keyspace } = this.#options.shape;
    const name = Buffer.from(key);
    const isRegister = keyspace.conflicts === "linearizable";
    if (f === "get") {
      const requestOptions = isRegister ? {} : { consistency: read, mode };
      const { values, context, ...result } = await this.client.get(
        keyspace.name,
        name,
        requestOptions,
      );
      return { ...result, isOk: true, details: this.#rememberRead(key, values, context) };
    }
    if (f === "cas") return this.#compareAndSet(key, invocation);
    const context = isBlind === true ? undefined : this.#contexts.get(key);
    const wantsValues = this.#options.overrides?.wantsValues === true;
    const requestOptions = {
      ...(isRegister ? {} : { consistency: write, wantsValues }),
      ...(context === undefined ? {} : { context }),
    };
    const response =
      f === "delete"
        ? await this.client.delete(keyspace.name, name, { ...requestOptions, blind: true })
        : await this.client.put(
            keyspace.name,
            name,
            this.#encode(invocation.value as string),
            requestOptions,
          );
    const { values, context: after, ...result } = response;
    this.#seen.set(key, f === "delete" ? [] : [invocation.value as string]);
    if (after === undefined) return { ...result, isOk: true, details: invocation };
    const { siblings, ctxOut } = this.#rememberRead(key, values, after);
    return {
      ...result,
      isOk: true,
      details: { ...invocation, siblings: siblings!, ctxOut: ctxOut! },
    };
  }

  async #compareAndSet(key: string, invocation: Details): Promise<OperationResult> {
    const [expected, next] = invocation.value as readonly [string | null, string];
    const response = await this.client.compareAndSet(
      this.#options.shape.keyspace.name,
      Buffer.from(key),
      expected === null ? undefined : this.#encode(expected),
      this.#encode(next),
    );
    const { isSwapped, found: _, ...result } = response;
    if (isSwapped) this.#seen.set(key, [next]);
    return { ...result, isOk: isSwapped, details: invocation };
  }

  #rememberRead(
    key: string,
    values: readonly Uint8Array[],
    context: Uint8Array | undefined,
  ): Details {
    const siblings = values.map(decodePaddedValue);
    const value = siblings[0] ?? null;
    this.#seen.set(key, siblings);
    if (context === undefined) return { value, siblings };
    this.#contexts.set(key, context);
    return { value, siblings, ctxOut: Buffer.from(context).toString("base64") };
  }

  #encode(value: string): Uint8Array {
    return encodePaddedValue(value, this.#options.shape.valueBytes);
  }

  #recordCompletion(
    { operation, process, ...request }: PendingOperation,
    { isOk, details, answeredBy, coordinator, attempts }: OperationResult,
  ): void {
    const completion = this.#record(isOk ? "ok" : "fail", operation, details, process);
    const { answers, dc } = this.#options;
    answers?.push({ ...request, operation, completion, answeredBy, coordinator, attempts, dc });
  }

  /** Appends an event to the history, and returns its index. */
  #record(
    type: HistoryEvent["type"],
    { f, key }: PlannedOperation,
    details: Details,
    process: number,
  ): number {
    const { name: session, world, history } = this.#options;
    const index = history.length;
    const time = world.scheduler.nowUs * 1000;
    const event: HistoryEvent = { index, time, process, session, type, f, key, ...details };
    history.push(event);
    world.traceClientAction(JSON.stringify(event));
    return index;
  }
}

/** One response to a multi-key get, or one page of a scan. */
export interface MultiKeyPage {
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
export interface MultiKeyRead {
  readonly operation: PlannedOperation;
  /** The zero-based index of the operation's first invocation in the history. */
  readonly call: number;
  /** In order. The last page has no `next`, unless the operation ended in an error. */
  readonly pages: MultiKeyPage[];
}

/** The maximum number of errors after which a scan continues. */
const RESUMES_MAX = 2;

/** Yields the responses in order. If the operation fails, throws ClusterError after the last. */
async function* readPages(
  client: ClusterClient,
  keyspace: string,
  { key, alsoKeys = [], scan }: PlannedOperation,
  { consistency = {}, mode = {} }: ReadOptions,
  pause: (ms: number) => Promise<void>,
): AsyncGenerator<MultiKeyPage, void, undefined> {
  if (scan === undefined) {
    const names = [key, ...alsoKeys].map((name) => Buffer.from(name));
    const response = await client.getMany(keyspace, names, { consistency, mode });
    yield toPage({ ...response, next: undefined });
    return;
  }
  const { pageKeys, pauseMs, to } = scan;
  const range = { pageKeys, ...(to === undefined ? {} : { to: Buffer.from(to) }) };
  let from: Uint8Array = Buffer.from(key);
  for (let errors = 0; ;) {
    try {
      for await (const page of client.scan(keyspace, { ...range, from }, { consistency })) {
        yield toPage(page);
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

interface PageResponse extends Omit<MultiKeyPage, "entries" | "next"> {
  readonly entries: readonly ManyEntry[];
  readonly next: Uint8Array | undefined;
}

function toPage({ entries, next, answeredBy, coordinator, attempts }: PageResponse): MultiKeyPage {
  return {
    entries: entries.map((entry) => ({ ...entry, key: Buffer.from(entry.key).toString() })),
    next: next && Buffer.from(next).toString(),
    answeredBy,
    coordinator,
    attempts,
  };
}

/** The character that pads values. It does not otherwise occur in a value. */
const PADDING = ".";

/** Encodes the value, padded to `minBytes`. */
function encodePaddedValue(value: string, minBytes: number): Uint8Array {
  return Buffer.from(value.padEnd(minBytes, PADDING));
}

/** Decodes a value and removes its padding. */
export function decodePaddedValue(bytes: Uint8Array): string {
  const text = Buffer.from(bytes).toString();
  const end = text.indexOf(PADDING);
  return end < 0 ? text : text.slice(0, end);
}
