// Restarts the command, or moves it to another control group, so that it can limit memory. Only the
// command line may do either: the library must leave its caller as it is.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { childEnvironment } from "../system/child-environment.ts";
import {
  canLimitMemory,
  findDelegatedGroup,
  hasControlGroups,
  type MemoryGroup,
  RUNNER_GROUP,
} from "../system/memory-group.ts";
import { killAtEnd } from "../system/reaper.ts";

/** Set in a process that systemd has started with a subtree of its own. */
const DELEGATED = "RINGBENCH_DELEGATED";
/** Set in a process that was started within a group. */
const LIMITED = "RINGBENCH_LIMITED";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Whether this entire process has a limit, by `startWithin`. */
export function isLimited(): boolean {
  return process.env[LIMITED] !== undefined;
}

/** Whether another process with the same arguments has started this one. */
export function isRestarted(): boolean {
  return isLimited() || process.env[DELEGATED] !== undefined;
}

/**
 * Gets the permission to create groups: in place if possible, or else by restarting this command
 * under systemd with a subtree of its own. Resolves to the exit code of the new process, or to
 * undefined if there is no need or no way to start one.
 */
export async function startDelegated(): Promise<number | undefined> {
  if (!canLimitMemory()) enableMemoryController();
  if (process.env[DELEGATED] !== undefined || canLimitMemory()) return undefined;
  if (!hasControlGroups()) return undefined;
  const isRoot = process.getuid?.() === 0;
  const scope = [...(isRoot ? [] : ["--user"]), "--scope", "--quiet", "-p", "Delegate=yes", "--"];
  if (spawnSync("systemd-run", [...scope, "true"], { stdio: "ignore" }).status !== 0) {
    return undefined;
  }
  return (await restart((command) => ["systemd-run", ...scope, ...command], DELEGATED)) ?? 1;
}

/**
 * Restarts this command within a group, since the memory that a process has already would not
 * count. Resolves to the exit code of the new process, and rejects if its limit has ended it.
 */
export async function startWithin(group: MemoryGroup): Promise<number> {
  const code = await restart((command) => group.enter(command), LIMITED);
  const why = code === undefined ? group.whyKilled() : undefined;
  if (why !== undefined) throw new Error(why);
  return code ?? 1;
}

/**
 * Resolves to the exit code of the new process; undefined if a signal has ended it.
 *
 * @param wrap returns the command that starts the given one
 * @param marker variable that is set in the new process
 */
async function restart(
  wrap: (command: readonly string[]) => readonly string[],
  marker: string,
): Promise<number | undefined> {
  const [program, ...args] = wrap([
    process.execPath,
    ...process.execArgv,
    ...process.argv.slice(1),
  ]);
  const env = { ...childEnvironment(), [marker]: "1" };
  const child = spawn(program!, args, { stdio: "inherit", env });
  killAtEnd(child, "process");
  // The new process must get the chance to save its partial result.
  const forward = (signal: NodeJS.Signals) => void child.kill(signal);
  for (const signal of SIGNALS) process.on(signal, forward);
  const [code] = await once(child, "exit");
  for (const signal of SIGNALS) process.off(signal, forward);
  return code ?? undefined;
}

/**
 * In version 2, a group with processes cannot limit the groups below it, so its processes move to a
 * leaf. That is done only where all of them belong to this command, as in a container or a scope of
 * its own, and never to an entire session.
 */
function enableMemoryController(): void {
  const parent = findDelegatedGroup();
  if (parent === undefined) return;
  try {
    const own = listAncestors();
    if (!listProcesses(parent).every((pid) => own.has(pid))) return;
    const leaf = path.join(parent, RUNNER_GROUP);
    fs.mkdirSync(leaf, { recursive: true });
    for (const pid of listProcesses(parent)) moveTo(leaf, pid);
    fs.writeFileSync(path.join(parent, "cgroup.subtree_control"), "+memory");
  } catch {
    // The caller finds that it still cannot limit memory, and says what would help.
  }
}

function listProcesses(group: string): string[] {
  return fs.readFileSync(path.join(group, "cgroup.procs"), "utf8").split("\n").filter(Boolean);
}

function moveTo(group: string, pid: string): void {
  try {
    fs.writeFileSync(path.join(group, "cgroup.procs"), pid);
  } catch (error) {
    // The process has ended meanwhile.
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

/** Returns the ids of this process and of all that it descends from. */
function listAncestors(): ReadonlySet<string> {
  const pids = new Set<string>();
  for (let pid = String(process.pid); Number(pid) > 0 && !pids.has(pid); pid = readParent(pid)) {
    pids.add(pid);
  }
  return pids;
}

/** Returns "0" where /proc hides the process. */
function readParent(pid: string): string {
  try {
    return /^PPid:\s+(\d+)/m.exec(fs.readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? "0";
  } catch {
    return "0";
  }
}
