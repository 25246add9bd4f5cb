// A small in-memory engine for tests of the load generator. It responds synchronously or with
// promises, and can be made to fail.

import type { Engine, MaybePromise, ScanChunk, ScanOptions } from "../../engines/engine.ts";
import { nullModule } from "../../engines/null/null.ts";

export interface MapEngineOptions {
  /** Whether operations return promises instead of completing synchronously. */
  readonly promises: boolean;
  /** Called before each get, put and scan. If it throws, the operation fails with that error. */
  readonly before?: (operation: "get" | "put" | "scan", key: Uint8Array) => void;
}

export class MapEngine {
  readonly name = "map";
  readonly durability = "memory";
  readonly supports = { ...nullModule.supports, persistent: true };
  readonly data = new Map<string, Uint8Array>();
  readonly #options: MapEngineOptions;

  constructor(options: MapEngineOptions) {
    this.#options = options;
  }

  /**
   * Casts this object to an Engine. It implements only the members that the load generator uses.
   */
  asEngine(): Engine {
    return this as unknown as Engine;
  }

  get(key: Uint8Array): MaybePromise<Uint8Array | undefined> {
    return this.#respond(() => {
      this.#options.before?.("get", key);
      return this.data.get(keyToString(key));
    });
  }

  put(key: Uint8Array, value: Uint8Array): MaybePromise<void> {
    const copy = value.slice();
    const name = keyToString(key);
    return this.#respond(() => {
      this.#options.before?.("put", key);
      this.data.set(name, copy);
    });
  }

  delete(key: Uint8Array): MaybePromise<void> {
    return this.#respond(() => {
      this.data.delete(keyToString(key));
    });
  }

  scan(options: ScanOptions) {
    const from = keyToString(options.gte!);
    const names = [...this.data.keys()].filter((name) => name >= from).sort();
    const remaining = names.slice(0, options.limit);
    return {
      next: () =>
        this.#respond((): ScanChunk | undefined => {
          this.#options.before?.("scan", options.gte!);
          const taken = remaining.splice(0, 2);
          if (taken.length === 0) return undefined;
          return {
            count: taken.length,
            key: (i) => Buffer.from(taken[i]!, "latin1"),
            value: (i) => this.data.get(taken[i]!)!,
          };
        }),
      close: () => {},
    };
  }

  stats() {
    return {};
  }

  #respond<T>(work: () => T): MaybePromise<T> {
    return this.#options.promises ? Promise.resolve().then(work) : work();
  }
}

function keyToString(key: Uint8Array): string {
  return Buffer.from(key).toString("latin1");
}
