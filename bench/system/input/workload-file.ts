// Loads a user's workload file. Importing is asynchronous and creating a workload is not, so each
// process or thread loads the files of its runs first. Nothing else imports them, which keeps an
// agent from running a file whose name it receives.

import assert from "node:assert";
import { findErrorPosition } from "../../../engines/error-position.ts";
import {
  describeMissingFile,
  importUserModule,
  isPath,
  toAbsoluteSpecifier,
} from "../../../engines/user-module.ts";
import type { WorkloadOptions } from "../../../workloads/catalogue.ts";
import { WorkloadError } from "../../../workloads/errors.ts";
import { checkDefinition, type WorkloadDefinition } from "../../../workloads/steps/definition.ts";
import type { Requirement } from "../../../workloads/steps/public.ts";
import { StepWorkload } from "../../../workloads/steps/step-workload.ts";

const definitions = new Map<string, WorkloadDefinition>();

/** Whether the name of a workload is a path, such as `./mine.ts`. */
export function isWorkloadFile(name: string): boolean {
  return isPath(name);
}

export function hasWorkloadFile(run: { readonly workload: { readonly name: string } }): boolean {
  return isWorkloadFile(run.workload.name);
}

/** Loads the files among these workload names. Rejects with WORKLOAD_MODULE. */
export async function loadWorkloadFiles(names: readonly string[]): Promise<void> {
  for (const file of new Set(names.filter(isWorkloadFile))) {
    const exported = await importUserModule(file, (cause, message) => {
      const position = findErrorPosition(cause);
      const where = position === undefined ? "" : ` (at ${position})`;
      return new WorkloadError("WORKLOAD_MODULE", `cannot load ${file}: ${message}${where}`);
    });
    if (exported === undefined) {
      throw new WorkloadError("WORKLOAD_MODULE", `workload ${file}: ${describeMissingFile(file)}`);
    }
    const workload = exported.workload ?? exported.default;
    if (workload === undefined) {
      const found = Object.keys(exported).join(", ") || "nothing";
      const fix = "write `export const workload = { steps: { ... } }`";
      throw new WorkloadError("WORKLOAD_MODULE", `${file} exports ${found}; ${fix}`);
    }
    definitions.set(toAbsoluteSpecifier(file), checkDefinition(file, workload));
  }
}

/** Returns none for a file that has not been loaded. */
export function getFileRequirements(file: string): readonly Requirement[] {
  return definitions.get(toAbsoluteSpecifier(file))?.requires ?? [];
}

/** Throws like the constructor of StepWorkload. */
export function createFileWorkload(file: string, options: WorkloadOptions): StepWorkload {
  const definition = definitions.get(toAbsoluteSpecifier(file));
  assert(definition !== undefined, `${file} must be loaded with loadWorkloadFiles first`);
  return new StepWorkload(file, definition, options);
}
