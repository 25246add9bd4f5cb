// Restarts the command, or moves it to another cgroup, so that it can limit memory. Only the CLI
// may do either: the library must not alter its caller's process.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { createChildEnvironment } from "../system/process/child-environment.ts";
import { readJobMemory } from "../system/process/job-memory.ts";
import {
  canLimitMemory,
  findWritableV2Group,
  hasControlGroups,
  type MemoryGroup,
} from "../system/process/memory-group.ts";
import { killOnExit } from "../system/process/reaper.ts";
import { enableMemoryController, hasDelegatedGroup } from "./delegated-group.ts";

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
 * Obtains permission to create cgroups: by restarting the command under systemd with a delegated
 * subtree, or else in this process (delegated-group.ts). Resolves to the exit code of the new
 * process, or to undefined if a restart is unnecessary or impossible.
 */
export async function startDelegated(): Promise<number | undefined> {
  // With cgroup v1, a group can have both processes and children, so nothing has to move.
  const isV1Usable = findWritableV2Group() === undefined && canLimitMemory();
  if (isV1Usable || !hasControlGroups()) return undefined;
  const isOwnScope = process.env[DELEGATED_VARIABLE] !== undefined;
  const launcher = isOwnScope ? undefined : findScopeLauncher();
  if (launcher !== undefined)
    return (await restart((command) => [...launcher, ...command], DELEGATED_VARIABLE)) ?? 1;
  if (!canLimitMemory()) enableMemoryController(isOwnScope);
  return undefined;
}

/** Whether `startDelegated` has a way to obtain the permission. */
export function canStartDelegated(): boolean {
  return hasControlGroups() && (hasDelegatedGroup() || findScopeLauncher() !== undefined);
}

/** Returns the args that run a command in a delegated scope, if systemd can create one. */
function findScopeLauncher(): string[] | undefined {
  const job = readJobMemory();
  const args = [
    ...(process.getuid?.() === 0 ? [] : ["--user"]),
    ...["--scope", "--quiet", "-p", "Delegate=yes"],
    // The default is the command line, which may have a password, and goes into the journal.
    "--description=ringbench",
    // The scope is outside the group of the job, and would otherwise escape its limit.
    ...(job.isLimited ? ["-p", `MemoryMax=${job.usableBytes}`] : []),
  ];
  // From version 258 on, systemd expands `$` in the arguments of a scope (its NEWS). Before 254 it
  // rejects the flag (systemd-run(1)), but never expands them, so `$$` would not do for all.
  const usable = [["--expand-environment=no"], []]
    .map((flags) => [...args, ...flags, "--"])
    .find((all) => spawnSync("systemd-run", [...all, "true"], { stdio: "ignore" }).status === 0);
  return usable && ["systemd-run", ...usable];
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
