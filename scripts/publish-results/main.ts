// Measures the experiments in docs/results/experiments/, stores their results in
// docs/results/data/, writes their tables into the pages, and publishes them to results/site/.
//
// It works on the pages and the results of the working directory. The same command resumes after an
// interruption. scripts/README.md describes the filters.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { parse } from "yaml";
import { captureEnvironment } from "../../bench/doctor/environment.ts";
import { canLimitMemory } from "../../bench/system/process/memory-group.ts";
import { getSourceHash, hashSource } from "../../bench/system/source-hash.ts";
import { Exit } from "../../bench/system/usage.ts";
import { isDriverId } from "../../engines/drivers/catalog.ts";
import { loadEngine } from "../../engines/registry.ts";
import { formatCommand } from "../../reports/format.ts";
import type { Result } from "../../reports/model/result.ts";
import { readData, writeData } from "./data-files.ts";
import { isVirtualMachine, measureSyncNs } from "./machine.ts";
import { findPageCommands, type PageCommand, RESULT_PAGES } from "./page-commands.ts";
import { fillRegions, listPageExperiments } from "./regions.ts";
import {
  computeConditionsKey,
  computeKey,
  findResultFolder,
  type MeasuringConditions,
} from "./result-folders.ts";
import { getEngineName } from "./result-ranking.ts";
import {
  EXPERIMENTS,
  type ExperimentFolder,
  getExperimentPath,
  type PublishedExperiment,
  RESULTS_DIR,
} from "./result-tables.ts";

const MAIN = fileURLToPath(new URL("../../bench/cli/main.ts", import.meta.url));
const SOURCE_ROOT = fileURLToPath(new URL("../..", import.meta.url));
const USAGE = `usage: npm run -s results:publish -- [--by NAME] [--list] [--tables] [FILTER...]
Measures what has no result yet, which can take hours, and rewrites the tables of the docs.
  --by NAME  the publisher's name on the site (default: ringbench)
  --list     show the experiments, and measure nothing
  --tables   rewrite the tables from the stored results, and measure nothing
  FILTER     a part of an experiment's path, or of a command's heading (default: all experiments)`;
const SITE = "results/site";
const MEASURED = "results/measured";
const OWN_ENGINES = ["hashlog", "lsm", "memory"];

const readText = (file: string) => fs.readFileSync(file, "utf8");
const getFile = (each: PublishedExperiment) => `${RESULTS_DIR}/${getExperimentPath(each)}`;

function refuse(message: string): never {
  console.error(`results:publish: ${message}`);
  process.exit(Exit.usage);
}

/** Exits if the command was interrupted, so that no further command starts. */
function runRingbench(args: readonly string[], variables = {}): number {
  const { status, signal } = spawnSync(process.execPath, [MAIN, ...args], {
    stdio: "inherit",
    env: { ...process.env, ...variables },
  });
  if (status !== Exit.interrupted && signal !== "SIGINT") return status ?? 1;
  console.error("results:publish: interrupted; repeat this command to continue");
  process.exit(Exit.interrupted);
}

function publish(out: string, author: string): boolean {
  const file = path.join(out, "result.json");
  if (!fs.existsSync(file)) return false;
  const { rows }: Result = JSON.parse(readText(file));
  const ownEngines = OWN_ENGINES.filter((name) => rows.map(getEngineName).includes(name));
  // --maker-of discloses that the publisher develops these engines.
  const makerArgs = ownEngines.length === 0 ? [] : ["--maker-of", ownEngines.join(",")];
  return runRingbench(["publish", out, "--to", SITE, "--by", author, ...makerArgs]) === 0;
}

/** The file is an experiment, or a saved `quorum` or `engines` command. */
function listEngines(experiment: PublishedExperiment): string[] {
  const file = parse(readText(getFile(experiment)));
  const engines = [file.engine ?? file.quorum?.engine ?? file.engines.engines].flat();
  return engines.map((engine: string | { name: string }) => {
    return typeof engine === "string" ? engine : engine.name;
  });
}

/** Refuses a missing driver, which `ringbench run` would skip with a warning. */
async function captureConditions(folder: ExperimentFolder): Promise<MeasuringConditions> {
  const engines = EXPERIMENTS.filter((each) => each.folder === folder).flatMap(listEngines);
  const natives = [...new Set(engines)].filter(isDriverId).sort();
  const versions: string[] = [];
  for (const name of natives) {
    const module = await loadEngine(name).catch((error: Error) => refuse(error.message));
    versions.push(`${name} ${module.version()}`);
  }
  const software = [getSourceHash(), versions, process.env.NODE_OPTIONS ?? ""];
  return { environment: captureEnvironment(MEASURED), software };
}

function writePages(): void {
  for (const page of RESULT_PAGES.filter((each) => fs.existsSync(each))) {
    const text = readText(page);
    if (listPageExperiments(text).length > 0) fs.writeFileSync(page, fillRegions(text, readData));
  }
  const missing = EXPERIMENTS.filter((each) => readData(each) === undefined);
  if (missing.length > 0)
    console.log(`not measured: ${missing.map(({ name }) => name).join(", ")}`);
}

/** The files of docs/ are written last, since a result records uncommitted changes. */
const pendingWrites: (() => void)[] = [];

/** Returns whether the experiment succeeded, or needs what this machine cannot do. */
function measure(experiment: PublishedExperiment, conditions: MeasuringConditions, author: string) {
  const { name, variables, limitsMemory } = experiment;
  const text = readText(getFile(experiment));
  const keys = { conditionsKey: computeConditionsKey(conditions), experimentKey: computeKey(text) };
  const stored = readData(experiment)?.publication;
  if (stored?.conditionsKey === keys.conditionsKey && stored.experimentKey === keys.experimentKey) {
    console.log("    already measured");
    return true;
  }
  const findFolder = () => findResultFolder(MEASURED, name, text, conditions);
  const { out, result: earlier, hasOthers } = findFolder();
  const isComplete = (result?: Result) => result?.rows.every(({ failure }) => !failure) === true;
  if (!isComplete(earlier)) {
    if (hasOthers && !fs.existsSync(out))
      console.log("    not using results of other code, settings or machines");
    const exitCode = runRingbench(["run", getFile(experiment), "--out", out], variables);
    if (getSourceHash() !== hashSource(SOURCE_ROOT)) {
      fs.rmSync(out, { recursive: true, force: true });
      refuse(`the sources changed while ${name} was measured; repeat this command`);
    }
    if (exitCode === Exit.usage && limitsMemory && !canLimitMemory()) return true;
  }
  const { result } = findFolder();
  if (!isComplete(result)) return false;
  const publication = { ...keys, isVirtual: isVirtualMachine(), syncNs: measureSyncNs(MEASURED) };
  pendingWrites.push(() => writeData(experiment, { result: result!, publication }));
  // A site would rank these rows with those that had no such variables.
  return variables !== undefined || publish(out, author);
}

function runPageCommand({ args }: PageCommand, author: string): boolean {
  fs.mkdirSync(MEASURED, { recursive: true });
  const out = fs.mkdtempSync(path.join(MEASURED, "command-"));
  runRingbench([...args, "--out", out]);
  return publish(out, author);
}

function parseFlags() {
  const by = { type: "string", default: "ringbench" } as const;
  const flag = { type: "boolean" } as const;
  const options = { by, list: flag, tables: flag, help: flag } as const;
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return refuse(`${(error as Error).message}\n${USAGE}`);
  }
}

const { values, positionals: filters } = parseFlags();
if (values.help) {
  console.log(USAGE);
  process.exit();
}
if (values.tables) {
  writePages();
  process.exit();
}
const isSelected = (...texts: string[]) => {
  return filters.some((filter) => texts.some((text) => text.includes(filter)));
};
const experiments = EXPERIMENTS.filter((each) => filters.length === 0 || isSelected(getFile(each)));
// The commands of the other pages write no tables, so they run only on request.
const commands = RESULT_PAGES.filter((page) => fs.existsSync(page))
  .flatMap((page) => findPageCommands(readText(page)))
  .filter(({ heading }) => (filters.length === 0 ? values.list : isSelected(heading)));
if (experiments.length + commands.length === 0)
  refuse(`no heading or file name contains ${filters.join(" or ")}; use --list to see them`);

const conditions = new Map<ExperimentFolder, MeasuringConditions>();
if (!values.list && experiments.length > 0) {
  for (const { folder } of experiments) {
    if (!conditions.has(folder)) conditions.set(folder, await captureConditions(folder));
  }
  fs.mkdirSync(MEASURED, { recursive: true });
  // This also runs after Ctrl-C.
  process.once("exit", () => {
    for (const write of pendingWrites) write();
    writePages();
  });
}
const failed: string[] = [];
// On Ctrl-C, the running command receives the signal too and exits with code 130.
process.on("SIGINT", () => {});
for (const [i, experiment] of experiments.entries()) {
  const variables = Object.entries(experiment.variables ?? {}).map((pair) => `${pair.join("=")} `);
  const command = `${variables.join("")}ringbench run ${getFile(experiment)}`;
  console.log(`[${i + 1}/${experiments.length}] ${command}`);
  const own = conditions.get(experiment.folder);
  if (own && !measure(experiment, own, values.by)) failed.push(experiment.name);
}
for (const command of commands) {
  console.log(
    `[on request] ${command.heading}\n    ${formatCommand(["ringbench", ...command.args])}`,
  );
  if (!values.list && !runPageCommand(command, values.by)) failed.push(command.heading);
}
if (failed.length > 0) {
  console.error(`results:publish: failed: ${failed.join(", ")}; repeat this command to retry`);
  process.exitCode = 1;
}
