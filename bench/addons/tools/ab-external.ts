// The part of `gate ab` that measures the benchmark of another tool, which `--command` names.

import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import { addFormatFlag, type FormatFlags, parseFormat } from "../../cli/commands/gate/flags.ts";
import { collect } from "../../cli/flags/spec-flags.ts";
import { parseDuration } from "../../spec/numbers.ts";
import { UsageError } from "../../system/usage.ts";
import type { ExternalCommand } from "./command/external-command.ts";

export interface ExternalFlags extends FormatFlags {
  readonly command?: string;
  readonly resultFile?: string;
  readonly shared: readonly string[];
  readonly timeout?: string;
  readonly together?: true;
}

const DEFAULT_TIMEOUT = "60min";

export function addExternalFlags(command: Command): Command {
  command.option(
    "--command <command>",
    "shell command that runs your own benchmark: Go, Criterion, Vitest and others",
  );
  return addFormatFlag(command)
    .option("--result-file <file>", "file that --command writes (default: its standard output)")
    .option(
      "--shared <path>",
      "file or folder that --command may use in both versions, as it is not the measured code; " +
        "repeatable",
      collect,
      [],
    )
    .option("--timeout <time>", `limit for one run of --command (default: ${DEFAULT_TIMEOUT})`);
}

/** Returns undefined without `--command`. */
export function parseExternalCommand(
  flags: ExternalFlags,
  args: readonly string[],
): ExternalCommand | undefined {
  const { command, format, resultFile, timeout, shared } = flags;
  if (command === undefined) {
    const given = {
      "--format": format,
      "--result-file": resultFile,
      "--timeout": timeout,
      "--shared": shared[0],
    };
    const [unused] = Object.entries(given).find(([, value]) => value !== undefined) ?? [];
    if (unused !== undefined) throw new UsageError(`${unused} has no effect without --command`);
    return undefined;
  }
  if (command.trim() === "") {
    throw new UsageError('--command is empty; pass your benchmark, such as "cargo bench"');
  }
  if (args.length > 0) {
    throw new UsageError(
      `unexpected "${args[0]}": put all of --command in quotes, and nothing after --`,
    );
  }
  if (flags.together) {
    throw new UsageError(
      "--together is not supported with --command, whose benchmarks would not run at the same " +
        "moments in both versions; remove it",
    );
  }
  const missing = shared.find((file) => !fs.existsSync(file));
  if (missing !== undefined)
    throw new UsageError(`--shared ${missing} does not exist; name a file or a folder`);
  const timeoutMs = parseDuration("--timeout", timeout ?? DEFAULT_TIMEOUT, { min: 1 });
  return {
    command,
    format: parseFormat(flags),
    resultFile,
    timeoutMs,
    shared: shared.map((file) => path.resolve(file)),
  };
}
