// Finds the writes that the writer of the crash cases acknowledged without a sync, in the output of
// strace. The writer reports each acknowledgement with a `write`, and then begins another
// operation. Some sync must end between the beginning of each operation and its acknowledgement.
//
// That is necessary for durability, but not sufficient: the fault suite replays a loss of power.

import { LINES_FD } from "../../engines/conformance/parent-pipe.ts";
import type { RowCheck } from "../../reports/model/checks.ts";
import { UNSYNCED } from "../system/conform-advice.ts";

/** The number of acknowledged writes that are evaluated. */
export const TRACED_WRITES = 100;
const SYNCS = ["fsync", "fdatasync", "msync", "sync", "syncfs"];
/** A leading `?` tells strace to ignore a call that the architecture lacks. */
export const TRACED_CALLS = [
  ...SYNCS,
  "write",
  "?open",
  "openat",
  "?openat2",
  "pwritev2",
  "connect",
  "io_submit",
]
  .concat("?io_uring_setup", "?io_uring_enter")
  .join();

/** The end of a sync. A call that another thread interrupts ends as `<... fsync resumed>) = 0`. */
const SYNC_END = new RegExp(`^(?:<\\.\\.\\. )?(?:${SYNCS.join("|")})\\b(?!.*MS_ASYNC).*= 0$`);
const REPORT = new RegExp(`^write\\(${LINES_FD}, "(open|\\d+)\\\\n"`);
/**
 * Signs that a write may be durable without a sync call: see open(2), pwritev2(2), io_submit(2) and
 * io_uring_setup(2). After `connect`, a server that is not traced may sync.
 */
const OTHER_MEANS = /\b(?:O_D?SYNC|O_DIRECT|RWF_D?SYNC|IORING_SETUP_SQPOLL|io_submit|connect)\b/;

/** Evaluates the output of `strace -f`. Throws if it has too few acknowledgements. */
export function evaluateSyncs(trace: string, clients: number): RowCheck {
  const calls = Array.from(trace.matchAll(/^(\d+) +(.*)$/gm), ([, thread, call]) => {
    return { thread, call: call! };
  });
  // Operation n begins after the opening, or after the acknowledgement number n - clients.
  const reportLines: number[] = [];
  let [lastSyncLine, lastRingLine, unsyncedCount, isUnclear] = [-1, -1, 0, false];
  for (const [line, { thread, call }] of calls.entries()) {
    if (SYNC_END.test(call)) lastSyncLine = line;
    // Node itself uses io_uring for epoll, so only a call during the operation is a sign.
    if (call.includes("io_uring_enter")) lastRingLine = line;
    isUnclear ||= OTHER_MEANS.test(call);
    const report = thread === calls[0]!.thread ? REPORT.exec(call)?.[1] : undefined;
    if (report === undefined) continue;
    const beginLine = reportLines[Math.max(0, Number(report) - clients + 1)] ?? -1;
    if (report !== "open" && lastSyncLine < beginLine) {
      unsyncedCount++;
      isUnclear ||= lastRingLine > beginLine;
    }
    if (reportLines.push(line) > TRACED_WRITES) break;
  }
  if (reportLines.length <= TRACED_WRITES) throw new Error("the trace is incomplete");
  if (unsyncedCount === 0) return { verdict: "passed" };
  if (isUnclear) {
    return { verdict: "not checked", reason: "the engine may sync by other means than fsync" };
  }
  const reason = `${unsyncedCount} of ${TRACED_WRITES} writes ${UNSYNCED}`;
  return { verdict: "failed", reason };
}
