// The settings of the engine, and its profiles.

import type { EngineProfile } from "../engine.ts";

export const MEMORY_SETTINGS = {
  memoryBytes: {
    kind: "integer",
    default: 2 ** 30,
    min: 64 * 1024,
    max: 2 ** 35,
    defaultText: "1 GiB; in commands with `--cache` what the write buffer leaves of it",
    meaning: "memory for hot values",
  },
  snapshotLogBytes: {
    kind: "integer",
    default: 64 * 1024 * 1024,
    min: 64 * 1024,
    max: 2 ** 40,
    meaning: "minimum size of the logs before a new snapshot file",
  },
  fileSizeBytes: {
    kind: "integer",
    default: 2 ** 30,
    min: 64 * 1024,
    max: 2 ** 33,
    meaning: "largest log or snapshot file",
  },
} as const;

export const MEMORY_PROFILES: readonly EngineProfile[] = [
  {
    name: "long-logs",
    why: "a small store writes fewer snapshot files, but takes more disk and longer to open",
    settings: { snapshotLogBytes: 256 * 1024 * 1024 },
  },
];
