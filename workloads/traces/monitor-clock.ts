// Finds out how a server prints the fraction of a second in its MONITOR output.
//
// - Redis, Valkey and Pika print six decimals.
// - Kvrocks prints the microseconds without leading zeros, so "1.20000" is 1.02 s. It has the name
//   of a namespace in place of the database (Server::FeedMonitorConns).
// - Dragonfly does the same, and appends a 6: CreateMonitorTimestamp passes the constant kZeroPad6
//   to StrCat as one more number.

import { SECOND_US } from "./timeline.ts";

/** Converts the digits after the point, given as an integer and their count, to microseconds. */
export type ReadFraction = (integer: number, digits: number) => number;

const readDecimals: ReadFraction = (integer, digits) =>
  Math.round((integer * SECOND_US) / 10 ** digits);
const readUnpadded: ReadFraction = (integer, digits) =>
  digits > 6 ? readDecimals(integer, digits) : integer;
const readSuffixed: ReadFraction = (integer) => Math.floor(integer / 10);

const STAMP = /^[^"\n]{0,300}(?<!\d)(\d+)\.(\d+) \[(\S+)/gm;
/** So many different endings do not all have a 6 as their last digit by chance. */
const SUFFIXED_ENDINGS_MIN = 8;
/** Among so many times, some have a zero as their last digit, unless it is trimmed. */
const BUSY_STAMPS_MIN = 100;

/** @param head the first lines of the capture */
export function detectClock(head: string): ReadFraction {
  const stamps = [...head.matchAll(STAMP)].map(([, seconds, fraction, database]) => {
    return { seconds: Number(seconds), fraction: fraction!, database: database! };
  });
  const fractions = stamps.map(({ fraction }) => fraction);
  const isPadded = fractions.some((fraction) => /^0\d{2}/.test(fraction));
  if (isPadded) return readDecimals;
  if (fractions.every((fraction) => /^\d{1,6}6$/.test(fraction))) {
    const endings = new Set(fractions.map((fraction) => fraction.slice(-2)));
    const hasSeven = fractions.some(({ length }) => length === 7);
    if (hasSeven || endings.size >= SUFFIXED_ENDINGS_MIN) return readSuffixed;
  }
  if (stamps.some(({ database }) => !/^\d/.test(database))) return readUnpadded;
  // The first lines of a busy capture may all lie in a part of a second that needs no padding.
  const isBusy = stamps.length >= BUSY_STAMPS_MIN && fractions.every(({ length }) => length >= 5);
  if (isBusy && fractions.some((fraction) => fraction.endsWith("0"))) return readUnpadded;
  const countReversals = (read: ReadFraction) => {
    const timesUs = stamps.map(({ seconds, fraction }) => {
      return seconds * SECOND_US + read(Number(fraction), fraction.length);
    });
    return timesUs.filter((us, i) => i > 0 && us < timesUs[i - 1]!).length;
  };
  return countReversals(readUnpadded) < countReversals(readDecimals) ? readUnpadded : readDecimals;
}
