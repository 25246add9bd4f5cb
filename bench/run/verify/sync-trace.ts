// Finds the writes that a store has acknowledged without a sync, in the output of strace.
//
// Between the call of a write and its acknowledgement, the store must write to a file and then sync
// that file, or sync a file that it has mapped. That is necessary for durability, but not
// sufficient: the fault suite replays a loss of power.

import path from "node:path";
import { decodeTracedPath, readTraceLines } from "../../../engines/power-loss/strace-output.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import type { TracedWrite } from "../../measure/checks/observed-writes.ts";
import { UNSYNCED } from "../../system/conform-advice.ts";

const WRITES = ["write", "writev", "pwrite64", "pwritev", "pwritev2", "ftruncate"];
const SENDS = ["sendto", "sendmsg"];
const FILE_SYNCS = ["fsync", "fdatasync"];
const OTHER_SYNCS = ["msync", "sync", "syncfs"];
const OPENS = ["open", "openat", "openat2"];
const NAME_CHANGES = ["rename", "renameat", "renameat2", "unlink", "unlinkat"];
const ASYNCHRONOUS = ["io_submit", "io_uring_enter"];
/** A leading `?` tells strace to ignore a call that the architecture lacks. */
export const TRACED_CALLS = [
  WRITES,
  SENDS,
  FILE_SYNCS,
  OTHER_SYNCS,
  OPENS,
  NAME_CHANGES,
  ASYNCHRONOUS,
  "mmap",
]
  .flat()
  .map((name) => `?${name}`)
  .join();

/** The state of the processes when the trace began. A descriptor is named as in `20</dir/log`. */
export interface OpenFiles {
  /** The paths of shared, writable mappings. */
  readonly mapped: readonly string[];
  /** The descriptors with O_SYNC or O_DSYNC, and those with O_DIRECT. */
  readonly synchronous: readonly string[];
  readonly direct: readonly string[];
  readonly hasPolledRing: boolean;
  /** Whether they use sockets for other purposes than to reach a server that stores the data. */
  readonly hasOwnSockets: boolean;
}

/** A system call that has succeeded, with the positions of its beginning and end in the trace. */
interface Call {
  readonly name: string;
  /** Its arguments and result, in which the bytes of paths are escaped. */
  readonly text: string;
  /** The first descriptor in `text`, and its path. */
  readonly descriptor: string;
  readonly file: string;
  readonly begin: number;
  readonly end: number;
}

/** Evaluates the output of `strace -f -y -xx`. */
export function evaluateSyncs(
  trace: Uint8Array,
  writes: readonly TracedWrite[],
  initial: OpenFiles,
): RowCheck {
  const calls = parseCalls(trace);
  const files = addOpenedFiles(initial, calls);
  const outcomes = writes.map((write) => {
    const during = calls.filter(({ end }) => end > write.begin && end <= write.end);
    const isUnsynced = !isSynced(write, during, files);
    return { ...write, isUnsynced, isUnclear: isUnsynced && maySyncUnseen(during, files) };
  });
  for (const [kind, all] of Map.groupBy(outcomes, (each) => each.kind)) {
    const count = all.filter(({ isUnsynced, isUnclear }) => isUnsynced && !isUnclear).length;
    const reason = `${count} of ${all.length} ${kind} ${UNSYNCED} of their data`;
    if (count > 0) return { verdict: "failed", reason };
  }
  if (!outcomes.some(({ isUnclear }) => isUnclear)) return { verdict: "passed" };
  return { verdict: "not checked", reason: "the engine may sync by other means than fsync" };
}

function isSynced({ kind, begin }: TracedWrite, calls: readonly Call[], files: OpenFiles): boolean {
  /** The position at which each file was first changed. */
  const changed = new Map(files.mapped.map((file) => [file, begin]));
  const change = (file: string, at: number) => changed.set(file, changed.get(file) ?? at);
  let isNameChanged = false;
  for (const call of calls) {
    const { name, text, file, end } = call;
    if (WRITES.includes(name) && file.startsWith("/")) {
      if (files.synchronous.includes(call.descriptor) || /RWF_D?SYNC/.test(text)) return true;
      change(file, end);
    } else if (OPENS.includes(name) && /O_TRUNC|O_EXCL/.test(text))
      change(readDescriptor(text, RESULT_DESCRIPTOR).file, end);
    else if (NAME_CHANGES.includes(name)) {
      isNameChanged = true;
      const [from, to] = Array.from(text.matchAll(/"([^"]*)"/g), ([, each]) =>
        path.basename(decodeTracedPath(each!, "latin1")),
      );
      for (const [each, at] of [...changed])
        if (to && path.basename(each) === from) change(path.join(path.dirname(each), to), at);
    } else if (FILE_SYNCS.includes(name)) {
      // A store with a file for each record deletes one by removing its name from a folder.
      if (kind === "deletes" && isNameChanged) return true;
      if (call.begin >= (changed.get(file) ?? Number.POSITIVE_INFINITY)) return true;
    } else if (OTHER_SYNCS.includes(name) && call.begin >= begin) {
      if (name === "msync" ? text.includes("MS_SYNC") : changed.size > 0) return true;
    }
  }
  return false;
}

/** See open(2), io_submit(2) and io_uring_setup(2). A server that is not traced may sync too. */
function maySyncUnseen(calls: readonly Call[], files: OpenFiles): boolean {
  const isSign = ({ name, descriptor, file }: Call) => {
    if (ASYNCHRONOUS.includes(name)) return true;
    if (!WRITES.includes(name) && !SENDS.includes(name)) return false;
    // The standard streams of a worker are sockets too.
    const isServer = file.startsWith("socket:") && Number.parseInt(descriptor, 10) > 2;
    return (isServer && !files.hasOwnSockets) || files.direct.includes(descriptor);
  };
  return files.hasPolledRing || calls.some(isSign);
}

function addOpenedFiles(initial: OpenFiles, calls: readonly Call[]): OpenFiles {
  const listOpened = (flag: RegExp) => {
    return calls
      .filter(({ name, text }) => OPENS.includes(name) && flag.test(text))
      .map(({ text }) => readDescriptor(text, RESULT_DESCRIPTOR).descriptor);
  };
  const mappings = calls.filter(
    ({ name, text }) => name === "mmap" && /PROT_WRITE.*MAP_SHARED/.test(text),
  );
  return {
    ...initial,
    mapped: [...initial.mapped, ...mappings.map(({ file }) => file)],
    synchronous: [...initial.synchronous, ...listOpened(/\bO_D?SYNC\b/)],
    direct: [...initial.direct, ...listOpened(/\bO_DIRECT\b/)],
  };
}

/** Returns the calls in the order of their ends. */
function parseCalls(trace: Uint8Array): Call[] {
  return [...readTraceLines(trace)].flatMap(({ text, begin, end }) => {
    const [, name] = /^(\w+)\(.*\) += \d/.exec(text) ?? [];
    return name === undefined ? [] : { name, text, ...readDescriptor(text), begin, end };
  });
}

const RESULT_DESCRIPTOR = /= (\d+)<([^>]*)>/;

/** The path has one character for each byte, like those in `OpenFiles`. */
function readDescriptor(text: string, pattern = /(\d+)<([^>]*)>/) {
  const [, fd = "", escaped = ""] = pattern.exec(text) ?? [];
  const file = decodeTracedPath(escaped, "latin1");
  return { descriptor: `${fd}<${file}`, file };
}
