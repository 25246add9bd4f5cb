// A small document that is saved often. `replaceFile` would block the event loop for two syncs, so
// the document alternates between two files, NAME.0 and NAME.1, and syncs them in the background.
//
//   file := checksum " " JSON NEWLINE ...     the checksum is hexadecimal; the rest is ignored
//   JSON := { format, sequence, content }     the file with the higher sequence is the current one
//
// Invariants:
//  I1. A file is overwritten only while the other one is durable.

import path from "node:path";
import { createUnknownFormatError, ioError } from "../../engines/errors.ts";
import { type FileSystem, syncFile } from "../../engines/storage/filesystem.ts";
import { makeFolder } from "../../engines/storage/folder.ts";
import { checksumBytes } from "../../engines/storage/record.ts";

const FORMAT = 1;
const SLOTS = [0, 1];

interface Slot<Content> {
  readonly format: number;
  readonly sequence: number;
  readonly content: Content;
}

export class SlotFile<Content> {
  /** The content when the file was opened; undefined if it was absent or damaged. */
  readonly loaded: Content | undefined;
  /** Whether a slot was damaged or torn, so that `loaded` may be the content before the last. */
  isDamaged = false;
  readonly #files: FileSystem;
  readonly #path: string;
  #sequence: number;
  #areNamesDurable = false;
  #lastSave: Promise<unknown> = Promise.resolve();

  /** Throws EngineError. */
  constructor(files: FileSystem, dir: string, name: string) {
    this.#files = files;
    this.#path = path.join(dir, name);
    const slots = SLOTS.flatMap((slot) => this.#read(`${this.#path}.${slot}`) ?? []);
    const [newest] = slots.sort((a, b) => b.sequence - a.sequence);
    this.loaded = newest?.content;
    this.#sequence = newest?.sequence ?? 0;
  }

  /** Saves the content durably, after all earlier saves. Rejects with EngineError. */
  save(content: Content): Promise<void> {
    const saving = this.#lastSave.then(() => this.#write(content));
    this.#lastSave = saving.catch(() => {});
    return saving;
  }

  /** Resolves when no save is in progress. */
  async settle(): Promise<void> {
    await this.#lastSave;
  }

  async #write(content: Content): Promise<void> {
    const sequence = this.#sequence + 1;
    const bytes = encodeChecked({ format: FORMAT, sequence, content });
    const target = `${this.#path}.${sequence % SLOTS.length}`;
    try {
      if (!this.#areNamesDurable) this.#createFiles();
      const file = this.#files.openSync(target, "write");
      try {
        file.writeSync(bytes, 0, bytes.length, 0);
        await file.sync();
      } finally {
        file.closeSync();
      }
    } catch (error) {
      throw ioError(error, "cannot save the stamps of stores", target);
    }
    this.#sequence = sequence;
  }

  #createFiles(): void {
    const dir = path.dirname(this.#path);
    makeFolder(this.#files, dir);
    for (const slot of SLOTS) this.#files.openSync(`${this.#path}.${slot}`, "write").closeSync();
    this.#files.syncDirSync(dir);
    this.#areNamesDurable = true;
  }

  #read(target: string): Slot<Content> | undefined {
    let bytes: Uint8Array;
    try {
      if (!this.#files.existsSync(target)) return undefined;
      // The last process may have died between its write and its sync (I1).
      syncFile(this.#files, target);
      bytes = this.#files.readFileSync(target);
    } catch (error) {
      throw ioError(error, "cannot read the stamps of stores", target);
    }
    const slot = decodeChecked(bytes) as Slot<Content> | undefined;
    if (slot === undefined) this.isDamaged ||= bytes.length > 0;
    else if (slot.format !== FORMAT) throw createUnknownFormatError(target, 0, slot.format);
    return slot;
  }
}

/** Encodes a value as one line of JSON, after its checksum. */
export function encodeChecked(value: object): Uint8Array {
  const text = JSON.stringify(value);
  return new TextEncoder().encode(`${formatChecksum(text)} ${text}\n`);
}

/** Returns undefined if the checksum is wrong. */
export function decodeChecked(bytes: Uint8Array): unknown {
  const [, checksum, text = ""] = /^(\w+) (.*)\n/.exec(new TextDecoder().decode(bytes)) ?? [];
  return checksum === formatChecksum(text) ? JSON.parse(text) : undefined;
}

function formatChecksum(text: string): string {
  return (checksumBytes(new TextEncoder().encode(text), 0) >>> 0).toString(16);
}
