// Builds version sets from the short notation of the published test vectors.

import {
  type Actor,
  DvvEntry,
  type DvvSet,
  isLive,
  Version,
  VersionState,
} from "../../../cluster/versioning/dvv-set.ts";

const encoder = new TextEncoder();
const requests = new Map<string, number>();

/** Returns a version with the given text as its value. Equal texts share a request number. */
export function version(value: string): Version {
  const number = requests.get(value) ?? requests.size;
  requests.set(value, number);
  return new Version(1, number, VersionState.value, encoder.encode(value));
}

export function decodeVersionText(stored: Version): string {
  return new TextDecoder().decode(stored.value());
}

/** Actors in the test vectors are plain names, without epochs. */
export function actor(name: string): Actor {
  return { node: name, epoch: 0 };
}

type EntryNotation = readonly [name: string, counter: number, values: readonly string[]];

/**
 * Builds a set. For example, the Erlang term `{[{a,1,[v1]}],[]}` of the test vectors is written as
 * `set([["a", 1, ["v1"]]])`.
 */
export function set(entries: readonly EntryNotation[]): DvvSet {
  return {
    entries: entries.map(
      ([name, counter, values]) => new DvvEntry(actor(name), counter, values.map(version)),
    ),
  };
}

/** The inverse of `set`. Omits superseded versions, which are kept only to recognise retries. */
export function toSetNotation(dvvSet: DvvSet): EntryNotation[] {
  return dvvSet.entries.map(({ node, counter, slots }) => [
    node,
    counter,
    slots.filter(isLive).map(decodeVersionText),
  ]);
}
