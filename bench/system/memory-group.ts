// Limits the memory of a process together with the page cache of its files, by a control group of
// Linux. Data larger than the limit is then read from the device, as on a machine with so little
// memory.
//
// One group serves all trials of a store: pages of its files stay counted in the group that read
// them first, so a new group would find them in memory for nothing (memory ownership in
// Documentation/admin-guide/cgroup-v2.rst of Linux).

import fs from "node:fs";
import path from "node:path";
import { isRunning } from "./data-dir.ts";
import { removeAtEnd } from "./reaper.ts";
import { tryRemove } from "./resources.ts";
import { UsageError } from "./usage.ts";

const ROOT = "/sys/fs/cgroup";

/** Files of a group, by the version of the interface. */
interface Version {
  readonly parent: string;
  readonly limit: string;
  readonly peak: string;
  /** File with a line `oom_kill N`. */
  readonly events: string;
  /** Files that keep the group from swapping, with what is written to them. */
  readonly noSwap: (bytes: number) => Readonly<Record<string, string>>;
}

/** Name of a group, with the id of the process that made it. */
const GROUP_NAME = /^ringbench-(\d+)-\d+/;

/** Leaf for the processes that may not stay in a group with others below it. */
export const RUNNER_GROUP = "ringbench-runner";

function versionTwo(): Version | undefined {
  // An earlier command may have moved the shell into the leaf.
  const own = ownGroup("")?.replace(new RegExp(`/${RUNNER_GROUP}$`), "/");
  if (own === undefined) return undefined;
  const parent = [path.join(ROOT, own), path.join(ROOT, "unified", own)].find((dir) =>
    readText(path.join(dir, "cgroup.controllers")).split(/\s/).includes("memory"),
  );
  if (parent === undefined || !isWritable(parent)) return undefined;
  return {
    parent,
    limit: "memory.max",
    peak: "memory.peak",
    events: "memory.events",
    noSwap: () => ({ "memory.swap.max": "0" }),
  };
}

function versionOne(): Version | undefined {
  const own = ownGroup("memory");
  if (own === undefined) return undefined;
  const parent = path.join(ROOT, "memory", own);
  if (!fs.existsSync(path.join(parent, "memory.limit_in_bytes")) || !isWritable(parent)) {
    return undefined;
  }
  return {
    parent,
    limit: "memory.limit_in_bytes",
    peak: "memory.max_usage_in_bytes",
    events: "memory.oom_control",
    noSwap: (bytes) => ({ "memory.swappiness": "0", "memory.memsw.limit_in_bytes": `${bytes}` }),
  };
}

/** Path of this process's own group for a controller; "" asks for version 2. */
function ownGroup(controller: string): string | undefined {
  for (const line of readText("/proc/self/cgroup").split("\n")) {
    const [, controllers, group] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    if (controllers === undefined || group === undefined) continue;
    if (controllers === controller || controllers.split(",").includes(controller || "-")) {
      return group;
    }
  }
  return undefined;
}

/** Finds where this process may create groups as it is, without moving to another group. */
function ownVersion(): Version | undefined {
  const found = versionTwo();
  if (found === undefined) return versionOne();
  const enabled = readText(path.join(found.parent, "cgroup.subtree_control"));
  return enabled.split(/\s/).includes("memory") ? found : undefined;
}

/** Returns this process's group of version 2, if that is writable and has the memory controller. */
export function findDelegatedGroup(): string | undefined {
  return versionTwo()?.parent;
}

/**
 * Whether this process may make groups; `explainNoLimit` says why not. Removes those of runs
 * that were killed together with their reaper.
 *
 * @param found where groups are made; the default is what this process may use
 */
export function canLimitMemory(found = ownVersion()): boolean {
  if (found !== undefined) removeLeftovers(found.parent);
  return found !== undefined;
}

/** Throws UsageError, with a fix that suits a program, unless this process may create groups. */
export function checkCanLimitMemory(): void {
  if (canLimitMemory()) return;
  throw new UsageError(hasControlGroups() ? NO_DELEGATION : NO_CONTROL_GROUPS);
}

let created = 0;

export class MemoryGroup {
  readonly #version: Version;
  readonly #dir: string;
  readonly #release: () => void;
  #limitBytes = Number.POSITIVE_INFINITY;

  /** Throws UsageError where this process may not make groups. */
  constructor(limitBytes: number) {
    const found = ownVersion();
    if (found === undefined) throw new UsageError(explainNoLimit());
    this.#version = found;
    this.#dir = createGroup(found.parent);
    this.#release = removeAtEnd({ kind: "controlGroup", path: this.#dir });
    this.limit(limitBytes);
  }

  /** Changes the limit, while no process is in the group. */
  limit(bytes: number): void {
    const { limit, noSwap } = this.#version;
    // The limit with swap may never be the lower one. Kernels without swap lack its file.
    const all = [...Object.entries(noSwap(bytes)), [limit, String(bytes)] as const];
    for (const [file, text] of bytes < this.#limitBytes ? all.reverse() : all) {
      const place = path.join(this.#dir, file);
      if (fs.existsSync(place)) fs.writeFileSync(place, text);
    }
    this.#limitBytes = bytes;
  }

  /** Returns the command that starts a program within the group, before it opens any file. */
  enter(command: readonly string[]): string[] {
    const within = 'echo $$ > "$0" && exec "$@"';
    return ["/bin/sh", "-c", within, procsOf(this.#dir), ...command];
  }

  /** Takes a process in, and all that it starts from then on. */
  add(pid: number): void {
    fs.writeFileSync(procsOf(this.#dir), String(pid));
  }

  /** Says so if the system has ended a process of the group for its memory. */
  whyKilled(who = "it"): string | undefined {
    const events = readText(path.join(this.#dir, this.#version.events));
    if (!/^oom_kill [1-9]/m.test(events)) return undefined;
    const limit = `${Math.floor(this.#limitBytes / 2 ** 20)} MiB`;
    return `${who} needs more memory than its limit of ${limit}: raise the limit`;
  }

  /** Largest memory with page cache so far, in bytes. */
  peakBytes(): number {
    return Number(readText(path.join(this.#dir, this.#version.peak)));
  }

  /** Removes the group; the kernel may take a moment to let go processes that have ended. */
  close(): void {
    if (removeGroup(this.#dir)) this.#release();
  }
}

/** The groups of several processes, by their names. */
export class MemoryGroups {
  readonly #limitBytes: number | undefined;
  readonly #groups = new Map<string, MemoryGroup>();

  /** @param limitBytes of each; undefined for no limit, and no groups */
  constructor(limitBytes: number | undefined) {
    this.#limitBytes = limitBytes;
  }

  /** Stays the same when the process is started again. */
  of(name: string): MemoryGroup | undefined {
    if (this.#limitBytes === undefined) return undefined;
    const group = this.#groups.get(name) ?? new MemoryGroup(this.#limitBytes);
    this.#groups.set(name, group);
    return group;
  }

  /** Says so if the system has ended one of them for its memory. */
  whyKilled(): string | undefined {
    return [...this.#groups].map(([name, group]) => group.whyKilled(name)).find(Boolean);
  }

  close(): void {
    for (const group of this.#groups.values()) group.close();
  }
}

/** Whether the kernel has control groups at all. Only Linux does (cgroups(7)). */
export function hasControlGroups(): boolean {
  return fs.existsSync("/proc/self/cgroup");
}

/** Returns why this process cannot limit memory, and what would help. */
export function explainNoLimit(): string {
  return hasControlGroups() ? NO_PERMISSION : NO_CONTROL_GROUPS;
}

const NO_CONTROL_GROUPS =
  "--memory needs the control groups of Linux, and this system has none; " +
  "leave --memory out (`memory` in an experiment), or measure on Linux (docs/platforms.md)";

const NO_DELEGATION =
  "a memory limit needs a control group, and this process may not create one: " +
  "leave `memory` out, or run the experiment with `ringbench run`, which can get one; " +
  "docs/benchmarking.md says what a program needs";

const NO_PERMISSION =
  "a limit of memory needs a control group, and this process may not make one: run it as root, " +
  "or log in where systemd serves users, so that `systemd-run --user --scope true` works; " +
  "a container must be started with writable groups, as docs/container.md shows";

function procsOf(dir: string): string {
  return path.join(dir, "cgroup.procs");
}

function removeLeftovers(parent: string): void {
  for (const name of fs.readdirSync(parent)) {
    const pid = GROUP_NAME.exec(name)?.[1];
    if (pid !== undefined && !isRunning(Number(pid))) removeGroup(path.join(parent, name));
  }
}

/** Returns whether it is gone: a process in it may have yet to end. */
function removeGroup(dir: string): boolean {
  return tryRemove({ kind: "controlGroup", path: dir });
}

/** Skips names that are taken: each thread of a process counts for itself. */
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

function isWritable(dir: string): boolean {
  try {
    fs.accessSync(dir, fs.constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

function readText(file: string): string {
  try {
    return fs.readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
