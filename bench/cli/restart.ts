// Restarts the command, or moves it to another cgroup, so that it can limit memory. Only the CLI
// may do either: the library must not alter its caller's process.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { createChildEnvironment } from "../system/child-environment.ts";
import {
  canLimitMemory,
  findDelegatedGroup,
  hasControlGroups,
  type MemoryGroup,
  RUNNER_GROUP,
} from "../system/memory-group.ts";
import { killOnExit } from "../system/reaper.ts";

/**
 * Environment variable that is set in a process that systemd started with a delegated cgroup
 * subtree.
 */
const DELEGATED_VARIABLE = "RINGBENCH_DELEGATED";
/** Environment variable that is set in a process that was started in a memory-limited cgroup. */
const LIMITED_VARIABLE = "RINGBENCH_LIMITED";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Whether this entire process runs under a memory limit set by `restartInCgroup`. */
export function isLimited(): boolean {
  return process.env[LIMITED_VARIABLE] !== undefined;
}

/** Whether this process is a restart of a parent process with the same arguments. */
export function isRestarted(): boolean {
  return isLimited() || process.env[DELEGATED_VARIABLE] !== undefined;
}

/**
 * Obtains permission to create cgroups: in this process if possible, or else by restarting the
 * command under systemd with a delegated subtree. Resolves to the exit code of the new process, or
 * to undefined if a restart is unnecessary or impossible.
 */
export async function startDelegated(): Promise<number | undefined> {
  if (!canLimitMemory()) enableMemoryController();
  if (process.env[DELEGATED_VARIABLE] !== undefined || canLimitMemory()) return undefined;
  if (!hasControlGroups()) return undefined;
  const isRoot = process.getuid?.() === 0;
  const scope = [...(isRoot ? [] : ["--user"]), "--scope", "--quiet", "-p", "Delegate=yes", "--"];
  if (spawnSync("systemd-run", [...scope, "true"], { stdio: "ignore" }).status !== 0) {
    return undefined;
  }
  return (
    (await restart((command) => ["systemd-run", ...scope, ...command], DELEGATED_VARIABLE)) ?? 1
  );
}

/**
 * Restarts this command in a cgroup, since memory that a process has already allocated would not
 * count towards the limit. Resolves to the exit code of the new process, and rejects if it was
 * killed for exceeding the limit.
 */
export async function restartInCgroup(group: MemoryGroup): Promise<number> {
  const code = await restart((command) => group.wrapCommand(command), LIMITED_VARIABLE);
  const killReason = code === undefined ? group.describeOomKill() : undefined;
  if (killReason !== undefined) throw new Error(killReason);
  return code ?? 1;
}

/**
 * Resolves to the exit code of the new process, or to undefined if it was killed by a signal.
 *
 * @param wrap wraps the command line in that of a launcher
 * @param marker environment variable that is set in the new process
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
  const env = { ...createChildEnvironment(), [marker]: "1" };
  const child = spawn(program!, args, { stdio: "inherit", env });
  killOnExit(child, "process");
  // Forward signals, so that the new process can save its partial result.
  const forward = (signal: NodeJS.Signals) => void child.kill(signal);
  for (const signal of SIGNALS) process.on(signal, forward);
  const [code] = await once(child, "exit");
  for (const signal of SIGNALS) process.off(signal, forward);
  return code ?? undefined;
}

/**
 * In cgroup v2, a group that contains processes cannot limit its child groups, so its processes are
 * moved to a leaf group. This is done only if all of them belong to this command, as in a container
 * or a dedicated scope, and never for an entire login session.
 */
function enableMemoryController(): void {
  const parent = findDelegatedGroup();
  if (parent === undefined) return;
  try {
    const ownPids = listAncestors();
    if (!listProcesses(parent).every((pid) => ownPids.has(pid))) return;
    const leaf = path.join(parent, RUNNER_GROUP);
    fs.mkdirSync(leaf, { recursive: true });
    for (const pid of listProcesses(parent)) moveTo(leaf, pid);
    fs.writeFileSync(path.join(parent, "cgroup.subtree_control"), "+memory");
  } catch {
    // The caller detects that memory still cannot be limited, and reports how to fix that.
  }
}

function listProcesses(group: string): string[] {
  return fs.readFileSync(path.join(group, "cgroup.procs"), "utf8").split("\n").filter(Boolean);
}

function moveTo(group: string, pid: string): void {
  try {
    fs.writeFileSync(path.join(group, "cgroup.procs"), pid);
  } catch (error) {
    // ESRCH means that the process has exited in the meantime.
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

/** Returns the pids of this process and all its ancestors. */
function listAncestors(): ReadonlySet<string> {
  const pids = new Set<string>();
  for (let pid = String(process.pid); Number(pid) > 0 && !pids.has(pid); pid = readParent(pid)) {
    pids.add(pid);
  }
  return pids;
}

/** Returns the parent's pid, or "0" if /proc hides the process. */
function readParent(pid: string): string {
  try {
    return /^PPid:\s+(\d+)/m.exec(fs.readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? "0";
  } catch {
    return "0";
  }
}
