// The settings that `choose --try` has found: as flags, as a file, and as a document for programs.

import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import type { TuningDocument } from "../../../../reports/model/choose.ts";
import { scaleText } from "../../../../reports/text/choice-growth.ts";
import { describeCompression } from "../../../../reports/text/choice-sentences.ts";
import { formatCommand, shellWord } from "../../../../reports/text/format.ts";
import { findOutcome, settingWords, type Tuning } from "../../../methods/choose/tuning.ts";
import { challengerOf, chosenOf, tuningAnswer } from "../../../methods/choose/tuning-text.ts";
import { makeFolders } from "../../../system/data-dir.ts";
import { savedFlags } from "../../flags/given-flags.ts";
import type { Question } from "./flags.ts";

interface Answered {
  readonly asked: Question;
  readonly tuning?: Tuning;
  readonly file?: string | undefined;
}

function isProved({ verdict }: Tuning): boolean {
  return verdict === "better" || verdict === "as-good";
}

/** Writes the question with the settings of its answer, and returns the name of the new file. */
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

function flagsOf({ asked, tuning }: Answered): string[] {
  const { engine } = asked.engines[0]!;
  return settingWords(chosenOf(tuning!).settings).flatMap((word) => [
    "--setting",
    `${engine}.${word}`,
  ]);
}

/** Lines that say how to use the answer. */
export function howToTake(answered: Answered): string[] {
  const { asked, tuning, file } = answered;
  const isBetter = tuning?.verdict === "better";
  return [
    ...(asked.scale === undefined ? [] : [scaleText(asked.scale)]),
    ...(isBetter ? [`As flags: ${formatCommand(flagsOf(answered))}`] : []),
    ...(file === undefined ? [] : [`As a file: ringbench choose ${shellWord(file)}`]),
    describeCompression(asked.compressionRatio),
  ];
}

/** For programs. `settings` are those to take; `gain` is that of the best other settings. */
export function tuningDocument(answered: Answered): TuningDocument {
  const { asked, file } = answered;
  const tuning = answered.tuning!;
  const { verdict, tried, proof } = tuning;
  const challenger = challengerOf(tuning);
  const [chosen, defaults] = [chosenOf(tuning), (proof ?? tried).candidates[0]!];
  const costOf = (name: "peakMemoryBytes" | "diskBytes") => {
    return { settings: chosen[name], defaults: defaults[name] };
  };
  return {
    ...{ verdict, outcome: findOutcome(tuning), text: tuningAnswer(tuning) },
    engine: asked.engines[0]!.engine,
    ...{ settings: chosen.settings, flags: flagsOf(answered), file },
    gain: challenger?.gain && { ...challenger.gain, settings: challenger.settings },
    cost: { peakMemoryBytes: costOf("peakMemoryBytes"), diskBytes: costOf("diskBytes") },
    ...{ tried: tried.candidates, proof: proof?.candidates, scale: asked.scale },
    ...{ noise: tried.noise, compressionRatio: asked.compressionRatio },
    starts: { profiles: tried.choice.starts, proof: proof?.choice.starts ?? 0 },
  };
}
