// Low-level encoding for messages, versions and contexts. Numbers are varints: groups of seven
// bits, least significant first, always in their shortest form. Node names are a length followed by
// ASCII. The field codecs that messages consist of follow further down, and fixed-width integers
// are at the end. Each writer appends; a reader accepts exactly what its writer produces, and fails
// on anything else.
//
// Hot path: each entry of a version set has a name and two numbers. The same few names recur
// constantly, so each is decoded to a string once, and then looked up by its bytes.

import assert from "node:assert";
import { createMessageError } from "../errors.ts";
import type { NodeId } from "../runtime.ts";
import type { RequestId } from "../versioning/dvv-set.ts";

/** The maximum length of a node name, in bytes. */
export const NODE_BYTES_MAX = 64;
/** Matches valid node names. */
export const NODE_NAME = /^[A-Za-z0-9._-]{1,64}$/;

/**
 * The first four bytes of a varint hold values below LOW_BOUND. The remaining bits must be below
 * HIGH_BOUND, which keeps the total below 2^53.
 */
const LOW_BOUND = 2 ** 28;
const HIGH_BOUND = 2 ** 25;

/** Creates the error for malformed bytes at a position. */
export type DecodeErrorFactory = (position: number, problem: string) => Error;

/** Reads what `ByteWriter` writes, and fails with the given error on anything else. */
export class ByteReader {
  bytes: Uint8Array;
  at: number;
  readonly #error: DecodeErrorFactory;

  constructor(bytes: Uint8Array, at: number, error: DecodeErrorFactory) {
    this.bytes = bytes;
    this.at = at;
    this.#error = error;
  }

  /** Reads a number of 0 to 2^53 - 1. */
  number(): number {
    const { bytes, at } = this;
    const first = bytes[at]!;
    if (first < 128) {
      this.at = at + 1;
      return first;
    }
    const second = bytes[at + 1]!;
    if (second >= 128) return this.#longNumber(first, second);
    this.#endNumber(2, second);
    return (first & 127) | (second << 7);
  }

  /** The first four bytes and the last four each fit in a 32-bit integer. Unrolled for speed. */
  #longNumber(first: number, second: number): number {
    const { bytes, at } = this;
    let low = (first & 127) | ((second & 127) << 7);
    let high = 0;
    let length = 3;
    let last = bytes[at + 2]!;
    low |= (last & 127) << 14;
    if (last >= 128) {
      last = bytes[at + length++]!;
      low |= (last & 127) << 21;
      if (last >= 128) {
        last = bytes[at + length++]!;
        high = last & 127;
        if (last >= 128) {
          last = bytes[at + length++]!;
          high |= (last & 127) << 7;
          if (last >= 128) {
            last = bytes[at + length++]!;
            high |= (last & 127) << 14;
            if (last >= 128) {
              last = bytes[at + length++]!;
              high |= (last & 127) << 21;
            }
          }
        }
      }
    }
    if (high >= HIGH_BOUND) this.fail("a number greater than 2^53 - 1");
    this.#endNumber(length, last);
    return high * LOW_BOUND + low;
  }

  /**
   * Checks a varint's last byte. Past the end of the input, `last` is undefined, so every
   * comparison is false.
   */
  #endNumber(length: number, last: number): void {
    if (last > 0 && last < 128) this.at += length;
    else if (last === 0) this.fail("a varint that is not in its shortest form");
    else if (last >= 128) this.fail("a varint that is too long");
    else this.fail("a truncated varint");
  }

  /** Reads the name of a node. */
  node(): string {
    const length = this.number();
    if (length < 1 || length > NODE_BYTES_MAX || length > this.bytes.length - this.at) {
      this.fail("a node name that is empty, too long or truncated");
    }
    const name = names.find(this.bytes, this.at, length);
    if (name === undefined) this.fail("a node name with invalid characters");
    this.at += length;
    return name;
  }

  /** Skips `length` bytes, and returns the position of the first. */
  skip(length: number): number {
    const start = this.at;
    if (length > this.bytes.length - start) this.fail("a truncated value");
    this.at = start + length;
    return start;
  }

  fail(problem: string): never {
    throw this.#error(this.at, problem);
  }
}

/** Results are sliced from slabs of this size, because allocating an array for each is slow. */
const SLAB_BYTES = 16_384;
/** Up to this length a copying loop is faster than creating the view that `set` needs. */
const COPY_LOOP_MAX = 64;
/** The same limit for copying an entire array, where `set` needs no view. */
const FULL_COPY_LOOP_MAX = 16;

/** Writes byte strings: `begin` starts one, and `take` returns it. */
export class ByteWriter {
  bytes = new Uint8Array(SLAB_BYTES);
  /** The buffer of `bytes`. Creating a view from it is faster than `subarray`. */
  #buffer = this.bytes.buffer;
  /** The offset at which the current byte string begins. */
  start = 0;
  at = 0;

  /** Begins a byte string of at most `bytesMax` bytes. */
  begin(bytesMax: number): void {
    if (bytesMax > this.bytes.length - this.start) {
      this.bytes = new Uint8Array(Math.max(SLAB_BYTES, bytesMax));
      this.#buffer = this.bytes.buffer;
      this.start = 0;
    }
    this.at = this.start;
  }

  number(value: number): void {
    const { bytes } = this;
    let { at } = this;
    let rest = value;
    if (value >= LOW_BOUND) {
      // `&` is exact for all safe integers, whereas `%` on a value above 32 bits calls into C.
      const low = value & (LOW_BOUND - 1);
      rest = (value - low) / LOW_BOUND;
      bytes[at] = low | 128;
      bytes[at + 1] = (low >>> 7) | 128;
      bytes[at + 2] = (low >>> 14) | 128;
      bytes[at + 3] = (low >>> 21) | 128;
      at += 4;
    }
    while (rest >= 128) {
      bytes[at++] = rest | 128;
      rest >>>= 7;
    }
    bytes[at++] = rest;
    this.at = at;
  }

  node(name: string): void {
    const { bytes } = this;
    let { at } = this;
    assert(name.length >= 1 && name.length <= NODE_BYTES_MAX, "a node name has 1 to 64 characters");
    bytes[at++] = name.length;
    for (let i = 0; i < name.length; i++) bytes[at++] = name.charCodeAt(i);
    this.at = at;
  }

  copy(source: Uint8Array, start: number, end: number): void {
    const { bytes } = this;
    let { at } = this;
    if (end - start === source.length && end > FULL_COPY_LOOP_MAX) bytes.set(source, at);
    else if (end - start > COPY_LOOP_MAX) bytes.set(source.subarray(start, end), at);
    else for (let i = start; i < end; i++) bytes[at++] = source[i]!;
    this.at += end - start;
  }

  /** Returns the byte string, which is never modified again. Small ones share a slab. */
  take(): Uint8Array {
    const taken = new Uint8Array(this.#buffer, this.start, this.at - this.start);
    this.start = this.at;
    return taken;
  }
}

/**
 * A direct-mapped cache of node names, looked up by their bytes. A colliding name replaces the
 * entry.
 */
class NameTable {
  static readonly #slots = 1024;
  readonly #names: (string | undefined)[] = new Array(NameTable.#slots).fill(undefined);

  /** Returns undefined when the bytes are not a valid name. */
  find(bytes: Uint8Array, start: number, length: number): string | undefined {
    let hash = length;
    for (let i = start; i < start + length; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
    const slot = (hash ^ (hash >>> 15)) & (NameTable.#slots - 1);
    const known = this.#names[slot];
    if (known !== undefined && matchesBytes(known, bytes, start, length)) return known;
    const name = String.fromCharCode(...bytes.subarray(start, start + length));
    if (!NODE_NAME.test(name)) return undefined;
    this.#names[slot] = name;
    return name;
  }
}

function matchesBytes(name: string, bytes: Uint8Array, start: number, length: number): boolean {
  if (name.length !== length) return false;
  for (let i = 0; i < length; i++) if (name.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}

const names = new NameTable();

/** An upper bound for all numbers and names of a message that are not in a list. */
const FIXED_BYTES_MAX = 320;

/** All messages are written with this writer, one at a time. */
export const writer = new ByteWriter();

/** @param bytesMax an upper bound for the size of the message's byte strings, lists and texts */
export function beginMessage(kind: number, bytesMax: number): void {
  writer.begin(FIXED_BYTES_MAX + bytesMax);
  writer.number(kind);
}

/** All messages are read with this reader, one at a time. */
const messageReader = new ByteReader(new Uint8Array(0), 0, createMessageError);

export function resetMessageReader(bytes: Uint8Array): ByteReader {
  messageReader.bytes = bytes;
  messageReader.at = 0;
  return messageReader;
}

export function writeBytes(bytes: Uint8Array): void {
  writer.number(bytes.length);
  writer.copy(bytes, 0, bytes.length);
}

/** Returns a view into the message. */
export function readBytes(reader: ByteReader): Uint8Array {
  const length = reader.number();
  const start = reader.skip(length);
  return reader.bytes.subarray(start, start + length);
}

export function writeOptional(bytes: Uint8Array | undefined): void {
  if (bytes === undefined) {
    writer.number(0);
    return;
  }
  writer.number(bytes.length + 1);
  writer.copy(bytes, 0, bytes.length);
}

export function readOptional(reader: ByteReader): Uint8Array | undefined {
  const length = reader.number();
  if (length === 0) return undefined;
  const start = reader.skip(length - 1);
  return reader.bytes.subarray(start, start + length - 1);
}

export function writeList(list: readonly Uint8Array[]): void {
  writer.number(list.length);
  for (let i = 0; i < list.length; i++) writeBytes(list[i]!);
}

export function readList(reader: ByteReader): Uint8Array[] {
  const count = readCount(reader);
  const list: Uint8Array[] = [];
  for (let i = 0; i < count; i++) list.push(readBytes(reader));
  return list;
}

/** Returns an upper bound for the encoded size of a list's items. */
export function computeListBytesMax(list: readonly Uint8Array[]): number {
  let total = 0;
  for (let i = 0; i < list.length; i++) total += 8 + list[i]!.length;
  return total;
}

/**
 * Reads the length of a list. It cannot exceed the remaining bytes, since each item takes at least
 * one.
 */
export function readCount(reader: ByteReader): number {
  const count = reader.number();
  if (count > reader.bytes.length - reader.at)
    reader.fail("a list that is longer than the message");
  return count;
}

export function writeFlag(flag: boolean): void {
  writer.number(flag ? 1 : 0);
}

export function readFlag(reader: ByteReader): boolean {
  const flag = reader.number();
  if (flag > 1) reader.fail(`a flag must be 0 or 1, got ${flag}`);
  return flag === 1;
}

export function writeName(name: NodeId | undefined): void {
  if (name === undefined) writer.number(0);
  else writer.node(name);
}

export function readName(reader: ByteReader): NodeId | undefined {
  if (reader.bytes[reader.at] !== 0) return reader.node();
  reader.at++;
  return undefined;
}

export function writeNames(names: readonly NodeId[]): void {
  writer.number(names.length);
  for (let i = 0; i < names.length; i++) writer.node(names[i]!);
}

export function readNames(reader: ByteReader): NodeId[] {
  const count = readCount(reader);
  const names: NodeId[] = [];
  for (let i = 0; i < count; i++) names.push(reader.node());
  return names;
}

export function writeId(id: RequestId): void {
  writer.number(id.client);
  writer.number(id.number);
}

export function readId(reader: ByteReader): RequestId {
  const client = reader.number();
  if (client === 0) reader.fail("a request with the invalid client id 0");
  return { client, number: reader.number() };
}

const textEncoder = new TextEncoder();
const textDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function writeUtf8(text: string): void {
  writeBytes(textEncoder.encode(text));
}

export function readUtf8(reader: ByteReader): string {
  const bytes = readBytes(reader);
  try {
    return textDecoder.decode(bytes);
  } catch {
    return reader.fail("text that is not valid UTF-8");
  }
}

/** Returns an upper bound for an encoded text. */
export function computeTextBytesMax(text: string | undefined): number {
  return text === undefined ? 0 : 8 + 3 * text.length;
}

/**
 * The most recent list with a single data centre. Most responses have the same list, and share it.
 */
let lastDcs: readonly string[] = [""];

export const NO_DCS: readonly string[] = [];

/** Adds the data centre to the list; returns the list itself if it is there already. */
export function withDc(list: readonly string[], dc: string): readonly string[] {
  if (list.includes(dc)) return list;
  if (list.length > 0) return [...list, dc];
  if (lastDcs[0] !== dc) lastDcs = [dc];
  return lastDcs;
}

const HIGH_WORD = 2 ** 32;

/** Writes six bytes, big-endian. */
export function putUint48(bytes: Uint8Array, at: number, value: number): void {
  const low = value >>> 0;
  const high = (value - low) / HIGH_WORD;
  bytes[at] = high >>> 8;
  bytes[at + 1] = high & 255;
  putUint32(bytes, at + 2, low);
}

/** Reads six bytes, big-endian, which must exist. */
export function getUint48(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 8) | bytes[at + 1]!) * HIGH_WORD + getUint32(bytes, at + 2);
}

/** Writes four bytes, big-endian. */
export function putUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = (value >>> 16) & 255;
  bytes[at + 2] = (value >>> 8) & 255;
  bytes[at + 3] = value & 255;
}

/** Reads four bytes, big-endian, which must exist. */
export function getUint32(bytes: Uint8Array, at: number): number {
  const high = (bytes[at]! << 24) | (bytes[at + 1]! << 16);
  return (high | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
}

/**
 * Returns the key as a string with one character per byte, for use as a Map key: a Map compares
 * arrays by identity.
 */
export function toMapKey(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1");
}

/** Copies bytes that their owner may reuse. `slice` would not do: on a Buffer it returns a view. */
export function copyView(view: Uint8Array): Uint8Array {
  return new Uint8Array(view);
}
