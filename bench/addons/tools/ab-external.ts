// The part of `gate ab` that measures the benchmark of another tool, which `--command` names.

import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import { formatFirstNames, formatRoughly } from "../../../reports/format.ts";
import { collect } from "../../cli/flags/spec-flags.ts";
import {
  type AbTestSetup,
  createVersionPair,
  type PreparedAbTest,
  type ToolBenchmark,
} from "../../methods/gate/prepare-ab-test.ts";
import { DECISIVE_RUNS_MIN, type MeasurePair } from "../../methods/gate/round.ts";
import { findCheckoutRoot } from "../../methods/gate/versions.ts";
import { parseDuration } from "../../spec/numbers.ts";
import { UsageError } from "../../system/usage.ts";
import {
  createExternalMeasurer,
  type ExternalCommand,
  findCheckoutParent,
} from "./command/external-command.ts";
import { settleLabels } from "./command/external-settings.ts";
import { prepareCommand } from "./command/pair-command.ts";
import { addFormatFlag, type FormatFlags, parseFormat } from "./read-output.ts";

export interface ExternalFlags extends FormatFlags {
  readonly command?: string;
  readonly resultFile?: string;
  readonly shared?: readonly string[];
  readonly timeout?: string;
  readonly together?: true;
  readonly explain?: boolean;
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
): ToolBenchmark | undefined {
  const { command, format, resultFile, timeout, shared = [] } = flags;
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
  if (flags.explain) {
    throw new UsageError("--explain cannot profile another tool: remove it, or --command");
  }
  const missing = shared.find((file) => !fs.existsSync(file));
  if (missing !== undefined)
    throw new UsageError(`--shared ${missing} does not exist; name a file or a folder`);
  const timeoutMs = parseDuration("--timeout", timeout ?? DEFAULT_TIMEOUT, { min: 1 });
  const external = {
    command,
    format: parseFormat(flags),
    resultFile,
    timeoutMs,
    shared: shared.map((file) => path.resolve(file)),
  };
  return { prepare: (setup) => prepareExternal(external, setup) };
}

async function prepareExternal(
  command: ExternalCommand,
  setup: AbTestSetup,
): Promise<PreparedAbTest> {
  const parent = findCheckoutParent(findCheckoutRoot(process.cwd()));
  const { pair, tempDir } = createVersionPair(parent.dir, setup);
  const prepared = await prepareCommand(pair, command, tempDir);
  const measure = createExternalMeasurer({ ...setup, ...prepared });
  const { base, head } = pair.checkouts;
  const isUnequal = !parent.isSameDevice && !base.worktree !== !head.worktree;
  const notes = isUnequal
    ? [`one version ran in ${parent.dir}, whose file system may have another speed`]
    : [];
  notes.push(...pair.notes);
  const settled = settleLabels(withEstimate(measure, setup));
  const abTest = { measure: settled, decidesEach: true, notes } as const;
  if (prepared.doubts.length === 0) return abTest;
  const shared =
    `${formatFirstNames(prepared.doubts)}; give each version its own, by a relative path and ` +
    "--build, or name it with --shared if it is only a tool or data";
  setup.warn(`the gate cannot pass: both versions may measure ${shared}`);
  return { ...abTest, doubt: `both versions may have measured ${shared}` };
}

/** Above this duration, the estimate comes with advice. */
const LONG_GATE_MS = 30 * 60_000;

/** Wraps `measure` so that it prints the expected duration after the first pair. */
function withEstimate(measure: MeasurePair, { maxRuns, clock, warn }: AbTestSetup): MeasurePair {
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
