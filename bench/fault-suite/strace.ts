// Uses strace to record the system calls of a process, and to make them fail.
//
// strace selects the calls to fail by counting them separately for each thread and system call
// name. An engine with its own threads may therefore hit the fault at a different moment when a
// case is repeated, or not at all: Go moves a goroutine from one thread to another. A case in which
// no call has failed is not counted. A failed sync is tested without a loss of power after it.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { hidesWrites, readTraceLines } from "../../engines/power-loss/strace-output.ts";

/**
 * `-I 2` makes strace terminate the traced program on SIGTERM, even while strace is writing to an
 * output file. A libuv thread pool of size 1 makes the order of the calls more reproducible.
 */
const STRACE = [
  ...["strace", "-I", "2", "-f", "-E", "UV_THREADPOOL_SIZE=1"],
  ...["-e", "signal=none", "-e", "quiet=attach,exit,path-resolution"],
];

const WRITES = ["write", "pwrite64", "writev", "pwritev", "pwritev2"];
const SYNCS = ["fsync", "fdatasync", "sync_file_range", "msync"];
const READS = ["read", "pread64", "readv", "preadv", "preadv2"];
const RENAMES_AND_UNLINKS = ["rename", "renameat", "renameat2", "unlink", "unlinkat"];

export const SYSCALLS_BY_KIND = {
  write: WRITES,
  sync: SYNCS,
  read: READS,
  rename: RENAMES_AND_UNLINKS,
  /** Calls that need free disk space. */
  grow: [...WRITES, "fallocate"],
} as const satisfies Readonly<Record<string, readonly string[]>>;

export type CallKind = keyof typeof SYSCALLS_BY_KIND;

export interface Call {
  readonly name: string;
  /**
   * The 1-based index among the calls with this name that the same thread makes on the store's
   * files.
   */
  readonly nth: number;
  /** The path of the file, relative to the store's directory. */
  readonly file: string;
}

export interface Recording {
  readonly calls: readonly Call[];
  /** A file that the engine writes through a memory map, where no error can be injected. */
  readonly mappedFile: string | undefined;
}

/** Returns the reason why strace cannot be used on this machine, or undefined if it can. */
export function findStraceProblem(): string | undefined {
  if (process.platform !== "linux")
    return "this fault needs strace, which is only available on Linux";
  const inject = "inject=getpid:error=EIO:when=1..2";
  const args = [...STRACE.slice(1), "-o", "/dev/null", "-e", "trace=getpid", "-e", inject, "true"];
  const { error, status, stderr } = spawnSync("strace", args, { encoding: "utf8" });
  if (error !== undefined)
    return "this fault needs strace to trace the engine's system calls; install strace";
  return status === 0
    ? undefined
    : `strace does not work on this machine: ${stderr.trim().split("\n")[0]}`;
}

/** Returns a command prefix that records all file-related system calls in the file `trace`. */
export function buildRecordingPrefix(trace: string): string[] {
  const names = new Set([...Object.values(SYSCALLS_BY_KIND).flat(), "mmap"]);
  // Print the path of each file descriptor, and up to 4096 bytes of each string, so that paths are
  // not truncated.
  const outputFlags = ["-y", "-s", "4096"];
  return [...STRACE, "--seccomp-bpf", ...outputFlags, "-e", `trace=${[...names]}`, "-o", trace];
}

/**
 * Parses a trace file, and returns the calls on files below `dir`.
 * @param mark calls made before the process writes this line count towards `nth`, but are not
 *        returned
 */
export function readCalls(trace: string, dir: string, mark: string): Recording {
  // Match only the last three path components: the suite chooses these names, so they contain no
  // characters that strace escapes.
  const tail = dir.split(path.sep).slice(-3).join(path.sep);
  const counts = new Map<string, number>();
  const all: Call[] = [];
  let isAfterMark = false;
  let mappedFile: string | undefined;
  for (const { thread, text: line, isStart } of readTraceLines(fs.readFileSync(trace))) {
    if (!isStart) continue;
    const name = line.slice(0, line.indexOf("("));
    if (!isAfterMark) isAfterMark = name === "write" && line.includes(`, "${mark}\\n"`);
    const at = line.indexOf(tail);
    if (at < 0) continue;
    const [, file = ""] = /^\/?([^>"]*)/.exec(line.slice(at + tail.length)) ?? [];
    if (name === "mmap" && hidesWrites(line, file)) mappedFile ??= file;
    const counter = `${thread} ${name}`;
    const nth = (counts.get(counter) ?? 0) + 1;
    counts.set(counter, nth);
    if (isAfterMark) all.push({ name, nth, file });
  }
  return { calls: all, mappedFile };
}

/**
 * Under faults, a store may create numbered files that the fault-free recording did not have.
 * Faults therefore also cover this many following file numbers.
 */
const NEXT_FILES = 20;

interface Injection {
  /** The names of the system calls that fail. */
  readonly calls: readonly string[];
  readonly error: "EIO" | "ENOSPC";
  /** The 1-based, inclusive range of calls that fail, counted per name and thread. */
  readonly first: number;
  readonly last: number;
}

/**
 * Returns a command prefix that injects errors into the system calls on these files below `dir`.
 * @param trace the file that receives these calls, for `hasInjectedError`
 */
export function buildInjectionPrefix(
  { calls, error, first, last }: Injection,
  dir: string,
  files: readonly string[],
  trace: string,
): string[] {
  const names = new Set(files.flatMap((file) => [file, ...listNextFileNames(file)]));
  const paths = [...names].flatMap((file) => ["-P", path.join(dir, file)]);
  const inject = `inject=${calls}:error=${error}:when=${first}..${last}`;
  const output = ["-o", trace];
  return [...STRACE, "--seccomp-bpf", ...output, ...paths, "-e", `trace=${calls}`, "-e", inject];
}

export function hasInjectedError(trace: string): boolean {
  return /\(INJECTED\)$/m.test(fs.readFileSync(trace, "latin1"));
}

function listNextFileNames(file: string): string[] {
  const [, before, number, after] = /^(.*?)(\d{4,})(\D*)$/.exec(file) ?? [];
  if (number === undefined) return [];
  return Array.from({ length: NEXT_FILES }, (_, i) => {
    return `${before}${String(Number(number) + i + 1).padStart(number.length, "0")}${after}`;
  });
}
