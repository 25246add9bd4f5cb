// Manages one store in one directory for a series of benchmarks: loads it, and opens it with the
// durability that each benchmark requires.
//
// Invariant: at most one engine is open.

import assert from "node:assert/strict";
import { DURABILITIES, type Durability, type EngineOptions } from "../../engines/engine.ts";
import { completeOptions } from "../../engines/options.ts";
import type { Watch } from "./record/watch.ts";
import type { MeasuredStore, StoreModule } from "./store.ts";

export interface SessionOptions<S extends MeasuredStore> {
  readonly module: StoreModule<S>;
  readonly durability: Durability;
  readonly cacheBytes: number;
  /**
   * Write grouping during the measurement. Loading uses a single client and does not group writes.
   */
  readonly writeGrouping: EngineOptions["writeGrouping"];
  readonly settings: Readonly<Record<string, string | number | boolean>>;
  readonly dir: string;
  /**
   * Whether the store must already exist. Ignored for engines that are not persistent. Default:
   * false.
   */
  readonly mustExist?: boolean;
  /** Receives the engine's events. */
  readonly watch: Watch;
}

export class StoreSession<S extends MeasuredStore> {
  readonly #options: SessionOptions<S>;
  #engine: S | undefined;

  constructor(options: SessionOptions<S>) {
    this.#options = options;
  }

  /** Returns the engine, reopened if necessary; the default durability is that of the session. */
  async getEngine(durability: Durability = this.#options.durability): Promise<S> {
    if (this.#engine !== undefined && this.#engine.durability !== durability) await this.close();
    this.#engine ??= await this.#open(durability, this.#options.writeGrouping);
    return this.#engine;
  }

  /**
   * Loads records without measuring: opens the engine with the weakest durability that survives
   * reopening, calls `load`, and flushes. A persistent engine is then closed.
   */
  async fill(load: (engine: S) => Promise<unknown>): Promise<void> {
    await this.close();
    const { module, durability } = this.#options;
    const persists = module.supports.persistent;
    const engine = await this.#open(
      persists ? findWeakestDurability(module, durability) : durability,
      "one",
    );
    this.#engine = engine;
    await load(engine);
    await engine.flush();
    if (persists) await this.close();
  }

  async close(): Promise<void> {
    const engine = this.#engine;
    this.#engine = undefined;
    await engine?.close();
  }

  #open(durability: Durability, writeGrouping: EngineOptions["writeGrouping"]): Promise<S> {
    assert(this.#engine === undefined, "an engine is already open");
    const { module, dir, cacheBytes, settings, watch } = this.#options;
    const { mustExist = false } = this.#options;
    return module.open(
      completeOptions({
        dir,
        durability,
        cacheBytes,
        writeGrouping,
        settings,
        errorIfMissing: mustExist && module.supports.persistent,
        onEvent: watch.createEventListener(),
        // A benchmark can load its records again, so it measures exactly the requested level.
        scratch: true,
      }),
    );
  }
}

function findWeakestDurability(module: StoreModule, requested: Durability): Durability {
  return DURABILITIES.find((level) => module.supports.durability.includes(level)) ?? requested;
}
