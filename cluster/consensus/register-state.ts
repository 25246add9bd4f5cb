// The state of a register: its value, and the outcomes of requests that may still be retried.
// CASPaxos replaces the entire state at once, so a retry through another coordinator finds the
// outcome of the first attempt. A refused compare-and-set has an outcome too: otherwise a delayed
// first attempt could still swap after its retry has reported a refusal.
//
// Each request carries the lowest request number that its client still has open; lower numbers are
// never retried. So the state needs one entry per client, with few outcomes, and no clock (after
// Lee, Park, Kejriwal, Matsushita and Ousterhout, "Implementing Linearizability at Large Scale and
// Low Latency", SOSP 2015).
//
//   state   := value count evictions client*
//   value   := 0 if absent, else length + 1 and the bytes
//   client  := id openFrom count outcome*        the most recently decided client comes first
//   outcome := 2 * delta, plus 1 if the request was refused
//   delta   := the request number minus that of the previous outcome (or minus openFrom)
//
// For example, hexadecimal `03 68 69 01 00 07 0b 02 01 02` is the value "hi", written by request 12
// of client 7, whose request 11 was refused. The client may still retry both, and no client has
// been evicted.
//
// The state keeps the 256 most recently decided clients, and the 1024 newest outcomes of each. It
// counts evictions, so that request.ts can reject a retry whose outcome may have been evicted.
//
// Downside: a key that very many clients have written keeps about 3 kB of such entries forever.
//
// Rejected alternatives:
//  - Keeping the requests of a fixed time depends on the coordinators' clocks. A margin for wrong
//    clocks would refuse all retries on a key with many writes.
//  - Counting decisions fails for an attempt without a response, which has no count to start from.
//    Requesting a count first would cost a round trip per write.
//  - Leases for clients need clocks too, and a service that has no other use.

import assert from "node:assert";
import { createMessageError } from "../errors.ts";
import type { RequestId } from "../versioning/dvv-set.ts";
import { ByteReader, ByteWriter, type DecodeErrorFactory } from "../wire/bytes.ts";

export const CLIENTS_MAX = 256;
const OUTCOMES_MAX = 1024;
const NUMBER_BYTES_MAX = 8;

/** The outcome of a request: refused, or written; the value may have been overwritten since. */
interface Outcome {
  readonly number: number;
  readonly isRefused: boolean;
}

interface ClientEntry {
  readonly client: number;
  /** The client has no open request with a lower number. */
  readonly openFrom: number;
  /** Outcomes are sorted by number; none is below `openFrom`. */
  readonly outcomes: readonly Outcome[];
}

/** Identifies a request whose outcome is being recorded. */
export interface DecidedRequest {
  readonly id: RequestId;
  /** The client's lowest open request number at the time it sent this request. */
  readonly openFrom: number;
}

/** An immutable register state. Recording an outcome returns a new state. */
export class RegisterState {
  readonly value: Uint8Array | undefined;
  /** The number of times that a client's entry was evicted to stay within the limit. */
  readonly evictions: number;
  /** Clients in the order of their last decided request, newest first. */
  readonly #clients: readonly ClientEntry[];

  constructor(value: Uint8Array | undefined, clients: readonly ClientEntry[] = [], evictions = 0) {
    this.value = value;
    this.#clients = clients;
    this.evictions = evictions;
  }

  /**
   * Returns the request's outcome, or "over" if its client has already closed the request. Returns
   * undefined if the request has not been decided, or if the client's entry was evicted.
   */
  findOutcome({ client, number }: RequestId): "written" | "refused" | "over" | undefined {
    const known = this.#findClient(client);
    if (known === undefined) return undefined;
    if (number < known.openFrom) return "over";
    const outcome = known.outcomes.find((it) => it.number === number);
    if (outcome === undefined) return undefined;
    return outcome.isRefused ? "refused" : "written";
  }

  hasClient(client: number): boolean {
    return this.#findClient(client) !== undefined;
  }

  /** Returns the state after the request wrote `value`; undefined deletes the value. */
  withWrite(
    value: Uint8Array | undefined,
    request: DecidedRequest,
    clientsMax = CLIENTS_MAX,
  ): RegisterState {
    return this.#withOutcome(value, request, false, clientsMax);
  }

  /** Returns the state after a compare-and-set whose expected value did not match. */
  withRefusal(request: DecidedRequest, clientsMax = CLIENTS_MAX): RegisterState {
    return this.#withOutcome(this.value, request, true, clientsMax);
  }

  #findClient(client: number): ClientEntry | undefined {
    return this.#clients.find((it) => it.client === client);
  }

  #withOutcome(
    value: Uint8Array | undefined,
    { id: { client, number }, openFrom }: DecidedRequest,
    isRefused: boolean,
    clientsMax: number,
  ): RegisterState {
    const known = this.#findClient(client);
    let from = Math.max(openFrom, known?.openFrom ?? 0);
    assert(
      from <= number,
      "a decided request must not be below its client's lowest open request number",
    );
    const isKept = (it: Outcome): boolean => it.number >= from && it.number !== number;
    const kept = known?.outcomes.filter(isKept) ?? [];
    const outcomes = [...kept, { number, isRefused }].sort((a, b) => a.number - b.number);
    if (outcomes.length > OUTCOMES_MAX) from = outcomes.shift()!.number + 1;
    const others = this.#clients.filter((it) => it !== known);
    const clients = [{ client, openFrom: from, outcomes }, ...others.slice(0, clientsMax - 1)];
    const evictions = this.evictions + others.length + 1 - clients.length;
    return new RegisterState(value, clients, evictions);
  }

  encode(): Uint8Array {
    const { value } = this;
    let numberCount = 4;
    for (const { outcomes } of this.#clients) numberCount += 3 + outcomes.length;
    writer.begin(NUMBER_BYTES_MAX * numberCount + (value?.length ?? 0));
    if (value === undefined) writer.number(0);
    else {
      writer.number(value.length + 1);
      writer.copy(value, 0, value.length);
    }
    writer.number(this.#clients.length);
    writer.number(this.evictions);
    for (const { client, openFrom, outcomes } of this.#clients) {
      writer.number(client);
      writer.number(openFrom);
      writer.number(outcomes.length);
      let previousNumber = openFrom;
      for (const { number, isRefused } of outcomes) {
        writer.number(2 * (number - previousNumber) + (isRefused ? 1 : 0));
        previousNumber = number;
      }
    }
    return writer.take();
  }

  /** Decodes a state, whose value is a view into `bytes`. Throws if `bytes` is malformed. */
  static decode(bytes: Uint8Array, error: DecodeErrorFactory = createMessageError): RegisterState {
    const clients: ClientEntry[] = [];
    const { value, evictions } = readState(bytes, error, clients);
    return new RegisterState(value, clients, evictions);
  }

  /** Validates `bytes` without building a state. Throws the same errors as `decode`. */
  static check(bytes: Uint8Array, error: DecodeErrorFactory): void {
    readState(bytes, error, undefined);
  }
}

/** Parses an encoded state, and appends its clients to `clients` if that is given. */
function readState(
  bytes: Uint8Array,
  error: DecodeErrorFactory,
  clients: ClientEntry[] | undefined,
): { readonly value: Uint8Array | undefined; readonly evictions: number } {
  const reader = new ByteReader(bytes, 0, error);
  const length = reader.number();
  const start = reader.skip(Math.max(0, length - 1));
  const value = length === 0 ? undefined : bytes.subarray(start, reader.at);
  const count = reader.number();
  if (count > CLIENTS_MAX) reader.fail("the state has more clients than the limit");
  const evictions = reader.number();
  if (evictions > 0 && count === 0)
    reader.fail("the state counts evicted clients but has no client");
  const known = new Set<number>();
  for (let i = 0; i < count; i++) {
    const client = reader.number();
    if (known.has(client)) reader.fail("duplicate client");
    known.add(client);
    const openFrom = reader.number();
    const outcomes = readOutcomes(reader, openFrom, clients !== undefined);
    clients?.push({ client, openFrom, outcomes });
  }
  if (reader.at !== bytes.length) reader.fail("trailing bytes after the state");
  return { value, evictions };
}

const NO_OUTCOMES: readonly Outcome[] = [];

function readOutcomes(
  reader: ByteReader,
  openFrom: number,
  shouldCollect: boolean,
): readonly Outcome[] {
  const count = reader.number();
  if (count > OUTCOMES_MAX) reader.fail("a client has more outcomes than the limit");
  const outcomes: Outcome[] = [];
  let number = openFrom;
  for (let i = 0; i < count; i++) {
    const encoded = reader.number();
    if (i > 0 && encoded < 2) reader.fail("duplicate request number");
    number += Math.floor(encoded / 2);
    if (number > Number.MAX_SAFE_INTEGER) reader.fail("request number exceeds 2^53 - 1");
    if (shouldCollect) outcomes.push({ number, isRefused: encoded % 2 === 1 });
  }
  return shouldCollect ? outcomes : NO_OUTCOMES;
}

const writer = new ByteWriter();

/** The state of a key that was never written. */
export const EMPTY_STATE = new RegisterState(undefined);
