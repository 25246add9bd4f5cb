// Recognises a result that is given to `run`, and lists what its experiment would need trust for.

import fs from "node:fs";
import path from "node:path";
import { formatCommand } from "../../../reports/format.ts";
import type { Result } from "../../../reports/model/result.ts";
import { parseAnyResult } from "../../../reports/stored/read.ts";
import { listUserCode } from "../../plan/user-code.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { readResultInput } from "../../system/input/input-file.ts";
import { isWorkloadFile } from "../../system/input/workload-file.ts";
import { UsageError } from "../../system/usage.ts";

/** A result that includes its experiment, read from a result file or folder. */
export interface EarlierResult extends Result {
  readonly experiment: NonNullable<Result["experiment"]>;
}

/**
 * Reads the result at the given path. Returns undefined if the argument is an experiment file or a
 * preset name. Throws UsageError for a result of another command, and ReportError for a corrupt
 * result.
 */
export function readEarlierResult(given: string): EarlierResult | undefined {
  const isFolder = fs.statSync(given, { throwIfNoEntry: false })?.isDirectory();
  const file = !isFolder && /\.json(\.gz)?$/.test(given) ? given : path.join(given, "result.json");
  if (!fs.statSync(file, { throwIfNoEntry: false })?.isFile()) return undefined;
  const text = readResultInput(file);
  // Code in an experiment file runs without --allow-code, so an experiment must not be able to pose
  // as a result through its file name.
  const isNamedResult = path.basename(file).toLowerCase() === "result.json";
  if (isNamedResult && !text.includes('"schemaVersion"')) {
    const fix = "if it is an experiment file that you trust, rename it";
    throw new UsageError(
      `${file} is named like a result file but does not contain a result; ${fix}`,
    );
  }
  if (!isNamedResult && !/^\s*\{\s*"schemaVersion"/.test(text)) return undefined;
  const result = parseAnyResult(text, file);
  if (result.experiment !== undefined) return result as EarlierResult;
  const advice =
    "rerun that command, and compare the two results with `ringbench report A B --out DIR`";
  throw new UsageError(
    `${file} contains no experiment, because it was produced by ` +
      `${formatCommand(result.command)}; ${advice}`,
  );
}

/**
 * Lists the user code and the network addresses that an experiment refers to. An engine's `own`
 * field holds its engine-specific settings, which may also name code.
 */
export function listCodeAndAddresses({
  parts,
}: Experiment): Record<"code" | "addresses", string[]> {
  const settings = parts.map((part) => part.settings);
  return {
    code: settings.flatMap(({ engine, workload }) => [
      ...engine.flatMap(({ name, own }) => listUserCode(name, own)),
      ...workload.flatMap(({ name }) => name.filter(isWorkloadFile)),
    ]),
    addresses: settings.flatMap(({ store = [], addresses = [] }) => {
      return [...store.flatMap(({ address }) => address ?? []), ...addresses];
    }),
  };
}
