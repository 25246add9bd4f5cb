// Writes a report for a library caller. It never overwrites a different result, which may be the
// only copy.

import path from "node:path";
import { isDeepStrictEqual } from "node:util";
import { nodeFileSystem, wallClockMs } from "../../engines/storage/machine.ts";
import { nameResultFiles } from "../../reports/files/write.ts";
import type { Result } from "../../reports/model/result.ts";
import { parseAnyResult } from "../../reports/stored/read.ts";
import { findHook } from "../addon-hooks.ts";
import { formatTimestampName } from "../measure/result.ts";
import { saveReport } from "../run/save-report.ts";
import { checkFolder, findUnusedPath } from "../system/folders.ts";
import { readInput } from "../system/input/input-file.ts";
import { FILE_KINDS } from "../system/output/file-kinds.ts";
import { guardOutputs } from "../system/output/outputs.ts";
import { listDerivedEntries } from "../system/output/report-entries.ts";
import { shareResult } from "../system/redaction.ts";
import { UsageError } from "../system/usage.ts";

export async function writeNewReport(all: readonly Result[], given?: string): Promise<string> {
  const reader = await findHook("resultReader");
  const results = all.map(shareResult);
  const dir = given ?? findUnusedPath(path.join("results", formatTimestampName(wallClockMs())));
  checkFolder("the folder", dir);
  const names = nameResultFiles(results.length);
  const entries = [
    ...names.map((name) => ({ name, kind: FILE_KINDS.result })),
    ...listDerivedEntries(results),
  ];
  guardOutputs([{ label: "the report", dir, entries }]);
  const kept = new Set<string>();
  for (const [i, result] of results.entries()) {
    const file = path.join(dir, names[i]!);
    if (!nodeFileSystem.existsSync(file)) continue;
    const [existing, incoming] = [readInput(file), JSON.stringify(result)].map((text) => {
      return shareResult(parseAnyResult(text, file));
    });
    // An earlier release may have written the file with its secrets, and it may be the only copy.
    kept.add(file);
    if (isDeepStrictEqual(existing, incoming)) continue;
    throw new UsageError(
      `${file} contains a different result; choose another folder, or remove the file`,
    );
  }
  return saveReport(dir, results, reader && results.map(reader.updateClaims), kept);
}
