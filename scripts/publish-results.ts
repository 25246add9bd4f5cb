// Runs the commands listed in docs/results.md to measure its tables, and publishes each result to
// results/site/: `npm run -s results:publish -- [--by NAME] [--list] [FILTER...]`.
//
// Filters select the tables whose heading contains one of them; measuring all tables takes several
// hours. RINGBENCH_RIVALS is the folder of the third-party benchmark programs (docs/rivals.md).
// Tables that other scripts measure have no result to publish.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { formatCommand } from "../reports/text/format.ts";
import { commandsIn, fitted } from "./page-commands.ts";

const MAIN = fileURLToPath(new URL("../bench/cli/main.ts", import.meta.url));
const PAGE = new URL("../docs/results.md", import.meta.url);
const SITE = "results/site";
const OURS = ["hashlog", "lsm", "memory"];

function ringbench(words: readonly string[]): number {
  return spawnSync(process.execPath, [MAIN, ...words], { stdio: "inherit" }).status ?? 1;
}

function publish(out: string, by: string): number {
  const file = path.join(out, "result.json");
  if (!fs.existsSync(file)) return 1;
  const rows: { engine: string }[] = JSON.parse(fs.readFileSync(file, "utf8")).rows;
  const made = OURS.filter((name) => rows.some(({ engine }) => engine.split(" ")[0] === name));
  const marks = made.length === 0 ? [] : ["--maker-of", made.join(",")];
  return ringbench(["publish", out, "--to", SITE, "--by", by, ...marks]);
}

const { values, positionals } = parseArgs({
  options: { by: { type: "string", default: "ringbench" }, list: { type: "boolean" } },
  allowPositionals: true,
});
const commands = commandsIn(fs.readFileSync(PAGE, "utf8")).filter(({ heading }) => {
  return positionals.length === 0 || positionals.some((word) => heading.includes(word));
});
if (commands.length === 0) {
  console.error(
    `no table heading contains ${positionals.join(" or ")}; use --list to see the headings`,
  );
  process.exit(64);
}
fs.mkdirSync("results", { recursive: true });
const room = fs.mkdtempSync(path.join("results", "measured-"));
const programs = {
  rivals: process.env.RINGBENCH_RIVALS,
  hasDbBench: spawnSync("db_bench", ["--version"]).error === undefined,
  dataDir: path.join(room, "data"),
};
// On Ctrl-C, the running command receives the signal too and exits with code 130.
process.on("SIGINT", () => {});
for (const [i, { heading, words: given }] of commands.entries()) {
  const { args: words, missing: lacking } = fitted(given, programs);
  const without = lacking.length === 0 ? "" : ` (without ${lacking.join(" and ")})`;
  console.log(`[${i + 1}/${commands.length}] ${heading}${without}\n    ${formatCommand(words)}`);
  if (values.list) continue;
  const out = path.join(room, String(i + 1));
  const exit = ringbench([...words, "--out", out]);
  if (exit === 130) {
    process.exitCode = exit;
    break;
  }
  if (publish(out, values.by) !== 0) process.exitCode = 1;
}
fs.rmSync(values.list ? room : programs.dataDir, { recursive: true, force: true });
