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
export function straceArguments(output: string): string[] {
  const whole = ["-xx", "-s", String(2 ** 26)];
  return ["-f", "--seccomp-bpf", "-y", ...whole, "-e", `trace=${CALLS}`, "-o", output];
}

/** Files that lmdb and sqlite map for writing, and recreate after a crash. */
const MEMORY_OF_PROCESSES = /(?:^|\/)(?:lock\.mdb|.*-shm)$/;

interface Descriptor {
  position: number;
  readonly isAppending: boolean;
  readonly isSynced: boolean;
}

/**
 * Returns the events under `dir`, an absolute path without symbolic links, in the order in which
 * they happened. Throws ENGINE_UNSUPPORTED for a change that is not modelled, and ENGINE_CORRUPTION
 * for text that is not valid strace output.
 */
export function readTrace(trace: Uint8Array, dir: string): DiskEvent[] {
  const reader = new TraceReader(dir);
  const text = Buffer.from(trace.buffer, trace.byteOffset, trace.length);
  for (let start = 0; start < text.length; ) {
    const found = text.indexOf("\n", start);
    const end = found < 0 ? text.length : found;
    reader.line(text.toString("latin1", start, end));
    start = end + 1;
  }
  return reader.events;
}

class TraceReader {
  readonly events: DiskEvent[] = [];
  readonly #dir: string;
  /** By thread id: the first half of an unfinished call, and the sync that it started, if any. */
  readonly #halves = new Map<
    string,
    { readonly text: string; readonly sync: number | undefined }
  >();
  readonly #descriptors = new Map<number, Descriptor>();
  #syncs = 0;

  constructor(dir: string) {
    this.#dir = dir;
  }

  line(line: string): void {
    const [, thread, rest = ""] = /^(\d+) +(.*)$/s.exec(line) ?? [];
    if (thread === undefined) throw unreadable(line, "a thread id and a system call");
    if (/^(?:\+\+\+|---) /.test(rest)) return; // A thread exited or received a signal.
    if (rest.endsWith("<unfinished ...>")) {
      const text = rest.slice(0, -"<unfinished ...>".length).trimEnd();
      this.#halves.set(thread, { text, sync: this.#beginSync(text) });
    } else if (rest.startsWith("<... ")) {
      const half = this.#halves.get(thread);
      this.#halves.delete(thread);
      if (half === undefined) throw unreadable(line, "an earlier line that starts this call");
      this.#call(half.text + rest.slice(rest.indexOf(">") + 1), half.sync);
    } else this.#call(rest, this.#beginSync(rest));
  }

  /**
   * Emits a sync-begin event and returns its number; undefined unless a recorded file is synced.
   */
  #beginSync(call: string): number | undefined {
    const [, opened = ""] = /^f(?:data)?sync\((\d+<[^>]*>)/.exec(call) ?? [];
    const file = this.#fileOf(opened);
    if (file === undefined) return undefined;
    this.events.push({ kind: "sync-begin", file, sync: ++this.#syncs });
    return this.#syncs;
  }

  #call(call: string, sync: number | undefined): void {
    const end = call.lastIndexOf(") ");
    const [, result] = /^\) += (\?|-?\d+(?:<[^>]*>)?)/.exec(call.slice(end)) ?? [];
    if (result === undefined) throw unreadable(call, "a system call and its result");
    if (result === "?" || result.startsWith("-")) return;
    const open = call.indexOf("(");
    const name = call.slice(0, open);
    const parts = call.slice(open + 1, end).split(", ");
    if (name === "open" || name === "openat" || name === "creat") this.#open(name, parts, result);
    else if (/^(?:rename|unlink|link)/.test(name)) this.#changeName(name, parts);
    else this.#changeFile(name, parts, Number.parseInt(result, 10), sync);
  }

  #open(name: string, parts: readonly string[], result: string): void {
    // Paths are hex-escaped, so a path cannot be mistaken for a flag.
    const flags = name === "creat" ? "O_CREAT|O_TRUNC" : parts.join();
    this.#descriptors.set(Number.parseInt(result, 10), {
      position: 0,
      isAppending: flags.includes("O_APPEND"),
      isSynced: /O_D?SYNC/.test(flags),
    });
    const file = this.#fileOf(result);
    if (file === undefined || flags.includes("O_DIRECTORY")) return;
    if (flags.includes("O_CREAT")) this.events.push({ kind: "open", file });
    if (flags.includes("O_TRUNC")) this.events.push({ kind: "truncate", file, sizeBytes: 0 });
  }

  #changeName(name: string, parts: readonly string[]): void {
    const paths = parts.filter((part) => part.startsWith('"')).map((part) => decode(part));
    const [file, to] = paths.map((given) => this.#relative(given));
    if (file === undefined) return;
    if (name.startsWith("link")) throw notModelled(name, file);
    if (name.startsWith("unlink")) this.events.push({ kind: "remove", file });
    else if (to !== undefined) this.events.push({ kind: "rename", file, to });
  }

  #changeFile(name: string, parts: readonly string[], result: number, sync?: number): void {
    const opened = parts.find((part) => /^\d+</.test(part)) ?? "";
    const file = name === "truncate" ? this.#relative(decode(parts[0]!)) : this.#fileOf(opened);
    if (file === undefined) return;
    if (name === "lseek") this.#descriptor(name, opened, file).position = result;
    else if (name.includes("write")) {
      this.#write(name, parts, result, file, this.#descriptor(name, opened, file));
    } else if (name.endsWith("truncate")) {
      this.events.push({ kind: "truncate", file, sizeBytes: wholeNumber(parts[1]) });
    } else if (sync !== undefined) this.events.push({ kind: "sync-end", file, sync });
    else if (!isHarmless(name, parts, file)) throw notModelled(name, file);
  }

  /**
   * Returns the tracked descriptor. Throws for inherited or duplicated ones, which are not tracked.
   */
  #descriptor(name: string, opened: string, file: string): Descriptor {
    const descriptor = this.#descriptors.get(Number.parseInt(opened, 10));
    if (descriptor === undefined)
      throw notModelled(`${name} through a duplicated descriptor`, file);
    return descriptor;
  }

  #write(
    name: string,
    parts: readonly string[],
    length: number,
    file: string,
    descriptor: Descriptor,
  ): void {
    const texts = parts.filter((part) => /^(?:\[?\{iov_base=)?"/.test(part));
    const bytes = Buffer.concat(texts.map((text) => decodeBytes(text))).subarray(0, length);
    if (bytes.length < length) throw unreadable(texts.join(), `${length} bytes of data`);
    const at = name === "pwrite64" ? 3 : parts.length - (name === "pwritev2" ? 2 : 1);
    const position = name.startsWith("p") ? wholeNumber(parts[at]) : descriptor.position;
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
  #fileOf(opened: string): string | undefined {
    const found = /^\d+<([^>]*)>/.exec(opened);
    return found === null ? undefined : this.#relative(decode(found[1]!));
  }

  #relative(absolute: string): string | undefined {
    const relative = path.relative(this.#dir, absolute);
    return relative.startsWith("..") ? undefined : relative;
  }
}

/** Whether a call on an open file changes nothing that is modelled. */
function isHarmless(name: string, parts: readonly string[], file: string): boolean {
  if (MEMORY_OF_PROCESSES.test(file)) return true;
  if (name !== "mmap") return parts.includes("FALLOC_FL_KEEP_SIZE");
  const has = (flag: string) => parts.some((part) => part.includes(flag));
  return !has("PROT_WRITE") || !has("MAP_SHARED");
}

function notModelled(call: string, file: string): EngineError {
  const cure =
    "use options.fileSystem for all files of the engine, so that no strace recording is needed";
  return new EngineError(
    "ENGINE_UNSUPPORTED",
    `${call} on ${file} is not supported by the power-loss model; ${cure}`,
  );
}

const SHOWN_CHARACTERS = 60;

function unreadable(text: string, what: string): EngineError {
  const shown = JSON.stringify(text.slice(0, SHOWN_CHARACTERS));
  const message = `invalid strace output ${shown}: expected ${what}; record the trace again`;
  return new EngineError("ENGINE_CORRUPTION", message);
}

function wholeNumber(text = ""): number {
  const number = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(number)) return number;
  throw unreadable(text, "a position or a size");
}

function decode(text: string): string {
  return decodeBytes(text).toString("utf8");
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
    const high = digitOf(text.charCodeAt(at + 2));
    const low = digitOf(text.charCodeAt(at + 3));
    const isByte = text.charCodeAt(at) === BACKSLASH && high < 16 && low < 16;
    if (!isByte) throw unreadable(text.slice(at), "a hex-escaped byte");
    bytes[i] = (high << 4) | low;
  }
  return bytes;
}

/**
 * Returns the value of a lower-case hex digit's character code; 16 or more for other characters.
 */
function digitOf(code: number): number {
  if (code >= 48 && code < 58) return code - 48;
  return code >= 97 ? code - 87 : 16;
}
