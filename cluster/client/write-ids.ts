// Gives a client's writes their request ids, and tells the nodes which ids they may forget
// (replication/retry-ledger.ts).
//
// Every write carries `openFrom`, the lowest number among the client's unfinished writes. Nodes
// conclude that no write with a lower number has become more than one version. For a write that may
// have, this must never be said. So the client then retires its client id, and takes a new one.
//
// Invariants:
//  I1. No write under a client id has an `openFrom` above a retried write of that id.
//  I2. When the last write of a retired id has finished, the nodes that got its writes are sent the
//      exact list of retried writes. If that message is lost, they only retain more ids.

import type { NodeId, RandomStream } from "../runtime.ts";
import type { RequestId } from "../versioning/dvv-set.ts";
import { type FinishedWritesMessage, Kind } from "../wire/message.ts";

const CLIENT_ID_BOUND = Number.MAX_SAFE_INTEGER;

/** The writes under one client id. */
class Series {
  readonly client: number;
  openCount = 0;
  /** The numbers of the writes that may have become several versions. */
  readonly retried: number[] = [];
  readonly coordinators = new Set<NodeId>();

  constructor(random: RandomStream) {
    this.client = 1 + random.nextBelow(CLIENT_ID_BOUND);
  }
}

type SendFinished = (message: FinishedWritesMessage, coordinators: ReadonlySet<NodeId>) => void;

export class WriteIds {
  readonly #random: RandomStream;
  readonly #send: SendFinished;
  #current: Series;
  /** The retired series that still have unfinished writes, by client id. */
  readonly #retired = new Map<number, Series>();
  #nextNumber = 0;

  constructor(random: RandomStream, send: SendFinished) {
    this.#random = random;
    this.#send = send;
    this.#current = new Series(random);
  }

  /** Returns the id for a new write, which must be passed to `finish` later. Numbers increase. */
  begin(): RequestId {
    this.#current.openCount++;
    return { client: this.#current.client, number: this.#nextNumber++ };
  }

  recordCoordinator(id: RequestId, node: NodeId): void {
    this.#getSeries(id).coordinators.add(node);
  }

  /**
   * Must be called before the write stops counting for `openFrom` (I1).
   * @param isRetried whether the write may have become more than one version
   */
  finish(id: RequestId, isRetried: boolean): void {
    const series = this.#getSeries(id);
    series.openCount--;
    if (isRetried) series.retried.push(id.number);
    if (series === this.#current) {
      if (!isRetried) return;
      this.#retired.set(series.client, series);
      this.#current = new Series(this.#random);
    }
    if (series.openCount > 0) return;
    this.#retired.delete(series.client);
    this.#announce(series);
  }

  /** Reports the last writes, which no later write will report. All must have finished. */
  close(): void {
    this.#announce(this.#current);
  }

  #getSeries({ client }: RequestId): Series {
    return client === this.#current.client ? this.#current : this.#retired.get(client)!;
  }

  /** Implements I2. */
  #announce({ client, retried, coordinators }: Series): void {
    const below = this.#nextNumber;
    this.#send({ kind: Kind.finishedWrites, client, below, retried, isLast: true }, coordinators);
    coordinators.clear();
  }
}
