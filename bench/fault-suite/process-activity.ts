// Reads from Linux's /proc what a silent process is doing. proc(5) describes the files.

import fs from "node:fs";

/** /proc counts CPU time in units of USER_HZ, which is 100 on all platforms that Node supports. */
const TICK_MS = 10;

interface ProcessActivity {
  /** Whether no thread is runnable, waiting for the disk, or stopped. */
  isAsleep: boolean;
  /** The CPU time of the present threads. */
  cpuMs: number;
}

/**
 * Includes the descendants, since an engine may run under strace. Returns undefined on another
 * system, or if a thread has just ended.
 */
export function readProcessActivity(pid: number): ProcessActivity | undefined {
  const activity = { isAsleep: true, cpuMs: 0 };
  const pids = [String(pid)];
  try {
    for (const each of pids) {
      for (const thread of fs.readdirSync(`/proc/${each}/task`)) {
        const read = (name: string) => {
          return fs.readFileSync(`/proc/${each}/task/${thread}/${name}`, "utf8");
        };
        // The state, utime and stime are fields 3, 14 and 15. The name before them may have spaces.
        const fields = read("stat").split(") ").at(-1)!.split(" ");
        if ("RDTt".includes(fields[0]!)) activity.isAsleep = false;
        activity.cpuMs += TICK_MS * (Number(fields[11]) + Number(fields[12]));
        pids.push(...read("children").split(" ").filter(Boolean));
      }
    }
    return activity;
  } catch {
    return undefined;
  }
}
