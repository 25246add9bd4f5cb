// Executes single runs for the measuring verbs: engines in processes of their own, clusters in real
// time on this thread, and what needs no real clock on threads without access to one.

import type { Row } from "../../reports/model/result.ts";
import { Random } from "../../workloads/random.ts";
import type { PlannedRun, PlannedStart } from "../plan/planned-run.ts";
import { isVirtual } from "../spec/targets.ts";
import type { RunTargetParts } from "../targets/run-target.ts";
import type { HostContext } from "./context.ts";
import {
  type ExecuteRun,
  type ExecuteStart,
  executeStart,
  onlyRow,
  type RunObserver,
} from "./execute-run.ts";
import type { KeptStores } from "./kept-stores.ts";
import type { VirtualRun } from "./worker/run-thread.ts";
import { Turns } from "./worker/time-slices.ts";
import { passOn, type RunNote } from "./worker/trial-messages.ts";
import { executeApart } from "./worker/trial-process.ts";
import { WorkThread } from "./worker/work-thread.ts";

/** Agents that send the load, and who they and this process are for a running cluster. */
export interface LoadSource extends Pick<RunTargetParts, "agents" | "credentials" | "tls"> {
  /** Whether faults may be commands of the user, which run in this process; never in agents. */
  readonly allowsCommands?: boolean;
  /** Those of engines that stay; the default is none. */
  readonly stores?: KeptStores | undefined;
}

/**
 * Returns a function that rejects with the errors of `executeStart`, and with ToldFailure for a run
 * in virtual time.
 *
 * @param dataParent parent of temporary folders for runs in real time.
 */
export function startExecutor(
  context: HostContext,
  dataParent: string,
  seed = 0,
  { stores, ...from }: LoadSource = {},
): ExecuteStart {
  const turns = new Turns(new Random(seed).split("turns"));
  return async function* (start, observer) {
    const [first] = start.runs as [PlannedRun];
    const apart = (each: PlannedStart) => executeApart(each, observer, { turns, dataParent });
    const tell = (line: string) => observer.progress.leftOut(line);
    if (first.target === "engine") yield* stores?.on(start, { seed, tell }, apart) ?? apart(start);
    else if (!isVirtual(first)) {
      yield* executeStart(start, observer, { ...context, dataParent, ...from });
    } else for (const run of start.runs) yield await executeInThread(run, observer);
  };
}

const REHEARSED_MAX = 20_000;

/** For starts of one run. */
export function runExecutor(...given: Parameters<typeof startExecutor>): ExecuteRun {
  const execute = startExecutor(...given);
  return (run, observer) => {
    const rehearsal = run.cold ? [rehearsalOf(run)] : [];
    return onlyRow(execute({ runs: [run], rehearsal }, observer));
  };
}

/** A cold store is not warmed up, but V8 has to compile the code all the same. */
function rehearsalOf({ cold: _, ...run }: PlannedRun): PlannedRun {
  const count = Math.min(run.workload.records, REHEARSED_MAX);
  const workload = { ...run.workload, records: count, operations: count, seconds: 0.2 };
  return { ...run, clients: Math.min(run.clients, count), workload };
}

async function executeInThread(run: PlannedRun, observer: RunObserver): Promise<Row> {
  const thread = WorkThread.take<VirtualRun, RunNote, Row>(
    new URL("./worker/run-thread.ts", import.meta.url),
  );
  const task = { run, keepsHistory: observer.onHistory !== undefined };
  try {
    const row = await thread.run(
      task,
      observer.signal,
      (note) => passOn(note, observer),
      observer.onOutput,
    );
    thread.release();
    return row;
  } catch (error) {
    // The thread may have ended, or still contain state of the failed run.
    await thread.close();
    throw error;
  }
}

/** An engine that hangs must not keep the others waiting. */
const TRIAL_MS_MAX = 5000;

/** For short trials of engines before a plan begins. */
export function trialsOf(
  context: HostContext,
  dataParent: string,
): { readonly execute: ExecuteRun; readonly onBegin: () => void } {
  const turns = new Turns(new Random(0));
  const options = { turns, dataParent, limitMs: TRIAL_MS_MAX };
  return {
    execute: (run, observer) => onlyRow(executeApart({ runs: [run] }, observer, options)),
    onBegin: () => context.warn("trying each engine briefly, to estimate the time"),
  };
}
