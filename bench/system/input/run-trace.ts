// Gives a run its trace. The readers of traces are loaded only for runs that have one: they and
// their schemas are a third of the modules that each trial would otherwise load.

import assert from "node:assert";
import type { OperationTrace } from "../../../workloads/traces/operation-trace.ts";
import type * as traceSource from "./trace-source.ts";

let readers: typeof traceSource | undefined;
let pinned: { readonly file: string; readonly trace: OperationTrace } | undefined;

/** Makes `openRunTrace` usable in this thread, if any of the workloads replays a trace. */
export async function loadTraceReaders(workloads: readonly object[]): Promise<void> {
  if (!workloads.some((workload) => "trace" in workload && workload.trace !== undefined)) return;
  readers ??= await import("./trace-source.ts");
}

/**
 * Opens a trace ahead of a run in virtual time, which cannot read files. `openRunTrace` returns it
 * until the result is disposed.
 *
 * @param located the result of `locateTrace` on the main thread
 */
export function pinTrace(
  file: string | undefined,
  draw?: traceSource.ModelDraw,
  located?: string,
): Disposable {
  if (file !== undefined) pinned = { file, trace: openRunTrace(located ?? file, draw) };
  return { [Symbol.dispose]: () => (pinned = undefined) };
}

/** Throws like `openTrace`. */
export function openRunTrace(file: string, draw?: traceSource.ModelDraw): OperationTrace {
  if (pinned?.file === file) return pinned.trace;
  assert(readers !== undefined, `loadTraceReaders must be called before ${file} is opened`);
  return readers.openTrace(file, draw);
}
