// The storage format of a hint, as one entry of the hint engine:
//
//   name  := target keyspace key
//   value := sinceMs copyBytes
//
//   sinceMs     when the key was first hinted for the target, in wall-clock ms since 1970
//   copyBytes   the size of the versions that this node stores only for the sake of the hint
//
// A name that is too long for the engine moves to the end of the value. The entry is then stored
// under a zero byte, with which no name begins, and a digest of the name (short-key.ts).

import { createMessageError } from "../errors.ts";
import type { NodeId } from "../runtime.ts";
import { shortenKey } from "../short-key.ts";
import { ByteReader, ByteWriter, copyView, NODE_BYTES_MAX } from "../wire/bytes.ts";

export interface Hint {
  readonly target: NodeId;
  readonly keyspace: string;
  readonly key: Uint8Array;
}

const NUMBER_BYTES_MAX = 8;
const SHORTENED = Uint8Array.of(0);
const writer = new ByteWriter();

export function encodeHintName({ target, keyspace, key }: Hint): Uint8Array {
  writer.begin(2 * (NODE_BYTES_MAX + 1) + key.length);
  writer.node(target);
  writer.node(keyspace);
  writer.copy(key, 0, key.length);
  return writer.take();
}

/** Decodes a hint's name. The returned key is a copy. @throws ClusterError CLUSTER_MESSAGE */
function decodeHintName(name: Uint8Array): Hint {
  const reader = new ByteReader(name, 0, createMessageError);
  const target = reader.node();
  const keyspace = reader.node();
  return { target, keyspace, key: copyView(name.subarray(reader.at)) };
}

/** Returns the key of a hint's entry: the name itself, unless it is longer than `bytesMax`. */
export function fitHintName(name: Uint8Array, bytesMax: number): Uint8Array {
  return name.length <= bytesMax ? name : shortenKey(SHORTENED, name, bytesMax);
}

/** @param name given if the key of the entry is not the name */
export function encodeHint(sinceMs: number, copyBytes: number, name?: Uint8Array): Uint8Array {
  writer.begin(2 * NUMBER_BYTES_MAX + (name?.length ?? 0));
  writer.number(sinceMs);
  writer.number(copyBytes);
  if (name !== undefined) writer.copy(name, 0, name.length);
  return writer.take();
}

/** Decodes an entry. @throws ClusterError CLUSTER_MESSAGE */
export function decodeHint(
  key: Uint8Array,
  value: Uint8Array,
): { hint: Hint; sinceMs: number; copyBytes: number } {
  const reader = new ByteReader(value, 0, createMessageError);
  const sinceMs = reader.number();
  const copyBytes = reader.number();
  const name = key[0] === SHORTENED[0] ? value.subarray(reader.at) : key;
  return { hint: decodeHintName(name), sinceMs, copyBytes };
}
