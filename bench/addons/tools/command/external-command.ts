// Measures two versions with the benchmark command of another tool, each run in a new process.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import {
  type ExternalOutput,
  FORMATS,
  type Format,
  readExternalOutput,
} from "../../../../reports/addons/tools/formats.ts";
import { formatDuration, formatFirstNames } from "../../../../reports/format.ts";
import { ReportError } from "../../../../reports/model/document.ts";
import { createSequentialMeasurer } from "../../../methods/gate/ab-test.ts";
import type { Environment } from "../../../methods/gate/checkout/version-pair.ts";
import { type ChildResult, createChildError, runChild } from "../../../methods/gate/child.ts";
import { GateError } from "../../../methods/gate/gate-error.ts";
import type { MeasurePair, Side } from "../../../methods/gate/round.ts";
import { isInside } from "../../../methods/gate/versions.ts";
import { DataDir } from "../../../system/data-dir.ts";
import { readInput } from "../../../system/input/input-file.ts";
import { atExit } from "../../../system/process/at-exit.ts";
import { UsageError } from "../../../system/usage.ts";
import { listPlainRuns, toExternalRunSet } from "../external-run-set.ts";
import {
  type CommandRun,
  describePipelineFailure,
  explainCrash,
  explainNewFailure,
  listCrashLines,
} from "./crashes.ts";
import { type PipelineFailure, watchPipelines } from "./pipelines.ts";
import { addFailOnError, type FilteredCommand, filterCommand } from "./tool-filters.ts";

export interface ExternalCommand {
  /** A shell command, which runs in the folder of each version. */
  readonly command: string;
  /** The default is to recognise the format by the content. */
  readonly format: Format | undefined;
  /** The file that the command writes, relative to the version; the default is standard output. */
  readonly resultFile: string | undefined;
  readonly timeoutMs: number;
  /** The absolute paths that hold no measured code, according to the user. */
  readonly shared?: readonly string[] | undefined;
}

export interface PreparedCommand extends ExternalCommand {
  readonly versions: Readonly<Record<Side, { readonly dir: string; readonly env: Environment }>>;
}

interface MeasurerOptions extends PreparedCommand {
  readonly signal: AbortSignal;
  readonly warn: (line: string) => void;
}

type CommandOutput = ExternalOutput & CommandRun;

/**
 * Returns a function that measures a pair, with only the undecided benchmarks if the tool's filter
 * works. If it does not, the pair is measured again without it, so both sides do the same work.
 */
export function createExternalMeasurer(options: MeasurerOptions): MeasurePair {
  const firstOutputs = new Map<Side, CommandOutput>();
  let canFilter = true;
  const measure = async (side: Side, wanted?: ReadonlySet<string>, filter?: FilteredCommand) => {
    const format = options.format ?? firstOutputs.get(side)?.format;
    const output = await runCommand({ ...options, format }, side, filter);
    if (output === undefined) return undefined;
    if (firstOutputs.size === 0) warnOfRepeats(output, options.warn);
    if (!firstOutputs.has(side)) {
      firstOutputs.set(side, output);
      if (firstOutputs.size === 2) checkNoCrash(firstOutputs, options.warn);
    }
    rejectCrash(side, explainNewFailure(output, firstOutputs.get(side)!));
    checkComplete(side, firstOutputs.get(side)!, output, wanted);
    return toExternalRunSet(output, { title: side, startedAt: "" });
  };
  return async (order, step, undecided) => {
    const measurePair = (filter?: FilteredCommand) =>
      createSequentialMeasurer((side) => measure(side, undecided, filter))(order, step);
    const filter = canFilter && undecided && createFilter(options, firstOutputs, undecided);
    if (!filter) return measurePair();
    try {
      return await measurePair(filter);
    } catch (error) {
      if (!(error instanceof GateError)) throw error;
      canFilter = false;
      options.warn(
        `running all benchmarks from now on, as a filtered run failed: ${error.message}`,
      );
      return measurePair();
    }
  };
}

/** Checks the first pair. Later runs must resemble the first of their version. */
function checkNoCrash(
  outputs: ReadonlyMap<Side, CommandOutput>,
  warn: (line: string) => void,
): void {
  const base = outputs.get("base")!;
  const head = outputs.get("head")!;
  rejectCrash("head", explainNewFailure(head, base) ?? explainCrash(head, base));
  rejectCrash("base", explainNewFailure(base, head) ?? explainCrash(base, head));
  for (const [side, { failures, crashLines }] of outputs) {
    const [sign] = [...crashLines, ...failures.map(describePipelineFailure)];
    if (sign !== undefined) warn(`a part of the command may have failed in ${side}: ${sign}`);
  }
}

function rejectCrash(side: Side, problem: string | undefined): void {
  if (problem === undefined) return;
  throw new GateError("GATE_RUN", `cannot measure ${side}: ${problem}`, side);
}

/** Different benchmarks under one name would hide each other's changes. */
function warnOfRepeats({ runs }: ExternalOutput, warn: (line: string) => void): void {
  const repeated = [...Map.groupBy(runs, ({ name }) => name)].filter(([, all]) => all.length > 1);
  if (repeated.length === 0) return;
  const names = formatFirstNames(
    repeated.map(([name]) => name),
    3,
  );
  const advice = "if these are different benchmarks, give them different names";
  warn(`one run reports ${names} several times, and only the median counts; ${advice}`);
}

/** Returns undefined if no benchmark can be omitted. */
function createFilter(
  { command }: ExternalCommand,
  firstOutputs: ReadonlyMap<Side, ExternalOutput>,
  undecided: ReadonlySet<string>,
): FilteredCommand | undefined {
  const runs = [...firstOutputs.values()].flatMap(listPlainRuns);
  const wanted = runs.filter(({ name }) => undecided.has(name));
  if (wanted.length === runs.length) return undefined;
  const names = new Set(wanted.map(({ name, filterName }) => filterName ?? name));
  return filterCommand(command, firstOutputs.get("head")!.format, [...names]);
}

/** The runs in which a benchmark appears may be its good ones, so it must appear in all. */
function checkComplete(
  side: Side,
  first: ExternalOutput,
  output: ExternalOutput,
  wanted: ReadonlySet<string> | undefined,
): void {
  const [before, now] = [first, output].map((each) =>
    Map.groupBy(listPlainRuns(each), ({ name }) => name),
  );
  const varying = [...new Set([...before!.keys(), ...now!.keys()])].filter((name) => {
    if (!now!.has(name)) return wanted?.has(name) ?? true;
    // The results of one name may be variants that only their labels distinguish.
    const lacksVariant = first.labelledRuns && now!.get(name)!.length !== before!.get(name)?.length;
    return !before!.has(name) || lacksVariant;
  });
  if (varying.length === 0) return;
  const problem = `only some runs of ${side} report ${formatFirstNames(varying)}`;
  const advice = "every run must report the same benchmarks, under the same names";
  throw new GateError("GATE_RUN", `${problem}; ${advice}`, side);
}

/**
 * Returns undefined if interrupted.
 *
 * @throws GateError GATE_RUN if the command fails, takes too long, or reports no benchmark
 */
export async function runCommand(
  options: MeasurerOptions,
  side: Side,
  filter?: FilteredCommand,
): Promise<CommandOutput | undefined> {
  const { signal, timeoutMs, resultFile, format, warn } = options;
  if (signal.aborted) return undefined;
  const { dir, env: versionEnv } = options.versions[side];
  const file = resultFile === undefined ? undefined : path.resolve(dir, resultFile);
  const restoreFile = file === undefined ? undefined : moveAside(file);
  // Criterion compares each run with the baseline that the previous one saved in CRITERION_HOME.
  const tempDir = new DataDir(os.tmpdir());
  const env = {
    ...process.env,
    TMPDIR: tempDir.path,
    CRITERION_HOME: path.join(tempDir.path, "criterion"),
    RINGBENCH_FILTER: filter?.pattern,
    ...versionEnv,
  };
  try {
    const command = addFailOnError(filter?.command ?? options.command);
    const watched = watchPipelines(command, path.join(tempDir.path, ".pipelines"));
    const args = ["-c", watched.command];
    const result = await runChild("sh", args, { cwd: dir, env, signal, timeoutMs });
    if (signal.aborted) return undefined;
    const failures = watched.readFailures();
    const failure = describeFailure(result, failures, timeoutMs);
    const output = failure ?? readOutput(result, file, format);
    const crashLines = listCrashLines(result);
    if (typeof output !== "string") {
      return { ...output, names: output.runs.map(({ name }) => name), failures, crashLines };
    }
    const advice = failure ? undefined : TOOL_ADVICE.find(([pattern]) => pattern.test(command));
    // The last lines of a crash are its stack, and not its cause.
    const detail = failure ? crashLines[0] : advice?.[1];
    const problem = `cannot measure ${side}: ${output}${detail ? ` (${detail})` : ""}`;
    // The failure of a filtered run is not final, so its output would only distract.
    const show = filter === undefined ? warn : () => {};
    throw createChildError(problem, result, side, show);
  } finally {
    tempDir.close();
    restoreFile?.();
  }
}

/** The commands that succeed without a result that can be read, and their remedies. */
const TOOL_ADVICE: readonly (readonly [command: RegExp, advice: string])[] = [
  [/\bgo\s+test\b(?!.*-bench\b)/, "go test runs benchmarks only with -bench ."],
  [
    /\bvitest\b/,
    "Vitest needs --result-file F, and --reporter=json --outputFile=F, or before version 5 " +
      "--outputJson F",
  ],
];

function describeFailure(
  { code, stoppedFor }: ChildResult,
  failures: readonly PipelineFailure[],
  timeoutMs: number,
): string | undefined {
  if (stoppedFor === "time") {
    return `the command did not end within ${formatDuration(timeoutMs)} (--timeout)`;
  }
  if (stoppedFor === "output") return "the command printed too much; use --result-file";
  if (code < 0) return "the command was killed";
  if (code > 0) return `the command exited with code ${code}`;
  // A code above 128 reports a signal, which no linter or cleanup ends with.
  const failure = failures.find(({ isLast, code }) => isLast || code > 128);
  return failure && describePipelineFailure(failure);
}

/** Returns a description of the problem if there is no usable output. */
function readOutput(
  { out }: ChildResult,
  file: string | undefined,
  format: Format | undefined,
): ExternalOutput | string {
  const source = file === undefined ? "the standard output" : path.basename(file);
  if (file !== undefined && !fs.existsSync(file)) return `the command did not write ${source}`;
  try {
    const output = readExternalOutput(file === undefined ? out : readInput(file), source, format);
    const advice = file === undefined ? "; if the results go to a file, use --result-file" : "";
    return (
      output ?? `${source} has no benchmark in a known format (${FORMATS.join(", ")})${advice}`
    );
  } catch (error) {
    if (error instanceof ReportError || error instanceof UsageError) return error.message;
    throw error;
  }
}

/**
 * Moves an existing result file aside, because it would be read again if the command appended to it
 * or did not write it. Returns a function that removes the new file, and puts the old one back.
 */
function moveAside(file: string): () => void {
  const found = fs.lstatSync(file, { throwIfNoEntry: false });
  if (found?.isFile() === false) {
    throw new UsageError(`--result-file ${file} is not a regular file; name the file to read`);
  }
  const saved = `${file}.before-gate`;
  if (fs.existsSync(saved)) {
    const problem = `${saved} was moved aside by a gate that was killed, or is still running`;
    throw new UsageError(`${problem}; rename it to ${path.basename(file)}, or delete it`);
  }
  if (found) fs.renameSync(file, saved);
  const restore = () => {
    cancel();
    fs.rmSync(file, { force: true });
    if (found) fs.renameSync(saved, file);
  };
  const cancel = atExit(restore);
  return restore;
}

/**
 * Chooses a folder for the checkout of a commit. It lies outside the repository, where the tools of
 * the other version would find its benchmarks and its workspace. If possible it is on the same file
 * system, because benchmarks write files beside their source.
 */
export function findCheckoutParent(root: string): {
  readonly dir: string;
  readonly isSameDevice: boolean;
} {
  const candidates = [os.tmpdir(), path.join(os.homedir(), ".cache"), path.dirname(root)];
  const device = fs.statSync(root).dev;
  const dir = candidates.find((candidate) => {
    try {
      fs.accessSync(candidate, fs.constants.W_OK);
      return !isInside(root, fs.realpathSync(candidate)) && fs.statSync(candidate).dev === device;
    } catch {
      return false;
    }
  });
  return { dir: dir ?? os.tmpdir(), isSameDevice: dir !== undefined };
}

/**
 * Returns variables that make Cargo build a version in its own folder. In a shared target folder
 * Cargo takes the newer binary of the other version for fresh, since it compares modification times
 * (src/cargo/core/compiler/fingerprint/mod.rs).
 *
 * @param root the root of the version
 */
export function isolateCargo(root: string, dir: string): Environment {
  const workspace = [root, dir].find((folder) => fs.existsSync(path.join(folder, "Cargo.toml")));
  const target = path.join(workspace ?? dir, "target");
  const isConfigured = workspace !== undefined || process.env.CARGO_TARGET_DIR !== undefined;
  return isConfigured ? { CARGO_TARGET_DIR: target, CARGO_BUILD_BUILD_DIR: target } : {};
}
