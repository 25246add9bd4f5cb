// Writes the manifest of a store. Its two syncs can wait tens of milliseconds behind those of
// tables, so a job's change is written ahead, with the syncs on other threads. The change is then
// applied as if nothing had been prepared, and its `write` finds the manifest up to date.
//
// A full memtable cannot wait for that, so its `write` may come at any moment. It then supersedes
// the manifest that was written ahead, and the job's `write` does all the work again.
//
// Invariants:
//  I1. Changes are written ahead and applied one at a time.
//  I2. A manifest that was prepared before a `write` never replaces the manifest of that `write`.
//  I3. While the manifest may list a change that has not been applied, a failed `write` throws
//      ENGINE_READ_ONLY, so that the files of that change are not removed.

import path from "node:path";
import { EngineError } from "../errors.ts";
import type { FileSystem } from "../storage/filesystem.ts";
import {
  formatManifest,
  MANIFEST_NAME,
  type ManifestEntry,
  writeManifest,
} from "../storage/manifest.ts";

export class ManifestWriter {
  readonly #fileSystem: FileSystem;
  readonly #dir: string;
  #changes: Promise<unknown> = Promise.resolve();
  #writeCount = 0;
  /** Whether the manifest may list a change that has not been applied. */
  #isAhead = false;
  /** The manifest that was written ahead, once it is durable. */
  #durableText: string | undefined;

  constructor(fileSystem: FileSystem, dir: string) {
    this.#fileSystem = fileSystem;
    this.#dir = dir;
  }

  /** Makes the entries durable before it returns. Throws as `replaceFile` does. */
  write(entries: readonly ManifestEntry[]): void {
    const isWritten = this.#isAhead && this.#durableText === formatManifest(entries);
    this.#writeCount++;
    this.#durableText = undefined;
    try {
      if (!isWritten) writeManifest(this.#fileSystem, this.#dir, entries);
    } catch (cause) {
      if (!this.#isAhead) throw cause;
      const file = path.join(this.#dir, MANIFEST_NAME);
      const message = `${file} could not be replaced during a change; reopen the store`;
      throw new EngineError("ENGINE_READ_ONLY", message, { file, cause });
    }
    this.#isAhead = false;
  }

  /**
   * Writes a change ahead, and then applies it.
   *
   * @param predict returns the entries after the change, or undefined to write nothing ahead
   * @param apply must call `write`, which also reports an error that persists
   */
  change(predict: () => readonly ManifestEntry[] | undefined, apply: () => void): Promise<void> {
    const applied = this.#changes.then(async () => {
      const entries = predict();
      if (entries !== undefined) await this.#writeAhead(formatManifest(entries)).catch(() => {});
      apply();
    });
    this.#changes = applied.catch(() => {});
    return applied;
  }

  async #writeAhead(text: string): Promise<void> {
    const fileSystem = this.#fileSystem;
    const writeCount = this.#writeCount;
    const target = path.join(this.#dir, MANIFEST_NAME);
    const temporary = `${target}.tmp`;
    const bytes = new TextEncoder().encode(text);
    fileSystem.removeSync(temporary);
    const file = fileSystem.openSync(temporary, "create");
    try {
      file.writeSync(bytes, 0, bytes.length, 0);
      await file.sync();
    } finally {
      file.closeSync();
    }
    if (this.#writeCount !== writeCount) return;
    // Otherwise the rename would free the blocks of the old manifest, which waits for the device.
    const replaced = fileSystem.openSync(target, "read");
    try {
      fileSystem.renameSync(temporary, target);
      this.#isAhead = true;
      const dir = fileSystem.openSync(this.#dir, "read");
      await dir.sync().finally(() => dir.closeSync());
      if (this.#writeCount === writeCount) this.#durableText = text;
    } finally {
      await (replaced.close?.() ?? replaced.closeSync());
    }
  }
}
