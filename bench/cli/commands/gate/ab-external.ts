// The part of `gate ab` that measures the benchmark of another tool, which `--command` names.

import type { Command } from "commander";
import { formatRoughly } from "../../../../reports/text/format.ts";
import type { ExternalCommand } from "../../../methods/gate/external-command.ts";
import { DECISIVE_RUNS_MIN, type MeasurePair } from "../../../methods/gate/round.ts";
import { parseDuration } from "../../../spec/numbers.ts";
import { UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { addFormatFlag, type FormatFlags, parseFormat } from "./flags.ts";

export interface ExternalFlags extends FormatFlags {
  readonly command?: string;
  readonly resultFile?: string;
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
    .option("--timeout <time>", `limit for one run of --command (default: ${DEFAULT_TIMEOUT})`);
}

/** Returns undefined without `--command`. */
export function parseExternalCommand(
  flags: ExternalFlags,
  args: readonly string[],
): ExternalCommand | undefined {
  const { command, format, resultFile, timeout } = flags;
  if (command === undefined) {
    const given = { "--format": format, "--result-file": resultFile, "--timeout": timeout };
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
  const timeoutMs = parseDuration("--timeout", timeout ?? DEFAULT_TIMEOUT, { min: 1 });
  return { command, format: parseFormat(flags), resultFile, timeoutMs };
}

/** Above this duration, the estimate comes with advice. */
const LONG_GATE_MS = 30 * 60_000;

/** Wraps `measure` so that it prints the expected duration after the first pair. */
export function withEstimate(
  measure: MeasurePair,
  maxRuns: number,
  { clock, warn }: Pick<CliContext, "clock" | "warn">,
): MeasurePair {
  let isFirst = true;
  return async (...args) => {
    const startNs = clock.now();
    const pair = await measure(...args);
    if (!isFirst || pair === undefined) return pair;
    isFirst = false;
    const pairMs = (clock.now() - startNs) / 1e6;
    const [least, most] = [DECISIVE_RUNS_MIN, maxRuns].map((runs) => formatRoughly(runs * pairMs));
    const count = new Set(pair.head.metrics.map(({ of }) => of)).size;
    warn(
      `${count === 1 ? "1 benchmark" : `${count} benchmarks`}; expected duration: ` +
        `${least === most ? most : `${least} to ${most}`}, and longer if some seem to differ`,
    );
    if (maxRuns * pairMs > LONG_GATE_MS) {
      warn("many short runs decide sooner than a few long ones: measure each for about 0.3 s");
    }
    return pair;
  };
}
