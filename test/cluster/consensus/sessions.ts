// The clients of the register simulation. Each has one request in flight, which it sends to a
// random node. If no successful response arrives in time, it retries on another node with the same
// request id.
//
// Operations are recorded in the history as follows:
//  - If no attempt can have been applied, the operation ends with `fail`.
//  - If some attempt may still be applied, it ends with `info`, and the session continues under a
//    new process number.
//  - A compare-and-set that found a different value is recorded as a read of that value.

import type { HistoryEvent, HistoryFunction } from "../../../cluster/checking/history.ts";
import type { RetryInfo } from "../../../cluster/consensus/request.ts";
import type { NodeId, RandomStream } from "../../../cluster/runtime.ts";
import type { World } from "../../../cluster/simulation/world/world.ts";
import { decodeMessage, encodeMessage } from "./datagram.ts";
import type { ClientRequest, ClientResponse } from "./register-process.ts";

const ATTEMPTS_MAX = 4;
const REQUEST_TIMEOUT_MS = 700;

export interface SessionsOptions {
  /** The number of clients. */
  readonly sessions: number;
  readonly keys: readonly string[];
  readonly pauseMaxMs: number;
  /** The time to wait for a response before retrying. A low value makes attempts overlap. */
  readonly attemptMs: number;
  /**
   * No requests start between this time and `finalReadsAtMs`, when each session reads every key
   * once.
   */
  readonly idleAtMs: number;
  readonly finalReadsAtMs: number;
}

type MutableEvent = { -readonly [K in keyof HistoryEvent]: HistoryEvent[K] };

interface PendingRequest {
  readonly request: Omit<ClientRequest, "attempt" | keyof RetryInfo>;
  readonly invoke: MutableEvent;
  attempts: number;
  /**
   * The attempts that failed without being applied. This is a set because a response may be
   * duplicated.
   */
  readonly notAppliedAttempts: Set<number>;
  retryTimer: number | undefined;
  node: NodeId | undefined;
}

class Session {
  readonly #world: World;
  readonly #nodes: readonly NodeId[];
  readonly #options: SessionsOptions;
  readonly #random: RandomStream;
  readonly #id: NodeId;
  readonly #number: number;
  readonly #history: HistoryEvent[];
  readonly #nextProcess: () => number;
  /** The last value that the session observed, by key. */
  readonly #seen = new Map<string, string | null>();
  #process: number;
  #lastRequestNumber = 0;
  #pending: PendingRequest | undefined;
  #finalReadKeys: string[] | undefined;

  constructor(
    world: World,
    nodes: readonly NodeId[],
    options: SessionsOptions,
    random: RandomStream,
    number: number,
    history: HistoryEvent[],
    nextProcess: () => number,
  ) {
    this.#world = world;
    this.#nodes = nodes;
    this.#options = options;
    this.#random = random;
    this.#number = number;
    this.#id = `client${number}`;
    this.#history = history;
    this.#nextProcess = nextProcess;
    this.#process = nextProcess();
    // The event kind "plain" means that a callback leaves no promises pending.
    world.network.attach(this.#id, (_from, datagram) => this.#receive(datagram), "plain");
    this.#pause();
  }

  #pause(): void {
    const delayMs = 1 + this.#random.nextBelow(this.#options.pauseMaxMs);
    this.#world.scheduler.schedule(delayMs * 1000, () => this.#startNextOperation(), "plain");
  }

  #startNextOperation(): void {
    const { keys, idleAtMs, finalReadsAtMs } = this.#options;
    if (this.#world.nowMs >= finalReadsAtMs) {
      this.#finalReadKeys ??= [...keys];
      const key = this.#finalReadKeys.pop();
      if (key !== undefined) this.#startOperation("get", key);
      return;
    }
    if (this.#world.nowMs >= idleAtMs) {
      const delayMs = finalReadsAtMs - this.#world.nowMs;
      this.#world.scheduler.schedule(delayMs * 1000, () => this.#startNextOperation(), "plain");
      return;
    }
    const key = keys[this.#random.nextBelow(keys.length)]!;
    // After a delete, a cas may expect null again: null is the only value that is not unique.
    const f = (["get", "get", "put", "cas", "cas", "delete"] as const)[this.#random.nextBelow(6)]!;
    this.#startOperation(f, key);
  }

  #startOperation(f: HistoryFunction, key: string): void {
    const number = ++this.#lastRequestNumber;
    const value = f === "get" || f === "delete" ? null : `s${this.#number}:${number}`;
    const expected = this.#seen.get(key) ?? null;
    const request: PendingRequest["request"] = {
      id: { client: this.#number + 1, number },
      key,
      expected,
      value,
      timeoutMs: REQUEST_TIMEOUT_MS,
      f: f === "delete" ? "put" : f,
    };
    const invoke = this.#createEvent("invoke", f, key, f === "cas" ? [expected, value!] : value);
    this.#history.push(invoke);
    this.#pending = {
      request,
      invoke,
      attempts: 0,
      notAppliedAttempts: new Set(),
      retryTimer: undefined,
      node: undefined,
    };
    this.#sendAttempt(this.#pending);
  }

  #sendAttempt(pending: PendingRequest): void {
    pending.attempts++;
    const others = this.#nodes.filter((node) => node !== pending.node);
    pending.node = others[this.#random.nextBelow(others.length)]!;
    // `openFrom` is the client's lowest unfinished request number. `aloneMs` is the time for which
    // the client promises not to send a retry, and is 0 in a retry.
    const retryInfo = {
      openFrom: pending.request.id.number,
      aloneMs: pending.attempts === 1 ? this.#options.attemptMs : 0,
    };
    const request: ClientRequest = { ...pending.request, ...retryInfo, attempt: pending.attempts };
    // The network must not duplicate the request, or a response of "not-done" would cover only one
    // of the copies.
    this.#world.network.send(this.#id, pending.node, encodeMessage(request), "once");
    const isLast = pending.attempts === ATTEMPTS_MAX;
    const delayMs = isLast ? 2 * REQUEST_TIMEOUT_MS : this.#options.attemptMs;
    pending.retryTimer = this.#world.scheduler.schedule(
      delayMs * 1000,
      () => {
        if (isLast) this.#end(pending, "info", pending.invoke.value);
        else this.#sendAttempt(pending);
      },
      "plain",
    );
  }

  #receive(datagram: Uint8Array): boolean {
    const pending = this.#pending;
    const response = decodeMessage<ClientResponse>(datagram);
    if (pending === undefined || response.number !== pending.request.id.number) return false;
    if (response.fate !== undefined) {
      if (response.fate === "not-done") pending.notAppliedAttempts.add(response.attempt);
      const isNoneApplied = pending.notAppliedAttempts.size === ATTEMPTS_MAX;
      if (isNoneApplied && pending.request.f !== "get")
        this.#end(pending, "fail", pending.invoke.value);
      return true;
    }
    const { f, key } = pending.request;
    this.#seen.set(key, response.value);
    if (f === "get") this.#end(pending, "ok", response.value);
    else if (response.isSwapped) this.#end(pending, "ok", pending.invoke.value);
    else {
      pending.invoke.f = "get";
      pending.invoke.value = null;
      this.#end(pending, "ok", response.value);
    }
    return true;
  }

  #end(pending: PendingRequest, type: "ok" | "info" | "fail", value: HistoryEvent["value"]): void {
    this.#world.scheduler.cancel(pending.retryTimer!);
    const event = this.#createEvent(type, pending.invoke.f, pending.request.key, value);
    this.#history.push(event);
    this.#world.traceClientAction(JSON.stringify(event));
    if (type === "info") this.#process = this.#nextProcess();
    this.#pending = undefined;
    this.#pause();
  }

  #createEvent(
    type: HistoryEvent["type"],
    f: HistoryFunction,
    key: string,
    value: HistoryEvent["value"],
  ): MutableEvent {
    return {
      index: this.#history.length,
      time: this.#world.scheduler.nowUs * 1000,
      process: this.#process,
      session: `s${this.#number}`,
      type,
      f,
      key,
      ...(value === undefined ? {} : { value }),
    };
  }
}

/** Starts the clients, and returns the history to which they append their events. */
export function startSessions(
  world: World,
  nodes: readonly NodeId[],
  options: SessionsOptions,
  random: RandomStream,
): HistoryEvent[] {
  const history: HistoryEvent[] = [];
  let processes = 0;
  for (let number = 0; number < options.sessions; number++) {
    const sessionRandom = random.split(number);
    new Session(world, nodes, options, sessionRandom, number, history, () => processes++);
  }
  return history;
}
