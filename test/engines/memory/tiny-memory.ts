// The memory engine with the smallest budget and file sizes that it accepts, so that a small test
// causes evictions, several files of each kind, and successive snapshot files.

import type { EngineModule } from "../../../engines/engine.ts";
import { memoryModule } from "../../../engines/memory/memory.ts";

const KIB = 1024;

export const TINY_SETTINGS = {
  memoryBytes: 64 * KIB,
  snapshotLogBytes: 64 * KIB,
  fileSizeBytes: 64 * KIB,
} as const;

export const engine: EngineModule = {
  ...memoryModule,
  open: (options) =>
    memoryModule.open({ ...options, settings: { ...TINY_SETTINGS, ...options.settings } }),
};
