// The storage format of a hint, as one entry of the hint engine:
//
//   name  := target keyspace key
//   value := sinceMs copyBytes
//
//   sinceMs     when the key was first hinted for the target, in wall-clock ms since 1970
//   copyBytes   the size of the versions that this node stores only for the sake of the hint

import { createMessageError } from "../errors.ts";
import type { NodeId } from "../runtime.ts";
import { ByteReader, ByteWriter, copyView, NODE_BYTES_MAX } from "../wire/bytes.ts";

export interface Hint {
  readonly target: NodeId;
  readonly keyspace: string;
  readonly key: Uint8Array;
}

const NUMBER_BYTES_MAX = 8;
const writer = new ByteWriter();

export function encodeHintName({ target, keyspace, key }: Hint): Uint8Array {
  writer.begin(2 * (NODE_BYTES_MAX + 1) + key.length);
  writer.node(target);
  writer.node(keyspace);
  writer.copy(key, 0, key.length);
  return writer.take();
}

/** Decodes a hint's name. The returned key is a copy. @throws ClusterError CLUSTER_MESSAGE */
export function decodeHintName(name: Uint8Array): Hint {
  const reader = new ByteReader(name, 0, createMessageError);
  const target = reader.node();
  const keyspace = reader.node();
  return { target, keyspace, key: copyView(name.subarray(reader.at)) };
}

export function encodeHint(sinceMs: number, copyBytes: number): Uint8Array {
  writer.begin(2 * NUMBER_BYTES_MAX);
  writer.number(sinceMs);
  writer.number(copyBytes);
  return writer.take();
}

/** @throws ClusterError CLUSTER_MESSAGE */
export function decodeHint(value: Uint8Array): { sinceMs: number; copyBytes: number } {
  const reader = new ByteReader(value, 0, createMessageError);
  return { sinceMs: reader.number(), copyBytes: reader.number() };
}
