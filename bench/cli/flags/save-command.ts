// `--save`, whose file has a parser that is loaded for those who give it.

import type { Command } from "commander";
import type { CliContext } from "../context.ts";
import { verbOf } from "../program.ts";
import { savedFlags } from "./given-flags.ts";

/** Writes the command for `run`. Rejects with UsageError if the file is something else. */
export async function saveCommand(context: CliContext, command: Command): Promise<void> {
  const { save: file } = command.opts<{ readonly save?: string }>();
  if (file === undefined) return;
  const { writeCommand } = await import("./saved-command.ts");
  writeCommand(file, verbOf(command), savedFlags(command));
  context.warn(`saved in ${file}`);
}
