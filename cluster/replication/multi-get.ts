// Collects the reads of a multi-key request into one response (coordinator.ts).

import type { ClusterError } from "../errors.ts";
import { extractValuesAndContext, NO_VALUES_FOUND } from "../versioning/found-values.ts";
import { NO_DCS, withDc } from "../wire/bytes.ts";
import { Kind, type ManyAnswerMessage, type ManyEntry } from "../wire/message.ts";
import { type MemoryLimit, ReadAccount } from "./memory-limit.ts";
import type { ReadListener, ReadRequest } from "./read-request.ts";

/**
 * The maximum size of the values in one message between processes. The rest is reserved for keys.
 */
const VALUES_BYTES_MAX = 224 * 1024 * 1024;

const TOO_LARGE_ERROR = {
  code: "CLUSTER_LIMIT",
  text: "the value does not fit into one response with the other values; request fewer keys",
} as const;

/**
 * Collects the response to a multi-key read. Each key is read separately, and a failed read does
 * not fail the other reads. The exceptions are a ring change and overload: then the entire request
 * fails, so that the client retries all keys.
 */
export class MultiGetCollector implements ReadListener {
  readonly account: ReadAccount;
  readonly #entries: (ManyEntry | undefined)[];
  readonly #onDone: (collector: MultiGetCollector) => void;
  readonly #primaries = new Set<string>();
  readonly #fallbacks = new Set<string>();
  #dcs = NO_DCS;
  #pendingReads: number;
  #valuesBytes = 0;

  constructor(
    keys: readonly Uint8Array[],
    memory: MemoryLimit,
    onDone: (collector: MultiGetCollector) => void,
  ) {
    this.account = new ReadAccount(memory);
    this.#entries = keys.map(() => undefined);
    this.#pendingReads = keys.length;
    this.#onDone = onDone;
  }

  /** The `attempt` of each read is the index of its key. */
  readDone(request: ReadRequest, versions: Uint8Array | undefined): void {
    const { key, attempt } = request.parts;
    const { primaries, fallbacks, dcs } = request.answeredBy();
    for (const node of primaries) this.#primaries.add(node);
    for (const node of fallbacks) this.#fallbacks.add(node);
    for (const dc of dcs) this.#dcs = withDc(this.#dcs, dc);
    const found = extractValuesAndContext(request.local.policy, versions);
    const bytes = found.values.reduce((sum, { length }) => sum + length, 0);
    if (this.#valuesBytes + bytes > VALUES_BYTES_MAX) {
      this.#settle(attempt, { ...NO_VALUES_FOUND, key, error: TOO_LARGE_ERROR });
      return;
    }
    this.#valuesBytes += bytes;
    this.account.hold(bytes);
    this.#settle(attempt, { key, ...found });
  }

  readFailed({ parts: { key, attempt } }: ReadRequest, { code, message }: ClusterError): void {
    const isTooLarge = code === "CLUSTER_OVERLOADED" && this.account.isOversized;
    const error = isTooLarge ? TOO_LARGE_ERROR : { code, text: message };
    this.#settle(attempt, { ...NO_VALUES_FOUND, key, error });
  }

  createResponse(attempt: number): ManyAnswerMessage {
    const primaries = [...this.#primaries];
    const fallbacks = [...this.#fallbacks];
    const retryable = this.#entries.find((entry) => {
      const code = entry?.error?.code;
      return code === "CLUSTER_EPOCH" || code === "CLUSTER_OVERLOADED";
    });
    return {
      kind: Kind.manyAnswer,
      attempt,
      error: retryable?.error && { ...retryable.error, fate: "not-done" },
      answeredBy: { primaries, fallbacks, dcs: this.#dcs },
      entries: retryable === undefined ? (this.#entries as ManyEntry[]) : [],
      next: undefined,
    };
  }

  #settle(index: number, entry: ManyEntry): void {
    this.#entries[index] = entry;
    if (--this.#pendingReads > 0) return;
    this.account.release(this.#valuesBytes);
    this.#onDone(this);
  }
}
