// Runs a child process to its end, and leaves nothing behind if it is aborted or this one exits.

import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { onAbort } from "../on-abort.ts";
import { signalAll } from "./process-tree.ts";
import { killOnExit } from "./reaper.ts";

interface ProcessEnd {
  /** Null if the process was killed by a signal, or could not be started. */
  readonly code: number | null;
  readonly exitSignal?: NodeJS.Signals | null;
  readonly startError?: Error;
}

/**
 * Resolves when the process has ended and its output is closed. An abort kills the process. With
 * `detached`, it sends SIGTERM to the whole group instead, so that the children stop too.
 *
 * @param onSpawn receives the process, whose output is decoded as UTF-8 and must be read
 */
export async function runProcess(
  [program = "", ...args]: readonly string[],
  { signal, ...options }: Pick<SpawnOptions, "cwd" | "env" | "stdio" | "detached" | "signal">,
  onSpawn?: (child: ChildProcess) => void,
): Promise<ProcessEnd> {
  const child = spawn(program, args, options);
  killOnExit(child, options.detached ? "group" : "process");
  child.stdin?.end();
  for (const stream of [child.stdout, child.stderr]) stream?.setEncoding("utf8");
  onSpawn?.(child);
  const stop = () => (options.detached ? signalGroup(child, "SIGTERM") : child.kill("SIGKILL"));
  using _listener = onAbort(signal, stop);
  return await new Promise<ProcessEnd>((resolve) => {
    child.on("error", (startError) => resolve({ code: null, startError }));
    child.on("close", (code, exitSignal) => resolve({ code, exitSignal }));
  });
}

export function signalGroup({ pid }: ChildProcess, name: NodeJS.Signals): void {
  if (pid !== undefined) signalAll([-pid], name);
}
