// The child process of the conformance suite. It holds an engine open, writes until it is killed,
// or runs cases. It reports to its parent with lines on a separate pipe.
//
// The tasks `hold` and `write` report `open` or an error code; `write` then reports the number of
// each acknowledged operation. The protocol of the task `cases` is described in case-server.ts.

import { flushCompileCache } from "node:module";
import type { Engine } from "../engine.ts";
import { completeOptions } from "../options.ts";
import { loadEngine } from "../registry.ts";
import { applyConcurrently } from "./cases/crash-plan.ts";
import { describeError, getEngineErrorCode } from "./expect.ts";
import { sendLineToParent } from "./parent-pipe.ts";
import type { ChildTask, EngineTask } from "./process.ts";
import { registerSelfImports } from "./self-imports.ts";

/**
 * A safety limit in case the parent has exited. It is high enough that a running parent always
 * kills the child first.
 */
const OPERATIONS_MAX = 200_000;

async function write(engine: Engine, { first, last, clients, compacts }: EngineTask) {
  const report = (n: number) => sendLineToParent(String(n));
  if (compacts) await engine.compact();
  await applyConcurrently(engine, { first, end: last ?? first + OPERATIONS_MAX, clients }, report);
  if (last === undefined) return;
  // The last operation runs alone, and the kill follows at once, so that neither another write nor
  // a timer can save it.
  await applyConcurrently(engine, { first: last, end: last + 1, clients: 1 }, (n) => {
    report(n);
    process.kill(process.pid, "SIGKILL");
  });
}

async function holdOrWrite(task: EngineTask): Promise<void> {
  const module = await loadEngine(task.specifier);
  flushCompileCache(); // Most children are killed, so flush now.
  let engine: Engine;
  try {
    engine = await module.open(completeOptions(task.options));
  } catch (error) {
    sendLineToParent(getEngineErrorCode(error) ?? describeError(error).replaceAll("\n", "; "));
    return;
  }
  sendLineToParent("open");
  if (task.task === "write") await write(engine, task);
  // Keeps the engine open and locked until the process is killed or the parent exits.
  process.stdin.on("end", () => void engine.close().finally(() => process.exit(0))).resume();
}

registerSelfImports();
const task = JSON.parse(process.argv[2]!) as ChildTask;
if (task.task === "cases") {
  // Loaded on demand, since many children are started, and most do not run cases.
  const { serveCases } = await import("./case-server.ts");
  await serveCases(task, sendLineToParent, process.stdin);
} else {
  await holdOrWrite(task);
}
