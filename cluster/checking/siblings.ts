// Checks sibling sets. A write "has seen" the writes in its causal past (causality.ts). Every set
// that a get returned, and every set that a replica holds at the end,
//
//  - is an antichain: no value in it is in the causal past of another;
//  - contains no value twice;
//  - contains no value that had not been written, or whose write is known not to have happened;
//  - at the end, contains no value that an acknowledged write had seen.
//
// A set that satisfies the first three rules is no larger than the largest antichain of the writes
// so far, so a sibling explosion violates the first rule. If the caller provides the order of two
// values according to the servers' clocks, that order is compared with the causal order that
// clients observed.

import {
  causalHistory,
  describeWrite,
  eventNumbers,
  type KeyHistory,
  type RecordedRead,
  type RecordedWrite,
} from "./causality.ts";
import type { HistoryEvent, Verdict, Violation } from "./history.ts";
import type { ReplicaState } from "./lost-writes.ts";
import { shown } from "./operation.ts";

export type CausalOrder = "before" | "after" | "concurrent";

export interface SiblingsOptions {
  /** The final state of all replicas of each key. */
  readonly final?: ReadonlyMap<string, readonly ReplicaState[]>;
  /** Allows overwritten values to remain, which skips the first and the last rule above. */
  readonly mayStay?: boolean;
  /**
   * The order of two values by the servers' clocks; undefined if the servers no longer record it.
   */
  readonly serverOrder?: (key: string, a: string, b: string) => CausalOrder | undefined;
}

/** Throws HistoryError as `causalHistory` does. */
export function checkSiblings(
  events: readonly HistoryEvent[],
  options: SiblingsOptions = {},
): Verdict {
  const violations: Violation[] = [];
  let operations = 0;
  const histories = causalHistory(events);
  for (const history of histories.values()) {
    for (const read of history.reads) {
      operations++;
      const where = `the get on line ${read.call + 1} returned`;
      checkSet(history, where, read, options, violations);
    }
    const overwritten = overwrittenBy(history);
    for (const { replica, siblings } of options.final?.get(history.key) ?? []) {
      operations++;
      const writes = siblings.map((value) => history.byValue.get(value));
      const where = `replica ${replica} holds`;
      checkSet(history, where, { values: siblings, writes }, options, violations);
      if (options.mayStay !== true) checkBack(history, where, writes, overwritten, violations);
    }
    if (options.serverOrder !== undefined) {
      checkClocks(history, options.serverOrder, violations);
    }
  }
  return { checker: "siblings", operations, violations, undecided: [] };
}

type Returned = Pick<RecordedRead, "values" | "writes"> &
  Partial<Pick<RecordedRead, "call" | "end">>;

function checkSet(
  { key }: KeyHistory,
  where: string,
  set: Returned,
  { mayStay = false }: SiblingsOptions,
  violations: Violation[],
): void {
  const { values, writes, call = Infinity, end = Infinity } = set;
  const add = (message: string, shownBy: readonly RecordedWrite[]) => {
    const events = eventNumbers([...shownBy, { call, end }]);
    violations.push({ key, message: `${where} ${message}`, events });
  };
  for (const [i, value] of values.entries()) {
    const write = writes[i];
    if (values.indexOf(value) < i) add(`${shown(value)} twice`, []);
    else if (write === undefined) add(`${shown(value)}, which had not been written`, []);
    else if (!mayStay) {
      const above = writes.find((other) => other !== write && other?.past.has(write.id));
      if (above === undefined) continue;
      const names = `the ${describeWrite(write)} together with the ${describeWrite(above)}`;
      add(`${names}, which overwrote it`, [write, above]);
    }
  }
}

/** Maps the id of each overwritten write to an acknowledged write that had seen it. */
function overwrittenBy({ writes }: KeyHistory): Map<number, RecordedWrite> {
  const by = new Map<number, RecordedWrite>();
  for (const write of writes) {
    if (!write.isAcknowledged) continue;
    for (const older of write.past.ids()) if (older !== write.id) by.set(older, write);
  }
  return by;
}

function checkBack(
  { key }: KeyHistory,
  where: string,
  writes: readonly (RecordedWrite | undefined)[],
  overwritten: ReadonlyMap<number, RecordedWrite>,
  violations: Violation[],
): void {
  for (const write of writes) {
    const by = write && overwritten.get(write.id);
    // A pair within the same set was already reported.
    if (write === undefined || by === undefined || writes.includes(by)) continue;
    const names = `the ${describeWrite(write)}, which the acknowledged ${describeWrite(by)}`;
    const message = `${where} ${names} overwrote`;
    violations.push({ key, message, events: eventNumbers([write, by]) });
  }
}

function checkClocks(
  { key, writes }: KeyHistory,
  serverOrder: NonNullable<SiblingsOptions["serverOrder"]>,
  violations: Violation[],
): void {
  const puts = writes.filter(({ value }) => value !== null);
  for (const [i, a] of puts.entries()) {
    for (const b of puts.slice(i + 1)) {
      const found = serverOrder(key, a.value!, b.value!);
      const wanted = orderOf(a, b);
      if (found === undefined || found === wanted) continue;
      const message =
        `the order of the ${describeWrite(a)} relative to the ${describeWrite(b)} is ` +
        `"${found}" by the servers' clocks, but "${wanted}" by what clients observed`;
      violations.push({ key, message, events: eventNumbers([a, b]) });
    }
  }
}

function orderOf(a: RecordedWrite, b: RecordedWrite): CausalOrder {
  if (b.past.has(a.id)) return "before";
  return a.past.has(b.id) ? "after" : "concurrent";
}
