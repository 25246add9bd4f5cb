// The versioning logic of one replica: it turns a client's write into an event of its own (a
// numbered write), and merges versions that other nodes send. An epoch here is an incarnation
// number of this replica (`ActorEpochs`), not the epoch of the ring. Each operation takes the
// stored record of the key, and returns the new record. The caller holds the key's lock from the
// engine read to the engine write, or does both in the same event-loop tick.
//
//   record := own set       own: the epoch under which this replica numbers its writes of the key,
//                           0 for none yet; set as in codec.ts. Only the set is ever sent.
//
// Invariants:
//  I1. A replica numbers a write of a key only under an epoch that it allocated after it last found
//      the key absent, and of which it holds all events.
//
// I1 holds because a new epoch is allocated
//   - when nothing is stored, whether the key is new or was lost. A write that arrives by
//     replication stores no epoch, so earlier epochs of this node in its clock are never resumed
//     (basho/riak_kv pull request 1643),
//   - when the stored epoch is from before a crash, or may be from before a restore
//     (actor-epochs.ts),
//   - when another node has seen more events of the epoch than this one, which therefore lost some,
//   - after the engine failed to store a write under the epoch, because that write may already have
//     been read.

import assert from "node:assert";
import type { NodeId, NodeProbes } from "../runtime.ts";
import { ByteReader, ByteWriter, NODE_NAME } from "../wire/bytes.ts";
import type { ActorEpochs } from "./actor-epochs.ts";
import { type Actor, compareSets, type DvvSet, getActorCounter } from "./dvv-set.ts";
import { stateError } from "./errors.ts";
import type { ConflictPolicy, PolicyWrite, SiblingsAndContext } from "./policy.ts";

const NO_EPOCH = 0;
const EPOCH_BYTES_MAX = 8;

const writer = new ByteWriter();
const epochReader = new ByteReader(new Uint8Array(0), 0, stateError);

/**
 * With `off`, a node numbers all its writes as a single actor, whose counter restarts at 1 after
 * data loss. This is deliberately incorrect, so that tests can show the consequences.
 */
type EpochMode = "on" | "off";

interface ReplicaVersionsOptions {
  readonly policy: ConflictPolicy;
  readonly epochs: ActorEpochs;
  readonly mode?: EpochMode;
  /**
   * Fault injection hooks, with which a simulation forces a new epoch, or enables a deliberate bug.
   */
  readonly probes?: NodeProbes;
}

export type ClientWrite = Omit<PolicyWrite, "actor">;

export type CoordinateResult =
  | {
      readonly outcome: "written" | "duplicate";
      /** The record to store; for a duplicate, the stored one. */
      readonly record: Uint8Array;
      /** The versions to send to the other replicas. */
      readonly versions: Uint8Array;
      readonly usedNewEpoch: boolean;
    }
  | { readonly outcome: "refused" };

interface ApplyResult {
  readonly record: Uint8Array;
  /** False when the stored record already had everything; `record` is then that record. */
  readonly isChanged: boolean;
  /** Whether this replica had lost events of its own, and so needed a new epoch. */
  readonly hadLostEvents: boolean;
}

interface DecodedRecord {
  /** The epoch under which this replica numbers its writes of the key; NO_EPOCH if it has none. */
  readonly own: number;
  readonly set: DvvSet;
}

export class ReplicaVersions {
  readonly #policy: ConflictPolicy;
  readonly #epochs: ActorEpochs;
  readonly #node: NodeId;
  readonly #usesEpochs: boolean;
  readonly #probes: NodeProbes | undefined;
  /** Epochs allocated since this node started that must not be used again. */
  readonly #abandoned = new Set<number>();

  constructor(options: ReplicaVersionsOptions) {
    this.#policy = options.policy;
    this.#epochs = options.epochs;
    this.#node = options.epochs.node;
    this.#usesEpochs = (options.mode ?? "on") === "on";
    this.#probes = options.probes;
    assert(NODE_NAME.test(this.#node), "the epochs belong to a node with a valid name");
  }

  /**
   * Turns a client's write into an event of this replica. `stored` is undefined for an absent key.
   * Throws VERSION_STATE, and then nothing is changed.
   */
  coordinate(stored: Uint8Array | undefined, write: ClientWrite): CoordinateResult {
    const current = stored === undefined ? undefined : this.#decode(stored);
    const ownEpoch = this.#findResumableEpoch(current, write);
    const epoch = ownEpoch ?? this.#epochs.next();
    const actor = { node: this.#node, epoch };
    const result = this.#policy.update(current?.set, { ...write, actor });
    if (result.outcome === "refused") return result;
    const { outcome } = result;
    if (outcome === "duplicate") {
      const versions = stored!.subarray(findSetStart(stored!));
      return { outcome, record: stored!, versions, usedNewEpoch: false };
    }
    const versions = this.#policy.encode(result.set);
    return {
      outcome,
      record: encodeRecord(this.#usesEpochs ? epoch : NO_EPOCH, versions),
      versions,

      usedNewEpoch: ownEpoch === undefined,
    };
  }

  /**
   * Merges a set from another replica, a hint or a repair. Throws VERSION_STATE, and then
   * nothing is changed.
   */
  apply(stored: Uint8Array | undefined, incoming: Uint8Array, nowWallMs: number): ApplyResult {
    if (stored !== undefined) {
      epochReader.bytes = stored;
      epochReader.at = 0;
      const ownEpoch = epochReader.number();
      // Fast path: the incoming set dominates the stored one, and so replaces it.
      if (this.#policy.isPast(stored, epochReader.at, incoming, ownEpoch)) {
        return { record: encodeRecord(ownEpoch, incoming), isChanged: true, hadLostEvents: false };
      }
    }
    const received = this.#policy.decode(incoming);
    this.#policy.admit(received, nowWallMs);
    if (stored === undefined) {
      const resolved = this.#policy.resolve(received, this.#createActor);
      const versions = resolved === received ? incoming : this.#policy.encode(resolved);
      return { record: encodeRecord(NO_EPOCH, versions), isChanged: true, hadLostEvents: false };
    }
    const current = this.#decode(stored);
    const hadLostEvents = current.own !== NO_EPOCH && this.#hasMoreOwnEvents(received, current);
    const merged = this.#policy.resolve(
      this.#policy.merge(current.set, received),
      this.#createActor,
    );
    const isChanged = hadLostEvents || compareSets(merged, current.set) !== "equal";
    if (!isChanged) return { record: stored, isChanged, hadLostEvents };
    const ownEpoch = hadLostEvents ? NO_EPOCH : current.own;
    const equalsIncoming = merged.entries === received.entries;
    const versions = equalsIncoming ? incoming : this.#policy.encode(merged);
    return { record: encodeRecord(ownEpoch, versions), isChanged, hadLostEvents };
  }

  /**
   * Retires the epoch of a record from `coordinate` that the engine failed to store: that epoch is
   * never used again, even after a restart.
   */
  abandon(record: Uint8Array): void {
    const { own: ownEpoch } = this.#decode(record);
    if (ownEpoch === NO_EPOCH) return;
    this.#abandoned.add(ownEpoch);
    this.#epochs.preventResume();
  }

  /** Returns the siblings and context of a stored record. Throws VERSION_STATE. */
  read(stored: Uint8Array): SiblingsAndContext {
    return this.#policy.read(this.#decode(stored).set);
  }

  /** Returns the part of a record that is sent to other nodes, as a view. Throws VERSION_STATE. */
  extractVersions(stored: Uint8Array): Uint8Array {
    return stored.subarray(findSetStart(stored));
  }

  /** Returns an actor for a single event. */
  readonly #createActor = (): Actor => ({ node: this.#node, epoch: this.#epochs.next() });

  /** Returns the stored epoch if this write may be numbered under it (I1); otherwise undefined. */
  #findResumableEpoch(current: DecodedRecord | undefined, write: ClientWrite): number | undefined {
    if (!this.#usesEpochs) return NO_EPOCH;
    if (current === undefined) return undefined;
    if (current.own === NO_EPOCH) return this.#findEpochForInjectedBug(write);
    const { own } = current;
    const epochs = this.#epochs;
    // Hot path: most keys have an epoch of this run.
    const isCurrent = (own >= epochs.first && own < epochs.end) || epochs.isCurrent(own);
    if (!isCurrent || this.#abandoned.has(own)) return undefined;
    if (this.#probes?.buggify("an epoch ends early")) return undefined;
    if (write.context !== undefined && this.#hasMoreOwnEvents(write.context, current))
      return undefined;
    return current.own;
  }

  /**
   * Returns undefined, unless a simulation has injected the bug "merge-keeps-epoch". The bug reuses
   * an older epoch of this node, whose writes this replica may have lost.
   */
  #findEpochForInjectedBug({ context }: ClientWrite): number | undefined {
    if (this.#probes?.isPlanted("merge-keeps-epoch") !== true) return undefined;
    return context?.entries.findLast(({ node }) => node === this.#node)?.epoch;
  }

  #hasMoreOwnEvents(other: Pick<DvvSet, "entries">, current: DecodedRecord): boolean {
    if (!this.#usesEpochs) return false;
    const actor = { node: this.#node, epoch: current.own };
    return getActorCounter(other.entries, actor) > getActorCounter(current.set.entries, actor);
  }

  #decode(record: Uint8Array): DecodedRecord {
    const reader = new ByteReader(record, 0, stateError);
    const ownEpoch = reader.number();
    return { own: ownEpoch, set: this.#policy.decode(record.subarray(reader.at)) };
  }
}

/**
 * Returns the offset of the set in a record. The set follows the epoch, a varint that ends with the
 * first byte below 128.
 */
function findSetStart(record: Uint8Array): number {
  for (let at = 0; at < EPOCH_BYTES_MAX && at < record.length; at++) {
    if (record[at]! < 128) return at + 1;
  }
  throw stateError(0, "the record does not begin with an epoch");
}

function encodeRecord(ownEpoch: number, set: Uint8Array): Uint8Array {
  writer.begin(EPOCH_BYTES_MAX + set.length);
  writer.number(ownEpoch);
  writer.copy(set, 0, set.length);
  return writer.take();
}
