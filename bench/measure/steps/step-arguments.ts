// Checks and converts the arguments that a step passes to its store. A workload file may be plain
// JavaScript, and an option that was ignored would make it measure other work than it describes.

import { describeUnknownName, quoteInput } from "../../../workloads/nearest.ts";
import { describeValue } from "../../../workloads/steps/definition.ts";
import type { Bytes, ScanOptions } from "../../../workloads/steps/public.ts";
import type { ScanRequest } from "./backend.ts";

const SCAN_OPTION_NAMES = ["reverse", "end", "prefix", "keysOnly"];

export function toBytes(subject: string, given: Bytes): Uint8Array {
  if (typeof given === "string") return Buffer.from(given);
  if (given instanceof Uint8Array) return given;
  throw new TypeError(`${subject} must be a string or a Uint8Array, got ${describeValue(given)}`);
}

/** Throws TypeError unless the options are an empty object. */
export function refusePutOptions(options: unknown): void {
  const [name] = Object.keys(checkObject("put", options));
  if (name !== undefined) throw new TypeError(`put has no options; remove ${quoteInput(name)}`);
}

/** Throws TypeError or RangeError. */
export function toScanRequest(
  from: Bytes | undefined,
  limit: number,
  options: ScanOptions | undefined,
): ScanRequest {
  const start = toBound("a key", from);
  checkLimit(limit);
  if (options === undefined) return start === undefined ? { limit } : { gte: start, limit };
  const { reverse, keysOnly } = checkScanOptions(options);
  const end = toBound("the end of a scan", options.end);
  const prefix = toBound("the prefix of a scan", options.prefix);
  if (reverse && start && prefix?.length && Buffer.compare(start, prefix) === 0) {
    const problem = "a reverse scan that starts at its prefix lies below the keys of that prefix";
    throw new RangeError(`${problem}; pass undefined as its start to begin at the last one`);
  }
  // The start is inclusive and the end exclusive in both directions, unlike `gte` and `lt`.
  const lower = reverse ? end && findNextKey(end) : start;
  const upper = reverse ? start && findNextKey(start) : end;
  const gte = sortBounds(lower, prefix).at(-1);
  const lt = sortBounds(upper, prefix && findPrefixEnd(prefix)).at(0);
  return {
    limit,
    ...(gte && { gte }),
    ...(lt && { lt }),
    ...(reverse && { reverse }),
    ...(keysOnly && { keysOnly }),
  };
}

function toBound(subject: string, given: Bytes | undefined): Uint8Array | undefined {
  return given === undefined ? undefined : toBytes(subject, given);
}

function sortBounds(...bounds: (Uint8Array | undefined)[]): Uint8Array[] {
  return bounds.filter((bound) => bound !== undefined).sort(Buffer.compare);
}

/** Returns the smallest key above this one. */
function findNextKey(key: Uint8Array): Uint8Array {
  const next = Buffer.allocUnsafe(key.length + 1);
  next.set(key);
  next[key.length] = 0;
  return next;
}

/** Returns the smallest key above all that have the prefix; undefined if there is none. */
function findPrefixEnd(prefix: Uint8Array): Uint8Array | undefined {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  if (last < 0) return undefined;
  const end = Buffer.from(prefix.subarray(0, last + 1));
  end[last] = prefix[last]! + 1;
  return end;
}

function checkScanOptions(options: ScanOptions): ScanOptions {
  for (const name of Object.keys(checkObject("scan", options))) {
    if (SCAN_OPTION_NAMES.includes(name)) continue;
    throw new TypeError(`scan has an ${describeUnknownName("option", name, SCAN_OPTION_NAMES)}`);
  }
  checkFlag("reverse", options.reverse);
  checkFlag("keysOnly", options.keysOnly);
  return options;
}

function checkFlag(name: string, value: unknown): void {
  if (value === undefined || typeof value === "boolean") return;
  throw new TypeError(`${name} of a scan must be true or false, got ${describeValue(value)}`);
}

function checkObject(method: string, options: unknown): object {
  const isList = Array.isArray(options) || options instanceof Uint8Array;
  if (typeof options === "object" && options !== null && !isList) return options;
  const got = options instanceof Uint8Array ? "bytes" : describeValue(options);
  throw new TypeError(`the options of ${method} must be an object, got ${got}`);
}

function checkLimit(limit: number): void {
  if (Number.isSafeInteger(limit) && limit >= 1) return;
  const expected = "an integer of at least 1";
  throw new RangeError(`the limit of a scan must be ${expected}, got ${describeValue(limit)}`);
}
