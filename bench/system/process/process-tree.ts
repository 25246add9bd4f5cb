// Finds the processes that this one has started, directly or not. An engine's helper processes are
// part of its store, for suspending and for its costs. Only Linux reports them.

import { isLinux64, loadCLibrary } from "../../../engines/storage/c-library.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { tryRead } from "../files.ts";

const SYMBOLS = {
  prctl: { return: "int32", arguments: ["int32", "uint64", "uint64", "uint64", "uint64"] },
  waitid: { return: "int32", arguments: ["int32", "uint32", "buffer", "int32"] },
} as const;
/** These values are from Linux's prctl.h and wait.h. */
const PR_SET_CHILD_SUBREAPER = 36;
const P_ALL = 0;
const WAIT = { noHang: 1, exited: 4, noWait: 0x1000000 };
const SIGINFO = new Uint8Array(128);

let library: ReturnType<typeof loadCLibrary<typeof SYMBOLS>> | null = null;

function getLibrary() {
  if (library === null) library = isLinux64() ? loadCLibrary(SYMBOLS) : undefined;
  return library;
}

/** Keeps a helper that detaches itself, as a daemon does, in this tree (PR_SET_CHILD_SUBREAPER). */
export function adoptOrphans(): void {
  getLibrary()?.prctl(PR_SET_CHILD_SUBREAPER, 1n, 0n, 0n, 0n);
}

/** The children that belong to the program that has called ringbench. */
let callersChildren = new Set<number>();

/** Leaves out the children so far, since a store in this process cannot have started them. */
export function excludeCurrentChildren(): void {
  callersChildren = new Set(listChildren(process.pid));
}

/** Takes a microsecond if there is no child, however many threads this process has. */
export function listDescendants(): number[] {
  // The call fails with ECHILD if there is none, and otherwise changes nothing (waitid(2)).
  const flags = WAIT.noHang | WAIT.exited | WAIT.noWait;
  if (getLibrary()?.waitid(P_ALL, 0, SIGINFO, flags) === -1) return [];
  const children = listChildren(process.pid).filter((pid) => !callersChildren.has(pid));
  return children.flatMap((pid) => [pid, ...listDescendantsOf(pid)]);
}

export function listDescendantsOf(root: number): number[] {
  const pids = listChildren(root);
  for (const pid of pids) pids.push(...listChildren(pid));
  return pids;
}

/** A negative number names a process group. Those that have exited are ignored. */
export function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch {
      // The process has exited.
    }
  }
}

/** Each thread has its own children (proc_tid_children(5)). */
function listChildren(pid: number): number[] {
  const threads = tryRead(() => nodeFileSystem.listSync(`/proc/${pid}/task`)) ?? [];
  return threads.flatMap((thread) => {
    return readProcFile(`${pid}/task/${thread}/children`).match(/\d+/g)?.map(Number) ?? [];
  });
}

/** Returns the text of a file in /proc; empty if the system has no such file. */
export function readProcFile(name: string): string {
  return (
    tryRead(() => new TextDecoder().decode(nodeFileSystem.readFileSync(`/proc/${name}`))) ?? ""
  );
}
