// Cleans up child processes, directories and control groups no matter how this process exits,
// without using signal handlers.
//
//  1. While any resource is registered, a shell (the reaper) holds a pipe from this process. After
//     each change, this process sends the complete list as one line of JSON. The shell keeps the
//     last line.
//  2. On a normal exit, this process removes the registered resources and sends the list of any
//     that remain.
//  3. The pipe closes when this process or thread exits, even through `kill -9`. If the list is not
//     empty, the shell passes it to reaper-main.ts.
//
// The waiting process is a shell because Node's startup cost and memory would disturb every
// measurement. The shell never interprets the list, so paths may contain any characters.

import { type ChildProcess, spawn } from "node:child_process";
import type { Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { atExit } from "./at-exit.ts";
import { type Resource, tryRemove } from "./resources.ts";

const MAIN = new URL("./reaper-main.ts", import.meta.url);

const SCRIPT = `
last=[]
while IFS= read -r line; do last=$line; done
[ "$last" = [] ] || printf %s "$last" | "$@"
`;

const registered = new Set<Resource>();
let reaper: ChildProcess | undefined;
let isEnabled = true;

/**
 * Registers a resource for removal when this process exits. Returns a function that unregisters it.
 */
export function removeOnExit(resource: Resource): () => void {
  const release = (): void => {
    cancel();
    if (registered.delete(resource)) sendList();
  };
  const cancel = atExit(() => {
    if (tryRemove(resource)) release();
  });
  registered.add(resource);
  sendList();
  return release;
}

/**
 * Kills a child process if it is still running when this process exits, even if the child is
 * suspended.
 *
 * @param scope "group" also kills the child's descendants; the child must have been spawned with
 *        `detached`
 */
export function killOnExit(child: ChildProcess, scope: "process" | "group"): void {
  // A child that failed to spawn has no PID.
  if (child.pid === undefined) return;
  const pid = scope === "group" ? -child.pid : child.pid;
  child.once("exit", removeOnExit({ kind: "process", pid }));
}

/**
 * Disables the reaper in a worker whose directories are inside one that its parent removes. Workers
 * are killed routinely, and their reapers would otherwise run during the next measurement.
 */
export function disableReaper(): void {
  isEnabled = false;
}

function sendList(): void {
  if (!isEnabled) return;
  reaper ??= startReaper();
  reaper.stdin?.write(`${JSON.stringify([...registered])}\n`);
  if (registered.size > 0) return;
  reaper.stdin?.end();
  reaper = undefined;
}

function startReaper(): ChildProcess {
  const args = ["-c", SCRIPT, "ringbench-reaper", process.execPath, fileURLToPath(MAIN)];
  const shell = spawn("/bin/sh", args, {
    stdio: ["pipe", "ignore", "ignore"],
    // In its own session, the reaper does not receive terminal signals such as Ctrl-C.
    detached: true,
    cwd: "/",
    env: { ...process.env, NODE_OPTIONS: "" },
  });
  // Ignore errors: a benchmark works without a reaper, and the next run reports any leftovers.
  shell.on("error", () => {});
  shell.stdin?.on("error", () => {});
  shell.unref();
  (shell.stdin as Socket | undefined)?.unref();
  return shell;
}
