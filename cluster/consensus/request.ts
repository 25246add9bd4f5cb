// One request for a register, from the call to the response.
//
// A change is applied at most once, however often it is retried, because the state records the
// outcomes of each client's open requests (register-state.ts). A client without an entry is either
// new to the key, or its entry was evicted. These rules distinguish the two cases:
//  1. If no client was ever evicted, the request is new.
//  2. A first attempt is new until its client may send a retry. A quarter of that interval is
//     reserved for the delivery of the first attempt.
//  3. If this attempt has already proposed its change in a round that failed, the request is new
//     unless a client was evicted since then.
//  4. In all other cases nothing is written, and the request fails with CLUSTER_TIMEOUT.
// So a retry can fail if its client is new to a key that hundreds of other clients have written.
// Gets never fail for this reason.
//
// The error messages are sent to clients, so they are part of simulation digests.
//
// No other node's clock is used. Only rule 2 assumes a time bound: the first attempt is delivered
// within a quarter of the retry interval.

import { ClusterError, type ClusterErrorCode } from "../errors.ts";
import type { NodeId, NodeProbes } from "../runtime.ts";
import type { RequestId } from "../versioning/dvv-set.ts";
import { CLIENTS_MAX, type RegisterState } from "./register-state.ts";

export interface RegisterAnswer {
  /** The value after the request, or undefined if there is none. The view must not be modified. */
  readonly value: Uint8Array | undefined;
  /** Whether the request wrote, in this attempt or an earlier one; false for a get. */
  readonly isSwapped: boolean;
  /** The members of the quorum that decided. */
  readonly answeredBy: readonly NodeId[];
}

/**
 * The fraction of the retry interval during which the first attempt counts as the only attempt. The
 * remainder is reserved for its delivery.
 */
const EXCLUSIVE_FRACTION = 0.75;

/** The client's guarantees about its retries, which nodes use for deduplication. */
export interface RetryInfo {
  /** The client has no open request with a lower number, so lower numbers are never retried. */
  readonly openFrom: number;
  /** The client sends no retry for this long, unless this attempt is refused. 0 for a retry. */
  readonly aloneMs: number;
}

/** For a change that is never retried. */
export const NO_RETRIES: RetryInfo = { openFrom: 0, aloneMs: Number.POSITIVE_INFINITY };

/** The change that a request makes to the state. */
export type RegisterChange =
  | { readonly kind: "put"; readonly id: RequestId; readonly value: Uint8Array | undefined }
  | {
      readonly kind: "compare-and-set";
      readonly id: RequestId;
      readonly expected: Uint8Array | undefined;
      readonly value: Uint8Array | undefined;
    };

export class RegisterRequest {
  /** Undefined for a get. */
  readonly change: RegisterChange | undefined;
  readonly answer: Promise<RegisterAnswer>;
  /**
   * A state with this write has been proposed, so it may take effect even after the request ends.
   */
  mayWrite = false;
  isSwapped = false;
  /** The value right after this change, before the next change of the same proposal. */
  valueAfter: Uint8Array | undefined;
  cancelTimer: (() => void) | undefined;
  readonly #resolvers: PromiseWithResolvers<RegisterAnswer>;
  readonly #openFrom: number;
  /** No other attempt can have been applied before this time, by this node's clock. */
  readonly #earliestRetryMs: number;
  /** The state's eviction count when this attempt first proposed its change. */
  #evictionsAtFirstProposal: number | undefined;

  constructor(change: RegisterChange | undefined, { openFrom, aloneMs }: RetryInfo, nowMs: number) {
    this.change = change;
    this.#resolvers = Promise.withResolvers();
    this.answer = this.#resolvers.promise;
    this.#openFrom = openFrom;
    this.#earliestRetryMs = nowMs + EXCLUSIVE_FRACTION * aloneMs;
  }

  /**
   * Returns the state after the request: `state` itself for a get or an already decided request,
   * and undefined if it is unknown whether the request was applied before.
   */
  applyTo(state: RegisterState, nowMs: number, probes: NodeProbes): RegisterState | undefined {
    const after = this.#computeNextState(state, nowMs, probes);
    this.valueAfter = after?.value;
    return after;
  }

  #computeNextState(
    state: RegisterState,
    nowMs: number,
    probes: NodeProbes,
  ): RegisterState | undefined {
    const { change } = this;
    if (change === undefined) return state;
    const outcome = state.findOutcome(change.id);
    if (outcome === "over") {
      // The client has already closed this request, so its outcome is no longer stored.
      probes.mark("consensus request was over");
      return undefined;
    }
    if (outcome !== undefined && !probes.isPlanted("consensus-retry-twice")) {
      // An earlier attempt of this request was already decided.
      probes.mark("consensus met its own request");
      this.isSwapped = outcome === "written";
      return state;
    }
    const isOutcomeUnknown = this.#mayBeEvicted(state, change.id.client, nowMs);
    // The planted bug applies a request although an earlier attempt may have been applied.
    if (isOutcomeUnknown && !probes.isPlanted("consensus-does-doubtful")) return undefined;
    this.#evictionsAtFirstProposal ??= state.evictions;
    this.isSwapped = change.kind === "put" || isSameValue(state.value, change.expected);
    if (!this.isSwapped && probes.isPlanted("consensus-forgets-refusal")) return state;
    const clientsMax = probes.buggify("consensus forgets clients") ? 1 : CLIENTS_MAX;
    const decided = { id: change.id, openFrom: this.#openFrom };
    if (!this.isSwapped) return state.withRefusal(decided, clientsMax);
    this.mayWrite = true;
    return state.withWrite(change.value, decided, clientsMax);
  }

  #mayBeEvicted(state: RegisterState, client: number, nowMs: number): boolean {
    if (state.evictions === 0 || state.hasClient(client)) return false;
    if (this.#evictionsAtFirstProposal !== undefined)
      return state.evictions > this.#evictionsAtFirstProposal;
    return nowMs >= this.#earliestRetryMs;
  }

  succeed(value: Uint8Array | undefined, answeredBy: readonly NodeId[]): void {
    this.cancelTimer?.();
    this.#resolvers.resolve({ value, isSwapped: this.isSwapped, answeredBy });
  }

  timeOut(timeoutMs: number): void {
    const message = `no quorum of voters agreed within ${timeoutMs} ms; ${this.#getRetryAdvice()}`;
    this.fail("CLUSTER_TIMEOUT", message);
  }

  /**
   * Fails the request without applying it, because an earlier attempt may have been applied. As
   * always, the error's `fate` describes this attempt only.
   */
  failWithUnknownOutcome(probes: NodeProbes): void {
    probes.mark("consensus may have forgotten a request");
    const message =
      "another attempt of this request may have been applied, but the key has had too many " +
      "clients since then to keep its outcome; read the key to check";
    this.fail("CLUSTER_TIMEOUT", message);
  }

  close(): void {
    const message = `the node is closed; use another node; ${this.#getRetryAdvice()}`;
    this.fail("CLUSTER_CLOSED", message);
  }

  fail(code: ClusterErrorCode, message: string): void {
    this.cancelTimer?.();
    const fate = this.mayWrite ? "unknown" : "not-done";
    this.#resolvers.reject(new ClusterError(code, message, { fate }));
  }

  #getRetryAdvice(): string {
    if (!this.mayWrite) return "this attempt changed nothing, so it is safe to repeat";
    return "the write may have been applied or may still be applied, so read the key to check";
  }
}

/**
 * Applies the requests in order. Requests whose earlier outcome is unknown are removed and failed.
 */
export function applyAll(
  requests: RegisterRequest[],
  before: RegisterState,
  nowMs: number,
  probes: NodeProbes,
): RegisterState {
  let state = before;
  for (const request of [...requests]) {
    const after = request.applyTo(state, nowMs, probes);
    if (after !== undefined) state = after;
    else {
      requests.splice(requests.indexOf(request), 1);
      request.failWithUnknownOutcome(probes);
    }
  }
  return state;
}

function isSameValue(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.length === b.length && Buffer.compare(a, b) === 0;
}
