// Manages one store in one folder during a start: fills it, and opens it as each run requires.
//
// I1. At most one engine is open.

import assert from "node:assert/strict";
import { DURABILITIES, type Durability, type EngineOptions } from "../../engines/engine.ts";
import { completeOptions } from "../../engines/options.ts";
import type { MeasuredStore, StoreModule } from "./store.ts";
import type { Watch } from "./watch.ts";

export interface SessionOptions<S extends MeasuredStore> {
  readonly module: StoreModule<S>;
  readonly durability: Durability;
  readonly cacheBytes: number;
  /** While it is measured; it is filled by one client. */
  readonly writeGrouping: EngineOptions["writeGrouping"];
  readonly settings: Readonly<Record<string, string | number | boolean>>;
  readonly dir: string;
  /** Whether a store must be there already, if it is one that can stay. Default: false. */
  readonly mustExist?: boolean;
  /** Whether what is flushed must survive a loss of power. Default: false. */
  readonly isKept?: boolean;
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
  async engine(durability: Durability = this.#options.durability): Promise<S> {
    if (this.#engine !== undefined && this.#engine.durability !== durability) await this.close();
    this.#engine ??= await this.#open(durability, this.#options.writeGrouping);
    return this.#engine;
  }

  /**
   * Opens the engine for records that are not measured: with the weakest durability that survives
   * reopening, followed by a flush. Then closes it.
   */
  async fill(load: (engine: S) => Promise<unknown>): Promise<void> {
    await this.close();
    const { module, durability } = this.#options;
    const persists = module.supports.persistent;
    const engine = await this.#open(persists ? weakest(module, durability) : durability, "one");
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
    assert(this.#engine === undefined, "I1: an engine is open");
    const { module, dir, cacheBytes, settings, watch } = this.#options;
    const { mustExist = false, isKept = false } = this.#options;
    return module.open(
      completeOptions({
        dir,
        durability,
        cacheBytes,
        writeGrouping,
        settings,
        errorIfMissing: mustExist && module.supports.persistent,
        onEvent: watch.opened(),
        scratch: !isKept,
      }),
    );
  }
}

function weakest(module: StoreModule, wanted: Durability): Durability {
  return DURABILITIES.find((level) => module.supports.durability.includes(level)) ?? wanted;
}
