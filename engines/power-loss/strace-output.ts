// Reads the changes of a program to the files of a folder from the output of strace. This is the
// only way to observe a store that does not use our FileSystem.
//
// Steps for each line, which has a call, or half of one that another thread interrupted:
//  1. The first half is kept until the second. A sync begins with its first half and ends with the
//     second.
//  2. For each descriptor, the position of the next write is tracked, and whether writes are
//     synced.
//  3. Each change of a file or a name in the folder becomes an event.
//
// Writes through memory maps are not visible, so mapping a file for writing throws, except for
// files that no store reads after a crash. A `read` does not move the position of a later `write`.

import path from "node:path";
import { EngineError } from "../errors.ts";
import type { DiskEvent } from "./recorded-disk.ts";

const CALLS = [
  ...["open", "openat", "creat", "lseek", "write", "writev", "pwrite64", "pwritev", "pwritev2"],
  ...["truncate", "ftruncate", "fallocate"],
  ...["rename", "renameat", "renameat2", "unlink", "unlinkat"],
  ...["fsync", "fdatasync", "msync", "mmap", "link", "linkat", "copy_file_range", "sendfile"],
];

/** Arguments of strace that precede the program; `readTrace` reads the file `output`. */
export function straceArguments(output: string): string[] {
  const whole = ["-xx", "-s", String(2 ** 26)];
  return ["-f", "--seccomp-bpf", "-y", ...whole, "-e", `trace=${CALLS}`, "-o", output];
}

/** Mapped for writing by lmdb and sqlite, which recreate these files after a crash. */
const MEMORY_OF_PROCESSES = /(?:^|\/)(?:lock\.mdb|.*-shm)$/;

interface Descriptor {
  position: number;
  readonly isAppending: boolean;
  readonly isSynced: boolean;
}

/**
 * The events below `dir`, an absolute path without links, in the order in which they happened.
 * Throws ENGINE_UNSUPPORTED for a change that is not modelled, and ENGINE_CORRUPTION for a text
 * that strace does not write.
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
  /** The first half of a call by thread, and the sync that began with it. */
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
    if (thread === undefined) throw unreadable(line, "a thread and its call belong");
    if (/^(?:\+\+\+|---) /.test(rest)) return; // A thread ended, or got a signal.
    if (rest.endsWith("<unfinished ...>")) {
      const text = rest.slice(0, -"<unfinished ...>".length).trimEnd();
      this.#halves.set(thread, { text, sync: this.#beginSync(text) });
    } else if (rest.startsWith("<... ")) {
      const half = this.#halves.get(thread);
      this.#halves.delete(thread);
      if (half === undefined) throw unreadable(line, "the first half of this call belongs");
      this.#call(half.text + rest.slice(rest.indexOf(">") + 1), half.sync);
    } else this.#call(rest, this.#beginSync(rest));
  }

  /** Undefined when the call does not sync a recorded file. */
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
    if (result === undefined) throw unreadable(call, "a call with its result belongs");
    if (result === "?" || result.startsWith("-")) return;
    const open = call.indexOf("(");
    const name = call.slice(0, open);
    const parts = call.slice(open + 1, end).split(", ");
    if (name === "open" || name === "openat" || name === "creat") this.#open(name, parts, result);
    else if (/^(?:rename|unlink|link)/.test(name)) this.#changeName(name, parts);
    else this.#changeFile(name, parts, Number.parseInt(result, 10), sync);
  }

  #open(name: string, parts: readonly string[], result: string): void {
    // Names are in hexadecimal digits, so none of them looks like a flag.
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

  /** Descriptors that the program inherited or copied are not known. */
  #descriptor(name: string, opened: string, file: string): Descriptor {
    const descriptor = this.#descriptors.get(Number.parseInt(opened, 10));
    if (descriptor === undefined) throw notModelled(`${name} through a copied descriptor`, file);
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
    if (bytes.length < length) throw unreadable(texts.join(), `${length} bytes belong`);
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

  /** Parses a descriptor like `21<path>`. Undefined when the file is not in the folder. */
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
  const cure = "an engine that takes its files from options.fileSystem needs no recording";
  return new EngineError("ENGINE_UNSUPPORTED", `${call} of ${file} is not modelled; ${cure}`);
}

const SHOWN_CHARACTERS = 60;

function unreadable(text: string, what: string): EngineError {
  const shown = JSON.stringify(text.slice(0, SHOWN_CHARACTERS));
  const message = `${shown} is in the output of strace where ${what}; record it again`;
  return new EngineError("ENGINE_CORRUPTION", message);
}

function wholeNumber(text = ""): number {
  const number = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(number)) return number;
  throw unreadable(text, "a position or a size belongs");
}

function decode(text: string): string {
  return decodeBytes(text).toString("utf8");
}

const BACKSLASH = 92;

/** strace writes all bytes as `\x2f`, in quotes or without; nothing else has a backslash. */
function decodeBytes(text: string): Buffer {
  const start = text.indexOf("\\");
  if (start < 0) return Buffer.alloc(0);
  const end = text.endsWith('"') ? text.length - 1 : text.length;
  // Digit by digit, since traces have megabytes, and to remove each `\x` takes ten times as long.
  const bytes = Buffer.alloc(Math.ceil((end - start) / 4));
  for (let i = 0, at = start; i < bytes.length; i++, at += 4) {
    const high = digitOf(text.charCodeAt(at + 2));
    const low = digitOf(text.charCodeAt(at + 3));
    const isByte = text.charCodeAt(at) === BACKSLASH && high < 16 && low < 16;
    if (!isByte) throw unreadable(text.slice(at), "a byte belongs");
    bytes[i] = (high << 4) | low;
  }
  return bytes;
}

/** The value of a lower-case hexadecimal digit, from its character code; 16 or more for others. */
function digitOf(code: number): number {
  if (code >= 48 && code < 58) return code - 48;
  return code >= 97 ? code - 87 : 16;
}
