// Checks that no acknowledged write is lost: at the end, after all faults and repairs, every
// replica of the write's key holds a value that has the write in its causal past. H(s) is the
// causal past of s, and s "has seen" the writes in it (causality.ts).
//
// With siblings, for every acknowledged write w, each replica holds some s with w in H(s). With
// last-write-wins, a newer write may have replaced w without having seen it: the replica must hold
// some value, but not a value that w overwrote. In both cases, a write that has disappeared
// although no other write had seen it counts as a lost update. A delete is lost if a value that it
// had seen reappears.

import {
  buildCausalHistory,
  describeWrite,
  type KeyHistory,
  listEventNumbers,
  mapOverwrittenWrites,
  type RecordedWrite,
  WriteSet,
} from "./causality.ts";
import type { HistoryEvent, Verdict, Violation } from "./history.ts";

/** The final state of one key on one replica. */
export interface ReplicaState {
  readonly replica: string;
  /** Values, without tombstones. */
  readonly siblings: readonly string[];
}

export interface LostWritesOptions {
  readonly conflicts: "siblings" | "last-write-wins";
  /** The final state of all replicas of each key. A missing key is on no replica. */
  readonly final: ReadonlyMap<string, readonly ReplicaState[]>;
  /**
   * Whether a value may still be stored although an acknowledged delete had it in its causal past.
   */
  readonly mayStay?: boolean;
}

export interface LostWritesVerdict extends Verdict {
  /** The number of acknowledged writes that disappeared without being seen by another one. */
  readonly lostUpdates: number;
}

interface Tally {
  readonly options: LostWritesOptions;
  readonly violations: Violation[];
  operations: number;
  lostUpdates: number;
}

/** Throws the same HistoryErrors as `buildCausalHistory`. */
export function checkLostWrites(
  events: readonly HistoryEvent[],
  options: LostWritesOptions,
): LostWritesVerdict {
  const tally: Tally = { options, violations: [], operations: 0, lostUpdates: 0 };
  for (const history of buildCausalHistory(events).values()) checkKey(history, tally);
  const { violations, operations, lostUpdates } = tally;
  return { checker: "lost-writes", operations, violations, undecided: [], lostUpdates };
}

function checkKey(history: KeyHistory, tally: Tally): void {
  const states = tally.options.final.get(history.key) ?? [];
  const pasts = states.map(({ siblings }) => unitePasts(history, siblings));
  const surviving = new WriteSet(history.writes.length);
  for (const past of pasts) surviving.addAll(past);
  const acknowledged = history.writes.filter((write) => write.isAcknowledged);
  tally.operations += acknowledged.length;
  const overwritten = mapOverwrittenWrites(history);
  for (const write of acknowledged) {
    if (write.value === null) {
      if (tally.options.mayStay !== true) checkDelete(history, write, states, tally);
      continue;
    }
    const lostAt = states.filter((state, i) => isLost(history, write, state, pasts[i]!, tally));
    const isLostEverywhere = states.length === 0 && isMissing(history, write, surviving);
    if (!overwritten.has(write.id) && isMissing(history, write, surviving)) tally.lostUpdates++;
    if (lostAt.length === 0 && !isLostEverywhere) continue;
    tally.violations.push(createLossViolation(history.key, write, lostAt));
  }
}

function isLost(
  history: KeyHistory,
  write: RecordedWrite,
  state: ReplicaState,
  past: WriteSet,
  { options }: Tally,
): boolean {
  if (!isMissing(history, write, past)) return false;
  if (options.conflicts === "siblings") return true;
  if (state.siblings.length === 0) return history.deletes.length === 0;
  return state.siblings.every((value) => {
    const survivor = history.byValue.get(value);
    return survivor !== undefined && write.past.has(survivor.id);
  });
}

/** Whether the write is in neither `past` nor the causal past of any delete. */
function isMissing({ deletes }: KeyHistory, { id }: RecordedWrite, past: WriteSet): boolean {
  return !past.has(id) && !deletes.some((deletion) => deletion.past.has(id));
}

function checkDelete(
  { key, byValue }: KeyHistory,
  deletion: RecordedWrite,
  states: readonly ReplicaState[],
  { violations }: Tally,
): void {
  for (const { replica, siblings } of states) {
    const resurrected = siblings
      .map((value) => byValue.get(value))
      .find((write) => {
        return write !== undefined && deletion.past.has(write.id);
      });
    if (resurrected === undefined) continue;
    violations.push({
      key,
      message:
        `replica ${replica} holds the ${describeWrite(resurrected)}, although the acknowledged ` +
        `${describeWrite(deletion)} deleted it`,
      events: listEventNumbers([resurrected, deletion]),
    });
  }
}

function unitePasts({ writes, byValue }: KeyHistory, siblings: readonly string[]): WriteSet {
  const past = new WriteSet(writes.length);
  for (const value of siblings) {
    const write = byValue.get(value);
    if (write !== undefined) past.addAll(write.past);
  }
  return past;
}

function createLossViolation(
  key: string,
  write: RecordedWrite,
  lostAt: readonly ReplicaState[],
): Violation {
  const held = lostAt.map(({ replica, siblings }) => {
    return `replica ${replica} holds ${siblings.length === 0 ? "nothing" : siblings.join(", ")}`;
  });
  const where = held.length === 0 ? "no replica holds the key" : held.join("; ");
  const message = `the acknowledged ${describeWrite(write)} is lost: ${where}`;
  return { key, message, events: listEventNumbers([write]) };
}
