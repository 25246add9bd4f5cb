// Splits a line of Redis MONITOR output into its time, database and arguments:
//
//   1700000000.100001 [0 127.0.0.1:50001] "SET" "user:\xff" "hello"
//
// The format is that of replicationFeedMonitors (replication.c) and sdscatrepr (sds.c) in Redis,
// which Valkey shares. The client is an address, "unix:" and a path, or "lua". On the wire, a line
// starts with "+". Errors never quote the line, because it may contain a password.
//
// Proxies and log collectors put a prefix before the time, such as "[ proxy1 ]" or "redis-1 |".
// Kvrocks has a namespace in place of the database, and also escapes \v and \f. Pika has "db0", or
// only the client.

import { type Line, parseDigits } from "../lines.ts";
import type { ReadFraction } from "./monitor-clock.ts";
import { createMalformedError } from "./operation-trace.ts";
import { SECOND_US } from "./timeline.ts";

const toByte = (character: string) => character.charCodeAt(0);
const SPACE = toByte(" ");
const QUOTE = toByte('"');
const MINUS = toByte("-");
const OPEN = toByte("[");
const CLOSE = toByte("]");
const BACKSLASH = toByte("\\");
const X = toByte("x");
const TAB = toByte("\t");
const POINT = toByte(".");
const ZERO = toByte("0");
const NINE = toByte("9");
const HASH = toByte("#");
/** Namespaces are numbered from here, above the databases that servers have in practice. */
const FIRST_NAMESPACE = 1000;

/** The byte that each character stands for after a backslash; 0 if there is none. */
const ESCAPES = new Uint8Array(256);
for (const [letter, value] of ["n\n", "r\r", "t\t", "a\x07", "b\b", "v\v", "f\f", '""', "\\\\"])
  ESCAPES[toByte(letter!)] = toByte(value!);

/** The value of each hexadecimal digit; -1 for other bytes. */
const HEX_DIGITS = Int8Array.from({ length: 256 }, (_, byte) => {
  return "0123456789abcdef".indexOf(String.fromCharCode(byte).toLowerCase());
});

/** The parts of the line that was parsed last. Argument 0 is the name of the command. */
export class MonitorLine {
  timeUs = 0;
  database = 0;
  count = 0;
  number = 0;
  bytes: Buffer = Buffer.alloc(0);
  /** Where each argument is in `bytes`, still escaped, without its quotes. */
  readonly starts: number[] = [];
  readonly ends: number[] = [];
  /** The length of each argument after unescaping. */
  readonly lengths: number[] = [];
  #lineStart = 0;
  readonly #readFraction: ReadFraction;
  readonly #namespaces = new Map<string, number>();

  constructor(readFraction: ReadFraction) {
    this.#readFraction = readFraction;
  }

  /**
   * Returns false if the line does not start like a command. Throws WORKLOAD_VALUE if its
   * arguments are malformed.
   */
  parse({ bytes, start, end: lineEnd, number }: Line): boolean {
    let end = lineEnd;
    while (end > start && (bytes[end - 1] === SPACE || bytes[end - 1] === TAB)) end--;
    const from = this.#parseTime(bytes, start, end);
    if (from < 0) return false;
    let at = findSpace(bytes, from, end);
    this.database = this.#parseDatabase(bytes, from, at);
    // An IPv6 address has brackets of its own, and the path of a socket may have spaces.
    while (at < end && !(bytes[at] === QUOTE && bytes[at - 2] === CLOSE)) at++;
    if (!Number.isSafeInteger(this.database) || at >= end) return false;
    this.bytes = bytes;
    this.number = number;
    this.count = 0;
    this.#lineStart = start;
    for (; ; at++) {
      at = this.#parseArgument(at, end);
      if (at === end) return true;
      if (bytes[at] !== SPACE) throw this.#createError("expected a space", at);
    }
  }

  /** Writes the unescaped argument to `target` at `offset`, and returns where it ends. */
  copy(argument: number, target: Uint8Array, offset: number): number {
    const { bytes } = this;
    let to = offset;
    for (let at = this.starts[argument]!, end = this.ends[argument]!; at < end; at++) {
      let byte = bytes[at]!;
      if (byte === BACKSLASH && bytes[++at] === X) {
        byte = 16 * HEX_DIGITS[bytes[at + 1]!]! + HEX_DIGITS[bytes[at + 2]!]!;
        at += 2;
      } else if (byte === BACKSLASH) {
        byte = ESCAPES[bytes[at]!]!;
      }
      target[to++] = byte;
    }
    return to;
  }

  /** Compares an argument with a word of lower-case letters, ignoring case. */
  isWord(argument: number, word: string): boolean {
    const start = this.starts[argument]!;
    if (this.ends[argument]! - start !== word.length) return false;
    for (let i = 0; i < word.length; i++) {
      if ((this.bytes[start + i]! | 0x20) !== word.charCodeAt(i)) return false;
    }
    return true;
  }

  /** Returns an argument that is still escaped. */
  getText(argument: number): string {
    return this.bytes.toString("latin1", this.starts[argument], this.ends[argument]);
  }

  /** Returns NaN if the argument is missing or not an integer. */
  getInteger(argument: number): number {
    if (argument >= this.count) return Number.NaN;
    const start = this.starts[argument]!;
    const end = this.ends[argument]!;
    if (this.bytes[start] === MINUS) return -parseDigits(this.bytes, start + 1, end);
    return parseDigits(this.bytes, start, end);
  }

  /**
   * Reads the last time that " [" follows, since a prefix may have its own: "10:00:00.123 [INFO]".
   * Returns the position after that, or else -1.
   */
  #parseTime(bytes: Buffer, start: number, end: number): number {
    // A quote before the time means that a line lost its end, and `#` starts a comment.
    if (bytes[start] === HASH) return -1;
    let after = -1;
    for (let at = start; at < end && bytes[at] !== QUOTE; at++) {
      if (bytes[at] !== OPEN || bytes[at - 1] !== SPACE) continue;
      const fractionStart = findDigitsBefore(bytes, start, at - 1);
      const hasPoint = fractionStart > start && bytes[fractionStart - 1] === POINT;
      if (!hasPoint) continue;
      const secondsStart = findDigitsBefore(bytes, start, fractionStart - 1);
      const fraction = parseDigits(bytes, fractionStart, at - 1);
      const timeUs =
        parseDigits(bytes, secondsStart, fractionStart - 1) * SECOND_US +
        this.#readFraction(fraction, at - 1 - fractionStart);
      // The last part of an address or a version in the prefix is not a time.
      const isPart = secondsStart > start && bytes[secondsStart - 1] === POINT;
      if (!Number.isSafeInteger(timeUs) || isPart) continue;
      this.timeUs = timeUs;
      after = at + 1;
    }
    return after;
  }

  #parseDatabase(bytes: Buffer, start: number, end: number): number {
    const number = parseDigits(bytes, start, end);
    if (!Number.isNaN(number)) return number;
    if (bytes[end - 1] === CLOSE) return 0;
    const name = bytes.toString("latin1", start, end);
    if (name === "__namespace") return 0;
    if (/^db\d+$/.test(name)) return Number(name.slice(2));
    const namespaces = this.#namespaces;
    if (!namespaces.has(name)) namespaces.set(name, FIRST_NAMESPACE + namespaces.size);
    return namespaces.get(name)!;
  }

  /** Returns the position after the closing quote. */
  #parseArgument(start: number, end: number): number {
    const { bytes } = this;
    if (bytes[start] !== QUOTE) throw this.#createError("expected a quoted argument", start);
    let escapeBytes = 0;
    for (let at = start + 1; at < end; at++) {
      const byte = bytes[at];
      if (byte === QUOTE) {
        this.starts[this.count] = start + 1;
        this.ends[this.count] = at;
        this.lengths[this.count++] = at - start - 1 - escapeBytes;
        return at + 1;
      }
      if (byte !== BACKSLASH) continue;
      const extra = bytes[at + 1] === X ? 3 : 1;
      if (at + extra >= end) break;
      const isValid =
        extra === 1
          ? ESCAPES[bytes[at + 1]!] !== 0
          : HEX_DIGITS[bytes[at + 2]!]! >= 0 && HEX_DIGITS[bytes[at + 3]!]! >= 0;
      if (!isValid) throw this.#createError("invalid escape sequence", at);
      at += extra;
      escapeBytes += extra;
    }
    throw this.#createError("unterminated argument", start);
  }

  #createError(problem: string, at: number): Error {
    const where = `at position ${at - this.#lineStart + 1} of this MONITOR line`;
    return createMalformedError(this.number, `${problem} ${where}; repair or remove the line`);
  }
}

function findDigitsBefore(bytes: Buffer, start: number, end: number): number {
  let at = end;
  while (at > start && bytes[at - 1]! >= ZERO && bytes[at - 1]! <= NINE) at--;
  return at;
}

function findSpace(bytes: Buffer, start: number, end: number): number {
  let at = start;
  while (at < end && bytes[at] !== SPACE) at++;
  return at;
}
