// Gives a run its trace. The readers of traces are loaded on first use: they and their schemas are
// a third of the modules that each trial would otherwise load.

import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import type { OperationTrace } from "../../workloads/traces/operation-trace.ts";
import type * as traceSource from "./trace-source.ts";

const TRACE_SOURCE = fileURLToPath(new URL("./trace-source.ts", import.meta.url));

let pinned: { readonly file: string; readonly trace: OperationTrace } | undefined;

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
  const { openTrace }: typeof traceSource = createRequire(import.meta.url)(TRACE_SOURCE);
  return openTrace(file, draw);
}
