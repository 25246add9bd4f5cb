// Node caches a module for the life of the process. After an edit, a second benchmark would measure
// the old code of an engine, and record the hash of the new one.

import path from "node:path";
import { hashCode, toModulePath } from "../plan/user-modules.ts";
import { UsageError } from "../system/usage.ts";

/** The hash of each user module at the time when a benchmark first referred to it. */
const firstHashes = new Map<string, string>();

/** Throws UsageError if a module of these runs has changed since an earlier benchmark. */
export function checkCodeUnchanged(runs: Parameters<typeof hashCode>[0]): void {
  for (const { path: name, sha256 } of hashCode(runs)) {
    const file = path.resolve(toModulePath(name));
    if (firstHashes.getOrInsert(file, sha256) === sha256) continue;
    const reason = "Node caches the old code";
    const problem = `${name} has changed since this process loaded it, and ${reason}`;
    throw new UsageError(`${problem}; start a new process`);
  }
}
