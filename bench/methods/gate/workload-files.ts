// Records the workload files of a result as settings. A changed file is different work, so a gate
// treats it like any other changed setting, and a history begins a new series.

import { listWorkloadModules } from "../../../reports/analysis/metrics/steps.ts";
import type { Result } from "../../../reports/model/result.ts";
import { nameWorkloadFileSetting } from "../../../reports/stored/gate-keys.ts";

/** Enough to tell two versions of a file apart, and short enough for a message. */
export const HASH_DIGITS = 12;

/** Returns a setting for each workload file and for each file that it imports. */
export function listWorkloadFileSettings({ rows, modules }: Result): [string, string][] {
  return listWorkloadModules(rows, modules).map(({ path, sha256 }) => [
    nameWorkloadFileSetting(path),
    `SHA-256 ${sha256.slice(0, HASH_DIGITS)}`,
  ]);
}
