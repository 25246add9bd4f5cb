// Attaches strace to the running processes of a store, so that no timed operation is traced.
//
// strace writes a call to its file before the traced thread goes on. So the length of that file
// orders the calls of all processes against the beginning and the acknowledgement of a write.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { isLinux64, loadCLibrary } from "../../../engines/storage/c-library.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import type { TracedWrite } from "../../measure/checks/observed-writes.ts";
import { tryRead } from "../../system/files.ts";
import { listDescendantsOf } from "../../system/process/process-tree.ts";
import { killOnExit } from "../../system/process/reaper.ts";
import { evaluateSyncs, type OpenFiles, TRACED_CALLS } from "./sync-trace.ts";

/** See PR_SET_PTRACER(2const). */
const PR_SET_PTRACER = 0x59616d61;
const PRCTL = { prctl: { return: "int32", arguments: ["int32", "int64"] } } as const;

const NO_STRACE: RowCheck = {
  verdict: "not checked",
  reason: "its syncs cannot be seen without a working strace",
};
/** Yama allows each process its own tracers, which its children do not inherit (yama_lsm.c). */
const FORBIDDEN: RowCheck = {
  verdict: "not checked",
  reason:
    "strace may not attach to its processes; allow that with " +
    "`sysctl kernel.yama.ptrace_scope=0`, or in a container with the capability SYS_PTRACE",
};

export class SyncTracer {
  readonly #strace: ChildProcess;
  readonly #closed: Promise<unknown>;
  readonly #file: string;
  readonly #files: OpenFiles;

  private constructor(pids: readonly number[], file: string, hasOwnSockets: boolean) {
    this.#file = file;
    this.#files = { ...listOpenFiles(pids), hasOwnSockets };
    const filter = ["-f", "-y", "-xx", "-s", "0", "-e", `trace=${TRACED_CALLS}`];
    const args = [...filter, "-o", file, ...pids.flatMap((pid) => ["-p", String(pid)])];
    this.#strace = spawn("strace", args, { stdio: ["ignore", "ignore", "pipe"] });
    killOnExit(this.#strace, "process");
    this.#closed = once(this.#strace, "close").catch(() => {});
  }

  /**
   * Resolves to a verdict instead if strace is missing, or may not trace these processes.
   *
   * @param nodes the processes of a cluster; undefined for this process
   * @param dir a temporary folder, which the caller removes
   */
  static async attach(nodes: readonly number[] | undefined, dir: string) {
    if (!isLinux64()) return NO_STRACE;
    // Under Yama, as on Ubuntu, only an ancestor may attach unless the process allows more. Naming
    // this process allows its descendants (kernel documentation, admin-guide/LSM/Yama).
    if (nodes === undefined) loadCLibrary(PRCTL)?.prctl(PR_SET_PTRACER, BigInt(process.pid));
    // An engine may leave its files to a process that it has started.
    const pids = (nodes ?? [process.pid]).flatMap((pid) => [pid, ...listDescendantsOf(pid)]);
    const tracer = new SyncTracer(pids, path.join(dir, "syncs.trace"), nodes !== undefined);
    const obstacle = await tracer.#waitUntilAttached(pids.length);
    if (obstacle !== undefined) await tracer.detach();
    return obstacle ?? tracer;
  }

  get position(): number {
    return fs.statSync(this.#file).size;
  }

  /** Ends the trace, and evaluates it. */
  async evaluate(writes: readonly TracedWrite[]): Promise<RowCheck> {
    const hasEnded = this.#strace.exitCode !== null || this.#strace.signalCode !== null;
    await this.detach();
    if (hasEnded) return { verdict: "not checked", reason: "strace ended early" };
    return evaluateSyncs(fs.readFileSync(this.#file), writes, this.#files);
  }

  async detach(): Promise<void> {
    this.#strace.kill("SIGTERM");
    await this.#closed;
  }

  /** strace reports each process once it has interrupted all of its threads. */
  #waitUntilAttached(count: number): Promise<RowCheck | undefined> {
    return new Promise((resolve) => {
      let messages = "";
      this.#strace.stderr?.setEncoding("latin1").on("data", (text: string) => {
        messages += text;
        if (messages.includes("ptrace(")) resolve(FORBIDDEN);
        if (messages.split(" attached").length > count) resolve(undefined);
      });
      void this.#closed.then(() => resolve(NO_STRACE));
    });
  }
}

/** A process, a thread or a descriptor may be gone by the time that its entry is read. */
function tryProc<T>(read: () => T[]): T[] {
  return tryRead(read) ?? [];
}

function readProcLines(file: string): string[] {
  return tryProc(() => fs.readFileSync(file, "latin1").split("\n"));
}

function listThreadDirs(pid: number): string[] {
  return tryProc(() => fs.readdirSync(`/proc/${pid}/task`)).map((id) => `/proc/${pid}/task/${id}`);
}

/** Describes what the processes have opened so far (proc_pid_maps(5), proc_pid_fdinfo(5)). */
function listOpenFiles(pids: readonly number[]): Omit<OpenFiles, "hasOwnSockets"> {
  const maps = pids.flatMap((pid) => readProcLines(`/proc/${pid}/maps`));
  const descriptors = pids.flatMap((pid) => {
    return tryProc(() => fs.readdirSync(`/proc/${pid}/fd`)).flatMap((fd) => {
      const line = readProcLines(`/proc/${pid}/fdinfo/${fd}`).find((each) =>
        each.startsWith("flags:"),
      );
      const flags = Number.parseInt(line?.slice("flags:".length) ?? "0", 8);
      const files = tryProc(() => [fs.readlinkSync(`/proc/${pid}/fd/${fd}`, "latin1")]);
      return files.map((file) => ({ name: `${fd}<${file}`, flags }));
    });
  });
  const listWith = (flag: number) =>
    descriptors.filter(({ flags }) => flags & flag).map(({ name }) => name);
  const threadNames = pids.flatMap(listThreadDirs).flatMap((dir) => readProcLines(`${dir}/comm`));
  return {
    mapped: maps.flatMap((line) => /^\S+ rw.s \S+ \S+ \d+ +(\/.*)$/.exec(line)?.[1] ?? []),
    synchronous: listWith(fs.constants.O_DSYNC),
    direct: listWith(fs.constants.O_DIRECT),
    // With IORING_SETUP_SQPOLL, a thread of this name submits I/O without any system call.
    hasPolledRing: threadNames.some((name) => name.startsWith("iou-sqp")),
  };
}
