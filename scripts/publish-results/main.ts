// Measures the experiments in docs/results/experiments/, writes their tables into the pages, and
// publishes each result to results/site/.
//
// It works on the pages and the results of the working directory. The same command resumes after an
// interruption. scripts/README.md describes the filters.

import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { captureEnvironment } from "../../bench/doctor/environment.ts";
import { readExperiment } from "../../bench/spec/experiment-input.ts";
import { canLimitMemory } from "../../bench/system/process/memory-group.ts";
import { getSourceHash, hashSource } from "../../bench/system/source-hash.ts";
import { Exit } from "../../bench/system/usage.ts";
import { loadEngine } from "../../engines/registry.ts";
import { formatCommand } from "../../reports/format.ts";
import type { Result } from "../../reports/model/result.ts";
import { shortenPaths } from "../svg-paths.ts";
import { findPageCommands, type PageCommand, RESULT_PAGES } from "./page-commands.ts";
import { findResultFolder, type MeasuringConditions, type ResultFolder } from "./result-folders.ts";
import { fillRegions, listRegions } from "./result-markdown.ts";
import { getEngineName } from "./result-ranking.ts";
import {
  CHART,
  EXPERIMENTS,
  EXPERIMENTS_DIR,
  type ExperimentName,
  RESULT_TABLES,
  TABLE_PAGES,
} from "./result-tables.ts";

const MAIN = fileURLToPath(new URL("../../bench/cli/main.ts", import.meta.url));
const SOURCE_ROOT = fileURLToPath(new URL("../..", import.meta.url));
const USAGE = `usage: npm run -s results:publish -- [--by NAME] [--list] [FILTER...]
Measures what has no result yet, which can take hours, and rewrites the tables of the docs.
  --by NAME  the publisher's name on the site (default: ringbench)
  --list     show the experiments, and measure nothing
  FILTER     a part of a heading or of a file name (default: all experiments)`;
const SITE = "results/site";
const MEASURED = "results/measured";
const CHART_NAME = "throughput-over-time-overwrite";
const OWN_ENGINES = ["hashlog", "lsm", "memory"];
const MEMORY_LIMITED: readonly ExperimentName[] = ["sustained", "uncached-gets"];
/** An experiment file cannot set environment variables. Its header says why it needs these. */
const VARIABLES: Partial<Record<ExperimentName, Record<string, string>>> = {
  "uncached-gets": { GOMAXPROCS: "128" },
};

const readText = (file: string) => fs.readFileSync(file, "utf8");
const getFile = (name: ExperimentName) => `${EXPERIMENTS_DIR}/${name}.yaml`;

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

function listHeadings(name: ExperimentName): string[] {
  const regions = listRegions(readText(TABLE_PAGES[0]!)).filter((region) => {
    return RESULT_TABLES[region.name]?.lines.some(({ experiment }) => experiment === name);
  });
  return [...new Set(regions.map(({ heading }) => heading))];
}

/** Refuses a broken file or a missing driver, which `ringbench run` would skip with a warning. */
async function captureConditions(): Promise<MeasuringConditions> {
  const versions: Record<string, string> = {};
  const problems = new Set<string>();
  const addProblem = (error: Error) => void problems.add(error.message);
  for (const name of EXPERIMENTS) {
    const { parts = [] } = (await readExperiment(getFile(name), {}).catch(addProblem)) ?? {};
    for (const { name: engine } of parts.flatMap(({ settings }) => settings.engine))
      versions[engine] ??= (await loadEngine(engine).catch(addProblem))?.version() ?? "";
  }
  if (problems.size > 0) refuse([...problems].join("\n"));
  fs.mkdirSync(MEASURED, { recursive: true });
  const natives = Object.entries(versions).filter(([name]) => !OWN_ENGINES.includes(name));
  const software = [getSourceHash(), natives.sort(), process.env.NODE_OPTIONS ?? ""];
  return { environment: captureEnvironment(MEASURED), software };
}

function findFolder(name: ExperimentName, conditions: MeasuringConditions) {
  return findResultFolder(MEASURED, name, readText(getFile(name)), conditions);
}

function drawChart({ out, result }: ResultFolder): void {
  const dir = path.join(out, "chart");
  // Only our engines report events, whose marks would cover the lines of all.
  const rows = result!.rows.map(({ events: _, ...row }) => row);
  const input = path.join(out, "chart-input.json");
  fs.writeFileSync(input, JSON.stringify({ ...result, rows }));
  const flags = ["--only", CHART_NAME, "--width", "178mm", "--out", dir];
  execFileSync(process.execPath, [MAIN, "charts", input, ...flags]);
  const svg = shortenPaths(readText(path.join(dir, `${CHART_NAME}.svg`)));
  fs.writeFileSync(path.join(path.dirname(TABLE_PAGES[0]!), CHART.file), `${svg}\n`);
}

/** Rewrites every table, so that a page never has tables of different conditions. */
function writePages(conditions: MeasuringConditions): void {
  const results = new Map<ExperimentName, Result>();
  for (const name of EXPERIMENTS) {
    const { result } = findFolder(name, conditions);
    if (result !== undefined) results.set(name, result);
  }
  if (results.size === 0) {
    console.log("no experiment is complete, so the pages still have their earlier tables");
    return;
  }
  for (const page of TABLE_PAGES)
    fs.writeFileSync(page, fillRegions(readText(page), page, results));
  if (results.has(CHART.experiment)) drawChart(findFolder(CHART.experiment, conditions));
  const missing = EXPERIMENTS.filter((name) => !results.has(name));
  if (missing.length > 0) console.log(`not measured: ${missing.join(", ")}`);
}

/** Returns whether the experiment succeeded, or needs what this machine cannot do. */
function measure(name: ExperimentName, conditions: MeasuringConditions, author: string): boolean {
  const { out, result, hasOthers } = findFolder(name, conditions);
  let exitCode = 0;
  if (result?.rows.every(({ failure }) => failure === undefined)) {
    console.log(`    already measured in ${out}`);
  } else {
    if (hasOthers && !fs.existsSync(out))
      console.log("    not using results of other code, settings or machines");
    exitCode = runRingbench(["run", getFile(name), "--out", out], VARIABLES[name]);
    if (getSourceHash() !== hashSource(SOURCE_ROOT)) {
      fs.rmSync(out, { recursive: true, force: true });
      refuse(`the sources changed while ${name} was measured; repeat this command`);
    }
    if (exitCode === Exit.usage && MEMORY_LIMITED.includes(name) && !canLimitMemory()) return true;
  }
  if (findFolder(name, conditions).result === undefined) return false;
  // A site would rank these rows with those that had no such variables.
  return (name in VARIABLES || publish(out, author)) && exitCode === 0;
}

function runPageCommand({ args }: PageCommand, author: string): boolean {
  fs.mkdirSync(MEASURED, { recursive: true });
  const out = fs.mkdtempSync(path.join(MEASURED, "command-"));
  runRingbench([...args, "--out", out]);
  return publish(out, author);
}

function parseFlags() {
  const by = { type: "string", default: "ringbench" } as const;
  const options = { by, list: { type: "boolean" }, help: { type: "boolean" } } as const;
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
const isSelected = (...texts: string[]) => {
  return filters.some((filter) => texts.some((text) => text.includes(filter)));
};
const experiments = EXPERIMENTS.filter((name) => {
  return (
    filters.length === 0 ||
    filters.includes(getFile(name)) ||
    isSelected(`${name}.yaml`, ...listHeadings(name))
  );
});
// The commands of the other pages write no tables, so they run only on request.
const commands = RESULT_PAGES.filter((page) => fs.existsSync(page))
  .flatMap((page) => findPageCommands(readText(page)))
  .filter(({ heading }) => (filters.length === 0 ? values.list : isSelected(heading)));
if (experiments.length + commands.length === 0)
  refuse(`no heading or file name contains ${filters.join(" or ")}; use --list to see them`);

const conditions = values.list || experiments.length === 0 ? undefined : await captureConditions();
// The pages are written last, even after Ctrl-C, since a result records uncommitted changes.
if (conditions) process.once("exit", () => writePages(conditions));
const failed: string[] = [];
// On Ctrl-C, the running command receives the signal too and exits with code 130.
process.on("SIGINT", () => {});
for (const [i, name] of experiments.entries()) {
  const variables = Object.entries(VARIABLES[name] ?? {}).map((pair) => `${pair.join("=")} `);
  console.log(`[${i + 1}/${experiments.length}] ${listHeadings(name).join(" ")}`);
  console.log(`    ${variables.join("")}ringbench run ${getFile(name)}`);
  if (conditions && !measure(name, conditions, values.by)) failed.push(name);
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
