// Parses strace output into the changes that a program made to the files in a directory. This is
// the only way to observe a store that does not use ringbench's FileSystem interface.
//
// Each line holds a system call, or half of a call that was interrupted by another thread's output:
//  1. The first half is buffered until the second half arrives. A sync begins at its first half and
//     ends at its second half.
//  2. For each descriptor, the parser tracks the position of the next write, and whether writes are
//     synchronous.
//  3. Each change to a file or a file name in the directory becomes an event.
//
// Writes through memory maps are not visible, so a writable mapping makes the parser throw, except
// for files that no store reads after a crash. `read` calls are not traced, so they do not advance
// the position of a later `write`.

import path from "node:path";
import { EngineError } from "../errors.ts";
import type { DiskEvent } from "./recorded-disk.ts";

const CALLS = [
  ...["open", "openat", "creat", "lseek", "write", "writev", "pwrite64", "pwritev", "pwritev2"],
  ...["truncate", "ftruncate", "fallocate"],
  ...["rename", "renameat", "renameat2", "unlink", "unlinkat"],
  ...["fsync", "fdatasync", "msync", "mmap", "link", "linkat", "copy_file_range", "sendfile"],
];

/** Returns the strace arguments that precede the program; `readTrace` parses the file `output`. */
export function buildStraceArgs(output: string): string[] {
  const fullStringFlags = ["-xx", "-s", String(2 ** 26)];
  return ["-f", "--seccomp-bpf", "-y", ...fullStringFlags, "-e", `trace=${CALLS}`, "-o", output];
}

/** Files that lmdb and sqlite map for writing, and recreate after a crash. */
const SHARED_MEMORY_FILE_PATTERN = /(?:^|\/)(?:lock\.mdb|.*-shm)$/;

interface Descriptor {
  position: number;
  readonly isAppending: boolean;
  /** Whether every write is synced (O_SYNC or O_DSYNC). */
  readonly isSynced: boolean;
}

/**
 * Returns the events under `dir`, an absolute path without symbolic links, in the order in which
 * they happened. Throws ENGINE_UNSUPPORTED for a change that is not modelled, and ENGINE_CORRUPTION
 * for text that is not valid strace output.
 */
export function readTrace(trace: Uint8Array, dir: string): DiskEvent[] {
  const reader = new TraceReader(dir);
  for (const line of readTraceLines(trace, true)) reader.add(line);
  return reader.events;
}

/** A line with a system call, or with one half of it. */
interface TraceLine {
  readonly thread: string;
  /** The call so far: a second half comes joined to the first. */
  readonly text: string;
  readonly isStart: boolean;
  readonly isFinished: boolean;
  /** The offsets of the call's first line, and of the line after this one. */
  readonly begin: number;
  readonly end: number;
}

const UNFINISHED = "<unfinished ...>";

/**
 * Reads the output of `strace -f`. A line that is no call, or whose first half is missing, throws
 * ENGINE_CORRUPTION if `isStrict`, and is skipped otherwise.
 */
export function* readTraceLines(trace: Uint8Array, isStrict = false): Generator<TraceLine> {
  const bytes = Buffer.from(trace.buffer, trace.byteOffset, trace.length);
  const unfinished = new Map<string, Pick<TraceLine, "text" | "begin">>();
  for (let start = 0, end = 0; start < bytes.length; start = end) {
    end = bytes.indexOf("\n", start) + 1 || bytes.length + 1;
    const line = bytes.toString("latin1", start, end - 1);
    const [, thread = "", resumed, rest = ""] = /^(\d+) +(<\.{3} [^>]*>)?(.*)$/s.exec(line) ?? [];
    if (/^(?:\+\+\+|---) /.test(rest)) continue; // A thread exited or received a signal.
    const first = resumed ? unfinished.get(thread) : { text: "", begin: start };
    if (thread === "" || first === undefined) {
      if (!isStrict) continue;
      if (thread === "") throw createParseError(line, "a thread id and a system call");
      throw createParseError(line, "an earlier line that starts this call");
    }
    const isFinished = !rest.endsWith(UNFINISHED);
    const text = first.text + (isFinished ? rest : rest.slice(0, -UNFINISHED.length).trimEnd());
    if (!isFinished) unfinished.set(thread, { text, begin: first.begin });
    else if (resumed) unfinished.delete(thread);
    yield { thread, text, isStart: !resumed, isFinished, begin: first.begin, end };
  }
}

class TraceReader {
  readonly events: DiskEvent[] = [];
  readonly #dir: string;
  /** By thread id: the sync that its latest call has started, if any. */
  readonly #startedSyncs = new Map<string, number | undefined>();
  readonly #descriptors = new Map<number, Descriptor>();
  #syncs = 0;

  constructor(dir: string) {
    this.#dir = dir;
  }

  add({ thread, text, isStart, isFinished }: TraceLine): void {
    if (isStart) this.#startedSyncs.set(thread, this.#beginSync(text));
    if (isFinished) this.#handleCall(text, this.#startedSyncs.get(thread));
  }

  /**
   * Emits a sync-begin event and returns its number; undefined unless a recorded file is synced.
   */
  #beginSync(call: string): number | undefined {
    const [, opened = ""] = /^f(?:data)?sync\((\d+<[^>]*>)/.exec(call) ?? [];
    const file = this.#parseDescriptorPath(opened);
    if (file === undefined) return undefined;
    this.events.push({ kind: "sync-begin", file, sync: ++this.#syncs });
    return this.#syncs;
  }

  #handleCall(call: string, sync: number | undefined): void {
    const end = call.lastIndexOf(") ");
    const [, result] = /^\) += (\?|-?\d+(?:<[^>]*>)?)/.exec(call.slice(end)) ?? [];
    if (result === undefined) throw createParseError(call, "a system call and its result");
    if (result === "?" || result.startsWith("-")) return;
    const open = call.indexOf("(");
    const name = call.slice(0, open);
    const args = call.slice(open + 1, end).split(", ");
    if (name === "open" || name === "openat" || name === "creat") this.#open(name, args, result);
    else if (/^(?:rename|unlink|link)/.test(name)) this.#changeName(name, args);
    else this.#changeFile(name, args, Number.parseInt(result, 10), sync);
  }

  #open(name: string, args: readonly string[], result: string): void {
    // Paths are hex-escaped, so a path cannot be mistaken for a flag.
    const flags = name === "creat" ? "O_CREAT|O_TRUNC" : args.join();
    this.#descriptors.set(Number.parseInt(result, 10), {
      position: 0,
      isAppending: flags.includes("O_APPEND"),
      isSynced: /O_D?SYNC/.test(flags),
    });
    const file = this.#parseDescriptorPath(result);
    if (file === undefined || flags.includes("O_DIRECTORY")) return;
    if (flags.includes("O_CREAT")) this.events.push({ kind: "open", file });
    if (flags.includes("O_TRUNC")) this.events.push({ kind: "truncate", file, sizeBytes: 0 });
  }

  #changeName(name: string, args: readonly string[]): void {
    const paths = args.filter((arg) => arg.startsWith('"')).map((arg) => decodeTracedPath(arg));
    const [file, to] = paths.map((given) => this.#toRelativePath(given));
    if (file === undefined) return;
    if (name.startsWith("link")) throw createNotModelledError(name, file);
    if (name.startsWith("unlink")) this.events.push({ kind: "remove", file });
    else if (to !== undefined) this.events.push({ kind: "rename", file, to });
  }

  #changeFile(name: string, args: readonly string[], result: number, sync?: number): void {
    const opened = args.find((arg) => /^\d+</.test(arg)) ?? "";
    const file =
      name === "truncate"
        ? this.#toRelativePath(decodeTracedPath(args[0]!))
        : this.#parseDescriptorPath(opened);
    if (file === undefined) return;
    if (name === "lseek") this.#getDescriptor(name, opened, file).position = result;
    else if (name.includes("write")) {
      this.#write(name, args, result, file, this.#getDescriptor(name, opened, file));
    } else if (name.endsWith("truncate")) {
      this.events.push({ kind: "truncate", file, sizeBytes: parseInteger(args[1]) });
    } else if (sync !== undefined) this.events.push({ kind: "sync-end", file, sync });
    else if (name === "mmap") {
      if (hidesWrites(args.join(), file))
        throw new EngineError("ENGINE_UNSUPPORTED", describeMappedWrites(file));
    } else if (!isHarmless(args, file)) throw createNotModelledError(name, file);
  }

  /**
   * Returns the tracked descriptor. Throws for inherited or duplicated ones, which are not tracked.
   */
  #getDescriptor(name: string, opened: string, file: string): Descriptor {
    const descriptor = this.#descriptors.get(Number.parseInt(opened, 10));
    if (descriptor === undefined)
      throw createNotModelledError(`${name} through a duplicated descriptor`, file);
    return descriptor;
  }

  #write(
    name: string,
    args: readonly string[],
    length: number,
    file: string,
    descriptor: Descriptor,
  ): void {
    const texts = args.filter((arg) => /^(?:\[?\{iov_base=)?"/.test(arg));
    const bytes = Buffer.concat(texts.map((text) => decodeBytes(text))).subarray(0, length);
    if (bytes.length < length) throw createParseError(texts.join(), `${length} bytes of data`);
    const at = name === "pwrite64" ? 3 : args.length - (name === "pwritev2" ? 2 : 1);
    const position = name.startsWith("p") ? parseInteger(args[at]) : descriptor.position;
    if (!name.startsWith("p")) descriptor.position += length;
    const { isAppending, isSynced } = descriptor;
    this.events.push({
      kind: "write",
      file,
      bytes,
      position: isAppending ? undefined : position,
    });
    if (!isSynced) return;
    const sync = ++this.#syncs;
    this.events.push({ kind: "sync-begin", file, sync }, { kind: "sync-end", file, sync });
  }

  /**
   * Returns the relative path in a descriptor like `21<path>`; undefined if outside the directory.
   */
  #parseDescriptorPath(opened: string): string | undefined {
    const found = /^\d+<([^>]*)>/.exec(opened);
    return found === null ? undefined : this.#toRelativePath(decodeTracedPath(found[1]!));
  }

  #toRelativePath(absolute: string): string | undefined {
    const relative = path.relative(this.#dir, absolute);
    return relative.startsWith("..") ? undefined : relative;
  }
}

/** Whether a call on an open file changes nothing that is modelled. */
function isHarmless(args: readonly string[], file: string): boolean {
  return SHARED_MEMORY_FILE_PATTERN.test(file) || args.includes("FALLOC_FL_KEEP_SIZE");
}

/** Whether a call of mmap, as strace prints it, lets a store change its data without a call. */
export function hidesWrites(mmapCall: string, file: string): boolean {
  return /PROT_WRITE.*MAP_SHARED/.test(mmapCall) && !SHARED_MEMORY_FILE_PATTERN.test(file);
}

export function describeMappedWrites(file: string): string {
  const problem = `the engine writes ${file} through a memory map, which is not visible to strace`;
  return `${problem}; test this fault on a real device`;
}

function createNotModelledError(call: string, file: string): EngineError {
  const advice =
    "use options.fileSystem for all files of the engine, so that no strace recording is needed";
  return new EngineError(
    "ENGINE_UNSUPPORTED",
    `${call} on ${file} is not supported by the power-loss model; ${advice}`,
  );
}

const SHOWN_CHARACTERS = 60;

function createParseError(text: string, expected: string): EngineError {
  const shown = JSON.stringify(text.slice(0, SHOWN_CHARACTERS));
  const message = `invalid strace output ${shown}: expected ${expected}; record the trace again`;
  return new EngineError("ENGINE_CORRUPTION", message);
}

function parseInteger(text = ""): number {
  const number = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(number)) return number;
  throw createParseError(text, "a position or a size");
}

/** Decodes a path that `strace -xx` has escaped. */
export function decodeTracedPath(text: string, encoding: BufferEncoding = "utf8"): string {
  return decodeBytes(text).toString(encoding);
}

const BACKSLASH = 92;

/** Decodes a string in which strace has escaped every byte, as in `\x2f`. It may be quoted. */
function decodeBytes(text: string): Buffer {
  const start = text.indexOf("\\");
  if (start < 0) return Buffer.alloc(0);
  const end = text.endsWith('"') ? text.length - 1 : text.length;
  // Decode digit by digit: traces are megabytes long, and stripping each `\x` is ten times slower.
  const bytes = Buffer.alloc(Math.ceil((end - start) / 4));
  for (let i = 0, at = start; i < bytes.length; i++, at += 4) {
    const high = parseHexDigit(text.charCodeAt(at + 2));
    const low = parseHexDigit(text.charCodeAt(at + 3));
    const isByte = text.charCodeAt(at) === BACKSLASH && high < 16 && low < 16;
    if (!isByte) throw createParseError(text.slice(at), "a hex-escaped byte");
    bytes[i] = (high << 4) | low;
  }
  return bytes;
}

/**
 * Returns the value of a lower-case hex digit's character code; 16 or more for other characters.
 */
function parseHexDigit(code: number): number {
  if (code >= 48 && code < 58) return code - 48;
  return code >= 97 ? code - 87 : 16;
}
