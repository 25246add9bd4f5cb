// Prepares a v2 control group for memory limits, if the group was delegated to this command.
//
// Write permission does not show that. A user can write to every group of their systemd instance,
// and root to all, but each group has a single manager, and only `Delegate=` hands it over ("Two
// Key Design Rules" and "Some Don'ts" in https://systemd.io/CGROUP_DELEGATION). systemd stops any
// other unit, such as a pane of tmux, when a process in it runs out of memory (`OOMPolicy=` in
// systemd.service(5)).
//
// A group must be empty before it can limit its children, so its processes move to a leaf ("No
// Internal Process Constraint" in Linux's Documentation/admin-guide/cgroup-v2.rst).

import fs from "node:fs";
import path from "node:path";
import { isRunning } from "../system/data-dir.ts";
import { readTextOrEmpty } from "../system/files.ts";
import {
  findWritableV2Group,
  isWritable,
  RUNNER_GROUP,
  readOwnGroup,
} from "../system/process/memory-group.ts";

/** A member may start another process while the group is being emptied. */
const MOVE_ATTEMPTS = 3;

/**
 * Does nothing unless the group is delegated, and all its processes may be moved. The caller
 * detects that memory still cannot be limited, and reports how to fix that.
 *
 * @param isOwnScope whether systemd created the group for this command, with `Delegate=yes`
 */
export function enableMemoryController(isOwnScope: boolean): void {
  const group = findWritableV2Group();
  if (group === undefined) return;
  for (let attempt = 0; attempt < MOVE_ATTEMPTS; attempt++) {
    const members = listMovableMembers(group, isOwnScope);
    if (members === undefined) return;
    try {
      const leaf = path.join(group, RUNNER_GROUP);
      fs.mkdirSync(leaf, { recursive: true });
      for (const pid of members) moveTo(leaf, pid);
      fs.writeFileSync(path.join(group, "cgroup.subtree_control"), "+memory");
      return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EBUSY") return;
    }
  }
}

/** Whether `enableMemoryController` would act, in a command that systemd has not restarted. */
export function hasDelegatedGroup(): boolean {
  const group = findWritableV2Group();
  return group !== undefined && listMovableMembers(group, false) !== undefined;
}

/** Returns undefined unless the group is delegated, and all its processes may be moved. */
function listMovableMembers(group: string, isOwnScope: boolean): string[] | undefined {
  const members = readTextOrEmpty(path.join(group, "cgroup.procs")).split("\n").filter(Boolean);
  const owner = findOwner(group, members, isOwnScope);
  return owner !== undefined && members.every((pid) => belongsTo(owner, pid)) ? members : undefined;
}

/**
 * Returns the pid of the process to which the group was delegated, or undefined if it was not. The
 * kernel delegates in two ways ("Model of Delegation" in cgroup-v2.rst): to a namespace, or to a
 * user, who may then write to the group's folder but not to its limits.
 */
function findOwner(
  group: string,
  members: readonly string[],
  isOwnScope: boolean,
): string | undefined {
  const self = String(process.pid);
  // A container without a cgroup namespace is known by its first process. On a host, that process
  // is systemd, in init.scope.
  const hasFirstProcess = members.includes("1") && path.basename(group) !== "init.scope";
  if (readOwnGroup("") === "/" || hasFirstProcess) return listLineage(self).at(-1);
  const limit = path.join(group, "memory.max");
  return isOwnScope || (fs.existsSync(limit) && !isWritable(limit)) ? self : undefined;
}

/**
 * Whether a process is the owner or descends from it, or has ended. Kernel threads do not, so the
 * root group of a host is never changed. A process of another PID namespace is listed as 0.
 */
function belongsTo(owner: string, pid: string): boolean {
  if (pid === "0") return false;
  if (listLineage(pid).includes(owner)) return true;
  // /proc may hide the processes of other users, which a signal still finds.
  return !fs.existsSync(`/proc/${pid}/status`) && !isRunning(Number(pid));
}

/** Returns the pids of a process and of all its ancestors that /proc shows, oldest last. */
function listLineage(first: string): string[] {
  const pids: string[] = [];
  for (let pid = first; pid !== "0" && !pids.includes(pid); pid = readParent(pid)) pids.push(pid);
  return pids;
}

function readParent(pid: string): string {
  return /^PPid:\s+(\d+)/m.exec(readTextOrEmpty(`/proc/${pid}/status`))?.[1] ?? "0";
}

function moveTo(group: string, pid: string): void {
  try {
    fs.writeFileSync(path.join(group, "cgroup.procs"), pid);
  } catch (error) {
    // ESRCH means that the process has exited in the meantime.
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
