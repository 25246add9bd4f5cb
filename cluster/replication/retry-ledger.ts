// Tells a node when it may forget the request id of an overwritten version
// (versioning/retained-ids.ts). If it forgot the id too early, another version of the same request
// would bring the value back, even after a delete. That version may be on a node that has been down
// for days, so neither a number of ids nor a time is enough.
//
// A request is settled, and its id is forgotten, in one of two ways:
//  1. Its client reports that it became only one version (client/write-ids.ts). Nearly all requests
//     are settled like this, by the client's next write.
//  2. The grace period has passed, so that no attempt can be in flight, and this node has then
//     merged the copies of the key from all members. That has overwritten any other version, and
//     the key's clock now covers it. This settles retried writes, and those of vanished clients.
//
// Invariants:
//  I1. A request about which the ledger knows nothing is unsettled. So the ledger may lose any of
//      its entries, and need not survive a restart.

import type { NodeId, Runtime } from "../runtime.ts";
import { formatRequestKey, type RequestId, type Version } from "../versioning/dvv-set.ts";
import { SPARE_IDS_MIN } from "../versioning/retained-ids.ts";
import { copyView, toMapKey } from "../wire/bytes.ts";
import { type FinishedWritesMessage, Kind } from "../wire/message.ts";

const CLIENTS_MAX = 65_536;
const WATCHED_KEYS_MAX = 4096;
/** The grace period of a node without anti-entropy, which has no such setting. */
const GRACE_MS = 600_000;
const NONE: readonly never[] = [];

/** What a client has reported about the writes under one of its ids (`FinishedWritesMessage`). */
class ClientReport {
  below = 0;
  retried: readonly number[] = NONE;
  isLast = false;
  /** The replicas that have created versions for this client at this node's request. */
  actors: readonly NodeId[] = NONE;
}

interface RetryLedgerParts {
  readonly runtime: Runtime;
  /** The time after which no attempt of a write can be in flight. */
  readonly graceMs: number | undefined;
  readonly send: (to: NodeId, message: FinishedWritesMessage) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
  /** Resolves to whether the copies of all members have been merged (merge-copies.ts). */
  readonly mergeAllCopies: (keyspace: string, key: Uint8Array) => Promise<boolean>;
}

export class RetryLedger {
  readonly #parts: RetryLedgerParts;
  readonly #reports = new Map<number, ClientReport>();
  /** The keys in step 2, and after it the requests that it has settled, until the next write. */
  readonly #watched = new Map<string, "waiting" | ReadonlySet<string>>();

  constructor(parts: RetryLedgerParts) {
    this.#parts = parts;
  }

  /** Records the `openFrom` of a client's write. */
  recordOpenFrom(client: number, openFrom: number): void {
    const report = this.#getReport(client);
    if (openFrom > report.below) report.below = openFrom;
  }

  /** Records the last report of a client, or a report that a coordinator has passed on. */
  recordFinished({ client, below, retried, isLast }: FinishedWritesMessage): void {
    const report = this.#getReport(client);
    if (below <= report.below) return;
    report.below = below;
    report.retried = retried;
    report.isLast = isLast;
    // No later write will carry the last report to the actors.
    if (isLast) for (const actor of report.actors) this.#passOn(actor, client, report);
  }

  /** Passes a client's report on to a replica that is about to create a version for that client. */
  informActor(actor: NodeId, client: number): void {
    const report = this.#getReport(client);
    if (!report.actors.includes(actor)) report.actors = [...report.actors, actor];
    this.#passOn(actor, client, report);
  }

  /** Returns those of the key's overwritten versions whose request is not settled. */
  selectUnsettled(
    keyspace: string,
    key: Uint8Array,
    superseded: readonly Version[],
  ): readonly Version[] {
    if (superseded.every(this.#isReportedSettled)) return NONE;
    let unsettled = superseded.filter((version) => !this.#isReportedSettled(version));
    const name = `${keyspace} ${toMapKey(key)}`;
    const settled = this.#watched.get(name);
    if (settled === "waiting") return unsettled;
    if (settled !== undefined) {
      this.#watched.delete(name);
      unsettled = unsettled.filter((version) => !settled.has(formatRequestKey(version)));
    }
    const isWorthReading = unsettled.length > 0 && superseded.length >= SPARE_IDS_MIN;
    if (isWorthReading && this.#freeWatchSlot()) {
      this.#watch(name, keyspace, copyView(key), new Set(unsettled.map(formatRequestKey)));
    }
    return unsettled;
  }

  readonly #isReportedSettled = ({ client, number }: RequestId): boolean => {
    const report = this.#reports.get(client);
    return report !== undefined && number < report.below && !report.retried.includes(number);
  };

  /** Performs step 2. After a failure, the next write of the key starts it again. */
  #watch(name: string, keyspace: string, key: Uint8Array, requests: Set<string>): void {
    const { runtime, watch, mergeAllCopies, graceMs = GRACE_MS } = this.#parts;
    const settle = async (): Promise<void> => {
      // The planted bug forgets the ids after a fixed time, even if a member is down.
      const isBugPlanted = runtime.probes.isPlanted("retries-expire");
      if (isBugPlanted || (await mergeAllCopies(keyspace, key))) {
        runtime.probes.mark("retries were settled");
        this.#watched.set(name, requests);
      } else this.#watched.delete(name);
    };
    this.#watched.set(name, "waiting");
    runtime.timers.after(graceMs, () => watch(settle()));
  }

  /** Returns false if too many keys are waiting. */
  #freeWatchSlot(): boolean {
    if (this.#watched.size < WATCHED_KEYS_MAX) return true;
    const [name, state] = this.#watched.entries().next().value!;
    return state !== "waiting" && this.#watched.delete(name);
  }

  #getReport(client: number): ClientReport {
    const known = this.#reports.get(client);
    if (known !== undefined) return known;
    if (this.#reports.size === CLIENTS_MAX)
      this.#reports.delete(this.#reports.keys().next().value!);
    const report = new ClientReport();
    this.#reports.set(client, report);
    return report;
  }

  #passOn(actor: NodeId, client: number, { below, retried, isLast }: ClientReport): void {
    this.#parts.send(actor, { kind: Kind.finishedWrites, client, below, retried, isLast });
  }
}
