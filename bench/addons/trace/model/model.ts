// A model of a trace, and its JSON file. Apart from the name of the format it has only numbers:
// no key, no value, and no time. The classes that index its tables are defined in access.ts,
// actions.ts and sizes.ts. Rows and tables leave out their trailing zeros.

import { z } from "zod";
import { WorkloadError } from "../../../../workloads/errors.ts";
import {
  KEY_BYTES_MAX,
  TRACE_OPERATIONS_MAX,
  UNKNOWN,
  VALUE_BYTES_MAX,
} from "../../../../workloads/traces/operation-trace.ts";
import { MODEL_FORMAT } from "../../../system/input/model-file.ts";
import { DEPTH_CLASSES, NEIGHBOUR_CLASSES, OFFSET_CLASSES } from "./access.ts";
import { ACTION_COUNT, ACTION_ROWS, Action } from "./actions.ts";
import { DEPTH_BINS_MAX } from "./depth-bins.ts";
import { SIZE_BINS, TIER_COUNT } from "./sizes.ts";

/** Version 2 added read-modify-writes and `leftOutShare`. */
export const MODEL_VERSION = 2;

const count = z.int().min(0).max(TRACE_OPERATIONS_MAX);
const createTable = (rows: number, columns: number) =>
  z.array(z.array(count).max(columns)).max(rows);
const createHistogram = (min: number, max: number) => {
  const weight = z.number().min(1e-12).max(1e12);
  return z.array(z.tuple([z.int().min(min).max(max), weight])).max(SIZE_BINS);
};
const createTiers = (min: number, max: number) =>
  z
    .array(createHistogram(min, max).min(1))
    .refine(({ length }) => length === 0 || length === TIER_COUNT, `expected ${TIER_COUNT} tiers`);

const modelSchema = z.strictObject({
  format: z.literal(MODEL_FORMAT),
  version: z.literal([1, MODEL_VERSION]),
  /** The number of operations, and of distinct keys, in the trace. */
  operations: count.min(1),
  keys: count.min(1),
  /** The share of the recorded data commands that the trace did not replay. */
  leftOutShare: z.number().min(0).max(1).optional(),
  /** Accesses other than the first to each key, by reuse distance; see depth-bins.ts. */
  reuse: z.array(z.tuple([count, count])).max(DEPTH_BINS_MAX),
  /** Accesses by depth class and neighbour class. */
  neighbours: createTable(DEPTH_CLASSES, NEIGHBOUR_CLASSES),
  /** Accesses by neighbour class and offset class. */
  offsets: createTable(NEIGHBOUR_CLASSES, OFFSET_CLASSES),
  /** Operations by the previous action on their key and its age, and by their own action. */
  actions: createTable(ACTION_ROWS, ACTION_COUNT),
  keySizes: createTiers(1, KEY_BYTES_MAX),
  /** The mean number of bytes in which a key differs from the one before it. */
  distinctKeyBytes: z.int().min(0).max(KEY_BYTES_MAX),
  /** The sizes of values that exist before the trace, and of those that it writes. */
  loadedSizes: createTiers(UNKNOWN, VALUE_BYTES_MAX),
  writtenSizes: createTiers(UNKNOWN, VALUE_BYTES_MAX),
  /** The share of overwrites that change the size of the value. */
  resizeShare: z.number().min(0).max(1),
  scanLengths: createHistogram(1, VALUE_BYTES_MAX),
});

export type TraceModel = z.infer<typeof modelSchema>;

/** Returns JSON with one field a line. */
export function formatModel(model: TraceModel): string {
  const lines = Object.entries(model).map(([name, value]) => `"${name}": ${JSON.stringify(value)}`);
  return `{\n  ${lines.join(",\n  ")}\n}\n`;
}

/** Throws WORKLOAD_VALUE unless the text is a complete model of a version that is known here. */
export function parseModel(text: string): TraceModel {
  let json: { format?: unknown; version?: unknown } | null;
  try {
    json = JSON.parse(text);
  } catch {
    throw createModelError("the file is not valid JSON, and may be cut off");
  }
  if (json?.format !== MODEL_FORMAT)
    throw createModelError(`the file is not a model: its "format" is not "${MODEL_FORMAT}"`);
  if (typeof json.version === "number" && json.version > MODEL_VERSION) {
    const cause = `the file has version ${json.version}, and this ringbench reads ${MODEL_VERSION}`;
    throw new WorkloadError("WORKLOAD_VALUE", `trace model: ${cause}; upgrade ringbench`);
  }
  const { data: model, error } = modelSchema.safeParse(json);
  if (model === undefined) {
    const { path, code, message } = error.issues[0]!;
    // The message about an unknown field would repeat its name, which may be any text.
    const isUnknown = code === "unrecognized_keys";
    throw createModelError(
      isUnknown ? "the file has an unknown field" : `"${path.join(".")}" is invalid (${message})`,
    );
  }
  const problem = findContradiction(model);
  if (problem !== undefined) throw createModelError(problem);
  return model;
}

function findContradiction(model: TraceModel): string | undefined {
  for (const name of ["neighbours", "offsets", "actions"] as const) {
    const sum = model[name].flat().reduce((total, each) => total + each, 0);
    if (sum !== model.operations)
      return `"${name}" adds up to ${sum}, but "operations" is ${model.operations}`;
  }
  const accesses = model.reuse.reduce((sum, [, each]) => sum + each, model.keys);
  if (accesses !== model.operations)
    return `"keys" and "reuse" add up to ${accesses}, but "operations" is ${model.operations}`;
  if (model.reuse.some(([end], i) => end <= (model.reuse[i - 1]?.[0] ?? 0) || end > model.keys))
    return `the distances in "reuse" do not rise from 1 to at most the ${model.keys} keys`;
  const has = (action: number) => model.actions.some((row) => (row[action] ?? 0) > 0);
  if (model.keySizes.length === 0) return '"keySizes" is empty';
  if (
    [Action.update, Action.insert, Action.readModifyWrite].some(has) &&
    model.writtenSizes.length === 0
  )
    return '"actions" has writes, but "writtenSizes" is empty';
  if (has(Action.scan) && model.scanLengths.length === 0)
    return '"actions" has scans, but "scanLengths" is empty';
  return undefined;
}

function createModelError(cause: string): WorkloadError {
  const fix = "write it again with `ringbench trace FILE --save-model MODEL`";
  return new WorkloadError("WORKLOAD_VALUE", `trace model: ${cause}; ${fix}`);
}
