// Other tools as a source of runs for the gate.

import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { FORMATS } from "../../../reports/addons/tools/formats.ts";
import type { RunSource } from "../../cli/commands/gate/run-source.ts";
import { addExternalFlags, parseExternalCommand } from "./ab-external.ts";
import { formatBencherJson, formatBenchmarkActionJson } from "./exports.ts";
import { alignOutputs } from "./external-matching.ts";
import { addUncertainLabels, toExternalRunSet } from "./external-run-set.ts";
import { TOOLS_MATCHER } from "./external-selection.ts";
import { findExternalTrends } from "./external-trends.ts";
import { redactOutputPath } from "./history-order.ts";
import { addFormatFlag, readIfExternal } from "./read-output.ts";

export const TOOLS_SOURCE: RunSource = {
  ...TOOLS_MATCHER,
  formats: FORMATS,
  moreRunsAdvice:
    "one process is one run, however many results it prints, so run the tool again and " +
    "append each output to the file",
  addFlags(command) {
    if (command.name() === "ab") addExternalFlags(command);
    else addFormatFlag(command);
    if (command.name() !== "ab" && command.name() !== "compare") return;
    command
      .option("--bencher-json <file>", "write the values of head for Bencher")
      .option("--action-json <file>", "write the values of head for github-action-benchmark");
  },
  read(text, file, flags) {
    const output = readIfExternal(text, file, flags);
    const title = path.basename(file);
    return output && toExternalRunSet(output, { title, startedAt: dateFile(file, text) });
  },
  parseBenchmark: parseExternalCommand,
  join: alignOutputs,
  prepareForHistory: (set, file) => ({ ...addUncertainLabels(set), file: redactOutputPath(file) }),
  findTrends: findExternalTrends,
  exportRuns(head, { bencherJson, actionJson }) {
    if (bencherJson !== undefined) saveFile(bencherJson, formatBencherJson(head));
    if (actionJson !== undefined) saveFile(actionJson, formatBenchmarkActionJson(head));
  },
};

/**
 * Other tools print no time, so the file's is used. A history identifies a result by its time, and
 * files that were copied together have the same, so the digits after the milliseconds are a hash.
 */
function dateFile(file: string, text: string): string {
  const hash = createHash("sha256").update(text).digest().readUInt32BE() % 1e6;
  return fs
    .statSync(file)
    .mtime.toISOString()
    .replace("Z", `${String(hash).padStart(6, "0")}Z`);
}
