// Finds the memory that this process may plan with. In a container, a pod or a job of Slurm, this
// is less than the machine has.

import os from "node:os";
import path from "node:path";
import { readTextOrEmpty } from "../files.ts";
import { CGROUP_ROOT, GROUP_NAME, readOwnGroup } from "./memory-group.ts";

interface JobMemory {
  readonly machineBytes: number;
  /** The machine's memory, or the limit of the job if that is lower. */
  readonly usableBytes: number;
  readonly isLimited: boolean;
}

export function readJobMemory(): JobMemory {
  const machineBytes = os.totalmem();
  // The files are described in Linux's Documentation/admin-guide/cgroup-v2.rst and
  // cgroup-v1/memory.rst. Above `memory.high`, the kernel evicts pages and throttles the job.
  const v2Limits = listGroupDirs("").flatMap((dir) => {
    return ["memory.max", "memory.high"].map((name) => readTextOrEmpty(path.join(dir, name)));
  });
  const v1Limits = listGroupDirs("memory").flatMap((dir) => [
    readTextOrEmpty(path.join(dir, "memory.limit_in_bytes")),
    // This value includes the ancestors that a container cannot see.
    /^hierarchical_memory_limit (\d+)/m.exec(readTextOrEmpty(path.join(dir, "memory.stat")))?.[1],
  ]);
  // Neither "max" nor a missing file is a positive number.
  const limits = [...v2Limits, ...v1Limits].map(Number).filter((bytes) => bytes > 0);
  const usableBytes = Math.min(machineBytes, ...limits);
  return { machineBytes, usableBytes, isLimited: usableBytes < machineBytes };
}

/**
 * Returns the folders of this process's group and its ancestors, whose limits all apply. A
 * container may have its own group mounted as the root, and then only that folder exists.
 *
 * @param controller a v1 controller, or "" for v2
 * @param groups the text of /proc/self/cgroup, if the caller has read it
 */
export function listGroupDirs(controller: string, groups?: string): string[] {
  const names = readOwnGroup(controller, groups)?.split("/").filter(Boolean);
  if (names === undefined) return [];
  // The group that `--memory` created limits one store, not the job.
  if (GROUP_NAME.test(names.at(-1) ?? "")) names.pop();
  return Array.from({ length: names.length + 1 }, (_, depth) => {
    return path.join(CGROUP_ROOT, controller, ...names.slice(0, depth));
  });
}
