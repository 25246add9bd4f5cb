// Finds the benchmarks of a repository, and the commands that build and run them. It only reads
// files, so that `new gate` works without the project's toolchain and runs none of its code.
//
// The measuring times add up to about 0.3 s per benchmark, so that a suite of 20 is decided within
// ten minutes.

import path from "node:path";
import { quoteShellArg } from "../../../../reports/format.ts";
import type { Repository } from "../../../cli/commands/new/repository.ts";
import { renderStarterTemplate } from "../../../cli/commands/new/starter.ts";
import { findCriterionBenchmarks } from "./criterion.ts";
import type { FoundBenchmarks } from "./found.ts";

/** Returns the benchmarks of each tool that the repository uses, with the preferred tool first. */
export function findBenchmarks(repository: Repository): FoundBenchmarks[] {
  return [findGo, findCriterionBenchmarks, findVitest, findTinybench].flatMap(
    (find) => find(repository) ?? [],
  );
}

function describeFiles(files: readonly string[]): string {
  return files.length === 1 ? files[0]! : `${files.length} files, such as ${files[0]}`;
}

/**
 * The flags are described by `go help testflag` and `go help build`. The pattern `./...` stops at
 * nested modules (`go help packages`), so each module with benchmarks gets its own call.
 */
function findGo(repository: Repository): FoundBenchmarks | undefined {
  const { files, read } = repository;
  const found = files.filter((file) => {
    if (!file.endsWith("_test.go") || /(?:^|\/)_/.test(file)) return false;
    return /^func Benchmark(?!\p{Ll})/mu.test(read(file)) && findAbove(files, file, "go.mod");
  });
  if (found.length === 0) return undefined;
  const formatCalls = (flags: string) =>
    'sh -c "$GO_MODULES" | while read -r work dir; do ' +
    `GOWORK=$work go test -C "$dir" ${flags} ./... || exit; done`;
  return {
    description: `Go benchmarks in ${describeFiles(found)}`,
    toolchain: "go",
    definitions: renderStarterTemplate(path.join(import.meta.dirname, "gate-go-modules.sh")),
    build: formatCalls('-run "^$"'),
    command: formatCalls('-run "^$" -bench . -benchmem -benchtime 150ms'),
    format: "go",
    notes: [],
  };
}

/** Returns the nearest folder above a file that has a file of this name. */
function findAbove(files: readonly string[], file: string, name: string): string | undefined {
  const dir = path.posix.dirname(file);
  if (files.includes(path.posix.join(dir, name))) return dir;
  return dir === "." ? undefined : findAbove(files, dir, name);
}

/** Every version has this folder after its build, and git ignores it. */
const VITEST_RESULT_FILE = "node_modules/.ringbench-vitest.json";

function findVitest(repository: Repository): FoundBenchmarks | undefined {
  const { files, manifest, read } = repository;
  const range = manifest.devDependencies?.vitest ?? manifest.dependencies?.vitest;
  if (range === undefined) return undefined;
  // The names are the default of `benchmark.include` (https://vitest.dev/config/benchmark). The
  // content is checked too, because the scripts of other tools have such names as well.
  const found = files.filter((file) => {
    if (!/\.bench(?:mark)?\.[cm]?[jt]sx?$/.test(file)) return false;
    return /["']vitest["']|\(\{ ?bench\b/.test(read(file));
  });
  if (found.length === 0) return undefined;
  // Vitest 5 no longer exports `bench`, and rejects --outputJson. The import tells the version
  // also where the range does not, as in "catalog:".
  const [, major] = /^[\^~=]?(\d+)/.exec(String(range)) ?? [];
  const importsBench = (file: string) => /\bimport ?\{[^}]{0,200}\bbench\b/.test(read(file));
  const isOld = major === undefined ? found.some(importsBench) : Number(major) < 5;
  const output = isOld ? "--outputJson" : "--reporter=json --outputFile";
  return {
    description: `Vitest benchmarks in ${describeFiles(found)}`,
    toolchain: "node",
    command: `npx vitest bench --run --no-file-parallelism ${output}=${VITEST_RESULT_FILE}`,
    format: "vitest",
    resultFile: VITEST_RESULT_FILE,
    notes: [
      "Vitest has no flag for the measuring time. For a faster gate, give your benchmarks the " +
        "options { time: 200, warmupTime: 50 }.",
    ],
  };
}

const PRINT_TASKS =
  "console.log(JSON.stringify(bench.tasks.map(({ name, result }) => ({ name, ...result }))))";

const IMPORT_OF_TINYBENCH = /\b(?:from |require\(|import\()["']tinybench["']/;

function findTinybench(repository: Repository): FoundBenchmarks | undefined {
  const { files, read } = repository;
  if (!files.includes("package.json")) return undefined;
  const found = files.filter((file) => {
    if (!/\.[cm]?[jt]s$/.test(file)) return false;
    const source = read(file);
    return IMPORT_OF_TINYBENCH.test(source) && /\.run(?:Sync)?\(/.test(source);
  });
  const printing = found.find((file) => /JSON\.stringify\(/.test(read(file)));
  const script = printing ?? found[0];
  if (script === undefined) return undefined;
  const notes = [];
  if (printing === undefined) {
    notes.push(
      `${script} does not seem to print its results as JSON. Add this line after the run. ` +
        `Until the base commit has it too, use \`npm run gate -- --base .\`.\n  ${PRINT_TASKS}`,
    );
  }
  if (!read(script).includes("RINGBENCH_FILTER")) {
    notes.push(
      `The gate is faster if ${script} adds only the tasks whose names match ` +
        'new RegExp(process.env.RINGBENCH_FILTER ?? "").',
    );
  }
  if (found.length > 1) {
    const others = describeFiles(found.filter((file) => file !== script));
    notes.push(`The gate runs one script. It leaves out the tinybench code in ${others}.`);
  }
  return {
    description: `the tinybench script ${script}`,
    toolchain: "node",
    command: getScriptCommand(script, repository),
    format: "tinybench",
    notes,
  };
}

/** Prefers the project's own way to start the file, which knows its loader and flags. */
function getScriptCommand(file: string, { manifest }: Repository): string {
  const name = Object.entries(manifest.scripts ?? {}).find(([, command]) => {
    return String(command)
      .split(/[\s"';]/)
      .some((word) => path.posix.normalize(word) === file);
  })?.[0];
  if (name !== undefined) return `npm run --silent ${quoteShellArg(name)}`;
  const hasTsx = (manifest.devDependencies?.tsx ?? manifest.dependencies?.tsx) !== undefined;
  return `${hasTsx && file.endsWith("ts") ? "npx tsx" : "node"} ${quoteShellArg(`./${file}`)}`;
}
