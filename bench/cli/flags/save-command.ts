// Implements `--save`. The YAML library is loaded only when the flag is used.

import type { Command } from "commander";
import { withEngineGroups } from "../../spec/engine-groups.ts";
import { type FileSpec, toFileValue } from "../../spec/fields.ts";
import { getFullCommandName } from "../command-name.ts";
import type { CliContext } from "../context.ts";
import { collectFlagsToSave } from "./given-flags.ts";

/**
 * Writes the command to a file that `run` can execute. Rejects with UsageError if the file exists
 * and holds something else.
 *
 * @param derived defaults that depend on this machine, and are therefore saved too
 */
export async function saveCommand(context: CliContext, command: Command, derived: FileSpec = {}) {
  const { save: file } = command.opts<{ readonly save?: string }>();
  if (file === undefined) return;
  const { writeCommand } = await import("./saved-command.ts");
  const given = collectFlagsToSave(command);
  // The given flags come first in the file, and win over derived ones.
  const flags = { ...given, ...derived, ...given };
  // The members of a group depend on the release, and those of `native` on the machine.
  for (const name of ["engines", "engine"] as const) {
    const expanded = String(withEngineGroups(flags, name)[name]);
    if (expanded !== String(flags[name])) flags[name] = toFileValue([expanded], false);
  }
  writeCommand(file, getFullCommandName(command), flags);
  context.warn(`saved to ${file}`);
}
