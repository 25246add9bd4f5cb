// Saves the settings found by `choose --try` as a file that `choose` can run.

import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import type { Answered } from "../../../methods/choose/answers.ts";
import type { Tuning } from "../../../methods/choose/tuning.ts";
import { chosenOf, tuningAnswer } from "../../../methods/choose/tuning-text.ts";
import { makeFolders } from "../../../system/data-dir.ts";
import { savedFlags } from "../../flags/given-flags.ts";

function isProved({ verdict }: Tuning): boolean {
  return verdict === "better" || verdict === "as-good";
}

/**
 * Writes the `choose` flags, with the recommended engine settings, to a new file and returns its
 * name. Returns undefined unless tuning found settings that are better or as good.
 */
export async function saveSettings(
  { asked, tuning }: Answered,
  command: Command,
  dir: string,
): Promise<string | undefined> {
  if (tuning === undefined || !isProved(tuning)) return undefined;
  const { try: _, profiles: __, setting: ___, ...question } = savedFlags(command);
  const names = command.options.map((option) => [option.attributeName(), option.name()] as const);
  const listed = names.flatMap(([key, name]) => {
    return key in asked.factors ? [[name, asked.factors[key]!]] : [];
  });
  const engines = [...new Set([chosenOf(tuning).engine, tuning.tried.candidates[0]!.engine])];
  const flags = { ...question, ...Object.fromEntries(listed), engines };
  const stem = path.join(dir, `settings-${path.parse(asked.engines[0]!.engine).name}`);
  let file = `${stem}.yaml`;
  for (let number = 2; fs.existsSync(file); number++) file = `${stem}-${number}.yaml`;
  makeFolders(dir);
  const { writeCommand } = await import("../../flags/saved-command.ts");
  writeCommand(file, "choose", flags, tuningAnswer(tuning).replaceAll("\u202f", " "));
  return file;
}
