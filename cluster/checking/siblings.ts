// Checks sibling sets. A write "has seen" the writes in its causal past (causality.ts). Every set
// that a get returned, and every set that a replica holds at the end,
//
//  - is an antichain: no value in it is in the causal past of another;
//  - contains no value twice;
//  - contains no value that had not been written, or whose write is known not to have happened;
//  - at the end, contains no value that an acknowledged write had seen.
//
// A set that satisfies the first three rules is no larger than the largest antichain of the writes
// so far, so a sibling explosion violates the first rule.

import {
  buildCausalHistory,
  describeWrite,
  type KeyHistory,
  listEventNumbers,
  mapOverwrittenWrites,
  type RecordedRead,
  type RecordedWrite,
} from "./causality.ts";
import type { HistoryEvent, Verdict, Violation } from "./history.ts";
import type { ReplicaState } from "./lost-writes.ts";
import { quoteInput } from "./operation.ts";

export interface SiblingsOptions {
  /** The final state of all replicas of each key. */
  readonly final?: ReadonlyMap<string, readonly ReplicaState[]>;
  /** Allows overwritten values to remain, which skips the first and the last rule above. */
  readonly mayStay?: boolean;
}

/** Throws HistoryError as `buildCausalHistory` does. */
export function checkSiblings(
  events: readonly HistoryEvent[],
  options: SiblingsOptions = {},
): Verdict {
  const violations: Violation[] = [];
  let operations = 0;
  const histories = buildCausalHistory(events);
  for (const history of histories.values()) {
    for (const read of history.reads) {
      operations++;
      const subject = `the get on line ${read.call + 1} returned`;
      checkSet(history, subject, read, options, violations);
    }
    const overwritten = mapOverwrittenWrites(history);
    for (const { replica, siblings } of options.final?.get(history.key) ?? []) {
      operations++;
      const writes = siblings.map((value) => history.byValue.get(value));
      const subject = `replica ${replica} holds`;
      checkSet(history, subject, { values: siblings, writes }, options, violations);
      if (options.mayStay !== true)
        checkNoResurrection(history, subject, writes, overwritten, violations);
    }
  }
  return { checker: "siblings", operations, violations, undecided: [] };
}

type SiblingSet = Pick<RecordedRead, "values" | "writes"> &
  Partial<Pick<RecordedRead, "call" | "end">>;

function checkSet(
  { key }: KeyHistory,
  subject: string,
  set: SiblingSet,
  { mayStay = false }: SiblingsOptions,
  violations: Violation[],
): void {
  const { values, writes, call = Infinity, end = Infinity } = set;
  const add = (message: string, involved: readonly RecordedWrite[]) => {
    const events = listEventNumbers([...involved, { call, end }]);
    violations.push({ key, message: `${subject} ${message}`, events });
  };
  for (const [i, value] of values.entries()) {
    const write = writes[i];
    if (values.indexOf(value) < i) add(`${quoteInput(value)} twice`, []);
    else if (write === undefined) add(`${quoteInput(value)}, which had not been written`, []);
    else if (!mayStay) {
      const successor = writes.find((other) => other !== write && other?.past.has(write.id));
      if (successor === undefined) continue;
      const names = `the ${describeWrite(write)} together with the ${describeWrite(successor)}`;
      add(`${names}, which overwrote it`, [write, successor]);
    }
  }
}

function checkNoResurrection(
  { key }: KeyHistory,
  subject: string,
  writes: readonly (RecordedWrite | undefined)[],
  overwritten: ReadonlyMap<number, RecordedWrite>,
  violations: Violation[],
): void {
  for (const write of writes) {
    const successor = write && overwritten.get(write.id);
    // A pair within the same set was already reported.
    if (write === undefined || successor === undefined || writes.includes(successor)) continue;
    const names = `the ${describeWrite(write)}, which the acknowledged ${describeWrite(successor)}`;
    const message = `${subject} ${names} overwrote`;
    violations.push({ key, message, events: listEventNumbers([write, successor]) });
  }
}
