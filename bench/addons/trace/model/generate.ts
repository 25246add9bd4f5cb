// Draws a trace from a model: first the key of each operation, then its action, and last the sizes,
// which depend on how often each key and value turned out to be used.

import { checkInteger, WorkloadError } from "../../../../workloads/errors.ts";
import { Random } from "../../../../workloads/random.ts";
import {
  formatLeftOutPercent,
  MODEL_TRACE_FORMAT,
  OperationTrace,
  TRACE_OPERATIONS_MAX,
  UNKNOWN,
} from "../../../../workloads/traces/operation-trace.ts";
import { Action, drawActions, isWriteAction, KIND_OF_ACTION } from "./actions.ts";
import { type Accesses, drawKeys } from "./draw-keys.ts";
import type { TraceModel } from "./model.ts";
import { assignSizes, SizeUrn, toRank } from "./sizes.ts";

interface GenerateOptions {
  /** 1 to TRACE_OPERATIONS_MAX. */
  readonly operations: number;
  /**
   * The most keys to use; the default is the number in the trace. It bounds the key space, and does
   * not scale the reuse distances: a cache of a given number of keys keeps its hit ratio.
   *
   * - With fewer than the trace has, a new key or a longer distance becomes one of the least
   *   recently used keys, so it still misses every cache well below `records`.
   * - More are used only by a run that is longer than the trace, in which new keys keep coming at
   *   the trace's mean rate.
   */
  readonly records?: number | undefined;
  readonly seed: number;
}

const TOTAL_KEY_BYTES_MAX = 2 ** 30;

/** The same arguments give the same trace. Throws WORKLOAD_VALUE for a number out of range. */
export function generateTrace(model: TraceModel, options: GenerateOptions): OperationTrace {
  const { operations, records = model.keys, seed } = options;
  checkInteger("operations of a trace model", operations, 1, TRACE_OPERATIONS_MAX);
  checkInteger("records", records, 1, Number.MAX_SAFE_INTEGER);
  checkInteger("seed", seed, 0, Number.MAX_SAFE_INTEGER);
  const random = new Random(seed).split("trace model");
  const reachedKeys = Math.ceil(model.keys * Math.max(1, operations / model.operations));
  const keyCount = Math.min(records, reachedKeys, operations);
  const accesses = drawKeys(model, operations, keyCount, random.split("keys"));
  const actions = drawActions(model.actions, accesses, random.split("actions"));
  const amounts = drawAmounts(model, accesses, actions, random.split("sizes"));
  const formatKey = createKeyFormatter(model, accesses, random.split("names"));
  const trace = new OperationTrace();
  const keyNumbers = new Int32Array(keyCount).fill(-1);
  for (let i = 0; i < operations; i++) {
    const key = accesses.keys[i]!;
    if (keyNumbers[key] === -1) keyNumbers[key] = trace.addKey(formatKey(key), 0, i + 1);
    trace.add(KIND_OF_ACTION[actions[i]!]!, keyNumbers[key]!, amounts[i]!, i + 1);
  }
  trace.format = MODEL_TRACE_FORMAT;
  trace.recordedCount = operations;
  trace.leftOutShare = model.leftOutShare ?? 0;
  trace.readerNotes.push(...describeLeftOutCommands(model));
  trace.timeProblem = "a model has no timestamps";
  return trace.finish();
}

/** Returns the amount of each operation for `OperationTrace.add`. */
function drawAmounts(model: TraceModel, accesses: Accesses, actions: Uint8Array, random: Random) {
  const { keys, keyCount } = accesses;
  let writeCount = 0;
  let scanCount = 0;
  for (let i = 0; i < actions.length; i++) {
    if (isWriteAction(actions[i]!)) writeCount++;
    else if (actions[i] === Action.scan) scanCount++;
  }
  // Each key starts with the value of its own number; a write of another size starts a new value.
  const current = new Uint32Array(keyCount).map((_, key) => key);
  const capacity = keyCount + (model.resizeShare > 0 ? writeCount : keyCount);
  const reads = new Uint32Array(capacity);
  const writes = new Uint32Array(capacity);
  const hasLoadedSizes = model.loadedSizes.some((tier) => tier.some(([size]) => size !== UNKNOWN));
  const amounts = new Int32Array(keys.length);
  let valueCount = keyCount;
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i]!;
    const value = current[key]!;
    const isUnused = reads[value] === 0 && writes[value] === 0;
    if (actions[i] === Action.hit || (actions[i] === Action.scan && isUnused)) reads[value]!++;
    else if (isWriteAction(actions[i]!)) {
      const isUnknown = writes[value] === 0 && !hasLoadedSizes;
      const isResized = isUnknown || random.nextDouble() < model.resizeShare;
      if (!isUnused && isResized) current[key] = valueCount++;
      writes[current[key]!]!++;
    }
    amounts[i] = current[key]!;
  }
  const ranks = new Uint16Array(valueCount).map((_, value) =>
    toRank(reads[value]!, writes[value]!),
  );
  const written = assignSizes(model.writtenSizes, ranks, writes, random);
  for (let value = 0; value < valueCount; value++) if (writes[value]! > 0) reads[value] = 0;
  const loadedTiers = model.loadedSizes.length > 0 ? model.loadedSizes : model.writtenSizes;
  const loaded = assignSizes(loadedTiers, ranks, reads, random);
  const scanLengths = new SizeUrn(model.scanLengths, scanCount);
  for (let i = 0; i < keys.length; i++) {
    const action = actions[i]!;
    const size = (writes[amounts[i]!]! > 0 ? written : loaded)[amounts[i]!]!;
    if (action === Action.scan) amounts[i] = scanLengths.draw(1, random);
    else if (action === Action.miss) amounts[i] = 0;
    // A read of size 0 would be a miss.
    else if (action === Action.delete || (action === Action.hit && size === 0))
      amounts[i] = UNKNOWN;
    else amounts[i] = size;
  }
  return amounts;
}

/** In the order of their bytes. */
const HEX_DIGITS = "0123456789abcdef";
const DENSE_DIGITS = "-0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz";

/**
 * A key consists of a common prefix, its position in digits of a fixed width, as many random digits
 * as make it as distinct as the trace's keys, and padding. It exceeds its size only if the position
 * does not fit.
 */
function createKeyFormatter(model: TraceModel, { keys, keyCount }: Accesses, random: Random) {
  const counts = new Uint32Array(keyCount);
  for (let i = 0; i < keys.length; i++) counts[keys[i]!]!++;
  const ranks = new Uint16Array(keyCount).map((_, key) => toRank(counts[key]!, 0));
  const sizes = assignSizes(model.keySizes, ranks, counts, random);
  if (sizes.reduce((sum, size) => sum + Math.max(0, size), 0) > TOTAL_KEY_BYTES_MAX) {
    const cause = `${keyCount} keys of the model's sizes would take more than 1 GiB`;
    throw new WorkloadError("WORKLOAD_VALUE", `trace model: ${cause}; lower --records`);
  }
  const shortest = Math.min(...model.keySizes.flat().map(([size]) => size));
  const digits = 16 ** shortest >= keyCount ? HEX_DIGITS : DENSE_DIGITS;
  let width = 1;
  while (digits.length ** width < keyCount) width++;
  const randomBytes = Math.max(0, model.distinctKeyBytes - 1);
  const prefixBytes = Math.max(0, shortest - width - randomBytes);
  const bytes = Buffer.alloc(Math.max(width, ...model.keySizes.flat().map(([size]) => size)), "k");
  return (key: number): string => {
    const end = prefixBytes + width;
    for (let i = end - 1, rest = key; i >= prefixBytes; i--) {
      bytes[i] = digits.charCodeAt(rest % digits.length);
      rest = Math.floor(rest / digits.length);
    }
    for (let i = end; i < Math.min(end + randomBytes, sizes[key]!); i++)
      bytes[i] = HEX_DIGITS.charCodeAt(random.nextInt32() & 15);
    return bytes.toString("latin1", 0, Math.max(end, sizes[key]!));
  };
}

function describeLeftOutCommands({ version, leftOutShare = 0 }: TraceModel): string[] {
  const old = "models of earlier releases have only the strings of a Redis capture";
  if (version === 1) return [`${old}; if this is one, make it again with trace --save-model`];
  const percent = formatLeftOutPercent(leftOutShare);
  return leftOutShare === 0 ? [] : [`${percent} % of the data commands were left out of the model`];
}
