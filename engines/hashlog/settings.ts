// The settings and profiles of the hashlog engine.

import type { EngineProfile } from "../engine.ts";

export const HASHLOG_SETTINGS = {
  segmentSizeBytes: {
    kind: "integer",
    default: 128 * 1024 * 1024,
    min: 64 * 1024,
    max: 1024 * 1024 * 1024,
    meaning: "maximum size of a segment file",
  },
  autoMerge: {
    kind: "boolean",
    default: true,
    meaning: "`false`: dead records are only removed by `compact()`",
  },
  spacePercentMax: {
    kind: "integer",
    default: 150,
    min: 125,
    max: 10_000,
    rangeNote: "only with `autoMerge`",
    meaning: "bytes on disk per 100 live bytes, above which segments are merged",
  },
} as const;

export const HASHLOG_PROFILES: readonly EngineProfile[] = [
  {
    name: "more-space",
    helps: "writes",
    why: "merges copy less data per overwrite, but the store uses up to twice as much disk space",
    settings: { spacePercentMax: 300 },
  },
];
