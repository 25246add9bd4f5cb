// Names a command of the command tree.

import type { Command } from "commander";

/** Returns the full name of a command, such as `ycsb run`. */
export function getFullCommandName(command: Command): string {
  const { parent } = command;
  return parent?.parent ? `${getFullCommandName(parent)} ${command.name()}` : command.name();
}
