// Reads every key of a store, and checks the results against the writes that were applied.

import type { Engine } from "../../engines/engine.ts";
import { FOREIGN, identifyWrite, KEY_BYTES, KEY_NAMES, type State } from "./writes.ts";

/**
 * - `recovered`: all data is intact.
 * - `detected`: the engine reported an error, and returned no wrong data.
 * - `prefix`: the store is missing only its latest writes, and the case allows that.
 * - `wrongValue`: a key has a stale value, or a value that was never written.
 * - `missingKey`: a key that should exist has no value.
 * - `resurrected`: a deleted key has a value again.
 */
export type Outcome =
  ("detected" | "recovered" | "prefix") | ("wrongValue" | "missingKey" | "resurrected");

export interface Verdict {
  readonly outcome: Outcome;
  /** The wrong data that was observed or, for `detected`, the error message. */
  readonly seen?: string;
  /** Whether a read returned a value that was never written. */
  readonly hasUnwrittenValue?: boolean;
  /** Whether the data is wrong only in that all writes from some point on are missing. */
  readonly isRolledBack?: boolean;
}

/** Placeholder for the result of a read that failed with an error. */
const UNKNOWN = Number.NaN;

interface ReadResults {
  /** One pass per access method: gets, a forward scan and a reverse scan. */
  readonly passes: readonly { readonly method: string; readonly found: State }[];
  readonly error: string | undefined;
}

export function createDetectedVerdict(error: unknown): Verdict {
  return { outcome: "detected", seen: formatError(error) };
}

/**
 * Checks that the store is in the last of `states`, or in an allowed earlier state.
 * @param allowed whether the store may be in the state that follows the given write
 */
export async function checkStoreState(
  engine: Engine,
  states: readonly State[],
  allowed: (write: number) => boolean,
): Promise<Verdict> {
  const { passes, error } = await readAll(engine);
  const matchesReads = (state: State) => {
    return passes.every(({ found }) => found.every((write, i) => isSame(write, state[i]!)));
  };
  const last = states.length - 1;
  const matchingIndex = states.findLastIndex(matchesReads);
  if (matchingIndex < last && !(matchingIndex >= 0 && allowed(matchingIndex)))
    return { ...findMismatchInPasses(passes, states[last]!)!, isRolledBack: matchingIndex >= 0 };
  if (error !== undefined) return createDetectedVerdict(error);
  return { outcome: matchingIndex === last ? "recovered" : "prefix" };
}

/**
 * Checks a store after some of its writes have failed.
 * @param possible for each key, the writes whose value it may hold, starting with the last
 *        acknowledged write
 */
export async function checkPossibleValues(
  engine: Engine,
  possible: readonly (readonly number[])[],
): Promise<Verdict> {
  const { passes, error } = await readAll(engine);
  const normalised = passes.map(({ method, found }) => ({
    method,
    found: found.map((write, i) => (possible[i]!.includes(write) ? possible[i]![0]! : write)),
  }));
  const mismatch = findMismatchInPasses(
    normalised,
    possible.map(([acknowledged]) => acknowledged!),
  );
  if (mismatch !== undefined) return mismatch;
  return error === undefined ? { outcome: "recovered" } : createDetectedVerdict(error);
}

function findMismatchInPasses(passes: ReadResults["passes"], last: State): Verdict | undefined {
  for (const { method, found } of passes) {
    const wrong = findWorstMismatch(found, last);
    if (wrong !== undefined) return { ...wrong, seen: `${method}: ${wrong.seen}` };
  }
  return undefined;
}

function isSame(found: number, expected: number): boolean {
  return Number.isNaN(found) || found === expected;
}

/** Returns the most serious difference between `found` and the expected state `last`, if any. */
function findWorstMismatch(
  found: State,
  last: State,
): (Verdict & { readonly seen: string }) | undefined {
  const wrong = found.flatMap((write, i) => {
    return isSame(write, last[i]!) ? [] : [{ write, key: KEY_NAMES[i]!, wanted: last[i]! }];
  });
  const describeValue = (write: number) => {
    if (write === FOREIGN) return "a value that was never written";
    return write === 0 ? "no value" : `the value of write ${write}`;
  };
  const classifyMismatch = ({ write, wanted: expected }: (typeof wrong)[number]): Outcome => {
    if (write === 0) return "missingKey";
    return expected === 0 && write !== FOREIGN ? "resurrected" : "wrongValue";
  };
  for (const outcome of ["wrongValue", "resurrected", "missingKey"] as const) {
    const mismatches = wrong.filter((each) => classifyMismatch(each) === outcome);
    const example = mismatches.find(({ write }) => write === FOREIGN) ?? mismatches[0];
    if (example === undefined) continue;
    const { key, write, wanted: expected } = example;
    const seen = `${key} has ${describeValue(write)}, expected ${describeValue(expected)}`;
    return { outcome, seen, hasUnwrittenValue: write === FOREIGN };
  }
  return undefined;
}

async function readAll(engine: Engine): Promise<ReadResults> {
  let error: string | undefined;
  const recordError = (thrown: unknown): number => {
    error ??= formatError(thrown);
    return UNKNOWN;
  };
  const gets: number[] = [];
  for (const key of KEY_BYTES) {
    try {
      gets.push(identifyWrite(await engine.get(key)));
    } catch (thrown) {
      gets.push(recordError(thrown));
    }
  }
  const passes = [{ method: "get", found: gets }];
  if (!engine.supports.scan) return { passes, error };
  for (const reverse of [false, true]) {
    const found = await scanAll(engine, reverse, recordError);
    passes.push({ method: reverse ? "reverse scan" : "scan", found });
  }
  return { passes, error };
}

/**
 * Keys that the scan skipped count as absent. Keys that it did not reach because of an error count
 * as unknown.
 */
async function scanAll(
  engine: Engine,
  reverse: boolean,
  recordError: (error: unknown) => number,
): Promise<number[]> {
  const found = KEY_NAMES.map(() => 0);
  const order = reverse ? KEY_NAMES.map((_, i) => i).reverse() : KEY_NAMES.map((_, i) => i);
  const decoder = new TextDecoder();
  let passed = 0;
  try {
    const cursor = engine.scan({ reverse });
    for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
      for (let i = 0; i < chunk.count; i++) {
        const name = decoder.decode(chunk.key(i));
        const at = order.findIndex((key) => KEY_NAMES[key] === name);
        // The key was never written, or is out of order.
        if (at < passed) return found.fill(FOREIGN);
        passed = at + 1;
        found[order[at]!] = identifyWrite(chunk.value(i));
      }
    }
  } catch (thrown) {
    const unknown = recordError(thrown);
    for (const key of order.slice(passed)) found[key] = unknown;
  }
  return found;
}

function formatError(error: unknown): string {
  if (typeof error === "string") return error;
  const { code, message } = (error ?? {}) as { readonly code?: string; readonly message?: string };
  return `${code === undefined ? "" : `${code}: `}${message ?? error}`.split("\n")[0]!;
}
