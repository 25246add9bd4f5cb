// Builds the drivers that the measured command of a gate names. Its runs would do so themselves,
// but their progress is not shown, and the gate times them.

import { isBuiltInEngine, normaliseEngineName } from "../../../../engines/registry.ts";
import { findEngineList } from "../../../methods/gate/checkout/new-engines.ts";
import { expandEngineGroups } from "../../../spec/engine-groups.ts";
import { parseVariant } from "../../../spec/engine-list.ts";
import { listExperimentEngines, readExperiment } from "../../../spec/experiment-input.ts";
import { normaliseFlag } from "../../../spec/names.ts";
import { parseList, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { SavedCommand } from "../../flags/saved-command.ts";
import { provideNamedEngines } from "../../terminal/named-engines.ts";
import { defineEnginesFlags } from "../engines/flags.ts";
import { createRunCommand } from "../run/command.ts";

/** @param args an `engines` or a `run` command, as returned by `resolveMeasuredArgs` */
export async function provideMeasuredEngines(context: CliContext, args: readonly string[]) {
  const engines = await listEngines(context, args).catch((error: unknown) => {
    // The first run reports a mistake, and a file may exist only in the folder of a version.
    if (error instanceof UsageError) return [];
    throw error;
  });
  // A user's engine may not exist until its version is built.
  await provideNamedEngines(context, engines.map(normaliseEngineName).filter(isBuiltInEngine));
}

async function listEngines(context: CliContext, args: readonly string[]): Promise<string[]> {
  if (args[0] !== "run") return readEnginesFlag(args);
  const { options } = createRunCommand(context, () => {});
  const takesValue = (arg = "") => options.some(({ long, required }) => long === arg && required);
  const file = args.find((arg, i) => i > 0 && !arg.startsWith("-") && !takesValue(args[i - 1]));
  if (file === undefined) return [];
  const saved = SavedCommand.read(file);
  if (saved !== undefined) return readEnginesFlag(saved.toArgs(defineEnginesFlags()));
  return listExperimentEngines(await readExperiment(file, {}));
}

function readEnginesFlag(args: readonly string[]): string[] {
  const list = findEngineList(args);
  if (list === undefined) return [];
  const entries = parseList("--engines", normaliseFlag("engines", list));
  return expandEngineGroups(entries).map((entry) => parseVariant(entry).engine);
}
