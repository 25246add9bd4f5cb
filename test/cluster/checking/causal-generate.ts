// Generates histories of a correct store that keeps siblings. The store has one copy of each key,
// and every operation takes effect at some point between its invocation and its completion. Each
// client is a session that reads, writes (with the context of its last read, or without a context),
// and deletes. The generator records every state of the store and the true causal past of every
// version, so that a test can inject a fault and be sure that it is a real violation.

import type { HistoryEvent } from "../../../cluster/checking/history.ts";
import type { ReplicaState } from "../../../cluster/checking/lost-writes.ts";
import type { RandomStream } from "../../../cluster/runtime.ts";

/** A value and its causal past, which includes the value itself. */
export interface Version {
  readonly value: string;
  readonly past: ReadonlySet<string>;
}

type State = readonly Version[];

export interface CompletedOperation {
  readonly event: HistoryEvent;
  /** The indexes of the operation's invocation (`call`) and completion (`end`) in the history. */
  readonly call: number;
  readonly end: number;
  /** For a put, the version that it wrote. */
  readonly version?: Version;
}

export interface CausalHistory {
  readonly events: HistoryEvent[];
  readonly completed: readonly CompletedOperation[];
  /** For each key, all states that it has had, in order. */
  readonly states: ReadonlyMap<string, readonly State[]>;
  readonly final: Map<string, ReplicaState[]>;
}

interface PendingOperation {
  readonly session: number;
  readonly process: number;
  readonly f: "get" | "put" | "delete";
  readonly key: string;
  readonly call: number;
  readonly version: Version;
  /** The name of the causal context that the client passes with a write. */
  readonly ctxIn: string | undefined;
  result: State | undefined;
}

export interface CausalOptions {
  readonly operations: number;
  readonly sessions: number;
  readonly keys: number;
  readonly deletes: boolean;
}

export const REPLICAS = ["n1", "n2", "n3"];

export function generateCausalHistory(random: RandomStream, options: CausalOptions): CausalHistory {
  const store = new CausalStore(random, options);
  store.run();
  const final = new Map<string, ReplicaState[]>();
  for (const [key, keyStates] of store.states) {
    const siblings = keyStates.at(-1)!.map(({ value }) => value);
    final.set(
      key,
      REPLICAS.map((replica) => ({ replica, siblings: [...siblings] })),
    );
  }
  const { events, completed, states } = store;
  return { events, completed, states, final };
}

class CausalStore {
  readonly events: HistoryEvent[] = [];
  readonly completed: CompletedOperation[] = [];
  readonly states = new Map<string, State[]>();
  readonly #random: RandomStream;
  readonly #options: CausalOptions;
  /** The latest context and the values that it covers, by session and key. */
  readonly #contexts = new Map<string, { name: string; past: ReadonlySet<string> }>();
  /** The operation in progress, by session. */
  readonly #running: (PendingOperation | undefined)[];
  readonly #processes: number[];
  /** Operations that ended with an unknown outcome (`info`), and may still take effect. */
  readonly #indeterminate: PendingOperation[] = [];
  #startedCount = 0;

  constructor(random: RandomStream, options: CausalOptions) {
    this.#random = random;
    this.#options = options;
    this.#running = Array.from({ length: options.sessions });
    this.#processes = this.#running.map((_, i) => i);
    for (let i = 0; i < options.keys; i++) this.states.set(`k${i}`, [[]]);
  }

  run(): void {
    const { operations, sessions } = this.#options;
    while (
      this.#startedCount < operations ||
      this.#running.some((operation) => operation !== undefined)
    ) {
      const indeterminate =
        this.#indeterminate[this.#random.nextBelow(this.#indeterminate.length + 1)];
      if (indeterminate !== undefined && indeterminate.result === undefined && this.#drawOneIn(8)) {
        this.#takeEffect(indeterminate);
      }
      this.#advance(this.#random.nextBelow(sessions));
    }
  }

  #drawOneIn(count: number): boolean {
    return this.#random.nextBelow(count) === 0;
  }

  #advance(session: number): void {
    const operation = this.#running[session];
    if (operation === undefined) {
      if (this.#startedCount < this.#options.operations) this.#begin(session);
    } else if (this.#drawOneIn(30)) {
      this.#emit(operation, "info");
      this.#indeterminate.push(operation);
      this.#processes[session]! += this.#options.sessions;
      this.#running[session] = undefined;
    } else if (operation.result === undefined) {
      this.#takeEffect(operation);
    } else {
      this.#complete(operation);
      this.#running[session] = undefined;
    }
  }

  #begin(session: number): void {
    const key = `k${this.#random.nextBelow(this.#options.keys)}`;
    const kind = this.#random.nextBelow(this.#options.deletes ? 9 : 8);
    const f = kind < 4 ? "get" : kind < 8 ? "put" : "delete";
    const context = this.#drawOneIn(4) ? undefined : this.#contexts.get(`${session} ${key}`);
    const carried = f === "get" ? undefined : context;
    const value = `w${this.#startedCount++}`;
    const version = { value, past: new Set([value, ...(carried?.past ?? [])]) };
    const process = this.#processes[session]!;
    const call = this.events.length;
    const operation = { session, process, f, key, call, version, result: undefined } as const;
    this.#running[session] = { ...operation, ctxIn: carried?.name };
    this.#emit(this.#running[session], "invoke");
  }

  #takeEffect(operation: PendingOperation): void {
    const keyStates = this.states.get(operation.key)!;
    const current = keyStates.at(-1)!;
    operation.result = current;
    if (operation.f === "get") return;
    const surviving = current.filter(({ value }) => !operation.version.past.has(value));
    keyStates.push(operation.f === "put" ? [...surviving, operation.version] : surviving);
  }

  #complete(operation: PendingOperation): void {
    const end = this.events.length;
    const event = this.#emit(operation, "ok");
    const version = operation.f === "put" ? { version: operation.version } : {};
    this.completed.push({ event, call: operation.call, end, ...version });
    // The context returned by a write without a context does not cover the session's earlier reads,
    // so the session keeps its previous context.
    if (operation.f !== "get" && operation.ctxIn === undefined) return;
    const name = `${operation.session} ${operation.key}`;
    const known = operation.f === "get" ? [] : [...(this.#contexts.get(name)?.past ?? [])];
    const pasts =
      operation.f === "get" ? operation.result!.map(({ past }) => past) : [operation.version.past];
    const past = new Set([...known, ...pasts.flatMap((values) => [...values])]);
    this.#contexts.set(name, { name: `c${end}`, past });
  }

  #emit(operation: PendingOperation, type: HistoryEvent["type"]): HistoryEvent {
    const { process, f, key, version, ctxIn } = operation;
    const position = this.events.length;
    const isRead = f === "get" && type === "ok";
    const event: HistoryEvent = {
      index: position,
      time: position,
      process,
      session: `s${operation.session}`,
      type,
      f,
      key,
      ...(f === "put" ? { value: version.value } : {}),
      ...(ctxIn === undefined || type !== "invoke" ? {} : { ctxIn }),
      ...(isRead ? { siblings: operation.result!.map(({ value }) => value) } : {}),
      ...(type === "ok" ? { ctxOut: `c${position}` } : {}),
    };
    this.events.push(event);
    return event;
  }
}

/** Returns the events with a different result for the get that completes at index `end`. */
export function replaceReadResult(
  { events }: CausalHistory,
  end: number,
  siblings: readonly string[],
): HistoryEvent[] {
  return events.map((event, position) => (position === end ? { ...event, siblings } : event));
}
