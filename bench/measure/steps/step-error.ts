// Describes the error of a step, with its position in the user's code.

import path from "node:path";
import { listStackPositions } from "../../../engines/error-position.ts";

const ROOT = path.join(import.meta.dirname, "../../..");
/** A user's file may lie in a checkout of ringbench, so only these folders are ringbench's code. */
const OWN_FOLDERS = ["bench", "cluster", "engines", "workloads"].map((name) => {
  return path.join(ROOT, name, path.sep);
});

export function describeStepError(error: unknown, file: string): string {
  return `${describeThrown(error)} (${locateStepError(error, file)})`;
}

/** Returns `at mine.ts:3:7`, or `in FILE` if the error has no position in the user's code. */
export function locateStepError(error: unknown, file: string): string {
  const position = listStackPositions(error).find(isUserCode);
  return position === undefined ? `in ${file}` : `at ${toShortPath(position)}`;
}

function isUserCode(position: string): boolean {
  const isDependency = position.includes(`${path.sep}node_modules${path.sep}`);
  return !isDependency && !OWN_FOLDERS.some((folder) => position.startsWith(folder));
}

function toShortPath(position: string): string {
  const relative = path.relative(process.cwd(), position);
  return relative.startsWith("..") ? position : relative;
}

function describeThrown(error: unknown): string {
  if (!(error instanceof Error)) {
    return typeof error === "object" ? "it threw an object that is not an Error" : String(error);
  }
  const { code, name, message } = error as Error & { readonly code?: unknown };
  return `${typeof code === "string" ? code : name}: ${message}`;
}
