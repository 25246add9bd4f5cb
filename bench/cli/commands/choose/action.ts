// Runs `ringbench choose`: converts its flags to a spec, and its recommendations to text and an
// exit code. Each combination of listed values is one "question", which gets its own
// recommendation.

import path from "node:path";
import type { Command } from "commander";
import { isUnconfirmed, mayMeetRequirements } from "../../../../reports/analysis/choice/rivals.ts";
import { ELSEWHERE } from "../../../../reports/redaction/paths.ts";
import { formatGrowth } from "../../../../reports/text/choice/format-choice.ts";
import { type AnsweredQuestion, hasFailed } from "../../../methods/choose/answers.ts";
import {
  type ChooseDetails,
  type ChooseOptions,
  prepareChoose,
} from "../../../methods/choose/method.ts";
import { CHOOSE_FIELDS, withDefaultEngines } from "../../../methods/choose/questions/spec.ts";
import { getChosenCandidate } from "../../../methods/choose/tuning/format-tuning.ts";
import { listNotMeasuredProfiles, type Tuning } from "../../../methods/choose/tuning/tuning.ts";
import type { Outcome } from "../../../run/lifecycle.ts";
import { describeOmittedDrivers } from "../../../spec/default-engines.ts";
import { explainWorkloadArgument } from "../../../spec/workload-source.ts";
import { readInput } from "../../../system/input/input-file.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { SavedCommand } from "../../flags/saved-command.ts";
import { readSpec, type SharedFlags } from "../../flags/spec-flags.ts";
import { reportClaims } from "../../terminal/claims-text.ts";
import { runMeasuringCommand } from "../../terminal/measuring.ts";
import { getOutputWidth, printLines } from "../../terminal/print-lines.ts";
import { formatWhy } from "../../terminal/why-table.ts";
import { suggestAfterChoose } from "./next-step.ts";
import { saveSettings } from "./settings.ts";
import { formatAnswer, formatAnswerTable } from "./text.ts";

/** Reads the `choose` settings saved in a file. Flags on the command line override them. */
export function readSavedChooseCommand(file: string, command: Command): SavedCommand {
  const advice = explainWorkloadArgument(file, "choose");
  if (advice !== undefined) throw new UsageError(advice);
  const saved = SavedCommand.read(file, command);
  if (saved?.commandName === "choose") return saved;
  readInput(file);
  throw new UsageError(`${file} has no \`choose:\` section; use \`run\` for experiment files`);
}

export function runChooseCommand(context: CliContext, command: Command): Promise<Exit> {
  const { dir, keep, out, json, verbose = false } = command.opts<SharedFlags>();
  const given = readSpec(command, CHOOSE_FIELDS.all);
  const spec = withDefaultEngines(given);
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
        omitsGrowth: !json && out === undefined,
        // Settings that are too large for this machine can still be saved to run on another.
        onValid: () => save({ engines: String(spec.engines).split(",") }),
        saveSettings: (answered) => saveSettings(answered, command, out ?? "results", session),
        onAnswer: json
          ? undefined
          : (answered) =>
              terminal.printLines(formatAnswer(answered, getOutputWidth(context), verbose)),
        onGrowth({ asked, choice }) {
          // Growth that nobody has asked for is a detail, which the report has too.
          if (!json && (verbose || asked.hasGrowth || asked.scale))
            terminal.printLines(formatGrowth(choice, getOutputWidth(context)));
        },
      };
      const omitted = given.engines === undefined ? describeOmittedDrivers() : undefined;
      if (omitted !== undefined) session.warn(omitted);
      return prepareChoose(spec, options, session);
    },
    suggest: (finished, { answers }) => suggestAfterChoose(finished, answers),
    print: (outcome) => printOutcome(context, outcome, command.opts<SharedFlags>()),
  });
}

/** Scripts open the files that the document names, so their paths must lead into `out`. */
function formatDocument(document: object, out = "results"): string {
  const locate = (file: string) =>
    file.startsWith(ELSEWHERE) ? path.join(out, path.basename(file)) : file;
  return JSON.stringify(document, (name, value) => {
    if (name === "file" && typeof value === "string") return locate(value);
    if (name !== "exportedFiles" || value === undefined) return value;
    return Object.fromEntries(
      Object.entries<string>(value).map(([store, file]) => [store, locate(file)]),
    );
  });
}

function printOutcome(
  context: CliContext,
  outcome: Outcome<ChooseDetails>,
  flags: SharedFlags,
): Exit {
  const isJson = flags.json === true;
  const { result, details, isInterrupted } = outcome;
  const { document, answers, isAllAnswered } = details;
  if (document === undefined) return Exit.inconclusive;
  if (isJson) context.out(`${formatDocument(outcome.redact(document), flags.out)}\n`);
  else {
    const why = flags.verbose ? formatWhy(result, getOutputWidth(context)) : [];
    printLines(context, [...(why.length > 0 ? ["", ...why] : []), ...formatAnswerTable(answers)]);
  }
  if (isInterrupted) return Exit.interrupted;
  const claimsExit = reportClaims(context, result, isJson);
  if (claimsExit !== Exit.ok) return claimsExit;
  return Math.max(
    isAllAnswered ? Exit.ok : Exit.inconclusive,
    ...answers.map(computeExitCode),
  ) as Exit;
}

/** A row's `misses` lists the user's requirements that its engine conclusively fails. */
function computeExitCode(answered: AnsweredQuestion): Exit {
  if (hasFailed(answered)) return Exit.failed;
  if (answered.tuning !== undefined) return computeTuningExitCode(answered.tuning);
  const { answer, rows } = answered.choice;
  if (answer.engines.length > 0) return Exit.ok;
  if (answered.choice.leftOutShare !== undefined) return Exit.inconclusive;
  if (isUnconfirmed(answered.choice)) return Exit.inconclusive;
  if (rows.some(({ notMeasured }) => notMeasured)) return Exit.inconclusive;
  const hasUnmetRequirements =
    rows.some(({ misses, shortfall }) => misses ?? shortfall) && !rows.some(mayMeetRequirements);
  return hasUnmetRequirements ? Exit.bad : Exit.inconclusive;
}

function computeTuningExitCode(tuning: Tuning): Exit {
  if (tuning.verdict === "not-compared" || tuning.verdict === "not-proved")
    return Exit.inconclusive;
  const chosen = getChosenCandidate(tuning);
  if (chosen.misses !== undefined) {
    // A profile that was not measured may meet the requirements.
    return listNotMeasuredProfiles(tuning).length > 0 ? Exit.inconclusive : Exit.bad;
  }
  return mayMeetRequirements(chosen) ? Exit.inconclusive : Exit.ok;
}
