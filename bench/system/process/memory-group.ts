// Limits the memory of a process, including the page cache for its files, with a Linux control
// group (cgroup). Data that exceeds the limit is then read from the device, as on a machine with
// that much memory.
//
// All processes that successively open the same store share one cgroup. A cached page stays charged
// to the cgroup that first read it, so a new cgroup could use those pages without being charged for
// them (see "Memory Ownership" in Linux's Documentation/admin-guide/cgroup-v2.rst).

import fs from "node:fs";
import path from "node:path";
import { isRunning } from "../data-dir.ts";
import { readTextOrEmpty } from "../files.ts";
import { UsageError } from "../usage.ts";
import { removeOnExit } from "./reaper.ts";
import { tryRemove } from "./resources.ts";

export const CGROUP_ROOT = "/sys/fs/cgroup";

/** The parent directory and the control file names for one version of the cgroup interface. */
interface CgroupLayout {
  readonly parent: string;
  readonly limit: string;
  /** The file that contains the line `oom_kill N`. */
  readonly events: string;
  /** The files that disable swapping for the cgroup, with the values to write to them. */
  readonly noSwap: (bytes: number) => Readonly<Record<string, string>>;
}

/** Matches the name of a ringbench cgroup, and captures the ID of the process that created it. */
export const GROUP_NAME = /^ringbench-(\d+)-\d+/;

/**
 * The leaf cgroup for the runner's own processes, because cgroup v2 does not allow processes in a
 * cgroup that has child cgroups with controllers.
 */
export const RUNNER_GROUP = "ringbench-runner";

function findV2Layout(): CgroupLayout | undefined {
  // In a container, an earlier command may have moved all processes into the leaf.
  const ownPath = readOwnGroup("")?.replace(new RegExp(`/${RUNNER_GROUP}$`), "/");
  if (ownPath === undefined) return undefined;
  const parent = [path.join(CGROUP_ROOT, ownPath), path.join(CGROUP_ROOT, "unified", ownPath)].find(
    (dir) => readTextOrEmpty(path.join(dir, "cgroup.controllers")).split(/\s/).includes("memory"),
  );
  if (parent === undefined || !isWritable(parent)) return undefined;
  return {
    parent,
    limit: "memory.max",
    events: "memory.events",
    noSwap: () => ({ "memory.swap.max": "0" }),
  };
}

function findV1Layout(): CgroupLayout | undefined {
  const ownPath = readOwnGroup("memory");
  if (ownPath === undefined) return undefined;
  const parent = path.join(CGROUP_ROOT, "memory", ownPath);
  if (!fs.existsSync(path.join(parent, "memory.limit_in_bytes")) || !isWritable(parent)) {
    return undefined;
  }
  return {
    parent,
    limit: "memory.limit_in_bytes",
    events: "memory.oom_control",
    noSwap: (bytes) => ({ "memory.swappiness": "0", "memory.memsw.limit_in_bytes": `${bytes}` }),
  };
}

/**
 * Returns the path of this process's cgroup for a v1 controller, or its v2 cgroup if `controller`
 * is "".
 */
export function readOwnGroup(
  controller: string,
  groups = readTextOrEmpty("/proc/self/cgroup"),
): string | undefined {
  for (const line of groups.split("\n")) {
    const [, controllers, group] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    if (controllers === undefined || group === undefined) continue;
    if (controllers === controller || controllers.split(",").includes(controller || "-")) {
      return group;
    }
  }
  return undefined;
}

/** Finds where this process can create cgroups without first moving to another cgroup. */
function findUsableLayout(): CgroupLayout | undefined {
  const found = findV2Layout();
  if (found === undefined) return findV1Layout();
  const enabled = readTextOrEmpty(path.join(found.parent, "cgroup.subtree_control"));
  return enabled.split(/\s/).includes("memory") ? found : undefined;
}

/** Returns this process's v2 cgroup, if it is writable and has the memory controller. */
export function findWritableV2Group(): string | undefined {
  return findV2Layout()?.parent;
}

/**
 * Returns whether this process can create cgroups; `explainNoLimit` gives the reason if it cannot.
 * Also removes the cgroups of runs that were killed together with their reaper (reaper.ts).
 *
 * @param found where to create cgroups; by default, the location available to this process
 */
export function canLimitMemory(found = findUsableLayout()): boolean {
  if (found !== undefined) removeLeftovers(found.parent);
  return found !== undefined;
}

/** Throws UsageError, with advice for library users, unless this process can create cgroups. */
export function checkCanLimitMemory(): void {
  if (canLimitMemory()) return;
  throw new UsageError(hasControlGroups() ? NO_DELEGATION : NO_CONTROL_GROUPS);
}

let created = 0;

export class MemoryGroup {
  readonly #layout: CgroupLayout;
  readonly #dir: string;
  readonly #release: () => void;
  #limitBytes = Number.POSITIVE_INFINITY;

  /** Throws UsageError if this process cannot create cgroups. */
  constructor(limitBytes: number) {
    const found = findUsableLayout();
    if (found === undefined) throw new UsageError(explainNoLimit());
    this.#layout = found;
    this.#dir = createGroup(found.parent);
    this.#release = removeOnExit({ kind: "controlGroup", path: this.#dir });
    this.limit(limitBytes);
  }

  /** Changes the limit. The cgroup must have no processes. */
  limit(bytes: number): void {
    const { limit, noSwap } = this.#layout;
    // The memory-plus-swap limit must never be below the memory limit, so the write order matters.
    // Kernels without swap support do not have the swap files.
    const writes = [...Object.entries(noSwap(bytes)), [limit, String(bytes)] as const];
    for (const [file, text] of bytes < this.#limitBytes ? writes.reverse() : writes) {
      const filePath = path.join(this.#dir, file);
      if (fs.existsSync(filePath)) fs.writeFileSync(filePath, text);
    }
    this.#limitBytes = bytes;
  }

  /**
   * Wraps a command so that it joins the cgroup before it opens any file. A driver in Go reads the
   * limit from the environment (glue.go).
   */
  wrapCommand(command: readonly string[]): string[] {
    const limit = `export RINGBENCH_MEMORY_BYTES=${this.#limitBytes}`;
    const joinScript = `${limit} && echo $$ > "$0" && exec "$@"`;
    return ["/bin/sh", "-c", joinScript, getProcsFile(this.#dir), ...command];
  }

  /** Moves a process into the cgroup. Children that it starts later inherit the cgroup. */
  add(pid: number): void {
    fs.writeFileSync(getProcsFile(this.#dir), String(pid));
  }

  /**
   * Returns an explanation if the kernel has killed a process in the cgroup for exceeding the
   * limit.
   */
  describeOomKill(processName = "it"): string | undefined {
    const events = readTextOrEmpty(path.join(this.#dir, this.#layout.events));
    if (!/^oom_kill [1-9]/m.test(events)) return undefined;
    const limit = `${Math.floor(this.#limitBytes / 2 ** 20)} MiB`;
    return `${processName} exceeded its memory limit of ${limit}; raise the limit`;
  }

  /**
   * Removes the cgroup. If exited processes have not yet left it, removal is retried when this
   * process exits.
   */
  close(): void {
    if (removeGroup(this.#dir)) this.#release();
  }
}

/** One cgroup for each of several named processes. */
export class MemoryGroups {
  readonly #limitBytes: number | undefined;
  readonly #groups = new Map<string, MemoryGroup>();

  /** @param limitBytes the limit of each cgroup; if undefined, no cgroups are created */
  constructor(limitBytes: number | undefined) {
    this.#limitBytes = limitBytes;
  }

  /**
   * Returns the cgroup of a named process, creating it on first use. A restarted process gets the
   * same cgroup.
   */
  getOrCreate(name: string): MemoryGroup | undefined {
    const limitBytes = this.#limitBytes;
    if (limitBytes === undefined) return undefined;
    return this.#groups.getOrInsertComputed(name, () => new MemoryGroup(limitBytes));
  }

  /**
   * Returns an explanation if the kernel has killed one of the processes for exceeding its limit.
   */
  describeOomKill(): string | undefined {
    return [...this.#groups].map(([name, group]) => group.describeOomKill(name)).find(Boolean);
  }

  close(): void {
    for (const group of this.#groups.values()) group.close();
  }
}

/** Whether the kernel has control groups at all. Only Linux does (cgroups(7)). */
export function hasControlGroups(): boolean {
  return fs.existsSync("/proc/self/cgroup");
}

/** Explains why this process cannot limit memory, and how to fix that. */
export function explainNoLimit(): string {
  return hasControlGroups() ? NO_PERMISSION : NO_CONTROL_GROUPS;
}

const NO_CONTROL_GROUPS =
  "--memory requires Linux control groups, which this system does not have; omit --memory " +
  "(`memory` in an experiment), or run on Linux (see docs/reference/platforms.md)";

const NO_DELEGATION =
  "a memory limit requires a control group, which this process is not permitted to create; " +
  "omit `memory`, or run the experiment with `ringbench run`, which can obtain one; see " +
  "docs/guides/benchmarking.md for what a program needs";

const NO_PERMISSION =
  "a memory limit requires a delegated control group, and this process could not obtain one; " +
  "run as root, or in a systemd user session where `systemd-run --user --scope true` works; " +
  "a container needs writable control groups, and no second session such as `docker exec` " +
  "(see docs/guides/container.md)";

function getProcsFile(dir: string): string {
  return path.join(dir, "cgroup.procs");
}

function removeLeftovers(parent: string): void {
  for (const name of fs.readdirSync(parent)) {
    const pid = GROUP_NAME.exec(name)?.[1];
    if (pid !== undefined && !isRunning(Number(pid))) removeGroup(path.join(parent, name));
  }
}

/** Returns whether the cgroup is gone. Removal fails while a process in it is still exiting. */
function removeGroup(dir: string): boolean {
  return tryRemove({ kind: "controlGroup", path: dir });
}

/** Skips names that are already taken, because each thread of a process has its own counter. */
function createGroup(parent: string): string {
  for (;;) {
    const dir = path.join(parent, `ringbench-${process.pid}-${created++}`);
    try {
      fs.mkdirSync(dir);
      return dir;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
  }
}

export function isWritable(dir: string): boolean {
  try {
    fs.accessSync(dir, fs.constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
