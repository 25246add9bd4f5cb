// Records how the clients of a row called an embedded engine, and what that did to their commits.

import { isBuiltInEngine, isDriverEngine } from "../../../engines/registry.ts";
import type { Row } from "../../../reports/model/result.ts";
import { addNotes, createNote } from "../../../reports/model/row/row-notes.ts";
import { countWrites } from "../../measure/result.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";

const GATHERED_NOTE = createNote(
  "scope",
  "the concurrent writes of a thread's clients were gathered into one commit",
);

export function describeEngineCalls(measured: Row, { engine }: Pick<PlannedRun, "engine">): Row {
  const { concurrency, durability, binding, generators } = measured;
  const { threads = generators?.length ?? 1 } = measured;
  const row: Row = { ...measured, threads, ...(isDriverEngine(engine) && { via: "driver" }) };
  // A user's module may name a binding, but decides by itself how it commits.
  const isBinding = binding !== undefined && isBuiltInEngine(engine);
  const isGathered = isBinding && durability !== "sync" && concurrency > threads;
  return isGathered && countWrites(row) > 0 ? addNotes(row, [GATHERED_NOTE]) : row;
}
