// The settings and profiles of the memory engine.

import type { EngineProfile } from "../engine.ts";

export const MEMORY_SETTINGS = {
  memoryBytes: {
    kind: "integer",
    default: 2 ** 30,
    min: 64 * 1024,
    max: 2 ** 35,
    defaultText: "1 GiB; in commands with `--cache`, the cache size minus the write buffer",
    meaning: "memory limit for hot values",
  },
  snapshotLogBytes: {
    kind: "integer",
    default: 64 * 1024 * 1024,
    min: 64 * 1024,
    max: 2 ** 40,
    meaning: "minimum total size of the logs before a snapshot file is written",
  },
  fileSizeBytes: {
    kind: "integer",
    default: 2 ** 30,
    min: 64 * 1024,
    max: 2 ** 33,
    meaning: "maximum size of a log or snapshot file",
  },
} as const;

export const MEMORY_PROFILES: readonly EngineProfile[] = [
  {
    name: "long-logs",
    helps: "writes",
    why:
      "a small store writes fewer snapshot files, but uses more " +
      "disk space and opens more slowly",
    settings: { snapshotLogBytes: 256 * 1024 * 1024 },
  },
];
