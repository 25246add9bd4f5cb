// The checks by which a coordinator rejects a request before it sends anything (coordinator.ts).

import { ClusterError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import { type ClientMessage, Kind, type PutMessage, type ScanMessage } from "../wire/message.ts";
import type { Consistency } from "./consistency.ts";
import type { LocalKeyspace } from "./replica.ts";

/** The maximum number of keys in one request. */
const KEYS_MAX = 10_000;

export function checkKeyCount(keys: number): void {
  if (keys <= KEYS_MAX) return;
  const text = `a request may have at most ${KEYS_MAX} keys, got ${keys}; split the request`;
  throw new ClusterError("CLUSTER_LIMIT", text);
}

export function checkKey(
  { name, keyBytesMax: max }: Pick<Keyspace, "name" | "keyBytesMax">,
  key: Uint8Array,
): void {
  if (key.length <= max) return;
  const text = `a key in keyspace ${name} must be at most ${max} bytes, got ${key.length}`;
  throw new ClusterError("CLUSTER_LIMIT", text);
}

export function checkBounds(name: string, keyBytesMax: number, { from, to }: ScanMessage): void {
  checkKey({ name, keyBytesMax }, from);
  if (to !== undefined) checkKey({ name, keyBytesMax }, to);
}

export function checkValue({ name, valueBytesMax: max }: Keyspace, value: Uint8Array): void {
  if (value.length <= max) return;
  const text = `a value in keyspace ${name} must be at most ${max} bytes, got ${value.length}`;
  throw new ClusterError("CLUSTER_LIMIT", text);
}

/** Validates a put. Its `timeoutMs` is the time left for this attempt and all retries together. */
export function checkPut(
  { keyspace, retryWindowMs }: Pick<LocalKeyspace, "keyspace" | "retryWindowMs">,
  { key, value, timeoutMs }: PutMessage,
): void {
  checkKey(keyspace, key);
  if (value !== undefined) checkValue(keyspace, value);
  if (timeoutMs <= retryWindowMs) return;
  const text =
    `the write timeout in keyspace ${keyspace.name} must be at most ${retryWindowMs} ms (half ` +
    `of graceMs, after which tombstones are removed), got ${timeoutMs} ms; lower the ` +
    "timeout, or raise graceMs on all nodes";
  throw new ClusterError("CLUSTER_SETTINGS", text);
}

/**
 * A linearizable keyspace guarantees more than any consistency level, so it does not accept one.
 */
export function checkNoLevel(name: string, { level, count, primaries }: Consistency): void {
  if (level === undefined && count === undefined && primaries === undefined) return;
  const given = level ?? `R or W ${count ?? ""}, PR or PW ${primaries ?? ""}`;
  const text = `linearizable keyspace ${name} does not accept a consistency level; remove ${given}`;
  throw new ClusterError("CLUSTER_SETTINGS", text);
}

/** Rejects an empty key, for an engine that cannot store one. The bounds of a scan may be empty. */
export function checkNoEmptyKey(message: ClientMessage): void {
  if (message.kind === Kind.scan) return;
  const hasEmptyKey =
    message.kind === Kind.getMany ? message.keys.some(isEmpty) : isEmpty(message.key);
  if (!hasEmptyKey) return;
  const text =
    `a key in keyspace ${message.keyspace} must be at least 1 byte, because the engine of the ` +
    "node cannot store an empty key";
  throw new ClusterError("CLUSTER_LIMIT", text);
}

function isEmpty(key: Uint8Array): boolean {
  return key.length === 0;
}

/**
 * The page after a key starts at that key and a zero byte, which `checkKey` rejects if the key has
 * the maximum length. Returns the first valid key from there on, or undefined if there is none.
 */
export function fitPageStart({ keyBytesMax }: Keyspace, start: Uint8Array): Uint8Array | undefined {
  if (start.length !== keyBytesMax + 1 || start.at(-1) !== 0) return start;
  const last = start.subarray(0, keyBytesMax).findLastIndex((byte) => byte < 255);
  if (last < 0) return undefined;
  return Buffer.concat([start.subarray(0, last), Uint8Array.of(start[last]! + 1)]);
}
