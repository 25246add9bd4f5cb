import { expect, test } from "vitest";
import type { TracedWrite } from "../../../../bench/measure/checks/observed-writes.ts";
import { evaluateSyncs, type OpenFiles } from "../../../../bench/run/verify/sync-trace.ts";

const NO_FILES: OpenFiles = {
  mapped: [],
  synchronous: [],
  direct: [],
  hasPolledRing: false,
  hasOwnSockets: false,
};
const WRITE = '7 pwrite64(20</d/log>, ""..., 9, 0) = 9';
const SYNC = "7 fdatasync(20</d/log>) = 0";

/** Evaluates one write. The lines `call` and `ack` stand for its beginning and its end. */
function evaluate(
  lines: string[],
  files: Partial<OpenFiles> = {},
  kind: TracedWrite["kind"] = "updates",
) {
  const encode = (text: string) => Buffer.from(text).toString("hex").replaceAll(/../g, "\\x$&");
  const at = { call: 0, ack: Number.POSITIVE_INFINITY };
  let trace = "";
  for (const line of lines) {
    if (line === "call" || line === "ack") at[line] = trace.length;
    else trace += `${line.replaceAll(/(?<=\d<|")(?:\/|socket)[^>"]*/g, encode)}\n`;
  }
  return evaluateSyncs(Buffer.from(trace), [{ kind, begin: at.call, end: at.ack }], {
    ...NO_FILES,
    ...files,
  });
}

test.each<[string, string, string[], Partial<OpenFiles>?]>([
  ["a write and its sync", "passed", [WRITE, SYNC]],
  ["a sync before the write", "failed", [SYNC, WRITE]],
  ["a sync after the acknowledgement", "failed", [WRITE, "ack", SYNC]],
  ["the sync of an earlier write", "failed", [WRITE, "call", SYNC]],
  ["a sync that fails", "failed", [WRITE, "7 fsync(20</d/log>) = -1 EIO (Input/output error)"]],
  ["a sync of the folder", "failed", [WRITE, "7 fsync(21</d>) = 0"]],
  ["a sync of the previous log", "failed", [WRITE, "7 fsync(19</d/old>) = 0"]],
  [
    "a sync on another thread",
    "passed",
    [WRITE, "8 fsync(20</d/log> <unfinished ...>", WRITE, "8 <... fsync resumed>) = 0"],
  ],
  [
    "a sync that began before the write",
    "failed",
    ["8 fsync(20</d/log> <unfinished ...>", WRITE, "8 <... fsync resumed>) = 0"],
  ],
  [
    "a sync after a rename",
    "passed",
    [WRITE, '7 rename("/d/log", "/d/new") = 0', "7 fsync(20</d/new>) = 0"],
  ],
  ["a sync of a mapped file", "passed", [SYNC], { mapped: ["/d/log"] }],
  [
    "a sync of a file that was just mapped",
    "passed",
    ["7 mmap(NULL, 9, PROT_READ|PROT_WRITE, MAP_SHARED, 20</d/log>, 0) = 0x7f00", "call", SYNC],
  ],
  ["msync", "passed", ["7 msync(0x7f00, 4096, MS_SYNC) = 0"]],
  ["an msync that does not wait", "failed", ["7 msync(0x7f00, 4096, MS_ASYNC) = 0"]],
  ["syncfs", "passed", [WRITE, "7 syncfs(21</d>) = 0"]],
  ["a descriptor with O_DSYNC", "passed", [WRITE], { synchronous: ["20</d/log"] }],
  [
    "a new descriptor with O_SYNC",
    "passed",
    ['7 openat(AT_FDCWD, "/d/log", O_RDWR|O_SYNC) = 20</d/log>', WRITE],
  ],
  ["a descriptor with O_DIRECT", "not checked", [WRITE], { direct: ["20</d/log"] }],
  ["io_uring", "not checked", ["7 io_uring_enter(9, 1, 1, IORING_ENTER_GETEVENTS, NULL, 0) = 1"]],
  ["a message to a server", "not checked", ['7 write(22<socket:[5]>, ""..., 9) = 9']],
  [
    "a message of a node",
    "failed",
    ['7 write(22<socket:[5]>, ""..., 9) = 9'],
    { hasOwnSockets: true },
  ],
])("%s is %s", (_, verdict, lines, files) => {
  expect(evaluate(lines, files).verdict).toBe(verdict);
});

test("a sync of the folder suffices only for a delete that removes a file", () => {
  const lines = ['7 unlink("/d/record") = 0', "7 fsync(21</d>) = 0"];
  expect(evaluate(lines, {}, "deletes").verdict).toBe("passed");
  expect(evaluate(lines).reason).toBe(
    "1 of 1 updates were acknowledged without a sync of their data",
  );
});
