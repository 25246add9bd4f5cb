// Runs `choose`: converts its flags to a spec, and its recommendations to text and an exit code.

import type { Command } from "commander";
import { isOpen } from "../../../../reports/text/choice-sentences.ts";
import { type Answered, hasFailed } from "../../../methods/choose/answers.ts";
import {
  type ChooseDetails,
  type ChooseOptions,
  prepareChoose,
} from "../../../methods/choose/method.ts";
import { CHOOSE_FIELDS } from "../../../methods/choose/spec.ts";
import type { Tuning } from "../../../methods/choose/tuning.ts";
import { chosenOf } from "../../../methods/choose/tuning-text.ts";
import type { Outcome } from "../../../run/lifecycle.ts";
import { readInput } from "../../../system/input-file.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { SavedCommand } from "../../flags/saved-command.ts";
import { readSpec } from "../../flags/spec-flags.ts";
import { sayClaims } from "../../terminal/claims-text.ts";
import { runMeasuringCommand } from "../../terminal/measuring.ts";
import { saveSettings } from "./settings.ts";
import { formatAnswer, formatAnswerTable } from "./text.ts";

interface OutputFlags {
  readonly dir?: string;
  readonly keep?: string;
  readonly out?: string;
  readonly json?: true;
}

/** Reads the `choose` settings saved in a file. Flags on the command line override them. */
export function readSavedQuestion(file: string, command: Command): SavedCommand {
  const saved = SavedCommand.read(file, command);
  if (saved?.verb === "choose") return saved;
  readInput(file);
  throw new UsageError(`${file} has no \`choose:\` section; use \`run\` for experiment files`);
}

export function choose(context: CliContext, command: Command): Promise<Exit> {
  const { dir, keep, out, json } = command.opts<OutputFlags>();
  const spec = readSpec(command, CHOOSE_FIELDS.all);
  return runMeasuringCommand<ChooseDetails>(context, command, {
    out,
    // An engine whose operations fail is ruled out; the recommendation remains valid for the other
    // engines.
    allowsFailedRows: true,
    prepare: (session, terminal, save) => {
      const options: ChooseOptions = {
        dir,
        keep,
        program: context.program,
        // Settings that are too large for this machine can still be saved to run on another.
        onValid: save,
        saveSettings: (answered) => saveSettings(answered, command, out ?? "results"),
        onAnswer: json ? undefined : (answered) => terminal.out(formatAnswer(answered)),
      };
      return prepareChoose(spec, options, session);
    },
    print: (outcome) => printOutcome(context, outcome, json === true),
  });
}

function printOutcome(context: CliContext, outcome: Outcome<ChooseDetails>, isJson: boolean): Exit {
  const { result, details, isInterrupted } = outcome;
  const { document, answers, isAllAnswered } = details;
  if (document === undefined) return Exit.cannotTell;
  for (const warning of result.environment.warnings) context.warn(warning);
  context.out(isJson ? `${JSON.stringify(document)}\n` : formatAnswerTable(answers));
  if (isInterrupted) return Exit.interrupted;
  const repeated = sayClaims(context, result, isJson);
  if (repeated !== Exit.ok) return repeated;
  return Math.max(isAllAnswered ? Exit.ok : Exit.cannotTell, ...answers.map(findExit)) as Exit;
}

function findExit(answered: Answered): Exit {
  if (hasFailed(answered)) return Exit.failed;
  if (answered.tuning !== undefined) return findTuningExit(answered.tuning);
  const { answer, rows } = answered.choice;
  if (answer.engines.length > 0) return Exit.ok;
  const isBroken = rows.some(({ misses }) => misses !== undefined) && !rows.some(isOpen);
  return isBroken ? Exit.bad : Exit.cannotTell;
}

function findTuningExit(tuning: Tuning): Exit {
  if (tuning.verdict === "not-compared") return Exit.cannotTell;
  const chosen = chosenOf(tuning);
  if (chosen.misses !== undefined) return Exit.bad;
  return isOpen(chosen) ? Exit.cannotTell : Exit.ok;
}
