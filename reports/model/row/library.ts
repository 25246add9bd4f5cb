// What a row's statistics say about the native library of its engine (`EngineStats.library`).

import { z } from "zod";
import type { Row } from "../result.ts";

const librarySchema = z.object({
  version: z.string(),
  sha256: z.string(),
  hasAssertions: z.boolean(),
  hasHardwareCrc: z.boolean().optional(),
  optionsFileSha256: z.string().optional(),
});

export type LibraryFacts = z.infer<typeof librarySchema>;

/** Enough to tell two files apart. Baselines store hashes of this length, so it must not change. */
export const LIBRARY_HASH_DIGITS = 12;

/** Returns undefined if the engine reports no library. A user's engine may report anything. */
export function getLibraryFacts({ stats }: Row): LibraryFacts | undefined {
  return stats.library === undefined ? undefined : librarySchema.safeParse(stats.library).data;
}

export function getEffectiveOptions({ stats }: Row): Record<string, string> | undefined {
  return z.record(z.string(), z.string()).safeParse(stats.effectiveOptions).data;
}

export function listIgnoredOptions({ stats }: Row): string[] {
  return z.array(z.string()).safeParse(stats.ignoredOptions).data ?? [];
}

/**
 * Returns the library and the options file as conditions, which a gate requires to be equal. If the
 * user has chosen the version, that is what the gate compares, and only its build must be alike.
 */
export function listLibraryConditions(row: Row): string[] {
  const { sha256, optionsFileSha256 } = getLibraryFacts(row) ?? {};
  const { buildMethod } = row.stats;
  const isChosen = typeof buildMethod === "string";
  const files = { library: isChosen ? undefined : sha256, "options file": optionsFileSha256 };
  const hashes = Object.entries(files).flatMap(([name, hash]) => {
    return hash === undefined ? [] : `${name} ${hash.slice(0, LIBRARY_HASH_DIGITS)}`;
  });
  return isChosen ? [`built ${buildMethod}`, ...hashes] : hashes;
}
