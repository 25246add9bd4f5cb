// Saves the settings found by `choose --try` as a file that `choose` can run.

import path from "node:path";
import type { Command } from "commander";
import type { AnsweredQuestion } from "../../../methods/choose/answers.ts";
import { formatTuningAnswer, getChosenCandidate } from "../../../methods/choose/format-tuning.ts";
import type { Tuning } from "../../../methods/choose/tuning.ts";
import { collectFlagsToSave } from "../../flags/given-flags.ts";
import { findUnusedPath } from "../../terminal/next-step.ts";

function isAtLeastAsGood({ verdict }: Tuning): boolean {
  return verdict === "better" || verdict === "as-good";
}

/**
 * Writes the `choose` flags, with the recommended engine settings, to a new file and returns its
 * name. Returns undefined unless tuning found settings that are at least as good as the baseline,
 * its first candidate. `asked` describes the measured workload; its `factors` are the values of the
 * flags that were given as lists.
 */
export async function saveSettings(
  { asked, tuning }: AnsweredQuestion,
  command: Command,
  dir: string,
): Promise<string | undefined> {
  if (tuning === undefined || !isAtLeastAsGood(tuning)) return undefined;
  const { try: _, profiles: __, setting: ___, ...baseFlags } = collectFlagsToSave(command);
  const names = command.options.map((option) => [option.attributeName(), option.name()] as const);
  const factorFlags = names.flatMap(([key, name]) => {
    return key in asked.factors ? [[name, asked.factors[key]!]] : [];
  });
  const engines = [
    ...new Set([getChosenCandidate(tuning).engine, tuning.tried.candidates[0]!.engine]),
  ];
  const flags = { ...baseFlags, ...Object.fromEntries(factorFlags), engines };
  const stem = path.join(dir, `settings-${path.parse(asked.engines[0]!.engine).name}`);
  const file = findUnusedPath(stem, ".yaml");
  const { writeCommand } = await import("../../flags/saved-command.ts");
  writeCommand(file, "choose", flags, formatTuningAnswer(tuning).replaceAll("\u202f", " "));
  return file;
}
