// Builds version sets and clocks from the short notation of the published test vectors.

import {
  type Actor,
  type ClockEntry,
  DvvEntry,
  type DvvSet,
  isLive,
  newWithContext,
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
 * Builds a set. For example, the Erlang term `{[{a,1,[v1]}],[w]}` of the test vectors is written as
 * `set([["a", 1, ["v1"]]], ["w"])`.
 */
export function set(entries: readonly EntryNotation[], anonymous: readonly string[] = []): DvvSet {
  return {
    entries: entries.map(
      ([name, counter, values]) => new DvvEntry(actor(name), counter, values.map(version)),
    ),
    anonymous: anonymous.map(version),
  };
}

/** The inverse of `set`. Omits superseded versions, which are kept only to recognise retries. */
export function toSetNotation(dvvSet: DvvSet): [EntryNotation[], string[]] {
  const entries = dvvSet.entries.map(
    ({ node, counter, slots }): EntryNotation => [
      node,
      counter,
      slots.filter(isLive).map(decodeVersionText),
    ],
  );
  return [entries, dvvSet.anonymous.map(decodeVersionText)];
}

/** Returns a write of `value` by a client that has seen the entries in `context`. */
export function createClientWrite(context: readonly DvvEntry[], value: string): DvvSet {
  return newWithContext(context, version(value));
}

/** Voldemort's notation: (1, 1, 2) is two events of node 1 and one of node 2. */
export function clock(...events: readonly number[]): ClockEntry[] {
  const nodes = [...new Set(events)].sort((a, b) => a - b);
  return nodes.map((node) => ({
    node: String(node),
    epoch: 0,
    counter: events.filter((event) => event === node).length,
  }));
}
