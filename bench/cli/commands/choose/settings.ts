// Saves the settings that `choose --try` has found: as a file that `choose` can run, and in the
// syntax of each engine that has one.

import path from "node:path";
import type { Command } from "commander";
import type { EngineOptions } from "../../../../engines/engine.ts";
import { addBudgetComment, describeBudget } from "../../../../engines/export-budget.ts";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { firstLine } from "../../../../engines/user-module.ts";
import { isRanked, isRuledOut } from "../../../../reports/analysis/choice/rivals.ts";
import { formatBytes } from "../../../../reports/format.ts";
import { exportEngineSettings } from "../../../measure/store.ts";
import type { AnsweredQuestion, SavedFiles } from "../../../methods/choose/answers.ts";
import {
  formatTuningAnswer,
  getChosenCandidate,
} from "../../../methods/choose/tuning/format-tuning.ts";
import { formatEngineEntry } from "../../../methods/choose/tuning/tuning.ts";
import { findUnusedPath } from "../../../system/folders.ts";
import { redactDocument } from "../../../system/redaction.ts";
import type { WarningSink } from "../../../system/usage.ts";
import { collectFlagsToSave } from "../../flags/given-flags.ts";

interface ChosenStore {
  /** The `engine` of its row. */
  readonly name: string;
  readonly label?: string | undefined;
  readonly engine: string;
  readonly settings: EngineOptions["settings"];
}

/**
 * Writes new files, and returns their names. Returns undefined without `--try`, and if tuning has
 * not found settings that are at least as good as the baseline.
 */
export async function saveSettings(
  answered: AnsweredQuestion,
  command: Command,
  dir: string,
  context: WarningSink & { readonly signal: AbortSignal },
): Promise<SavedFiles | undefined> {
  const stores = listChosenStores(answered);
  const isCut = context.signal.aborted && answered.tuning === undefined;
  if (stores.length === 0 || isCut) return undefined;
  const file = await saveCommand(answered, stores, command, dir);
  const { dataParent, run } = answered.asked;
  const exported: [string, string][] = [];
  for (const { name, label, engine, settings } of stores) {
    const options = { durability: run.durability, cacheBytes: run.cacheBytes, settings };
    // The answer has taken minutes, and is valid without this file.
    const own = await exportEngineSettings(engine, dataParent, options).catch((error) => {
      context.warn(`cannot write the settings of ${name} in its own syntax: ${firstLine(error)}`);
    });
    if (!own) continue;
    exported.push([name, findUnusedPath(getStem(dir, label ?? engine), `.${own.extension}`)]);
    saveFile(exported.at(-1)![1], addBudgetComment(own, formatBudget(answered.asked)));
  }
  return { file, ...(exported.length > 0 && { exportedFiles: Object.fromEntries(exported) }) };
}

function listChosenStores({ asked, tuning, choice }: AnsweredQuestion): ChosenStore[] {
  if (tuning === undefined) {
    return (choice.tunings ?? []).flatMap(({ best, specifier, defaults, tuned }) => {
      const chosen = tuned?.engine === best ? tuned : defaults;
      if (!isRanked(chosen) || isRuledOut(chosen)) return [];
      return {
        name: best,
        label: defaults.store?.label,
        engine: specifier,
        settings: chosen.settings,
      };
    });
  }
  if (tuning.verdict !== "better" && tuning.verdict !== "as-good") return [];
  const { engine: name, settings } = getChosenCandidate(tuning);
  return [{ name, engine: asked.engines[0]!.engine, settings }];
}

/** `asked.factors` are the values of the flags that were given as lists. */
async function saveCommand(
  { asked, tuning, choice }: AnsweredQuestion,
  stores: readonly ChosenStore[],
  command: Command,
  dir: string,
): Promise<string> {
  const { try: _, profiles: __, setting: ___, ...baseFlags } = collectFlagsToSave(command);
  const names = command.options.map((option) => [option.attributeName(), option.name()] as const);
  const factorFlags = names.flatMap(([key, name]) => {
    return key in asked.factors ? [[name, asked.factors[key]!]] : [];
  });
  // The settings of a single engine are compared with its baseline again.
  const compared: readonly ChosenStore[] =
    tuning === undefined ? stores : [...stores, asked.engines[0]!];
  const entries = compared.map(({ label, engine, settings }) => {
    return formatEngineEntry(label === undefined ? engine : `${label}=${engine}`, settings);
  });
  const flags = {
    ...baseFlags,
    ...Object.fromEntries(factorFlags),
    engines: [...new Set(entries)],
  };
  const stem = tuning === undefined ? path.join(dir, "settings") : getStem(dir, stores[0]!.engine);
  const file = findUnusedPath(stem, ".yaml");
  const answer = tuning === undefined ? choice.answer.text : formatTuningAnswer(tuning);
  const { writeCommand } = await import("../../flags/saved-command.ts");
  const comment = [answer.replaceAll("\u202f", " "), ...describeBudget(formatBudget(asked))];
  // The file lies beside the report, so it is shared with it.
  const shared = redactDocument({ flags, text: comment.join(" ") });
  writeCommand(file, "choose", shared.flags, shared.text);
  return file;
}

function formatBudget({ run }: AnsweredQuestion["asked"]): string {
  return formatBytes(run.cacheBytes).replaceAll("\u202f", " ");
}

function getStem(dir: string, engineOrLabel: string): string {
  return path.join(dir, `settings-${path.parse(engineOrLabel).name}`);
}
