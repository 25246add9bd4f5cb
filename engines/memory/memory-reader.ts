// Reads a memory store from a thread other than the one that opened it (the owner). Hot values come
// from the owner's shared memory, and all other values from files.

import type { Engine, EngineHandle } from "../engine.ts";
import type { HotUpdate } from "../storage/hot/hot-values.ts";
import { LogReader, type LogUpdate } from "../storage/log/log-reader.ts";
import type { OwnerLink } from "../threads/attached-engine.ts";
import { FollowingReader } from "../threads/following-reader.ts";
import { OFFSET_UNIT_BYTES } from "./files.ts";
import { HotReader } from "./hot-reader.ts";

class MemoryReader extends LogReader {
  readonly #hot: HotReader;

  constructor(handle: EngineHandle, owner: OwnerLink, memoryBytes: number) {
    super("memory", handle, owner, OFFSET_UNIT_BYTES);
    this.#hot = new HotReader(memoryBytes);
  }

  protected override applyUpdate(update: LogUpdate | HotUpdate): void {
    if (update.kind === "hotPage" || update.kind === "hotTable") this.#hot.applyUpdate(update);
    else super.applyUpdate(update);
  }

  protected override read(key: Uint8Array): Uint8Array | undefined | typeof FollowingReader.retry {
    return this.#hot.read(key) ?? super.read(key);
  }
}

/** @param memoryBytes the owner's `memoryBytes` setting */
export function attachToMemory(handle: EngineHandle, memoryBytes: number): Promise<Engine> {
  return FollowingReader.attach(handle, (owner) => new MemoryReader(handle, owner, memoryBytes));
}
