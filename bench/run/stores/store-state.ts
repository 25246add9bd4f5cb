// The file that describes a kept store, and the changes of state that a trial records in it. The
// invariants are those of kept-stores.ts.

import fs from "node:fs";
import path from "node:path";
import { getBootId } from "../../../engines/storage/log/log-file.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { OperationKind, type Workload } from "../../../workloads/workload.ts";
import type { KeptFolder } from "../../plan/planned-run.ts";
import { syncFiles } from "../../system/data-files.ts";

export const DESCRIPTION_FILE = "ringbench-store.json";

/**
 * The state of a store's records, ordered from most to least like a fresh load. "changed" means
 * that records were inserted or deleted.
 */
const STATES = ["filled", "updated", "changed", "loading"] as const;
export type State = (typeof STATES)[number];

export interface Description {
  readonly state: State;
  /** The parameters that determine the store's files. The keys appear in messages to the user. */
  readonly contents: Readonly<Record<string, string | number>>;
  /** A hash of sampled records, which detects differences in all other workload properties. */
  readonly digest: string;
  /** See `countUpdatingRuns`. */
  readonly updatingRuns?: number;
  /** The cache size during the load, which determines the file sizes of some engines. */
  readonly cacheBytes?: number;
  /**
   * Identifies the boot in which the store was left with unsynced files; absent if all files are
   * synced.
   */
  readonly openSince?: number | undefined;
}

/** Returns undefined if the directory is not a kept store. */
export function readDescription(dir: string): Description | undefined {
  const file = path.join(dir, DESCRIPTION_FILE);
  if (!fs.existsSync(file)) return undefined;
  return JSON.parse(fs.readFileSync(file, "utf8")) as Description;
}

/** Whether the folder belongs to `--keep`, and not to a command that removes it at its end. */
export function isKeptByUser(kept: KeptFolder | undefined): boolean {
  return kept !== undefined && readDescription(path.dirname(kept.dir)) !== undefined;
}

export function writeDescription(dir: string, description: Description): void {
  saveFile(path.join(dir, DESCRIPTION_FILE), `${JSON.stringify(description, null, 2)}\n`);
}

// The following functions run in the process that uses a store. A temporary store has no
// description, so for such a store they record nothing.

/** Call before an engine opens the store. Empties a store that is about to be loaded. */
export function markStoreOpen({ dir, changes }: KeptFolder): void {
  const openSince = getBootId(nodeFileSystem);
  update(dir, ({ state }) => ({ state: changes === undefined ? "loading" : state, openSince }));
  if (changes === undefined) fs.rmSync(dir, { recursive: true, force: true });
}

/** Call after the engine has closed the store. */
export function markStoreClosed({ dir }: KeptFolder): void {
  syncFiles(dir);
  update(dir, () => ({ openSince: undefined }));
}

/** Call when all records are loaded and flushed. */
export function markStoreLoaded({ dir }: KeptFolder): void {
  update(dir, () => ({ state: "filled" }));
}

/** Call before a workload runs on the store. */
export function markRunStarted({ dir }: KeptFolder, workload: Workload, hasWriter: boolean): void {
  const after = STATES.indexOf(hasWriter ? "updated" : "filled");
  const own = Math.max(after, STATES.indexOf(getStateAfter(workload)));
  update(dir, (before) => ({
    state: STATES[Math.max(own, STATES.indexOf(before.state))]!,
    ...(STATES[own] === "updated" && { updatingRuns: countUpdatingRuns(before) + 1 }),
  }));
}

/** Returns the number of runs that have updated records. Earlier releases did not count them. */
export function countUpdatingRuns({ state, updatingRuns = 1 }: Description): number {
  return state === "updated" ? updatingRuns : 0;
}

function getStateAfter({ kinds }: Workload): State {
  const { insert, delete: remove, update, readModifyWrite } = OperationKind;
  if (kinds.includes(insert) || kinds.includes(remove)) return "changed";
  return kinds.includes(update) || kinds.includes(readModifyWrite) ? "updated" : "filled";
}

function update(data: string, changed: (before: Description) => Partial<Description>): void {
  const dir = path.dirname(data);
  const description = readDescription(dir);
  if (description !== undefined) writeDescription(dir, { ...description, ...changed(description) });
}
