// Converts a spec object to an experiment, using the same parser and validation as for a file.

import { listCodeAndAddresses } from "../methods/experiment/earlier-result.ts";
import {
  type ExperimentDetails,
  type ExperimentOptions,
  prepareExperiment,
} from "../methods/experiment/method.ts";
import type { Method } from "../run/benchmark.ts";
import { parseExperiment } from "../spec/experiment-file.ts";
import { withFileContext } from "../spec/experiment-input.ts";
import { UsageError } from "../system/usage.ts";
import { checkCodeUnchanged } from "./loaded-code.ts";

/** Returns the function that validates and plans the experiment, and prepares it to be run. */
export function createMethod(
  spec: unknown,
  { dir, keep, allowCommands }: Pick<ExperimentOptions, "dir" | "keep" | "allowCommands">,
): Method<ExperimentDetails> {
  return async (session) => {
    const experiment = await withFileContext(undefined, () => parseExperiment(serialize(spec)));
    // Check before planning, which loads the modules even if it later fails.
    checkCodeUnchanged(listCodeAndAddresses(experiment).code.map((engine) => ({ engine })));
    const options = { title: "Experiment", dir, keep, allowCommands };
    return prepareExperiment(experiment, options, session);
  };
}

const OPTIONS = ["signal", "onEvent", "out", "dir", "explain", "keep", "allowCommands"];

/** JSON is a subset of YAML. Throws UsageError for values that JSON would drop or change. */
function serialize(spec: unknown): string {
  if (!isPlainObject(spec)) {
    throw new UsageError('the spec must be an object, such as { workload: "workloada" }');
  }
  const option = OPTIONS.find((name) => name in spec);
  if (option !== undefined) {
    throw new UsageError(
      `${option}: this is an option, not part of the spec; move it to the second argument`,
    );
  }
  checkValue(spec, "", []);
  return JSON.stringify(spec, null, 2);
}

function checkValue(value: unknown, path: string, parents: readonly unknown[]): void {
  if (typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)) return;
  if (parents.includes(value)) throw new UsageError(`${path}: circular reference`);
  const ancestors = [...parents, value];
  if (Array.isArray(value)) {
    for (const [i, child] of value.entries()) checkValue(child, `${path}[${i}]`, ancestors);
  } else if (isPlainObject(value)) {
    for (const [name, child] of Object.entries(value)) {
      if (child !== undefined) checkValue(child, path === "" ? name : `${path}.${name}`, ancestors);
    }
  } else {
    const isPrintable = value === null || value === undefined || typeof value === "number";
    const found = isPrintable ? String(value) : `a value of type ${typeof value}`;
    // Engines run in separate processes, so a function or an instance cannot be passed to them.
    const advice = /(^|\.)engine\b/.test(path) ? "; specify a custom engine by its path" : "";
    throw new UsageError(
      `${path}: expected a string, a number, a list or a plain object, got ${found}${advice}`,
    );
  }
}

/** Compares the tag so that objects from another realm, as in test runners, are accepted too. */
function isPlainObject(value: unknown): value is object {
  return Object.prototype.toString.call(value) === "[object Object]";
}
