// Measures the tables of docs/results.md by the commands that stand there, and publishes each
// result in results/site/: `npm run -s results:publish -- [--by NAME] [--list] [WORD...]`.
//
// Words choose the tables whose headings have one of them; all take some hours. RINGBENCH_RIVALS
// names the folder of the rivals. Tables that other scripts measure have no result to publish.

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
  console.error(`no table has ${positionals.join(" or ")} in its heading: see --list`);
  process.exit(64);
}
fs.mkdirSync("results", { recursive: true });
const room = fs.mkdtempSync(path.join("results", "measured-"));
const programs = {
  rivals: process.env.RINGBENCH_RIVALS,
  hasDbBench: spawnSync("db_bench", ["--version"]).error === undefined,
  dataDir: path.join(room, "data"),
};
// The command that runs ends by itself, with 130.
process.on("SIGINT", () => {});
for (const [i, { heading, words: given }] of commands.entries()) {
  const { words, lacking } = fitted(given, programs);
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
