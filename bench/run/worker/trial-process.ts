// Executes a trial in a process of its own, which inherits no compiled code, memory or garbage of
// those before it. It alternates with concurrent trials in time slices, and is suspended between.

import type { Row } from "../../../reports/model/result.ts";
import { systemTimer } from "../../measure/timer.ts";
import type { KeptFolder, PlannedStart } from "../../plan/planned-run.ts";
import { DataDir } from "../../system/data-dir.ts";
import { MemoryGroup } from "../../system/memory-group.ts";
import { makeCold } from "../cold.ts";
import type { RunObserver } from "../execute-run.ts";
import { SuspendedProcess } from "./suspended-process.ts";
import type { Turns } from "./time-slices.ts";
import { passOn, type RunNote, type ServedStart, type StartRequests } from "./trial-messages.ts";

interface ApartOptions {
  readonly turns: Turns;
  readonly dataParent: string;
  /** Limits the memory, also in later starts of the store. Default: one of the start's own. */
  readonly group?: MemoryGroup | undefined;
  /** After this time the process is killed, and the start fails. The default is no limit. */
  readonly limitMs?: number;
}

/** Limits the memory of a store in all its starts; undefined for no limit. */
export function groupFor(
  memoryBytes: number | undefined,
  kept: KeptFolder | undefined,
): MemoryGroup | undefined {
  if (memoryBytes === undefined) return undefined;
  // Pages of its files that an earlier command has left in memory would not count.
  if (kept?.changes !== undefined) makeCold(kept.dir);
  return new MemoryGroup(memoryBytes);
}

const CHILD = new URL("./trial-entry.ts", import.meta.url);

/**
 * Works as `executeStart`, for a single engine. An interrupt ends the process of a sample at once,
 * and without it the last run does, before the engine is closed.
 */
export async function* executeApart(
  start: PlannedStart,
  observer: RunObserver,
  { turns, dataParent, group: given, limitMs }: ApartOptions,
): AsyncGenerator<Row, void, undefined> {
  const { signal, onOutput } = observer;
  const { memoryBytes } = start.runs[0]!;
  const own = given === undefined ? groupFor(memoryBytes, start.kept) : undefined;
  // Removed here, however the process ends.
  const dataDir = new DataDir(dataParent);
  const task: ServedStart = { start, dataParent: dataDir.path };
  const worker = new SuspendedProcess<StartRequests>(CHILD, task, {
    group: given ?? own,
    onOutput,
  });
  const { isSample = false } = start;
  const interrupt = () => (isSample ? void worker.kill() : worker.interrupt());
  signal.addEventListener("abort", interrupt);
  const cancel =
    limitMs === undefined ? undefined : systemTimer.after(limitMs * 1e6, () => void worker.kill());
  // Several generators cannot be paused together, and one of them is compared with several. Nor can
  // the server of a database. Runs that wait for compactions are no matter of speed.
  const isWhole = start.runs.some(({ cores, store, waitForCompactions }) => {
    return cores !== undefined || store !== undefined || waitForCompactions === true;
  });
  try {
    for (let rows = 0; !isSample || rows < start.runs.length; rows++) {
      const { row } = await turns.take(async (isAlone) => {
        const ask = { isAlone: isAlone || isWhole };
        return (await worker.ask("next", ask, (note) => passOn(note as RunNote, observer))).done;
      });
      if (row === undefined) return;
      yield row;
    }
  } finally {
    cancel?.();
    signal.removeEventListener("abort", interrupt);
    await worker.kill();
    dataDir.close();
    own?.close();
  }
}
