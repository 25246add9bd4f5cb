// Runs the commands listed in docs/results/ to measure their tables, and publishes each result to
// results/site/: `npm run -s results:publish -- [--by NAME] [--list] [FILTER...]`.
//
// Filters select the tables whose heading contains one of them; measuring all tables takes several
// hours. RINGBENCH_RIVALS is the folder of the third-party benchmark programs
// (docs/guides/rivals.md). Tables that other scripts measure have no result to publish.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { formatCommand } from "../reports/text/format.ts";
import { adaptToMachine, findPageCommands, RESULT_PAGES } from "./page-commands.ts";

const MAIN = fileURLToPath(new URL("../bench/cli/main.ts", import.meta.url));
const ROOT = fileURLToPath(new URL("..", import.meta.url));
const SITE = "results/site";
const OWN_ENGINES = ["hashlog", "lsm", "memory"];

function runRingbench(args: readonly string[]): number {
  return spawnSync(process.execPath, [MAIN, ...args], { stdio: "inherit" }).status ?? 1;
}

function publish(out: string, author: string): number {
  const file = path.join(out, "result.json");
  if (!fs.existsSync(file)) return 1;
  const rows: { engine: string }[] = JSON.parse(fs.readFileSync(file, "utf8")).rows;
  const ownEngines = OWN_ENGINES.filter((name) =>
    rows.some(({ engine }) => engine.split(" ")[0] === name),
  );
  // --maker-of discloses that the publisher develops these engines.
  const makerArgs = ownEngines.length === 0 ? [] : ["--maker-of", ownEngines.join(",")];
  return runRingbench(["publish", out, "--to", SITE, "--by", author, ...makerArgs]);
}

const { values, positionals } = parseArgs({
  options: { by: { type: "string", default: "ringbench" }, list: { type: "boolean" } },
  allowPositionals: true,
});
const pages = RESULT_PAGES.map((page) => fs.readFileSync(path.join(ROOT, page), "utf8"));
const commands = pages.flatMap(findPageCommands).filter(({ heading }) => {
  return positionals.length === 0 || positionals.some((filter) => heading.includes(filter));
});
if (commands.length === 0) {
  console.error(
    `no table heading contains ${positionals.join(" or ")}; use --list to see the headings`,
  );
  process.exit(64);
}
fs.mkdirSync("results", { recursive: true });
const outputRoot = fs.mkdtempSync(path.join("results", "measured-"));
const programs = {
  rivals: process.env.RINGBENCH_RIVALS,
  hasDbBench: spawnSync("db_bench", ["--version"]).error === undefined,
  dataDir: path.join(outputRoot, "data"),
};
// On Ctrl-C, the running command receives the signal too and exits with code 130.
process.on("SIGINT", () => {});
for (const [i, { heading, args: originalArgs }] of commands.entries()) {
  const { args, missing } = adaptToMachine(originalArgs, programs);
  const without = missing.length === 0 ? "" : ` (without ${missing.join(" and ")})`;
  console.log(`[${i + 1}/${commands.length}] ${heading}${without}\n    ${formatCommand(args)}`);
  if (values.list) continue;
  const out = path.join(outputRoot, String(i + 1));
  const exitCode = runRingbench([...args, "--out", out]);
  if (exitCode === 130) {
    process.exitCode = exitCode;
    break;
  }
  if (publish(out, values.by) !== 0) process.exitCode = 1;
}
fs.rmSync(values.list ? outputRoot : programs.dataDir, { recursive: true, force: true });
