// The model engine as seen from another thread. Every read is forwarded to the owner thread; the
// variants with a planted bug then return a different result.

import type { EngineHandle, Snapshot } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import type { OwnerLink } from "../../../engines/threads/attached-engine.ts";
import { FollowingReader } from "../../../engines/threads/following-reader.ts";
import type { Bug } from "./bugs.ts";

export class ModelReader extends FollowingReader<never> {
  readonly #bug: Bug;
  /** The first and the latest value that was read for each key. */
  readonly #seen = new Map<string, (Uint8Array | undefined)[]>();
  #gets = 0;

  constructor(handle: EngineHandle, owner: OwnerLink, bug: Bug) {
    super("model", handle, owner);
    this.#bug = bug;
  }

  override async get(key: Uint8Array, snapshot?: Snapshot): Promise<Uint8Array | undefined> {
    try {
      const ignoresSnapshot = this.#bug === "a reader thread ignores snapshots";
      const value = await super.get(key, ignoresSnapshot ? undefined : snapshot);
      const seen = this.#seen.get(String(key)) ?? [value];
      this.#seen.set(String(key), [seen[0], value]);
      if (this.#bug === "a reader thread caches its first read") return seen[0];
      const returnsOldValue =
        this.#bug === "a reader thread sees old values again" && ++this.#gets % 5 === 0;
      return returnsOldValue ? seen[0] : value;
    } catch (error) {
      const hidesError = this.#bug === "a reader thread reads a closed store";
      if (hidesError && error instanceof EngineError) return undefined;
      throw error;
    }
  }

  protected applyUpdate(): void {}

  /** Never reads locally: `retry` makes the base class forward the read to the owner thread. */
  protected read(): typeof FollowingReader.retry {
    return FollowingReader.retry;
  }

  protected closeFiles(): void {}
}
