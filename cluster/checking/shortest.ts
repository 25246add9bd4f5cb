// Finds a minimal set of operations that shows why the history of a register is not linearizable.
//
// A linearizable history stays linearizable when a read is removed, or a write whose value was
// never read. So if the history is not linearizable after such removals, neither is the original.
// Large chunks are removed first, as in delta debugging (Zeller and Hildebrandt, TSE 2002).

import type { HistoryEvent } from "./history.ts";
import { checkLinearizability } from "./linearizability.ts";
import type { EventPair } from "./operation.ts";
import { pairHistory } from "./operation.ts";

/** The search limit per attempt, which is enough for the few operations that remain at the end. */
const STATES_MAX = 100_000;

type Operation = EventPair<HistoryEvent>;

/**
 * @param events a non-linearizable history of one key, with unique written values
 * @returns operations in invocation order, none of which can be removed
 */
export function findMinimalViolation(events: readonly HistoryEvent[]): readonly Operation[] {
  let kept: readonly Operation[] = pairHistory(events);
  for (let size = Math.ceil(kept.length / 2); size > 0; size = Math.floor(size / 2)) {
    let before: number;
    do {
      before = kept.length;
      kept = removeChunks(kept, size);
      // Repeat, because removing a write's reads allows the write to be removed too.
    } while (size === 1 && kept.length < before);
  }
  return kept;
}

/** Removes each chunk of `size` operations that the violation does not depend on. */
function removeChunks(operations: readonly Operation[], size: number): readonly Operation[] {
  let kept = operations;
  for (let index = 0; index < kept.length;) {
    const fewer = removeRange(kept, index, index + size);
    if (fewer.length < kept.length && isNonLinearizable(fewer)) kept = fewer;
    else index += size;
  }
  return kept;
}

/** Removes the operations in [from, to), except writes whose value a remaining read returned. */
function removeRange(all: readonly Operation[], from: number, to: number): readonly Operation[] {
  const isOutside = (index: number) => index < from || index >= to;
  const isRead = ({ invoke }: Operation) => invoke.f === "get";
  const readValues = new Set(
    all
      .filter((operation, index) => isOutside(index) && isRead(operation))
      .map((read) => getRegisterValue(read.completion)),
  );
  return all.filter(
    (operation, index) =>
      isOutside(index) ||
      (!isRead(operation) && readValues.has(getRegisterValue(operation.invoke))),
  );
}

/** Returns the value that a write stored or a read returned. */
function getRegisterValue(event: HistoryEvent | undefined): HistoryEvent["value"] {
  return event?.value ?? null;
}

function isNonLinearizable(operations: readonly Operation[]): boolean {
  if (operations.length === 0) return false;
  const events = operations
    .flatMap(({ invoke, completion }) => (completion ? [invoke, completion] : [invoke]))
    .sort((a, b) => a.index - b.index);
  const options = { model: "register", statesMax: STATES_MAX } as const;
  return checkLinearizability(events, options).linearizable === false;
}
