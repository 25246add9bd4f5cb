// Converts the stored versions of a key to what a client receives: their values, and the context
// for its next write (`extractValuesAndContext`).
//
// Most sets have exactly one live version. The fast path (`readSingleValue`) then takes the value
// and the context directly from the encoded set, without allocating an object for each entry and
// slot. The result is the same as decoding the set, reading it and encoding the context (codec.ts).
//
// Steps of the fast path:
//  1. Walk the entries, and write the context along the way: the same entries, with every slot
//     superseded.
//  2. Bail out at a second live version, a tombstone, a timestamp or malformed data. The general
//     path then handles the set, and reports the error if there is one.

import { ByteReader, ByteWriter } from "../wire/bytes.ts";
import { beginContext, encodeContext, finishContext, PolicyTag } from "./codec.ts";
import { VersionState } from "./dvv-set.ts";
import { stateError } from "./errors.ts";
import type { ConflictPolicy, PolicyName } from "./policy.ts";

export interface FoundValues {
  /** One value for each sibling; empty if nothing is stored, or the key was deleted. */
  readonly values: readonly Uint8Array[];
  /** Undefined when nothing was ever written. */
  readonly context: Uint8Array | undefined;
}

export const NO_VALUES_FOUND: FoundValues = { values: [], context: undefined };

/** Returns the values and the context that a client receives for the stored versions. */
export function extractValuesAndContext(
  policy: ConflictPolicy,
  versions: Uint8Array | undefined,
): FoundValues {
  if (versions === undefined) return NO_VALUES_FOUND;
  const single = readSingleValue(versions, policy.name);
  if (single !== undefined) return { values: [single.value], context: single.context };
  const { siblings, context } = policy.read(policy.decode(versions));
  const values: Uint8Array[] = [];
  for (let i = 0; i < siblings.length; i++) {
    if (siblings[i]!.state === VersionState.value) values.push(siblings[i]!.value());
  }
  return { values, context: encodeContext(context) };
}

interface SingleValue {
  /** A view into the set. */
  readonly value: Uint8Array;
  /** The bytes that `encodeContext` would produce. */
  readonly context: Uint8Array;
}

/** `lww` sets never take the fast path, because each of their versions has a timestamp. */
const TAGS: Readonly<Record<PolicyName, PolicyTag | undefined>> = {
  dvv: PolicyTag.dvv,
  "vector-clock": PolicyTag.vectorClock,
  lww: undefined,
};

const reader = new ByteReader(new Uint8Array(0), 0, stateError);
const writer = new ByteWriter();

/**
 * The fast path. Returns undefined unless the set has exactly one live value and belongs to this
 * policy. Throws VERSION_STATE.
 */
export function readSingleValue(versions: Uint8Array, policy: PolicyName): SingleValue | undefined {
  if (versions[0] !== TAGS[policy]) return undefined;
  reader.bytes = versions;
  reader.at = 1;
  // The context is never longer than the set, because none of its slots is longer.
  beginContext(writer, versions.length, 0, 0);
  const count = reader.number();
  writer.number(count);
  let value: Uint8Array | undefined;
  let node = "";
  let epoch = -1;
  for (let i = 0; i < count; i++) {
    const start = reader.at;
    const previousNode = node;
    const previousEpoch = epoch;
    node = reader.node();
    epoch = reader.number();
    if (node < previousNode || (node === previousNode && epoch <= previousEpoch)) return undefined;
    const counter = reader.number();
    const slots = reader.number();
    if (counter === 0 || slots > counter) return undefined;
    writer.copy(versions, start, reader.at);
    for (let k = 0; k < slots; k++) {
      const state = reader.number();
      const idStart = reader.at;
      if (reader.number() === 0) return undefined;
      reader.number();
      writer.number(VersionState.superseded);
      writer.copy(versions, idStart, reader.at);
      if (state === VersionState.superseded) continue;
      if (state !== VersionState.value || value !== undefined) return undefined;
      const length = reader.number();
      const at = reader.skip(length);
      value = versions.subarray(at, at + length);
    }
  }
  if (value === undefined || reader.at !== versions.length) return undefined;
  return { value, context: finishContext(writer) };
}
