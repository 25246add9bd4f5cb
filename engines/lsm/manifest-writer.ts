// Writes the manifest of a store. Its two syncs can wait tens of milliseconds behind those of
// tables, so a job's change is written ahead, with the syncs on other threads. The change is then
// applied as if nothing had been prepared, and its `write` finds the manifest up to date.
//
// A writer cannot wait for that, so a `write` on its behalf may come at any moment. It supersedes
// the manifest that was written ahead, and the job's `write` then does all the work again.
//
// Invariants:
//  I1. Changes are written ahead and applied one at a time.
//  I2. A manifest that was prepared before a `write` never replaces the manifest of that `write`.
//  I3. If a change fails although the manifest may list it, the error is ENGINE_READ_ONLY, so that
//      its files are not removed.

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
  /** Present while the manifest may list a change that has not been applied. */
  #ahead: { durableText?: string } | undefined;
  #isApplying = false;
  /** Resolves when all replaced manifests have been closed. Never rejects. */
  freed: Promise<unknown> = Promise.resolve();

  constructor(fileSystem: FileSystem, dir: string) {
    this.#fileSystem = fileSystem;
    this.#dir = dir;
  }

  /** Makes the entries durable before it returns. Throws as `replaceFile` does. */
  write(entries: readonly ManifestEntry[]): void {
    const ahead = this.#ahead;
    const isWritten = ahead !== undefined && ahead.durableText === formatManifest(entries);
    this.#writeCount++;
    try {
      if (!isWritten) writeManifest(this.#fileSystem, this.#dir, entries);
    } catch (cause) {
      if (ahead === undefined) throw cause;
      const wasReplaced = cause instanceof EngineError && cause.code === "ENGINE_READ_ONLY";
      if (wasReplaced) this.#ahead = {};
      if (wasReplaced || !this.#isApplying) throw cause;
      const file = path.join(this.#dir, MANIFEST_NAME);
      const message = `${file} was replaced, but could not be made durable; reopen the store`;
      throw new EngineError("ENGINE_READ_ONLY", message, { file, cause });
    }
    this.#ahead = undefined;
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
      this.#isApplying = true;
      try {
        apply();
      } finally {
        this.#isApplying = false;
      }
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
      const ahead: { durableText?: string } = {};
      this.#ahead = ahead;
      const dir = fileSystem.openSync(this.#dir, "read");
      await dir.sync().finally(() => dir.closeSync());
      ahead.durableText = text;
    } finally {
      const closed = replaced.close?.() ?? replaced.closeSync();
      this.freed = Promise.allSettled([this.freed, closed]).then(() => {});
    }
  }
}
