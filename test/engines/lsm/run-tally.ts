// Counts the events inside a store during a random run, so that a test can assert that the run
// exercised deep levels, compactions and stalls.

import type { EngineEvent } from "../../../engines/engine.ts";

export class RunTally {
  /** The deepest level that has held a table. */
  deepest = 0;
  /** The number of tables that were moved to a deeper level without being rewritten. */
  moves = 0;
  merges = 0;
  flushes = 0;
  stalls = 0;
  reopenings = 0;
  #levels: ReadonlyMap<string, number> = new Map();

  recordEvent({ kind, phase }: EngineEvent): void {
    if (phase !== "end") return;
    if (kind === "compaction") this.merges++;
    if (kind === "flush") this.flushes++;
    if (kind === "stall") this.stalls++;
  }

  /** Records the level of each table, by file name. A table that is now deeper counts as a move. */
  recordLevels(levels: ReadonlyMap<string, number>): void {
    for (const [name, level] of levels) {
      const before = this.#levels.get(name);
      if (before !== undefined && level > before) this.moves++;
      this.deepest = Math.max(this.deepest, level);
    }
    this.#levels = levels;
  }
}
