// Checks the shape of what a workload file exports, which may be plain JavaScript.

import { WorkloadError } from "../errors.ts";
import { describeUnknownName, quoteInput } from "../nearest.ts";
import type { Requirement, Workload as WorkloadDefinition } from "./public.ts";

export type { WorkloadDefinition };

const FIELDS = ["parameters", "requires", "timeoutMs", "load", "steps"];
const STEP_FIELDS = ["weight", "run"];
const REQUIREMENTS: readonly Requirement[] = ["scan", "atomicBatch"];

/** Each step keeps histograms for every interval of a run. */
const STEPS_MAX = 64;
const TIMEOUT_MS_MAX = 86_400_000;

/**
 * A name must be a single word in claims and gates. The lower-case initial keeps it apart from the
 * names of YCSB's operations, to which reports give a special meaning.
 */
const NAME = /^[a-z]\w{0,39}$/;
const NAME_RULE = "a lower-case letter, followed by at most 39 letters, digits or underscores";
/** Reports use these names for all steps together. */
const RESERVED_STEP_NAMES = ["all", "overall"];
/** A swept parameter labels its rows, as these settings do. */
const RESERVED_PARAMETER_NAMES = [
  ...["target", "engine", "store", "workload", "part", "faults", "durability", "cacheBytes"],
  ...["records", "operations", "seconds", "valueBytes", "clients", "rate", "arrivals", "cold"],
  ...["nodes", "replicas", "reads", "writes", "n", "r", "w", "level", "conflicts", "latency"],
];

/** A field of the module that has the wrong type or value. */
class ShapeError extends Error {}

/** Throws WORKLOAD_MODULE, with the name of the first invalid field. */
export function checkDefinition(file: string, exported: unknown): WorkloadDefinition {
  try {
    checkWorkload(exported);
    return exported as WorkloadDefinition;
  } catch (error) {
    if (!(error instanceof ShapeError)) throw error;
    const manual = "see docs/extend/own-workload.md";
    const separator = error.message.endsWith("?") ? "" : `; ${manual}`;
    throw new WorkloadError("WORKLOAD_MODULE", `${file}: ${error.message}${separator}`);
  }
}

function checkWorkload(exported: unknown): void {
  const workload = checkObject("the export `workload`", exported, FIELDS);
  const { parameters = {}, requires = [], timeoutMs, load, steps } = workload;
  for (const [name, value] of Object.entries(checkObject("parameters", parameters))) {
    checkName("parameters", name, RESERVED_PARAMETER_NAMES);
    const isValid = Number.isFinite(value) || ["string", "boolean"].includes(typeof value);
    expect(isValid, `parameters.${name}`, "a number, a string or a boolean", value);
  }
  expect(Array.isArray(requires), "requires", 'an array, such as ["scan"]', requires);
  for (const name of requires as unknown[]) {
    if (REQUIREMENTS.includes(name as Requirement)) continue;
    throw new ShapeError(describeUnknownName("entry of requires", String(name), REQUIREMENTS));
  }
  const isTimeout = typeof timeoutMs === "number" && timeoutMs >= 1 && timeoutMs <= TIMEOUT_MS_MAX;
  const range = `a number from 1 to ${TIMEOUT_MS_MAX}`;
  expect(timeoutMs === undefined || isTimeout, "timeoutMs", range, timeoutMs);
  expect(load === undefined || typeof load === "function", "load", "a function", load);
  const entries = Object.entries(checkObject("steps", steps));
  if (entries.length === 0 || entries.length > STEPS_MAX) {
    throw new ShapeError(`steps must have 1 to ${STEPS_MAX} entries, got ${entries.length}`);
  }
  for (const [name, step] of entries) checkStep(name, step);
}

function checkStep(name: string, step: unknown): void {
  checkName("steps", name, RESERVED_STEP_NAMES);
  const { weight = 1, run } = checkObject(`steps.${name}`, step, STEP_FIELDS);
  expect(typeof run === "function", `steps.${name}.run`, "an async function", run);
  const isValid = isWeight(weight) || typeof weight === "function";
  expect(isValid, `steps.${name}.weight`, "a number of at least 0, or a function", weight);
}

export function isWeight(value: unknown): value is number {
  return Number.isFinite(value) && (value as number) >= 0;
}

function checkName(field: string, name: string, reserved: readonly string[]): void {
  const subject = `the name ${quoteInput(name)} in ${field}`;
  if (!NAME.test(name)) throw new ShapeError(`${subject} must be ${NAME_RULE}`);
  if (reserved.includes(name)) throw new ShapeError(`${subject} is reserved; choose another`);
}

/** @param known the valid fields. By default, all are valid. */
function checkObject(field: string, value: unknown, known?: readonly string[]) {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  const expected = known === undefined ? "an object" : `an object with ${known.at(-1)}`;
  expect(isObject, field, expected, value);
  const unknown = known && Object.keys(value as object).find((name) => !known.includes(name));
  if (unknown === undefined) return value as Readonly<Record<string, unknown>>;
  throw new ShapeError(`${field} has an ${describeUnknownName("field", unknown, known!)}`);
}

function expect(isValid: boolean, field: string, expected: string, value: unknown): void {
  if (!isValid) throw new ShapeError(`${field} must be ${expected}, got ${describeValue(value)}`);
}

/** Describes a value of any type for an error message. */
export function describeValue(value: unknown): string {
  if (typeof value === "string") return quoteInput(value);
  if (typeof value === "function") return "a function";
  if (value instanceof Promise) return "a promise";
  if (Array.isArray(value)) return "an array";
  return typeof value === "object" && value !== null ? "an object" : String(value);
}
