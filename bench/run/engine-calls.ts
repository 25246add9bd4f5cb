// Records how the clients of a row called an embedded engine, and what that did to their commits.

import { isBuiltInEngine, isDriverEngine } from "../../engines/registry.ts";
import type { Row } from "../../reports/model/result.ts";
import { addNotes, createNote } from "../../reports/model/row-notes.ts";
import { countWrites } from "../measure/result.ts";
import type { MeasuredStore } from "../measure/store.ts";
import type { PlannedRun } from "../plan/planned-run.ts";

const GATHERED_NOTE = createNote(
  "scope",
  "the concurrent writes of a thread's clients were gathered into one commit",
);

const SHARED_SYNCS =
  "its threads could share their syncs, as at durability group; without --cores, each write has " +
  "its own";

export function describeEngineCalls(
  measured: Row,
  { engine }: Pick<PlannedRun, "engine">,
  { supports }: Pick<MeasuredStore, "supports">,
): Row {
  const { concurrency, durability, binding, generators } = measured;
  const { threads = generators?.length ?? 1, nativeClients } = measured;
  const isDriver = isDriverEngine(engine);
  const row: Row = { ...measured, threads, ...(isDriver && { via: "driver" }) };
  if (countWrites(row) === 0) return row;
  if (durability !== "sync") {
    // A user's module may name a binding, but decides by itself how it commits.
    const isGathered = binding !== undefined && isBuiltInEngine(engine) && concurrency > threads;
    return isGathered ? addNotes(row, [GATHERED_NOTE]) : row;
  }
  // Native clients write one at a time, and the threads of other engines pass their writes to one.
  const writesAtOnce = isDriver && !nativeClients && threads > 1 && supports.threads === "all";
  if (!writesAtOnce) return row;
  const durabilityNote = [SHARED_SYNCS, row.durabilityNote ?? []].flat().join("; ");
  return { ...row, durabilityNote, stats: { ...row.stats, durability: "group" } };
}
