// An action is the effect of an operation on its key. Each key has a Markov chain: the next action
// depends on the previous one and on how long ago that was. So it knows whether writes go to the
// keys that are read, and that a miss is soon followed by a write.

import type { Random } from "../../../../workloads/random.ts";
import type { OperationTrace } from "../../../../workloads/traces/operation-trace.ts";
import { isWrite, OperationKind } from "../../../../workloads/workload.ts";

export const Action = {
  hit: 0,
  miss: 1,
  update: 2,
  insert: 3,
  delete: 4,
  scan: 5,
  readModifyWrite: 6,
} as const;
export const ACTION_COUNT = 7;
export const KIND_OF_ACTION: readonly OperationKind[] = [
  OperationKind.read,
  OperationKind.read,
  OperationKind.update,
  OperationKind.insert,
  OperationKind.delete,
  OperationKind.scan,
  OperationKind.readModifyWrite,
];
/** Depth classes are merged in pairs, to keep the table small. */
const AGES = 7;
/** Row 0 is for first accesses; the others are by previous action and age. */
export const ACTION_ROWS = 1 + ACTION_COUNT * AGES;

export function isWriteAction(action: number): boolean {
  return isWrite(KIND_OF_ACTION[action]!);
}

export function toActionRow(previousAction: number, depthClass: number): number {
  return depthClass === 0 ? 0 : 1 + previousAction * AGES + ((depthClass - 1) >>> 1);
}

/** A key counts as deleted until it is written again, so that it has no hit in between. */
export function toPreviousAction(previousAction: number, action: number): number {
  return previousAction === Action.delete && !isWriteAction(action) ? previousAction : action;
}

/** Returns the action of each of the first `length` operations, as one client replays them. */
export function listActions(trace: OperationTrace, length: number): Uint8Array {
  const exists = new Uint8Array(trace.table.count);
  for (const key of trace.loaded) exists[key] = 1;
  const actions = new Uint8Array(length);
  for (let i = 0; i < length; i++) {
    const key = trace.keys[i]!;
    const kind = trace.kinds[i] as OperationKind;
    if (isWrite(kind)) exists[key] = 1;
    else if (kind === OperationKind.delete) exists[key] = 0;
    const isMiss = kind === OperationKind.read && (trace.redirected[i] === 1 || exists[key] === 0);
    actions[i] = isMiss ? Action.miss : KIND_OF_ACTION.indexOf(kind);
  }
  return actions;
}

/** An action that is this many operations behind its share is drawn about twice as often. */
const CORRECTION_OPERATIONS = 16;

/** Draws an action for each access. The chain alone would miss the mix, so it is corrected. */
export function drawActions(
  table: readonly (readonly number[])[],
  accesses: { keys: Uint32Array; depthClasses: Uint8Array; keyCount: number },
  random: Random,
): Uint8Array {
  const { keys, depthClasses } = accesses;
  const total = table.flat().reduce((sum, count) => sum + count, 0);
  const shares = Float64Array.from({ length: ACTION_COUNT }, (_, action) =>
    table.reduce((sum, row) => sum + (row[action] ?? 0) / total, 0),
  );
  const rows = new Float64Array(ACTION_ROWS * ACTION_COUNT);
  for (let row = 0; row < ACTION_ROWS; row++) {
    // One pseudo-count lets the correction reach every action, also in rows that the trace lacks.
    for (let action = 0; action < ACTION_COUNT; action++)
      rows[row * ACTION_COUNT + action] = (table[row]?.[action] ?? 0) + shares[action]!;
  }
  const previous = new Uint8Array(accesses.keyCount);
  const debts = new Float64Array(ACTION_COUNT);
  const sums = new Float64Array(ACTION_COUNT);
  const actions = new Uint8Array(keys.length);
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i]!;
    const row = toActionRow(previous[key]!, depthClasses[i]!) * ACTION_COUNT;
    let sum = 0;
    for (let action = 0; action < ACTION_COUNT; action++) {
      debts[action]! += shares[action]!;
      const factor = 1 + Math.abs(debts[action]!) / (3 * CORRECTION_OPERATIONS);
      const cube = factor * factor * factor;
      const isPossible = action !== Action.hit || previous[key] !== Action.delete;
      if (isPossible) sum += rows[row + action]! * (debts[action]! > 0 ? cube : 1 / cube);
      sums[action] = sum;
    }
    const draw = random.nextDouble() * sum;
    let action = 0;
    while (action < ACTION_COUNT - 1 && sums[action]! <= draw) action++;
    debts[action]!--;
    actions[i] = action;
    previous[key] = toPreviousAction(previous[key]!, action);
  }
  return actions;
}
