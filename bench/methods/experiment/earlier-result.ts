// `run RESULT`: runs again what made a result, on this machine.

import fs from "node:fs";
import path from "node:path";
import { parseAnyResult } from "../../../reports/model/published.ts";
import type { Result } from "../../../reports/model/result.ts";
import { formatCommand } from "../../../reports/text/format.ts";
import { codeOf } from "../../plan/user-code.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { readInput } from "../../system/input-file.ts";
import { UsageError } from "../../system/usage.ts";
import { withoutPasswords } from "../../system/without-passwords.ts";

/** A result with its experiment, from its file or its folder. */
export interface EarlierResult extends Result {
  readonly experiment: NonNullable<Result["experiment"]>;
}

/**
 * Undefined for an experiment file, and for the name of a preset. Throws UsageError for the result
 * of another command, and ReportError for a damaged one.
 */
export function earlierResult(given: string): EarlierResult | undefined {
  const file = path.extname(given) === ".json" ? given : path.join(given, "result.json");
  if (!fs.statSync(file, { throwIfNoEntry: false })?.isFile()) return undefined;
  const text = readInput(file);
  // Code in an experiment runs without asking, so none may pass for a result by its name.
  const isNamedResult = path.basename(file).toLowerCase() === "result.json";
  if (isNamedResult && !text.includes('"schemaVersion"')) {
    const fix = "if it is an experiment that you trust, rename it";
    throw new UsageError(`${file} has the name of a result, but is not one: ${fix}`);
  }
  if (!isNamedResult && !/^\s*\{\s*"schemaVersion"/.test(text)) return undefined;
  const result = parseAnyResult(text, file);
  if (result.experiment !== undefined) return result as EarlierResult;
  const cure = "repeat it, and compare the two with `ringbench report A B --out DIR`";
  throw new UsageError(
    `${file} has no experiment. It is of ${formatCommand(result.command)}: ${cure}`,
  );
}

/** Code of the user in an experiment, and the addresses that it has. */
export function namedIn({ parts }: Experiment): Record<"code" | "addresses", string[]> {
  const settings = parts.map((part) => part.settings);
  return {
    code: settings.flatMap(({ engine }) => engine.flatMap(({ name, own }) => codeOf(name, own))),
    addresses: settings.flatMap(({ store = [], addresses = [] }) => {
      return [...store.flatMap(({ address }) => address ?? []), ...addresses];
    }),
  };
}

/**
 * Throws UsageError if there is any: a result may conceal that it has code. Call it before any of
 * it is loaded.
 */
export function refuseCode(code: readonly string[]): void {
  if (code.length === 0) return;
  throw new UsageError(`the result runs ${code.join(", ")}: give --allow-code if you trust it`);
}

/** Throws UsageError if there are any: whoever runs a result says which databases it may use. */
export function refuseAddresses(file: string, addresses: readonly string[]): void {
  if (addresses.length === 0) return;
  const what = `${file} measured ${withoutPasswords(addresses.join(", "))}`;
  const cure = "give the address of yours with --store, or repeat its own command";
  throw new UsageError(`${what}, and a result connects to nobody: ${cure}`);
}
