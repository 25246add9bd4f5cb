// Passes the inputs and outputs of a command line to the guard for outputs.

import path from "node:path";
import type { Command, OptionValues } from "commander";
import { findHook } from "../addon-hooks.ts";
import { FILE_KINDS } from "../system/output/file-kinds.ts";
import { guardOutputs, type Output } from "../system/output/outputs.ts";
import { getFullCommandName } from "./command-name.ts";
import { FLAME_GRAPH_FILE, findPathRole } from "./command-paths.ts";

/**
 * Rejects with UsageError if an output of the command would destroy a file
 * (system/output/outputs.ts).
 *
 * @param more outputs that the command line does not determine
 */
export async function guardCommandOutputs(
  command: Command,
  more: readonly Output[] = [],
): Promise<void> {
  const commandName = getFullCommandName(command);
  const flags = command.opts();
  const outputs = [...listDefaultOutputs(commandName, flags), ...more];
  const inputs: string[] = [];
  for (const [label, given] of listValues(command)) {
    const role = findPathRole(commandName, label);
    if (role?.type === "input") inputs.push(...role.listFiles(given));
    else if (role?.type === "file") outputs.push({ label, file: given, kind: role.kind });
    else if (role?.type === "folder" && !flags.dryRun)
      outputs.push({ label, dir: given, entries: role.listEntries(flags) });
    else if (role?.type === "saved command") {
      const { SAVED_COMMAND_KIND: kind } = await import("./flags/saved-command.ts");
      outputs.push({ label, file: given, kind, updates: command.args[0] });
    } else if (role?.type === "summary") {
      const { createSummaryKind } = await import("../system/output/summary-kind.ts");
      const kind = createSummaryKind((await findHook("reportReader"))?.recognizes);
      outputs.push({ label, file: given, kind });
    }
  }
  if (outputs.length > 0) guardOutputs(outputs, inputs);
}

/** Lists each value of the arguments and flags, with the name that `findPathRole` takes. */
function listValues(command: Command): (readonly [name: string, value: string])[] {
  const named = [
    ...command.registeredArguments.map((argument, i) => {
      return [`<${argument.name()}>`, command.processedArgs[i]] as const;
    }),
    ...command.options.map((option) => {
      return [
        option.long ?? option.short!,
        command.getOptionValue(option.attributeName()),
      ] as const;
    }),
  ];
  return named.flatMap(([name, values]) =>
    [values].flat().flatMap((value) => (typeof value === "string" ? [[name, value] as const] : [])),
  );
}

function listDefaultOutputs(commandName: string, flags: OptionValues): Output[] {
  if (commandName !== "gate ab" || flags.command !== undefined || flags.explain === false)
    return [];
  const entry = { name: path.basename(FLAME_GRAPH_FILE), kind: FILE_KINDS.page };
  return [{ label: "the flame graph", dir: path.dirname(FLAME_GRAPH_FILE), entries: [entry] }];
}
