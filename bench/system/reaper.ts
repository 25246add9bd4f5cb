// Removes processes, folders and control groups however this process ends, with no signal handler.
//
//  1. While anything is registered, a shell (the reaper) holds a pipe from this process. Each
//     change sends it the complete list as one line of JSON, and it keeps the last line.
//  2. At a normal exit this process removes what is registered, and sends the list of what is left.
//  3. The pipe closes when this process or thread ends, by `kill -9` too. Unless the list is empty,
//     the shell passes it to reaper-main.ts.
//
// A shell waits, and not Node, whose start and memory would disturb every measurement. The shell
// never interprets the list, so paths may have any characters.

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

/** Removes the resource when this process ends. Returns the function that cancels this. */
export function removeAtEnd(resource: Resource): () => void {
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
 * Kills a child if it still runs when this process ends, even if it is suspended.
 *
 * @param scope "group" also kills what it has started; it must have been spawned with `detached`.
 */
export function killAtEnd(child: ChildProcess, scope: "process" | "group"): void {
  // A child that could not be started has no id.
  if (child.pid === undefined) return;
  const pid = scope === "group" ? -child.pid : child.pid;
  child.once("exit", removeAtEnd({ kind: "process", pid }));
}

/**
 * For a worker whose folders are within one that its parent removes. Workers are killed routinely,
 * and their reapers would then run during the next measurement.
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
    // In a session of its own, it is spared by the signals of a terminal, such as that of Ctrl-C.
    detached: true,
    cwd: "/",
    env: { ...process.env, NODE_OPTIONS: "" },
  });
  // A benchmark works without a reaper, and the next one reports what a killed one has left.
  shell.on("error", () => {});
  shell.stdin?.on("error", () => {});
  shell.unref();
  (shell.stdin as Socket | undefined)?.unref();
  return shell;
}
