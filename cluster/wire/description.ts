// A message is described once, as a list of its fields in the order of their bytes. Its type, its
// encoder and its decoder are derived from that description. All messages between nodes are
// described this way except requests, whose codec is written by hand for speed (codec.ts).
//
//   const greeting = oneOfKinds("a greeting", {
//     /** Announces a node. */
//     hello: [1, { node: nodeName, port: integer }],
//     bye: [2, { node: nodeName }],
//   });
//   type Greeting = FieldValue<typeof greeting>;
//   // { kind: "hello", node: string, port: number } | { kind: "bye", node: string }
//
//   const bytes = encodeAs(greeting, { kind: "hello", node: "n1", port: 300 });
//   // 01 02 6e 31 ac 02
//   decodeAs(greeting, bytes);
//
// A `Field` writes a value and reads it back. `record`, `oneOfKinds`, `list` and `checked` combine
// fields. Any other field is an object with the two methods, such as `ballot` in
// consensus/ballot.ts.
//
// Invariants:
//  I1. Reading is strict: an accepted value encodes to the same bytes again, and any other input is
//      rejected with CLUSTER_MESSAGE. `checked` narrows the values that a field accepts.
//
// Downside: a kind that is in use cannot get another field, since old nodes would refuse it.

import { createMessageError } from "../errors.ts";
import type { NodeId } from "../runtime.ts";
import {
  ByteReader,
  ByteWriter,
  type DecodeErrorFactory,
  NODE_BYTES_MAX,
  readBytes,
  readFlag,
  readOptional,
  readUtf8,
} from "./bytes.ts";

export interface Field<Value> {
  /** Appends the value. The fields in this file reserve the buffer space that they need. */
  write(writer: ByteWriter, value: Value): void;
  /**
   * Byte strings may be views of the input. Calls `reader.fail` for input that `write` cannot have
   * produced.
   */
  read(reader: ByteReader): Value;
}

/** The type of a field's value. */
export type FieldValue<Schema> = Schema extends Field<infer Value> ? Value : never;

interface Fields {
  readonly [name: string]: Field<unknown>;
}
type RecordValue<Schema extends Fields> = {
  readonly [Name in keyof Schema]: FieldValue<Schema[Name]>;
};

/** Maps the name of each kind to its number, which is its first byte, and its fields. */
interface Kinds {
  readonly [kind: string]: readonly [number, Fields];
}
type UnionValue<Schema extends Kinds> = {
  [Kind in keyof Schema]: { readonly kind: Kind } & RecordValue<Schema[Kind][1]>;
}[keyof Schema];

/** The maximum size of an encoded number. */
const NUMBER_BYTES_MAX = 8;

/** Shared, since one message is written at a time. */
const messageWriter = new ByteWriter();

/** Encodes a value and appends `tail` unchanged. The result is never overwritten. */
export function encodeAs<Value>(
  field: Field<Value>,
  value: Value,
  tail: readonly Uint8Array[] = [],
): Uint8Array {
  messageWriter.begin(0);
  field.write(messageWriter, value);
  for (const chunk of tail) writeRawBytes(messageWriter, chunk);
  return messageWriter.take();
}

/**
 * Decodes a value that takes up all of `bytes`; its byte strings are views. For any input that
 * `encodeAs` cannot have produced, throws `error`, by default ClusterError CLUSTER_MESSAGE.
 */
export function decodeAs<Value>(
  field: Field<Value>,
  bytes: Uint8Array,
  error: DecodeErrorFactory = createMessageError,
): Value {
  const reader = new ByteReader(bytes, 0, error);
  const value = field.read(reader);
  if (reader.at !== bytes.length) reader.fail("unexpected trailing data");
  return value;
}

/** Ensures that the writer has capacity for `bytes` more bytes. */
export function reserve(writer: ByteWriter, bytes: number): void {
  if (writer.at + bytes <= writer.bytes.length) return;
  const written = writer.bytes.subarray(writer.start, writer.at);
  writer.begin(2 * written.length + bytes);
  writer.copy(written, 0, written.length);
}

function writeRawBytes(writer: ByteWriter, chunk: Uint8Array): void {
  reserve(writer, chunk.length);
  writer.copy(chunk, 0, chunk.length);
}

/** An integer of 0 to 2^53 - 1. */
export const integer: Field<number> = {
  write(writer, value) {
    reserve(writer, NUMBER_BYTES_MAX);
    writer.number(value);
  },
  read: (reader) => reader.number(),
};

export const flag: Field<boolean> = {
  write: (writer, value) => integer.write(writer, value ? 1 : 0),
  read: readFlag,
};

/** The name of a node or a cluster: 1 to 64 letters, digits and "._-". */
export const nodeName: Field<NodeId> = {
  write(writer, value) {
    reserve(writer, 1 + NODE_BYTES_MAX);
    writer.node(value);
  },
  read: (reader) => reader.node(),
};

/** A length-prefixed byte string, which is read as a view. */
export const bytes: Field<Uint8Array> = {
  write(writer, value) {
    integer.write(writer, value.length);
    writeRawBytes(writer, value);
  },
  read: readBytes,
};

/** An optional byte string, prefixed by its length plus one, or by 0 if it is absent. */
export const optionalBytes: Field<Uint8Array | undefined> = {
  write(writer, value) {
    integer.write(writer, value === undefined ? 0 : value.length + 1);
    if (value !== undefined) writeRawBytes(writer, value);
  },
  read: readOptional,
};

const textEncoder = new TextEncoder();

/** UTF-8 text, prefixed by its length in bytes. */
export const utf8: Field<string> = {
  write: (writer, value) => bytes.write(writer, textEncoder.encode(value)),
  read: readUtf8,
};

/**
 * An enumeration: each name is encoded as its number. `errorText` is the error text for an unknown
 * number.
 */
export function oneOfNames<Name extends string>(
  numbers: Readonly<Record<Name, number>>,
  errorText: string,
): Field<Name> {
  const names = new Map(Object.entries<number>(numbers).map(([name, value]) => [value, name]));
  return {
    write: (writer, value) => integer.write(writer, numbers[value]),
    read: (reader) => (names.get(reader.number()) ?? reader.fail(errorText)) as Name,
  };
}

/** A count followed by the items; more than `countMax` items are rejected. */
export function list<Item>(
  item: Field<Item>,
  countMax = Number.POSITIVE_INFINITY,
): Field<readonly Item[]> {
  return {
    write(writer, items) {
      integer.write(writer, items.length);
      for (const value of items) item.write(writer, value);
    },
    read(reader) {
      const count = reader.number();
      if (count > countMax) reader.fail(`a list must have at most ${countMax} items, got ${count}`);
      const items: Item[] = [];
      // Each item takes at least one byte, so a wrong count fails at the end of the message.
      for (let i = 0; i < count; i++) items.push(item.read(reader));
      return items;
    },
  };
}

/** Accepts only values that satisfy `valid`. `errorText` is the error text for any other value. */
export function checked<Value>(
  field: Field<Value>,
  valid: (value: Value) => boolean,
  errorText: string,
): Field<Value> {
  return {
    write: (writer, value) => field.write(writer, value),
    read(reader) {
      const value = field.read(reader);
      if (!valid(value)) reader.fail(errorText);
      return value;
    },
  };
}

/** Several fields in sequence. */
export function record<const Schema extends Fields>(fields: Schema): Field<RecordValue<Schema>> {
  const entries = Object.entries(fields);
  return {
    write: (writer, value) => writeFields(writer, entries, value),
    read: (reader) => readFields(reader, entries, {}) as RecordValue<Schema>,
  };
}

/**
 * A tagged union: the number of a kind, then its fields. `what` names the union in errors, such as
 * "a greeting".
 */
export function oneOfKinds<const Schema extends Kinds>(
  what: string,
  kinds: Schema,
): Field<UnionValue<Schema>> {
  const table = Object.entries(kinds).map(([kind, [tag, fields]]) => {
    return { kind, tag, entries: Object.entries(fields) };
  });
  const byKind = new Map(table.map((variant) => [variant.kind as keyof Schema, variant]));
  const byTag = new Map(table.map((variant) => [variant.tag, variant]));
  return {
    write(writer, value) {
      const { tag, entries } = byKind.get(value.kind)!;
      integer.write(writer, tag);
      writeFields(writer, entries, value);
    },
    read(reader) {
      const start = reader.at;
      const tag = reader.number();
      const known = byTag.get(tag);
      if (known === undefined) {
        reader.at = start;
        return reader.fail(`${what} of unknown kind ${tag}`);
      }
      return readFields(reader, known.entries, { kind: known.kind }) as UnionValue<Schema>;
    },
  };
}

type Entries = readonly (readonly [string, Field<unknown>])[];

function writeFields(
  writer: ByteWriter,
  entries: Entries,
  value: Readonly<Record<string, unknown>>,
): void {
  for (let i = 0; i < entries.length; i++) {
    const [name, field] = entries[i]!;
    field.write(writer, value[name]);
  }
}

function readFields(
  reader: ByteReader,
  entries: Entries,
  value: Record<string, unknown>,
): Record<string, unknown> {
  for (let i = 0; i < entries.length; i++) {
    const [name, field] = entries[i]!;
    value[name] = field.read(reader);
  }
  return value;
}
