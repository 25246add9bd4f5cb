// The resource limits of this process (getrlimit(2)) that engines adapt to.

import fs from "node:fs";
import { isMainThread } from "node:worker_threads";

/** The fraction of `ulimit -n` for the file cache of the main thread, and of each worker thread. */
const MAIN_THREAD_FRACTION = 1 / 4;
const WORKER_FRACTION = 1 / 16;
/** The open file limit to assume if it cannot be read. */
const OPEN_FILES_DEFAULT = 1024;

let openFilesMax: number | undefined;

/** The capacity of this thread's file cache. The rest is for sockets, logs and other threads. */
export function cachedFilesMax(): number {
  openFilesMax ??= readLimit("Max open files") ?? readReportedOpenFiles() ?? OPEN_FILES_DEFAULT;
  return Math.floor(openFilesMax * (isMainThread ? MAIN_THREAD_FRACTION : WORKER_FRACTION));
}

/** `ulimit -v` in bytes; Infinity if there is none, or the system is not Linux. */
export function readAddressSpaceLimitBytes(): number {
  return readLimit("Max address space") ?? Number.POSITIVE_INFINITY;
}

/** Returns the number of bytes that the process may still map under `ulimit -v`. */
export function readFreeAddressSpaceBytes(): number {
  const limitBytes = readAddressSpaceLimitBytes();
  if (limitBytes === Number.POSITIVE_INFINITY) return limitBytes;
  return limitBytes - 1024 * Number(readField("/proc/self/status", "VmSize:") ?? 0);
}

/**
 * Returns a soft limit from /proc/self/limits (proc_pid_limits(5)), or undefined if unavailable.
 */
function readLimit(name: string): number | undefined {
  return parseLimit(readField("/proc/self/limits", name));
}

function readField(file: string, name: string): string | undefined {
  try {
    return new RegExp(`^${name}\\s+(\\w+)`, "m").exec(fs.readFileSync(file, "latin1"))?.[1];
  } catch {
    return undefined;
  }
}

/** Without /proc, only Node's diagnostic report has the limits. It takes milliseconds. */
function readReportedOpenFiles(): number | undefined {
  const report = process.report as typeof process.report & { excludeNetwork: boolean };
  const { excludeNetwork } = report;
  try {
    // Otherwise the report looks up the host name of every socket.
    report.excludeNetwork = true;
    const { userLimits } = report.getReport() as { userLimits?: Record<string, { soft: unknown }> };
    return parseLimit(userLimits?.open_files?.soft);
  } catch {
    return undefined;
  } finally {
    report.excludeNetwork = excludeNetwork;
  }
}

function parseLimit(value: unknown): number | undefined {
  if (value === "unlimited") return Number.POSITIVE_INFINITY;
  return Number(value) > 0 ? Number(value) : undefined;
}
