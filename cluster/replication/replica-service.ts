// Handles requests from coordinators on other nodes: reads, creates and merges versions in this
// node's store, and responds once they are durable.
//
// Invariants:
//  I1. Requests from a node with a different ring are rejected, because that node may have chosen
//      the wrong replicas.
//  I2. Malformed requests are rejected with a status, and never touch the store.
//  I3. If a request to create a version is rejected, no duplicate of the request creates the
//      version either (duplicate-filter.ts explains for how long). Merges need no such check: their
//      versions already exist, so the write is never reported as `not-done`, and merging is
//      idempotent. A duplicate merge may store a hint again, which delivers nothing new to the
//      primary.

import type { NodeContext } from "../node-context.ts";
import type { NodeId } from "../runtime.ts";
import { type Context, decodeContext } from "../versioning/codec.ts";
import {
  type CoordinateMessage,
  Kind,
  type MergeMessage,
  type ReadMessage,
  type ScanPartMessage,
  Status,
} from "../wire/message.ts";
import { DuplicateFilter } from "./duplicate-filter.ts";
import { computeWriteBytes, ReadAccount } from "./memory-limit.ts";
import {
  computeVersionsDigest,
  coordinateLocal,
  type LocalKeyspace,
  mergeLocal,
  readLocal,
  UNREADABLE,
} from "./replica.ts";
import type { LoadLimit } from "./request-table.ts";
import {
  FAILED_SCAN_PART,
  OVERLOADED_SCAN_PART,
  type ScanPartResult,
  scanLocal,
} from "./scan-request.ts";

/**
 * A request to create a version is ignored if this many later requests from its coordinator arrived
 * before it. When a replica does not respond, the coordinator tries the next one with the same
 * request number, after one or two thirds of the timeout. With a timeout of 5 s, such a request is
 * treated as lost if the coordinator handles 40,000 to 80,000 requests per second.
 */
const DUPLICATE_WINDOW = 2 ** 17;
/**
 * The probability that a coordinator restarts this close below its last sequence number is 2^-14.
 */
const INCARNATION_GAP = 2 ** 22;

export class ReplicaService {
  readonly #node: NodeContext;
  readonly #localKeyspaces: ReadonlyMap<string, LocalKeyspace>;
  /** Limits the number of writes that are waiting to become durable. */
  readonly #limit: LoadLimit;
  readonly #duplicates = new DuplicateFilter<NodeId>(DUPLICATE_WINDOW, INCARNATION_GAP);

  constructor(
    self: NodeContext,
    localKeyspaces: ReadonlyMap<string, LocalKeyspace>,
    limit: LoadLimit,
  ) {
    this.#node = self;
    this.#localKeyspaces = localKeyspaces;
    this.#limit = limit;
  }

  read(from: NodeId, message: ReadMessage): void {
    const local = this.#resolveKeyspace(from, message);
    if (typeof local === "number") {
      this.#sendReadResponse(from, message, local, undefined);
      return;
    }
    if (this.#refuseIfCongested(from, message)) return;
    const { key, isDurable } = message;
    const found = this.#shouldInjectReadFailure() ? UNREADABLE : readLocal(local, key, isDurable);
    if (!(found instanceof Promise)) this.#onReadResult(from, message, local, found);
    else found.then((versions) => this.#onReadResult(from, message, local, versions));
  }

  /** The network would drop a large response, and the read would time out instead of a retry. */
  #refuseIfCongested(from: NodeId, message: ReadMessage): boolean {
    if (message.isDigest || !this.#node.requests.isCongested(from)) return false;
    this.#sendReadResponse(from, message, Status.overloaded, undefined);
    return true;
  }

  #onReadResult(
    from: NodeId,
    message: ReadMessage,
    { completeness }: LocalKeyspace,
    versions: Uint8Array | undefined,
  ): void {
    if (this.#refuseIfCongested(from, message)) return;
    if (versions !== UNREADABLE) {
      this.#sendReadResponse(from, message, Status.ok, versions);
      return;
    }
    const failure = completeness.isComplete ? Status.failed : Status.rebuilding;
    // The planted bug reports an unreadable key as absent.
    const isBugPlanted = this.#node.runtime.probes.isPlanted("damage-is-nothing");
    this.#sendReadResponse(from, message, isBugPlanted ? Status.ok : failure, undefined);
  }

  /** Creates the version for a client's write. `standsInFor` is set if this node is a fallback. */
  coordinate(from: NodeId, message: CoordinateMessage): void {
    const { probes, random } = this.#node.runtime;
    // The planted bug creates a second version for a duplicate request.
    const isDoubleWritePlanted = probes.isPlanted("mint-twice");
    if (this.#duplicates.isDuplicate(from, message.number) && !isDoubleWritePlanted) return;
    const { number, key, value, standsInFor } = message;
    const id = isDoubleWritePlanted
      ? { ...message.id, number: random.nextBelow(2 ** 40) }
      : message.id;
    const respond = (status: Status, versions?: Uint8Array): void => {
      this.#node.send(from, { kind: Kind.coordinateAnswer, number, status, versions });
    };
    const bytes = computeWriteBytes(key, value);
    const local = this.#admit(from, message, bytes);
    if (typeof local === "number") {
      respond(local);
      return;
    }
    let context: Context | undefined;
    try {
      context = message.context === undefined ? undefined : decodeContext(message.context);
    } catch {
      this.#limit.leave(bytes);
      respond(Status.refused);
      return;
    }
    coordinateLocal(
      this.#node,
      local,
      { key, value, context, id, standsInFor },
      (status, versions) => {
        this.#limit.leave(bytes);
        respond(status, versions);
      },
    );
  }

  merge(from: NodeId, message: MergeMessage): void {
    const { key, versions, number, standsInFor } = message;
    const respond = (status: Status): void => {
      if (number !== 0) this.#node.send(from, { kind: Kind.mergeAnswer, number, status });
    };
    const bytes = computeWriteBytes(key, versions);
    const local = this.#admit(from, message, bytes);
    if (typeof local === "number") {
      respond(local);
      return;
    }
    // Only a read repair in the background needs no response.
    const isReadRepair = number === 0;
    mergeLocal(this.#node, local, { key, versions, standsInFor, isReadRepair }, (status) => {
      this.#limit.leave(bytes);
      // The planted bug acknowledges a merge that failed.
      respond(this.#node.runtime.probes.isPlanted("failure-is-done") ? Status.ok : status);
    });
  }

  scanPart(from: NodeId, message: ScanPartMessage): void {
    const { number } = message;
    const { requests } = this.#node;
    const account = new ReadAccount(requests.memory);
    const respond = (part: ScanPartResult): void => {
      account.release();
      const wouldBeDropped = part.keys.length > 0 && requests.isCongested(from);
      const { status, keys, versions, hasMore } = wouldBeDropped ? OVERLOADED_SCAN_PART : part;
      this.#node.send(from, { kind: Kind.scanPartAnswer, number, status, keys, versions, hasMore });
    };
    const local = this.#resolveKeyspace(from, message);
    if (typeof local === "number") respond({ ...FAILED_SCAN_PART, status: local });
    else if (this.#shouldInjectReadFailure()) respond(FAILED_SCAN_PART);
    else scanLocal(local, message, account).then(respond, () => respond(FAILED_SCAN_PART));
  }

  /**
   * Counts the write against the load limit and returns its keyspace, or returns a rejection
   * status.
   */
  #admit(
    from: NodeId,
    message: CoordinateMessage | MergeMessage,
    bytes: number,
  ): LocalKeyspace | Status {
    const local = this.#resolveKeyspace(from, message);
    if (typeof local === "number") return local;
    if (this.#node.runtime.probes.buggify("a replica says that it is overloaded")) {
      return Status.overloaded;
    }
    return this.#limit.tryEnter(bytes) ? local : Status.overloaded;
  }

  /** Occasionally true in a simulation, to exercise the handling of failed reads. */
  #shouldInjectReadFailure(): boolean {
    return this.#node.runtime.probes.buggify("a replica fails a read");
  }

  #resolveKeyspace(
    from: NodeId,
    { epoch, keyspace }: Pick<ReadMessage, "epoch" | "keyspace">,
  ): LocalKeyspace | Status {
    if (epoch !== this.#node.epoch) {
      this.#node.onOtherEpoch(from, epoch);
      return Status.epoch;
    }
    return this.#localKeyspaces.get(keyspace) ?? Status.refused;
  }

  #sendReadResponse(
    to: NodeId,
    { number, isDigest }: ReadMessage,
    status: Status,
    versions: Uint8Array | undefined,
  ): void {
    const digest = isDigest ? computeVersionsDigest(versions) : 0;
    const sent = isDigest ? undefined : versions;
    this.#node.send(to, {
      kind: Kind.readAnswer,
      number,
      status,
      isDigest,
      digest,
      versions: sent,
    });
  }
}
