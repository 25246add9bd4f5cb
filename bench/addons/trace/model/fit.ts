// Fits a model to a trace, in one pass for the keys and one for the sizes.

import { type OperationTrace, UNKNOWN } from "../../../../workloads/traces/operation-trace.ts";
import { MODEL_FORMAT } from "../../../system/input/model-file.ts";
import {
  AccessHistory,
  DEPTH_CLASSES,
  NEIGHBOUR_CLASSES,
  OFFSET_CLASSES,
  toDepthClass,
} from "./access.ts";
import {
  ACTION_COUNT,
  ACTION_ROWS,
  Action,
  isWriteAction,
  listActions,
  toActionRow,
  toPreviousAction,
} from "./actions.ts";
import { accumulateHits, fitDepthBins } from "./depth-bins.ts";
import { type KeyOrder, measureDistinctBytes, sortKeys } from "./key-order.ts";
import { MODEL_VERSION, type TraceModel } from "./model.ts";
import { SizeCounter, toRank } from "./sizes.ts";

/** Fits a model to the first `length` operations; the default is all. */
export function fitModel(trace: OperationTrace, length: number = trace.length): TraceModel {
  const order = sortKeys(trace, length);
  const actions = listActions(trace, length);
  return {
    format: MODEL_FORMAT,
    version: MODEL_VERSION,
    operations: length,
    keys: order.sorted.length,
    leftOutShare: trace.leftOutShare,
    ...countAccesses(trace, order, actions),
    keySizes: fitKeySizes(trace, length),
    distinctKeyBytes: measureDistinctBytes(trace, order),
    ...fitValueSizes(trace, actions),
  };
}

function countAccesses(trace: OperationTrace, order: KeyOrder, actionList: Uint8Array) {
  const createTable = (rows: number, columns: number) =>
    Array.from({ length: rows }, () => new Uint32Array(columns));
  const depths = new Uint32Array(order.sorted.length + 1);
  const neighbours = createTable(DEPTH_CLASSES, NEIGHBOUR_CLASSES);
  const offsets = createTable(NEIGHBOUR_CLASSES, OFFSET_CLASSES);
  const actions = createTable(ACTION_ROWS, ACTION_COUNT);
  const history = new AccessHistory(order.sorted.length);
  const previous = new Uint8Array(order.sorted.length);
  for (let i = 0; i < actionList.length; i++) {
    const key = order.positions[trace.keys[i]!]!;
    const depth = history.stack.findDepth(key);
    const depthClass = toDepthClass(depth);
    history.classify(key);
    history.record(key);
    if (depth >= 0) depths[depth + 1]!++;
    neighbours[depthClass]![history.neighbourClass]!++;
    offsets[history.neighbourClass]![history.offsetClass]!++;
    actions[toActionRow(previous[key]!, depthClass)]![actionList[i]!]!++;
    previous[key] = toPreviousAction(previous[key]!, actionList[i]!);
  }
  return {
    reuse: fitDepthBins(accumulateHits(depths), actionList.length),
    neighbours: trimTable(neighbours),
    offsets: trimTable(offsets),
    actions: trimTable(actions),
  };
}

function trimRow(counts: Uint32Array): number[] {
  return [...counts.subarray(0, counts.findLastIndex((count) => count > 0) + 1)];
}

function trimTable(table: readonly Uint32Array[]): number[][] {
  const rows = table.map(trimRow);
  return rows.slice(0, rows.findLastIndex((row) => row.length > 0) + 1);
}

function fitKeySizes(trace: OperationTrace, length: number) {
  const counts = new Uint32Array(trace.table.count);
  for (let i = 0; i < length; i++) counts[trace.keys[i]!]!++;
  const counter = new SizeCounter();
  for (let key = 0; key < counts.length; key++)
    counter.add(toRank(counts[key]!, 0), trace.keySizes[key]!, counts[key]!);
  return counter.toTiers();
}

/** A hit counts with the size that the replay has stored, even if the trace gives another. */
function fitValueSizes(trace: OperationTrace, actions: Uint8Array) {
  const loaded = new SizeCounter();
  const written = new SizeCounter();
  const scans = new SizeCounter();
  const keyCount = trace.table.count;
  const reads = new Uint32Array(keyCount);
  const writes = new Uint32Array(keyCount);
  const sizes = new Int32Array(keyCount).fill(UNKNOWN);
  for (const key of trace.loaded) sizes[key] = trace.sizes[trace.firstSizes[key]!]!;
  const endValue = (key: number) => {
    const rank = toRank(reads[key]!, writes[key]!);
    if (writes[key]! > 0) written.add(rank, sizes[key]!, writes[key]!);
    else loaded.add(rank, sizes[key]!, reads[key]!);
    reads[key] = 0;
    writes[key] = 0;
  };
  let overwriteCount = 0;
  let resizeCount = 0;
  const wasWritten = new Uint8Array(keyCount);
  for (let i = 0; i < actions.length; i++) {
    const key = trace.keys[i]!;
    const action = actions[i]!;
    if (action === Action.scan) scans.add(0, trace.amounts[i]!, 1);
    const isLoadedOnly = wasWritten[key] === 0 && reads[key] === 0;
    // A scan needs its first key, whose size must be in the model even if nothing else reads it.
    if (action === Action.hit || (action === Action.scan && isLoadedOnly)) reads[key]!++;
    if (!isWriteAction(action)) continue;
    const size = trace.sizes[trace.amounts[i]!]!;
    const hasSize = sizes[key] !== UNKNOWN;
    if (hasSize) overwriteCount++;
    if (hasSize && size !== sizes[key]) resizeCount++;
    if (size !== sizes[key]) endValue(key);
    sizes[key] = size;
    writes[key]!++;
    wasWritten[key] = 1;
  }
  for (let key = 0; key < keyCount; key++) endValue(key);
  return {
    loadedSizes: loaded.toTiers(),
    writtenSizes: written.toTiers(),
    resizeShare: Number((resizeCount / Math.max(1, overwriteCount)).toPrecision(3)),
    scanLengths: scans.toHistogram(),
  };
}
