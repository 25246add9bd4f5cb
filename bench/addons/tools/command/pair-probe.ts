// Checks that a file which both versions share is not the measured code.
//
// A probe runs a part of the command in a folder without the version's code. A script that measures
// its working directory fails there. One that succeeds would report the same for both versions.
//
// In `make && /head/build/bench`, the failure of `make` would prove nothing about the second step.
// So each step that leads to a shared file is probed too, at the moment when a real run reaches it.
// The steps after it are included, as they may convert its output, but their failures are ignored.
// The steps inside a script or a Makefile are not probed separately.

import fs from "node:fs";
import path from "node:path";
import { saveDerivedFile } from "../../../../engines/storage/save-file.ts";
import { formatFirstNames, quoteShellArg as quote } from "../../../../reports/format.ts";
import { splitShellText } from "../../../methods/gate/checkout/path-search.ts";
import type { Environment, VersionPair } from "../../../methods/gate/checkout/version-pair.ts";
import type { FoundPath } from "../../../methods/gate/checkout/version-paths.ts";
import { GateError } from "../../../methods/gate/gate-error.ts";
import type { Side } from "../../../methods/gate/round.ts";
import { isInside } from "../../../methods/gate/versions.ts";
import { type CommandStep, extractSteps, listCommandSteps } from "./command-steps.ts";
import { type PreparedCommand, runCommand } from "./external-command.ts";

export interface Probe {
  readonly pair: VersionPair;
  readonly side: Side;
  readonly prepared: PreparedCommand;
  /** The folder without code. The probe keeps its own files beside it. */
  readonly dir: string;
}

/** The shell finds these scripts on the PATH, so that they need no quotes in a quoted command. */
const START_PROBE = "ringbench-probe";
const RECORD_SUCCESS = "ringbench-success";
/** A script that ignores errors may print a result although it has found nothing to measure. */
const MISSING_FILE = /no such file|not found|cannot open|ENOENT/i;
/** Such a variable would still lead to the version after the move to the empty folder. */
const FOLDER_ASSIGNMENT = /(?:^|\s)\w+=\S*(?:\b(?:PWD|pwd|realpath|mktemp)\b|RINGBENCH_PATH_)/;

/** @throws GateError GATE_VERSION if the command reports a result without the version's code */
export async function probeCommand(probe: Probe): Promise<void> {
  const shared = formatFirstNames([...probe.pair.borrowed[probe.side]]);
  probe.pair.options.warn(
    `checking in a folder without code that ${shared} is not the measured code`,
  );
  if (await succeedsWithoutCode(probe)) throw createSharedError(probe, "--command");
}

/** @throws GateError GATE_VERSION if a command that names no shared file needs no version either */
export async function probeUnsharedCommand(probe: Probe): Promise<void> {
  if (!(await succeedsWithoutCode(probe))) return;
  throw new GateError(
    "GATE_VERSION",
    "--command reports its results in a folder without your code too, so the gate would pass " +
      "any change; make it measure its working directory",
  );
}

function succeedsWithoutCode(probe: Probe): Promise<boolean> {
  const script = `(\n${probe.prepared.command}\n) && . ${RECORD_SUCCESS}`;
  return runProbe(probe, `. ${START_PROBE}`, script);
}

/** @throws GateError GATE_VERSION if a shared step reports a result without the version's code */
export async function probeSteps(probe: Probe, isShared: (step: string) => boolean): Promise<void> {
  const { command } = probe.prepared;
  const steps = listCommandSteps(command);
  const getText = ({ start, end }: CommandStep) => command.slice(start, end);
  for (const step of steps.length > 1 ? steps : []) {
    if (!isShared(getText(step))) continue;
    const first = steps.find((each) => each === step || FOLDER_ASSIGNMENT.test(getText(each)))!;
    const script = extractSteps(command, [first, step], `. ${RECORD_SUCCESS}`);
    if (script === undefined) continue;
    const before = command.slice(0, first.start);
    const rest = command.slice(first.start);
    const readTimes = () => readInputTimes(probe, command.slice(0, step.start), getText(step));
    const times = readTimes();
    // In `cc -o /head/bench bench.c && /head/bench`, the version reaches the step through a file.
    if (
      (await runProbe(probe, `set -a; ${before}. ${START_PROBE} && ${rest}`, script)) &&
      times === readTimes()
    ) {
      throw createSharedError(probe, `step ${steps.indexOf(step) + 1} of --command`);
    }
  }
}

/** Finds the existing paths in a part of the command. */
export function searchStep({ pair, side, prepared }: Probe, text: string): FoundPath[] {
  const env = { ...process.env, ...prepared.versions[side].env };
  return pair.paths.search(side, splitShellText(text), env);
}

/** Returns the modification times of the step's inputs outside the version that `before` names. */
function readInputTimes(probe: Probe, before: string, step: string): string {
  const named = searchStep(probe, before).map(({ file }) => file);
  const own = probe.pair.paths.dirs[probe.side];
  return searchStep(probe, step)
    .filter(({ file, isOutput }) => !isOutput && named.includes(file) && !isInside(own, file))
    .map(({ file }) => fs.statSync(file))
    .flatMap((stats) => (stats.isFile() ? stats.mtimeMs : []))
    .join();
}

/**
 * Returns whether the script recorded a success in the folder without code, and reported a result.
 *
 * @param command runs in the version, and starts the script
 */
async function runProbe(probe: Probe, command: string, script: string): Promise<boolean> {
  const { pair, side, prepared, dir } = probe;
  const hooksDir = fs.mkdtempSync(`${dir}-`);
  const [scriptFile, out, log, errors] = ["script", "out", "log", "errors"].map((name) =>
    quote(path.join(hooksDir, name)),
  );
  const own = prepared.versions[side];
  const env = { ...own.env, PATH: `${own.env.PATH ?? process.env.PATH}:${hooksDir}` };
  const [result, probedResult] = [own.dir, dir].map(
    (folder) => prepared.resultFile && quote(path.resolve(folder, prepared.resultFile)),
  );
  const start = [
    formatMove(pair, side, env, dir),
    ...(result ? [`rm -f ${probedResult}`] : []),
    // A subshell would ignore `set -e` here, which may guard a dangerous step.
    `case $- in *e*) sh -e ${scriptFile};; *) sh ${scriptFile};; esac </dev/null >${out} 2>${log}`,
    ...(result ? [`mv ${probedResult} ${out} || : >${out}`] : []),
  ];
  const hooks = {
    script,
    [START_PROBE]: `(\n${start.join("\n")}\n) || :`,
    [RECORD_SUCCESS]: `cp ${log} ${errors}`,
  };
  for (const [name, text] of Object.entries(hooks))
    saveDerivedFile(path.join(hooksDir, name), text);
  const saveResult = result && `mkdir -p "$(dirname ${result})" && cat ${out} >${result}`;
  const printing = `(\n${command}\n) >/dev/null; ${saveResult ?? `cat ${out}`}`;
  if (!(await tryCommand(probe, printing, env))) return false;
  const file = path.join(hooksDir, "errors");
  return fs.existsSync(file) && !MISSING_FILE.test(fs.readFileSync(file, "utf8"));
}

/** Returns whether another command, with other variables, reports a result in the version. */
export async function tryCommand(probe: Probe, command: string, env: Environment) {
  const { pair, side, prepared } = probe;
  const versions = { ...prepared.versions, [side]: { ...prepared.versions[side], env } };
  const options = { ...prepared, command, versions, signal: pair.options.signal, warn: () => {} };
  try {
    return (await runCommand(options, side)) !== undefined;
  } catch (error) {
    if (error instanceof GateError) return false;
    throw error;
  }
}

/** Returns a script that moves the working directory and the variables to `dir`. */
function formatMove(pair: VersionPair, side: Side, env: Environment, dir: string): string {
  const roots = pair.paths.listOwnRoots(side);
  const exports = Object.entries(env).flatMap(([name, text]) => {
    const moved = roots.reduce((result, root) => result.split(root).join(dir), text);
    const isKept = moved === text || pair.borrowed[side].has(text);
    return isKept || name === "PWD" || !/^\w+$/.test(name) ? [] : `${name}=${quote(moved)}`;
  });
  const cases = [pair.paths.dirs[side], ...roots].map(quote).map((root) => {
    const target = `${quote(dir)}"\${ringbench_cwd#${root}}"`;
    return `${root}/*) mkdir -p ${target} && cd ${target} || exit;;`;
  });
  return [
    `ringbench_cwd=$(pwd -P); case $ringbench_cwd/ in ${cases.join(" ")} esac`,
    // npx would otherwise download the program that it misses (npm-exec(1)).
    `export LC_ALL=C npm_config_yes=false ${exports.join(" ")}`,
  ].join("\n");
}

function createSharedError({ pair, side }: Probe, part: string): GateError {
  return new GateError(
    "GATE_VERSION",
    `both versions would measure ${formatFirstNames([...pair.borrowed[side]])}, since ${part} ` +
      `succeeds without the code of ${side}; make it measure its working directory, or let ` +
      "--build create that file in each version, and name it by a relative path; to compare only " +
      "variables, use --base .; if it is only a tool or data, name it with --shared",
  );
}
