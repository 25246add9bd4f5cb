// Implements `--save`. The YAML library is loaded only when the flag is used.

import type { Command } from "commander";
import { getFullCommandName } from "../command-name.ts";
import type { CliContext } from "../context.ts";
import { collectFlagsToSave } from "./given-flags.ts";

/**
 * Writes the command to a file that `run` can execute. Rejects with UsageError if the file exists
 * and holds something else.
 */
export async function saveCommand(context: CliContext, command: Command): Promise<void> {
  const { save: file } = command.opts<{ readonly save?: string }>();
  if (file === undefined) return;
  const { writeCommand } = await import("./saved-command.ts");
  writeCommand(file, getFullCommandName(command), collectFlagsToSave(command));
  context.warn(`saved to ${file}`);
}
