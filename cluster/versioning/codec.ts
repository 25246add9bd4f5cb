// This file defines the encoding of a version set, as engines store it and replicas send it; the
// encoding of a context, as clients receive it (`Context`); and the hash of a set, by which
// replicas compare their sets. Numbers (varints) and node names are encoded as in wire/bytes.ts. An
// actor is a node in one of its epochs, an event is a write that an actor has numbered, and a slot
// holds the version of one event (dvv-set.ts).
//
//   set     := policy entries                  policy: one byte, PolicyTag
//   entries := count entry*                    in ascending order of actors
//   entry   := node epoch counter count slot*  node: length, ASCII; slots newest first, <= counter
//   slot    := flags client number [timeMs timeCounter] [length value]
//   flags   := 0 superseded | 1 value | 2 tombstone, + 4 with a timestamp (only when live)
//
// For example, `01 01 01 61 02 05 02 01 07 0c 02 68 69 00 07 0b` in hexadecimal is: policy dvv, one
// entry, node "a", epoch 2, counter 5, two slots. The first slot is the two-byte value "hi",
// written by client 7 in request 12; the second is superseded, and keeps only the id of client 7,
// request 11.
//
// Downsides: each retained request id costs about ten bytes, and every entry repeats the name of
// its node.

import { hashKey } from "../../engines/storage/record.ts";
import { ByteReader, ByteWriter, NODE_BYTES_MAX } from "../wire/bytes.ts";
import {
  compareActors,
  DvvEntry,
  type DvvSet,
  isLive,
  supersedeAll,
  Version,
  VersionState,
} from "./dvv-set.ts";
import { contextError, stateError, VersioningError } from "./errors.ts";

/** The first byte of a set. A policy rejects sets that another policy wrote. */
export const PolicyTag = { dvv: 1, vectorClock: 2, lww: 3 } as const;
export type PolicyTag = (typeof PolicyTag)[keyof typeof PolicyTag];

const HAS_TIMESTAMP = 4;
const STATE_MASK = 3;
/** The maximum size of an entry without its slots, and of a slot without its value. */
const ENTRY_BYTES_MAX = NODE_BYTES_MAX + 1 + 3 * 8;
const SLOT_BYTES_MAX = 1 + 5 * 8;

const writer = new ByteWriter();

export function encodeSet(set: DvvSet, tag: PolicyTag): Uint8Array {
  writer.begin(9 + computeEntriesBytesMax(set.entries));
  writer.number(tag);
  writeEntries(writer, set.entries);
  return writer.take();
}

/**
 * Decodes a set. Its values are views into `bytes`, which must not change while the set is used.
 * Throws VERSION_STATE for any input that `encodeSet` cannot have produced.
 */
export function decodeSet(bytes: Uint8Array, tag: PolicyTag): DvvSet {
  const reader = new ByteReader(bytes, 1, stateError);
  if (bytes[0] !== tag) {
    reader.at = 0;
    reader.fail(
      `expected policy tag ${tag}, got ${bytes[0]}: the data was written under another ` +
        "conflict policy, or is not a version set",
    );
  }
  const entries = readEntries(reader);
  if (reader.at !== bytes.length) reader.fail("unexpected trailing data");
  return { entries };
}

/** Returns an upper bound for the encoded size of the entries. */
function computeEntriesBytesMax(entries: readonly DvvEntry[]): number {
  let total = 8;
  for (const { slots } of entries) {
    total += ENTRY_BYTES_MAX + slots.length * SLOT_BYTES_MAX;
    for (let i = 0; i < slots.length; i++) total += slots[i]!.end - slots[i]!.start;
  }
  return total;
}

function writeEntries(out: ByteWriter, entries: readonly DvvEntry[]): void {
  out.number(entries.length);
  for (let i = 0; i < entries.length; i++) {
    const { node, epoch, counter, slots } = entries[i]!;
    out.node(node);
    out.number(epoch);
    out.number(counter);
    out.number(slots.length);
    for (let k = 0; k < slots.length; k++) writeSlot(out, slots[k]!);
  }
}

function writeSlot(out: ByteWriter, slot: Version): void {
  const hasTimestamp = isLive(slot) && (slot.timeMs !== 0 || slot.timeCounter !== 0);
  out.number(slot.state | (hasTimestamp ? HAS_TIMESTAMP : 0));
  out.number(slot.client);
  out.number(slot.number);
  if (hasTimestamp) {
    out.number(slot.timeMs);
    out.number(slot.timeCounter);
  }
  if (slot.state !== VersionState.value) return;
  out.number(slot.end - slot.start);
  out.copy(slot.bytes, slot.start, slot.end);
}

function readEntries(reader: ByteReader): DvvEntry[] {
  const count = reader.number();
  const entries: DvvEntry[] = [];
  for (let i = 0; i < count; i++) {
    const node = reader.node();
    const epoch = reader.number();
    const counter = reader.number();
    const slotCount = reader.number();
    if (counter === 0) reader.fail("an actor with a counter of 0");
    if (slotCount > counter) reader.fail("an actor with more slots than its counter");
    const slots: Version[] = [];
    for (let k = 0; k < slotCount; k++) slots.push(readSlot(reader));
    const entry = new DvvEntry({ node, epoch }, counter, slots);
    if (i > 0 && compareActors(entries[i - 1]!, entry) >= 0) reader.fail("actors out of order");
    entries.push(entry);
  }
  return entries;
}

function readSlot(reader: ByteReader): Version {
  const flags = reader.number();
  const state = flags & STATE_MASK;
  if (
    flags > (STATE_MASK | HAS_TIMESTAMP) ||
    state > VersionState.tombstone ||
    flags === HAS_TIMESTAMP
  ) {
    reader.fail(`invalid slot flags ${flags}`);
  }
  const client = reader.number();
  const number = reader.number();
  if (client === 0) reader.fail("an event with the invalid client id 0");
  let timeMs = 0;
  let timeCounter = 0;
  if (flags >= HAS_TIMESTAMP) {
    timeMs = reader.number();
    timeCounter = reader.number();
    if (timeMs === 0 && timeCounter === 0) reader.fail("a timestamp of 0");
  }
  const length = state === VersionState.value ? reader.number() : 0;
  const start = reader.skip(length);
  return new Version(
    client,
    number,
    state as VersionState,
    reader.bytes,
    start,
    start + length,
    timeMs,
    timeCounter,
  );
}

const FORMAT = 0xc1;
const HEADER_BYTES = 5;

/**
 * The causal context of a key: every event that the responding replicas had seen, and the request
 * ids of the newest events (dvv-set.ts). A read returns it, and a write passes it back. Clients get
 * it as opaque bytes; histories and command lines show it as text.
 *
 *   bytes := 0xc1 checksum timeMs timeCounter entries      checksum: 4 bytes, little-endian, of all
 *                                                          that follows; entries as above
 *   text  := { actor , ... } [ ~ timeMs . timeCounter ]    without spaces
 *   actor := node @ epoch : counter [ '[' client # number , ... ']' ]
 *
 * For example {a@2:5[7#12,7#11],b@1:3}: five events of node a in its epoch 2, the last two of them
 * requests 12 and 11 of client 7, and three events of node b.
 */
export interface Context {
  /** Entries are in ascending order of actors; all slots are superseded. */
  readonly entries: readonly DvvEntry[];
  /** The newest hybrid timestamp seen; 0 and 0 for a policy without a clock. */
  readonly timeMs: number;
  readonly timeCounter: number;
}

/** Returns the context that a client gets from reading the set. */
export function computeContext(set: DvvSet): Context {
  let timeMs = 0;
  let timeCounter = 0;
  for (const { slots } of set.entries) {
    for (const slot of slots) {
      if (slot.timeMs < timeMs) continue;
      timeCounter =
        slot.timeMs > timeMs ? slot.timeCounter : Math.max(timeCounter, slot.timeCounter);
      timeMs = slot.timeMs;
    }
  }
  return { entries: supersedeAll(set.entries), timeMs, timeCounter };
}

export function encodeContext(context: Context): Uint8Array {
  beginContext(
    writer,
    computeEntriesBytesMax(context.entries),
    context.timeMs,
    context.timeCounter,
  );
  writeEntries(writer, context.entries);
  return finishContext(writer);
}

/** Starts encoding a context, whose entries take at most `entriesBytes`. */
export function beginContext(
  writer: ByteWriter,
  entriesBytes: number,
  timeMs: number,
  timeCounter: number,
): void {
  writer.begin(HEADER_BYTES + 16 + entriesBytes);
  writer.at = writer.start + HEADER_BYTES;
  writer.number(timeMs);
  writer.number(timeCounter);
}

/** Completes the context and returns its bytes. */
export function finishContext(writer: ByteWriter): Uint8Array {
  const { start } = writer;
  const body = start + HEADER_BYTES;
  const checksum = hashKey(writer.bytes, body, writer.at - body);
  writer.bytes[start] = FORMAT;
  for (let i = 0; i < 4; i++) writer.bytes[start + 1 + i] = checksum >>> (8 * i);
  return writer.take();
}

/** Throws VERSION_CONTEXT for any input that `encodeContext` cannot have produced. */
export function decodeContext(bytes: Uint8Array): Context {
  const reader = new ByteReader(bytes, HEADER_BYTES, contextError);
  if (bytes.length < HEADER_BYTES) throw contextError(bytes.length, "truncated header");
  if (bytes[0] !== FORMAT) throw contextError(0, `unknown format ${bytes[0]}`);
  const checksum = bytes[1]! | (bytes[2]! << 8) | (bytes[3]! << 16) | (bytes[4]! << 24);
  if (checksum >>> 0 !== hashKey(bytes, HEADER_BYTES, bytes.length - HEADER_BYTES)) {
    throw contextError(1, "checksum mismatch");
  }
  const timeMs = reader.number();
  const timeCounter = reader.number();
  const entries = readEntries(reader);
  if (reader.at !== bytes.length) reader.fail("unexpected trailing data");
  for (const { slots } of entries) {
    if (slots.some(isLive)) reader.fail("a live version, which a context cannot contain");
  }
  return { entries, timeMs, timeCounter };
}

export function formatContext(context: Context): string {
  const actors = context.entries.map(({ node, epoch, counter, slots }) => {
    const requests = slots.map(({ client, number }) => `${client}#${number}`).join();
    return `${node}@${epoch}:${counter}${requests === "" ? "" : `[${requests}]`}`;
  });
  const { timeMs, timeCounter } = context;
  const time = timeMs === 0 && timeCounter === 0 ? "" : `~${timeMs}.${timeCounter}`;
  return `{${actors.join()}}${time}`;
}

/** The inverse of `formatContext`; throws VERSION_CONTEXT for anything else. */
export function parseContext(text: string): Context {
  const scanner = new TextScanner(text);
  const entries: DvvEntry[] = [];
  scanner.expect("{");
  if (!scanner.skip("}")) {
    do entries.push(parseActor(scanner, entries.at(-1)));
    while (scanner.skip(","));
    scanner.expect("}");
  }
  let timeMs = 0;
  let timeCounter = 0;
  if (scanner.skip("~")) {
    timeMs = scanner.number();
    scanner.expect(".");
    timeCounter = scanner.number();
  }
  scanner.finish();
  return { entries, timeMs, timeCounter };
}

function parseActor(scanner: TextScanner, previous: DvvEntry | undefined): DvvEntry {
  const node = scanner.match(/[A-Za-z0-9._-]{1,64}/y, "a node name");
  scanner.expect("@");
  const epoch = scanner.number();
  scanner.expect(":");
  const counter = scanner.number();
  if (counter === 0) scanner.fail("an actor with a counter of 0");
  const slots: Version[] = [];
  if (scanner.skip("[")) {
    do {
      const client = scanner.number();
      if (client === 0) scanner.fail("invalid client id 0");
      scanner.expect("#");
      slots.push(new Version(client, scanner.number(), VersionState.superseded));
    } while (scanner.skip(","));
    scanner.expect("]");
  }
  if (slots.length > counter) scanner.fail("an actor with more slots than its counter");
  const entry = new DvvEntry({ node, epoch }, counter, slots);
  if (previous !== undefined && compareActors(previous, entry) >= 0) {
    scanner.fail("actors out of order");
  }
  return entry;
}

/** Scans a text from left to right. */
class TextScanner {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  skip(character: string): boolean {
    if (this.#text[this.#at] !== character) return false;
    this.#at++;
    return true;
  }

  expect(character: string): void {
    if (!this.skip(character)) this.fail(`expected "${character}"`);
  }

  /** `pattern` must be sticky. */
  match(pattern: RegExp, what: string): string {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    if (found === undefined) this.fail(`expected ${what}`);
    this.#at += found.length;
    return found;
  }

  number(): number {
    const value = Number(this.match(/0|[1-9][0-9]{0,15}/y, "a non-negative integer"));
    if (!Number.isSafeInteger(value)) this.fail("a number greater than 2^53 - 1");
    return value;
  }

  finish(): void {
    if (this.#at < this.#text.length) this.fail("unexpected trailing data");
  }

  fail(what: string): never {
    throw contextError(this.#at, what);
  }
}

// The hash of a key and its versions has 48 bits. Two replicas have the same hash for a key when
// merging their versions would change neither. It is computed from the encoded versions, without
// decoding them.
//
// The hash covers what the policies' `isEqual` compares: each actor's counter, and each live
// version with its position, request id, kind, timestamp and length. Two things are omitted. Values
// are omitted because the same event always has the same value. The request ids retained for
// overwritten versions are omitted because a merge does not copy them, so replicas that retain
// different ids would differ forever.
//
// Steps:
//  1. The key is fed into two 32-bit lanes, each mixed as in MurmurHash3 (A. Appleby), with
//     different constants.
//  2. For each actor, its name and counter follow; then each live version, preceded by its position
//     among the slots.
//  3. One lane gives the low 32 bits, the other the high 16.
//  4. The lowest bit is set to 1 if only tombstones are left, so that the key index can list
//     deleted keys.
//
// The hash does not protect against deliberately crafted collisions.
//
// Hot path: every write computes two hashes. The lanes are fields of a class, because module-level
// variables cost a load and a store on each access.

/** The word that ends an actor's versions. It cannot be a slot position, since those start at 1. */
const END = 0;
const HIGH_SCALE = 2 ** 32;

class Lanes {
  #a = 0;
  #b = 0;
  #length = 0;

  begin(): void {
    this.#a = 0x3c6ef372;
    this.#b = 0x7a5d39e1;
    this.#length = 0;
  }

  addWord(word: number): void {
    this.#a = mixA(this.#a, word);
    this.#b = mixB(this.#b, word);
  }

  addBytes(bytes: Uint8Array, start: number, end: number): void {
    let a = this.#a;
    let b = this.#b;
    let at = start;
    for (; at + 4 <= end; at += 4) {
      const word =
        bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
      a = mixA(a, word);
      b = mixB(b, word);
    }
    if (at < end) {
      let tail = 0;
      for (let i = end - 1; i >= at; i--) tail = (tail << 8) | bytes[i]!;
      a = mixA(a, tail);
      b = mixB(b, tail);
    }
    this.#a = a;
    this.#b = b;
    this.#length += end - start;
  }

  /** Returns the hash, 1 to 2^48 - 1. */
  end(isDeleted: boolean): number {
    const low = finish(this.#a ^ this.#length);
    const high = finish(this.#b ^ Math.imul(this.#length, 0x9e3779b1)) & 0xffff;
    return setDeletedBit(high * HIGH_SCALE + (low >>> 0), isDeleted);
  }
}

function mixA(lane: number, word: number): number {
  let mixed = Math.imul(word, 0xcc9e2d51);
  mixed = Math.imul((mixed << 15) | (mixed >>> 17), 0x1b873593);
  mixed ^= lane;
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0;
}

function mixB(lane: number, word: number): number {
  let mixed = Math.imul(word, 0x239b961b);
  mixed = Math.imul((mixed << 16) | (mixed >>> 16), 0xab0e9789);
  mixed ^= lane;
  return (Math.imul((mixed << 17) | (mixed >>> 15), 5) + 0x0bcaa747) | 0;
}

function finish(lane: number): number {
  let bits = Math.imul(lane ^ (lane >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return bits ^ (bits >>> 16);
}

const lanes = new Lanes();
const hashReader = new ByteReader(new Uint8Array(0), 0, stateError);

/**
 * Returns the hash of a key and the versions in its stored record: 1 to 2^48 - 1. The replica's own
 * epoch, with which the record begins, is omitted. Throws VERSION_STATE for bytes that do not have
 * the structure of a record, but does not check everything that decoding would.
 */
export function computeRecordHash(key: Uint8Array, record: Uint8Array): number {
  hashReader.bytes = record;
  hashReader.at = 0;
  hashReader.number();
  return hashKeyAndEntries(key);
}

/** Like `computeRecordHash`, but returns undefined for a malformed record. */
export function tryComputeRecordHash(key: Uint8Array, record: Uint8Array): number | undefined {
  try {
    return computeRecordHash(key, record);
  } catch (error) {
    if (error instanceof VersioningError) return undefined;
    throw error;
  }
}

/** Like `computeRecordHash`, for versions as they are sent to other nodes. Throws VERSION_STATE. */
export function computeVersionsHash(key: Uint8Array, versions: Uint8Array): number {
  hashReader.bytes = versions;
  hashReader.at = 0;
  return hashKeyAndEntries(key);
}

function hashKeyAndEntries(key: Uint8Array): number {
  lanes.begin();
  lanes.addBytes(key, 0, key.length);
  const values = hashEntries();
  return lanes.end(values === 0);
}

/** Returns the number of live values. */
function hashEntries(): number {
  const { bytes } = hashReader;
  lanes.addWord(hashReader.number());
  let values = 0;
  for (let count = hashReader.number(); count > 0; count--) {
    const start = hashReader.at;
    hashReader.skip(hashReader.number());
    hashReader.number();
    hashReader.number();
    lanes.addBytes(bytes, start, hashReader.at);
    const slots = hashReader.number();
    for (let position = 1; position <= slots; position++) values += hashSlot(bytes, position);
    lanes.addWord(END);
  }
  if (hashReader.at !== bytes.length) hashReader.fail("unexpected trailing data");
  return values;
}

function hashSlot(bytes: Uint8Array, position: number): number {
  const start = hashReader.at;
  const flags = hashReader.number();
  hashReader.number();
  hashReader.number();
  const state = flags & STATE_MASK;
  if (state === VersionState.superseded) return 0;
  if (flags >= HAS_TIMESTAMP) {
    hashReader.number();
    hashReader.number();
  }
  const length = state === VersionState.value ? hashReader.number() : 0;
  lanes.addWord(position);
  lanes.addBytes(bytes, start, hashReader.at);
  hashReader.skip(length);
  return state === VersionState.value ? 1 : 0;
}

/** The size of a hash on disk and in messages. */
export const HASH_BYTES = 6;
/** Stands for an absent key; no key has this hash. */
export const NO_HASH = 0;

/**
 * Sets the lowest bit of the hash for a deleted key, and clears it otherwise. Never returns
 * NO_HASH.
 */
function setDeletedBit(hash: number, isDeleted: boolean): number {
  const even = hash - (hash % 2);
  if (isDeleted) return even + 1;
  return even === NO_HASH ? 2 : even;
}

/** Returns whether the key has only tombstones; false for NO_HASH. */
export function isDeletedHash(hash: number): boolean {
  return hash % 2 === 1;
}
