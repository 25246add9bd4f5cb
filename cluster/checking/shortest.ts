// Finds a minimal set of operations that shows why the history of a register is not linearizable.
//
// A linearizable history stays linearizable when a read is removed, or a write whose value was
// never read. So if the history is not linearizable after such removals, neither is the original.
// Large chunks are removed first, as in delta debugging (Zeller and Hildebrandt, TSE 2002).

import type { HistoryEvent } from "./history.ts";
import { checkLinearizability } from "./linearizability.ts";
import { type Pair, pairEvents } from "./operation.ts";

/** The search limit per attempt, which is enough for the few operations that remain at the end. */
const STATES_MAX = 100_000;

type Operation = Pair<HistoryEvent>;

/**
 * @param events a non-linearizable history of one key, with unique written values
 * @returns operations in invocation order, none of which can be removed
 */
export function shortestViolation(events: readonly HistoryEvent[]): readonly Operation[] {
  const rules = { lineOf: (position: number) => position + 1, processesReturn: false };
  let kept: readonly Operation[] = pairEvents(events, rules);
  for (let size = Math.ceil(kept.length / 2); size > 0; size = Math.floor(size / 2)) {
    let before: number;
    do {
      before = kept.length;
      kept = withoutParts(kept, size);
      // Repeat, because removing a write's reads allows the write to be removed too.
    } while (size === 1 && kept.length < before);
  }
  return kept;
}

/** Removes each chunk of `size` operations that the violation does not depend on. */
function withoutParts(operations: readonly Operation[], size: number): readonly Operation[] {
  let kept = operations;
  for (let at = 0; at < kept.length; ) {
    const fewer = without(kept, at, at + size);
    if (fewer.length < kept.length && isBroken(fewer)) kept = fewer;
    else at += size;
  }
  return kept;
}

/** Removes the operations in [from, to), except writes whose value a remaining read returned. */
function without(all: readonly Operation[], from: number, to: number): readonly Operation[] {
  const isOutside = (at: number) => at < from || at >= to;
  const isRead = ({ invoke }: Operation) => invoke.f === "get";
  const found = new Set(
    all.filter((each, at) => isOutside(at) && isRead(each)).map((read) => left(read.completion)),
  );
  return all.filter((each, at) => isOutside(at) || (!isRead(each) && found.has(left(each.invoke))));
}

/** Returns the value that a write stored or a read returned. */
function left(event: HistoryEvent | undefined): HistoryEvent["value"] {
  return event?.value ?? null;
}

function isBroken(operations: readonly Operation[]): boolean {
  if (operations.length === 0) return false;
  const events = operations
    .flatMap(({ invoke, completion }) => (completion ? [invoke, completion] : [invoke]))
    .sort((a, b) => a.index - b.index);
  const options = { model: "register", statesMax: STATES_MAX } as const;
  return checkLinearizability(events, options).linearizable === false;
}
