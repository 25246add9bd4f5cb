// Checks linearizability by its definition: it tries every order of the completed operations
// together with every subset of the operations whose outcome is unknown.
//
// `call` and `end` are the positions of an operation's invocation and completion in the history.
// The outcomes "mismatch" and "absent" describe a cas that found a different value, or no key.

import type { ModelName } from "../../../cluster/checking/models.ts";
import type { RecordedOperation } from "../../../cluster/checking/operation.ts";

const INITIAL: Partial<Record<ModelName, unknown>> = { "kv-append": "", mutex: false, set: [] };

/** Returns true if the operations are linearizable. They must be few, and all on the same key. */
export function isLinearizableByBruteForce(
  operations: readonly RecordedOperation[],
  model: ModelName,
  initial: unknown = INITIAL[model] ?? null,
): boolean {
  const kept = operations.filter(({ f, outcome }) => {
    return outcome !== "fail" && !(outcome === "unknown" && f === "read");
  });
  const required = kept.filter(({ outcome }) => outcome !== "unknown");
  const optional = kept.filter(({ outcome }) => outcome === "unknown");
  for (let subset = 0; subset < 1 << optional.length; subset++) {
    const chosen = optional.filter((_, i) => (subset >> i) & 1);
    for (const order of generatePermutations([...required, ...chosen])) {
      if (respectsRealTime(order) && isLegal(order, initial)) return true;
    }
  }
  return false;
}

function* generatePermutations<T>(items: readonly T[]): Generator<T[]> {
  if (items.length === 0) yield [];
  for (const [i, item] of items.entries()) {
    for (const rest of generatePermutations(items.filter((_, j) => j !== i))) yield [item, ...rest];
  }
}

function respectsRealTime(order: readonly RecordedOperation[]): boolean {
  return order.every((later, i) => order.slice(0, i).every((earlier) => earlier.call < later.end));
}

/** Converts a set to a canonical string for comparison. Other values are returned unchanged. */
function canonicalise(value: unknown): unknown {
  return Array.isArray(value) ? `[${value.toSorted()}]` : value;
}

function isLegal(order: readonly RecordedOperation[], initial: unknown): boolean {
  let value = initial;
  for (const { f, value: argument, result, outcome } of order) {
    const [expected, next] = f === "cas" ? (argument as [unknown, unknown]) : [];
    if (f === "read" && canonicalise(result) !== canonicalise(value)) return false;
    if (f === "add") value = [...(value as unknown[]), argument];
    if (f === "acquire" && value !== false) return false;
    if (f === "release" && value !== true) return false;
    const didNotMatch = outcome === "mismatch" || outcome === "absent";
    // An absent key is consistent with an expected value of null or of the initial value.
    const expectsAbsent = outcome === "absent" && (expected === null || expected === initial);
    if (f === "cas" && didNotMatch && expected === value && !expectsAbsent) return false;
    if (f === "cas" && !didNotMatch && expected !== value) return false;
    if (f === "write") value = argument;
    else if (f === "append") value = `${value}${argument}`;
    else if (f === "cas" && !didNotMatch) value = next;
    else if (f === "acquire" || f === "release") value = f === "acquire";
  }
  return true;
}
