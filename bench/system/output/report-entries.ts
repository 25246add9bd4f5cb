// The files that reports write into their folder, for the guard in outputs.ts.

import { LOCK_NAME } from "../../../engines/storage/filesystem.ts";
import type { Result } from "../../../reports/model/result.ts";
import { FILE_KINDS } from "./file-kinds.ts";
import type { FolderEntry } from "./outputs.ts";

const TABLES = [
  ...["rows.csv", "medians.csv", "intervals.csv", "events.csv", "samples.csv"],
  ...["recovery.csv", "outages.csv"],
];

export const PAGE_ENTRY: FolderEntry = { name: "report.html", kind: FILE_KINDS.page };

/** The files that reports/files/write.ts derives from any results. */
export const DERIVED_ENTRIES: readonly FolderEntry[] = [
  PAGE_ENTRY,
  ...TABLES.map((name) => ({ name, kind: FILE_KINDS.table })),
  { name: "histograms", pattern: /-run\d.*\.hlog$/, kind: FILE_KINDS.intervalLog },
  { name: "histograms", pattern: /-run\d.*\.hgrm$/, kind: FILE_KINDS.percentiles },
];

const CLAIM_ENTRIES: readonly FolderEntry[] = [
  { name: "claims.md", kind: FILE_KINDS.claims },
  { name: "claims.xml", kind: FILE_KINDS.claimsJunit },
];

export function listDerivedEntries(results: readonly Pick<Result, "claims">[]): FolderEntry[] {
  const hasClaims = results.some(({ claims = [] }) => claims.length > 0);
  return [...DERIVED_ENTRIES, ...(hasClaims ? CLAIM_ENTRIES : [])];
}

/** A benchmark may write all of these, since its claims and profiles are known only at its end. */
export const BENCHMARK_ENTRIES: readonly FolderEntry[] = [
  // A benchmark also refuses a result of ringbench, unless it resumes that one.
  { name: "result.json", kind: FILE_KINDS.result },
  ...DERIVED_ENTRIES,
  ...CLAIM_ENTRIES,
  { name: "profiles", pattern: /^\d+-.*\.cpuprofile$/, kind: FILE_KINDS.profile },
];

/** A temporary journal is removed at the end, together with its lock. */
export const JOURNAL_ENTRIES: readonly FolderEntry[] = [
  { name: "runs.jsonl", kind: FILE_KINDS.journal },
  { name: LOCK_NAME, kind: FILE_KINDS.lock },
];

export const FAULT_ENTRIES: readonly FolderEntry[] = [
  PAGE_ENTRY,
  { name: "faults.json", kind: FILE_KINDS.result },
];
