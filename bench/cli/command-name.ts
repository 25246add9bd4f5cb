// Names a command of the command tree.

import type { Command } from "commander";

/** Returns the full name of a command, such as `ycsb run`. */
export function getFullCommandName(command: Command): string {
  const { parent } = command;
  return parent?.parent ? `${getFullCommandName(parent)} ${command.name()}` : command.name();
}

/** Finds the command that the arguments select. */
export function findSelectedCommand(program: Command, argv: readonly string[]): Command {
  let command = program;
  for (const arg of argv) {
    const child = command.commands.find((candidate) => candidate.name() === arg);
    if (child === undefined) break;
    command = child;
  }
  return command;
}
