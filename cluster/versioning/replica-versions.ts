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
//   - when the stored epoch is from before a crash (`ActorEpochs`),
//   - when another node has seen more events of the epoch than this one, which therefore lost some,
//   - after the engine failed to store a write under the epoch, because that write may already have
//     been read.

import assert from "node:assert";
import path from "node:path";
import { createUnknownFormatError, EngineError, ioError } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { makeFolder, replaceFile } from "../../engines/storage/folder.ts";
import { checksumBytes, hashKey } from "../../engines/storage/record.ts";
import type { NodeId, NodeProbes, RandomStream } from "../runtime.ts";
import { ByteReader, ByteWriter, NODE_NAME } from "../wire/bytes.ts";
import { type Dot, type DvvSet, getActorCounter } from "./dvv-set.ts";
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
      readonly dot: Dot;
      readonly siblings: number;
      readonly usedNewEpoch: boolean;
    }
  | { readonly outcome: "refused"; readonly siblings: number; readonly siblingsMax: number };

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
   * Throws VERSION_STATE, VERSION_CLOCK_DRIFT, or EngineError if no epoch can be allocated; in each
   * case nothing is changed.
   */
  coordinate(stored: Uint8Array | undefined, write: ClientWrite): CoordinateResult {
    const current = stored === undefined ? undefined : this.#decode(stored);
    const ownEpoch = this.#findResumableEpoch(current, write);
    const epoch = ownEpoch ?? this.#epochs.next();
    const actor = { node: this.#node, epoch };
    const result = this.#policy.update(current?.set, { ...write, actor });
    if (result.outcome === "refused") return result;
    const { outcome, dot, siblings } = result;
    if (outcome === "duplicate") {
      const versions = stored!.subarray(findSetStart(stored!));
      return { outcome, record: stored!, versions, dot, siblings, usedNewEpoch: false };
    }
    const versions = this.#policy.encode(result.set);
    return {
      outcome,
      record: encodeRecord(this.#usesEpochs ? epoch : NO_EPOCH, versions),
      versions,
      dot,
      siblings,
      usedNewEpoch: ownEpoch === undefined,
    };
  }

  /**
   * Merges a set from another replica, a hint or a repair. Throws VERSION_STATE or
   * VERSION_CLOCK_DRIFT; in either case nothing is changed.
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
      return { record: encodeRecord(NO_EPOCH, incoming), isChanged: true, hadLostEvents: false };
    }
    const current = this.#decode(stored);
    const hadLostEvents = current.own !== NO_EPOCH && this.#hasMoreOwnEvents(received, current);
    const merged = this.#policy.merge(current.set, received);
    const isChanged = hadLostEvents || !this.#policy.isEqual(merged, current.set);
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

  /** Returns the stored epoch if this write may be numbered under it (I1); otherwise undefined. */
  #findResumableEpoch(current: DecodedRecord | undefined, write: ClientWrite): number | undefined {
    if (!this.#usesEpochs) return NO_EPOCH;
    if (current === undefined) return undefined;
    if (current.own === NO_EPOCH) return this.#findEpochForInjectedBug(write);
    if (!this.#epochs.isCurrent(current.own) || this.#abandoned.has(current.own)) return undefined;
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

const EPOCHS_FILE = "EPOCHS";
/** The number of epochs that one write of the file reserves. */
const LEASE_EPOCHS = 65_536;
const START_BOUND = 2 ** 48;
const MAGIC = 0x45416272;
const FORMAT = 1;
const CLEAN = 1;
const FILE_BYTES = 48;
const CHECKSUM_AT = FILE_BYTES - 4;

/**
 * The state of the file at startup: `new` if it is missing, `damaged` if it is invalid, `crashed`
 * if the last run did not close it, `clean` if it did. Old epochs are resumed only after `clean`.
 */
type EpochStart = "new" | "damaged" | "crashed" | "clean";

interface ActorEpochsOptions {
  readonly files: FileSystem;
  /**
   * A directory that shares the fate of the replica's data, so that both are lost together; created
   * if it is missing.
   */
  readonly dir: string;
  readonly node: NodeId;
  readonly random: RandomStream;
  readonly nowWallMs: number;
}

interface Sequence {
  /** The oldest epoch that may still be used. */
  readonly first: number;
  /** The next epoch to allocate. */
  readonly next: number;
}

/**
 * Allocates the epochs under which a replica numbers its writes. An actor is a node in one of its
 * epochs, and must be serial: if it assigned the same number to two events, one of two acknowledged
 * writes would vanish (basho/riak_kv issue 679). A replica that lost its versions of a key has also
 * lost its counter, so it continues as a new actor.
 *
 * Every key gets its own epoch when this replica first coordinates a write of it
 * (`ReplicaVersions`), because a new key is indistinguishable from a lost one. That is cheap: an
 * epoch is the next number of a single sequence, which is reserved on disk in blocks (leases), with
 * one small write per 65,536 keys. A key's clock grows by an entry only when a replica lost the
 * key, crashed, or coordinates it for the first time.
 *
 * The sequence starts at a random number below 2^48, because a lost disk is indistinguishable from
 * a new one: two sequences of a million numbers overlap with a probability of about 10^-8. The wall
 * clock is added, so that even identical random streams give different starts a millisecond apart.
 *
 *   file := "rbAE" format flags node-hash first next lease (0) checksum    48 bytes, little-endian;
 *           flag 1: the replica was closed with all its data durable
 *
 * Invariants:
 *  I1. No epoch is allocated twice, nor before the lease that covers it is durable.
 *  I2. An epoch below `first` may appear in clocks, but is never used again: the replica has
 *      crashed since, and a write that it numbered under that epoch may be missing from its engine.
 *  I3. After a failed write of the file, no more epochs are allocated, because the file's content
 *      is unknown. The exception is a full disk: the content is then unchanged, and the next call
 *      retries.
 *
 * Downsides: after each crash, every key that is coordinated again gains an entry in its clock.
 * After an entire disk is restored from a backup, the file must be removed, or the backup's epochs
 * are used again.
 */
export class ActorEpochs {
  readonly node: NodeId;
  readonly start: EpochStart;
  readonly #files: FileSystem;
  readonly #dir: string;
  readonly #first: number;
  #next: number;
  #leaseEnd: number;
  #failure: EngineError | undefined;
  #isResumePrevented = false;

  /** Throws EngineError when the file can be neither read nor replaced. */
  constructor(options: ActorEpochsOptions) {
    const { files, dir, node } = options;
    assert(
      NODE_NAME.test(node),
      `a node name must consist of letters, digits and "._-", got ${node}`,
    );
    this.node = node;
    this.#files = files;
    this.#dir = dir;
    const found = this.#read();
    this.start = typeof found === "string" ? found : found.isClean ? "clean" : "crashed";
    const { first, next } = typeof found === "string" ? createRandomSequence(options) : found;
    this.#first = first;
    this.#next = next;
    this.#leaseEnd = next;
    this.#extendLease();
  }

  /** Returns a new epoch. Throws EngineError when none can be made durable. */
  next(): number {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#next === this.#leaseEnd) this.#extendLease();
    assert(this.#next < this.#leaseEnd, "I1: the actor epoch is within the range reserved on disk");
    return this.#next++;
  }

  /**
   * Returns whether the epoch was allocated here with no crash since, so that this replica cannot
   * have lost its events in a crash (I2).
   */
  isCurrent(epoch: number): boolean {
    assert(
      this.#first <= this.#next,
      "I2: the first usable epoch is at most the next epoch to allocate",
    );
    return epoch >= this.#first && epoch < this.#next;
  }

  /** Prevents the next run from resuming any existing epoch, however this run ends. */
  preventResume(): void {
    this.#isResumePrevented = true;
  }

  /**
   * Closes the sequence permanently. With `dataIsDurable` the next run may resume the epochs; pass
   * it only after the engine was closed, and only if its durability level survives a power loss or
   * it was flushed to the device.
   */
  close(options: { readonly dataIsDurable: boolean }): void {
    if (options.dataIsDurable && !this.#isResumePrevented && this.#failure === undefined) {
      this.#write({ first: this.#first, next: this.#next }, this.#next, CLEAN);
    }
    this.#failure ??= new EngineError("ENGINE_CLOSED", "the actor epochs are closed");
  }

  #extendLease(): void {
    const leaseEnd = this.#next + LEASE_EPOCHS;
    this.#write({ first: this.#first, next: this.#next }, leaseEnd, 0);
    this.#leaseEnd = leaseEnd;
  }

  #write(sequence: Sequence, leaseEnd: number, flags: number): void {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      makeFolder(this.#files, this.#dir);
      const bytes = encodeFile(this.node, sequence, leaseEnd, flags);
      replaceFile(this.#files, this.#dir, EPOCHS_FILE, bytes);
    } catch (error) {
      const failure = ioError(error, "cannot write the actor epochs", this.#path());
      if (failure.code !== "ENGINE_NO_SPACE") this.#failure = failure;
      throw failure;
    }
  }

  #read(): (Sequence & { readonly isClean: boolean }) | "new" | "damaged" {
    const file = this.#path();
    try {
      if (!this.#files.existsSync(file)) return "new";
      return decodeFile(file, this.node, this.#files.readFileSync(file));
    } catch (error) {
      throw ioError(error, "cannot read the actor epochs", file);
    }
  }

  #path(): string {
    return path.join(this.#dir, EPOCHS_FILE);
  }
}

function createRandomSequence({ random, nowWallMs }: ActorEpochsOptions): Sequence {
  const wall = (Math.max(0, Math.floor(nowWallMs)) * LEASE_EPOCHS) % START_BOUND;
  const first = 1 + ((random.nextBelow(START_BOUND) + wall) % START_BOUND);
  return { first, next: first };
}

function encodeFile(node: NodeId, sequence: Sequence, leaseEnd: number, flags: number): Uint8Array {
  const bytes = new Uint8Array(FILE_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC, true);
  view.setUint32(4, FORMAT, true);
  view.setUint32(8, flags, true);
  view.setUint32(12, hashNodeName(node), true);
  view.setFloat64(16, sequence.first, true);
  view.setFloat64(24, sequence.next, true);
  view.setFloat64(32, leaseEnd, true);
  view.setUint32(CHECKSUM_AT, checksumBytes(bytes.subarray(0, CHECKSUM_AT), 0), true);
  return bytes;
}

/** A file of another node counts as damaged, because this node must not resume its epochs. */
function decodeFile(
  file: string,
  node: NodeId,
  bytes: Uint8Array,
): (Sequence & { readonly isClean: boolean }) | "damaged" {
  if (bytes.length !== FILE_BYTES) return "damaged";
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const checksum = checksumBytes(bytes.subarray(0, CHECKSUM_AT), 0);
  if (view.getUint32(CHECKSUM_AT, true) !== checksum) return "damaged";
  if (view.getUint32(0, true) !== MAGIC) return "damaged";
  const format = view.getUint32(4, true);
  if (format !== FORMAT) throw createUnknownFormatError(file, 4, format);
  if (view.getUint32(12, true) !== hashNodeName(node)) return "damaged";
  const leaseEnd = view.getFloat64(32, true);
  // Every epoch of the lease may have been allocated before the crash.
  if (view.getUint32(8, true) !== CLEAN) return { first: leaseEnd, next: leaseEnd, isClean: false };
  return { first: view.getFloat64(16, true), next: view.getFloat64(24, true), isClean: true };
}

function hashNodeName(node: NodeId): number {
  return hashKey(new TextEncoder().encode(node));
}
