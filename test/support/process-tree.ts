// Finds the processes that a child of a test has started, through /proc (proc_pid_stat(5)).

import fs from "node:fs";

function readProc(pid: number, file: string): string {
  try {
    return fs.readFileSync(`/proc/${pid}/${file}`, "utf8");
  } catch {
    return "";
  }
}

/** Parses the fields that follow the program name, which may itself contain spaces. */
function readStat(pid: number): { readonly state: string; readonly parent: number } {
  const stat = readProc(pid, "stat");
  const [state = "", parent] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return { state, parent: Number(parent) };
}

/** Treats a zombie as dead, because a container may have no init process that reaps it. */
export function isAlive(pid: number): boolean {
  return !["", "Z", "X"].includes(readStat(pid).state);
}

export function listDescendants(root: number): number[] {
  const all = fs.readdirSync("/proc").map(Number).filter(Number.isInteger);
  const parents = all.map((pid) => ({ pid, parent: readStat(pid).parent }));
  const found = [root];
  for (const each of found) {
    found.push(...parents.filter(({ parent }) => parent === each).map(({ pid }) => pid));
  }
  return found.slice(1);
}

/** Lists the descendants whose command line contains the text. */
export function findDescendants(root: number, text: string): number[] {
  return listDescendants(root).filter((pid) => readProc(pid, "cmdline").includes(text));
}

/** Lists the helper processes that clean up after a ringbench process that was killed. */
export function listReapers(root: number): number[] {
  return findDescendants(root, "\0ringbench-reaper\0");
}
