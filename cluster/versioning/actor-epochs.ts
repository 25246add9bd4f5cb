// Allocates the epochs under which a replica numbers its writes. An actor is a node in one of its
// epochs, and must be serial: if it assigned the same number to two events, one of two acknowledged
// writes would vanish (basho/riak_kv issue 679). A replica that lost its versions of a key has also
// lost its counter, so it continues as a new actor.
//
// Every key gets its own epoch when this replica first coordinates a write of it
// (replica-versions.ts), because a new key is indistinguishable from a lost one. Each run counts up
// from a random number below 2^48, and not from a number on disk, which a restore would repeat. Two
// runs of a million epochs overlap with a probability of about 10^-8.
//
// A new epoch adds an entry to the clock of its key. So that restarts do not make clocks grow, a
// clean stop saves the ranges of the epochs that may be resumed:
//
//   file  := "rbAE" format owner range* checksum     32 bits each, little-endian
//   range := first end padding                       two doubles, and four bytes
//
// Earlier releases wrote format 1, and ignore any file that is not 48 bytes long. The padding
// ensures that this one never is.
//
// Invariants:
//  I1. The file is removed durably before the store changes, so it never outlives a crash.
//  I2. An epoch of an earlier run is resumed only once the other nodes have confirmed that no later
//      run has been forgotten (rollback/store-stamp.ts).

import assert from "node:assert";
import path from "node:path";
import { ioError } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { makeFolder, replaceFile } from "../../engines/storage/folder.ts";
import { checksumBytes } from "../../engines/storage/record.ts";
import type { NodeId, RandomStream } from "../runtime.ts";
import { NODE_NAME } from "../wire/bytes.ts";

const EPOCHS_FILE = "EPOCHS";
const START_BOUND = 2 ** 48;
/** More epochs than a run allocates in a millisecond. */
const EPOCHS_PER_MS = 65_536;
/** More epochs than a run allocates before another node replies to it. */
const RUN_EPOCHS_MAX = 2 ** 28;
const MAGIC = 0x45416272;
const FORMAT = 2;
const HEADER_BYTES = 12;
const RANGE_BYTES = 20;
const CHECKSUM_BYTES = 4;

/** The epochs from `first` up to, but not including, `end`. */
type Range = readonly [first: number, end: number];

interface ActorEpochsOptions {
  readonly files: FileSystem;
  /** The folder of the file, which must be lost together with the replica's data. */
  readonly dir: string;
  readonly node: NodeId;
  readonly random: RandomStream;
  readonly nowWallMs: number;
}

export class ActorEpochs {
  readonly node: NodeId;
  /** The first epoch of this run. */
  readonly first: number;
  /** The first epoch that this run has not allocated. */
  end: number;
  readonly #files: FileSystem;
  readonly #dir: string;
  /** The ranges of earlier runs, in ascending order. */
  #earlier: readonly Range[] = [];
  #isConfirmed: () => boolean = () => false;
  #isResumePrevented = false;

  constructor({ files, dir, node, random, nowWallMs }: ActorEpochsOptions) {
    assert(NODE_NAME.test(node), `a node name must be letters, digits and "._-", got ${node}`);
    this.node = node;
    this.#files = files;
    this.#dir = dir;
    // The wall clock is added, so that equal random streams give other epochs at other times.
    const wall = (Math.max(0, Math.floor(nowWallMs)) * EPOCHS_PER_MS) % START_BOUND;
    this.first = 1 + ((random.nextBelow(START_BOUND) + wall) % START_BOUND);
    this.end = this.first;
  }

  /**
   * Takes over the epochs of earlier runs, and returns whether the last one stopped cleanly. Must
   * be called before the store changes (I1). Throws EngineError.
   *
   * @param owner describes the store; the file is ignored unless `close` was given the same text
   * @param isConfirmed returns whether the epochs may be resumed (I2)
   */
  load(owner: string, isConfirmed: () => boolean): boolean {
    const file = path.join(this.#dir, EPOCHS_FILE);
    let ranges: readonly Range[] | undefined;
    try {
      if (!this.#files.existsSync(this.#dir)) return false;
      if (this.#files.existsSync(file)) {
        ranges = decodeFile(this.#hashOwner(owner), this.#files.readFileSync(file));
        this.#files.removeSync(file);
      }
      // The last process may have died between the removal and the sync.
      this.#files.syncDirSync(this.#dir);
    } catch (error) {
      throw ioError(error, "cannot read the actor epochs", file);
    }
    this.#earlier = ranges ?? [];
    this.#isConfirmed = isConfirmed;
    return ranges !== undefined;
  }

  next(): number {
    return this.end++;
  }

  /** Returns whether this replica is certain to hold all events that it numbered in the epoch. */
  isCurrent(epoch: number): boolean {
    if (epoch >= this.first && epoch < this.end) return true;
    const ranges = this.#earlier;
    let low = 0;
    let high = ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (ranges[middle]![0] <= epoch) low = middle + 1;
      else high = middle;
    }
    return low > 0 && epoch < ranges[low - 1]![1] && this.#isConfirmed();
  }

  /** Prevents the next run from resuming any existing epoch, however this run ends. */
  preventResume(): void {
    this.#isResumePrevented = true;
  }

  /**
   * Lets the next run resume the epochs. All data must be durable, and the engine closed. Throws
   * the errors of the operating system; the next run then takes new epochs.
   */
  close(owner: string): void {
    if (this.#isResumePrevented) return;
    const own: Range[] = this.end > this.first ? [[this.first, this.end]] : [];
    const ranges = [...this.#earlier, ...own].sort((a, b) => a[0] - b[0]);
    makeFolder(this.#files, this.#dir);
    replaceFile(this.#files, this.#dir, EPOCHS_FILE, encodeFile(this.#hashOwner(owner), ranges));
  }

  #hashOwner(owner: string): number {
    return checksumBytes(new TextEncoder().encode(`${this.node} ${owner}`), 0) >>> 0;
  }
}

/** Returns whether the run that began with the epoch `first` may have allocated `epoch`. */
export function isEpochOfRun(epoch: number, first: number): boolean {
  return epoch >= first && epoch < first + RUN_EPOCHS_MAX;
}

function encodeFile(owner: number, ranges: readonly Range[]): Uint8Array {
  const end = HEADER_BYTES + ranges.length * RANGE_BYTES;
  const bytes = new Uint8Array(end + CHECKSUM_BYTES);
  const view = new DataView(bytes.buffer);
  for (const [i, word] of [MAGIC, FORMAT, owner].entries()) view.setUint32(4 * i, word, true);
  for (const [i, range] of ranges.entries()) {
    view.setFloat64(HEADER_BYTES + i * RANGE_BYTES, range[0], true);
    view.setFloat64(HEADER_BYTES + i * RANGE_BYTES + 8, range[1], true);
  }
  view.setUint32(end, checksumBytes(bytes.subarray(0, end), 0), true);
  return bytes;
}

/** Returns undefined for a file that is damaged, or has another format or owner. */
function decodeFile(owner: number, bytes: Uint8Array): Range[] | undefined {
  const end = bytes.length - CHECKSUM_BYTES;
  const count = (end - HEADER_BYTES) / RANGE_BYTES;
  if (!Number.isInteger(count) || count < 0) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (view.getUint32(end, true) !== checksumBytes(bytes.subarray(0, end), 0)) return undefined;
  const header = [MAGIC, FORMAT, owner];
  if (header.some((word, i) => view.getUint32(4 * i, true) !== word)) return undefined;
  return Array.from({ length: count }, (_, i): Range => {
    const at = HEADER_BYTES + i * RANGE_BYTES;
    return [view.getFloat64(at, true), view.getFloat64(at + 8, true)];
  });
}
