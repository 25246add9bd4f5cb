// The part of `ringbench new gate` for a repository's own benchmark.

import path from "node:path";
import { FORMATS, type Format } from "../../../../reports/addons/tools/formats.ts";
import { quoteShellArg } from "../../../../reports/format.ts";
import {
  findGoVersionFile,
  type GatePlan,
  type GatePlanner,
  type GateStarterFlags,
  inferBuildCommand,
} from "../../../cli/commands/new/gate.ts";
import { GATE_DIR, type Repository } from "../../../cli/commands/new/repository.ts";
import { parseChoice, UsageError } from "../../../system/usage.ts";
import { findBenchmarks } from "./benchmarks.ts";

const TOOLCHAIN_FILES = { rust: "Cargo.toml", node: "package.json" } as const;

const BENCHMARK_STEP = [
  "# The change that adds the gate is compared with itself: its base may lack the benchmark.",
  `if git cat-file -e HEAD^ && ! git cat-file -e HEAD^:${GATE_DIR}/gate.sh; then`,
  '  echo "This change adds the gate, so it is compared with itself."; set -- --base HEAD',
  "fi 2>/dev/null",
  'npm run gate -- "$@"',
].join("\n          ");

export interface BenchmarkGateFlags extends GateStarterFlags {
  readonly command?: string;
  readonly format?: string;
  readonly resultFile?: string;
}

export const TOOLS_PLANNER: GatePlanner = {
  addFlags(command) {
    command
      .option(
        "--command <command>",
        "shell command that runs your benchmark (default: detected for Go, Criterion, Vitest and " +
          "tinybench)",
      )
      .option(
        "--format <format>",
        `format of its results: ${FORMATS.join(", ")} (default: detected)`,
      )
      .option(
        "--result-file <file>",
        "file that it writes its results to (default: standard output)",
      );
  },
  planGiven(repository, flags: BenchmarkGateFlags) {
    const format =
      flags.format === undefined ? undefined : parseChoice("--format", flags.format, FORMATS);
    checkGateFlags(flags);
    const { command } = flags;
    if (command === undefined) return undefined;
    const toolchains = (["go", "rust", "node"] as const).filter((name) => {
      if (name === "go") return findGoVersionFile(repository.files) !== undefined;
      return repository.files.includes(TOOLCHAIN_FILES[name]);
    });
    return planBenchmarkGate(repository, { ...flags, command, format, toolchains, notes: [] });
  },
  planFound(repository, flags) {
    const [found, ...others] = findBenchmarks(repository);
    if (found === undefined) return undefined;
    const notes = [
      `Found ${found.description}. The gate runs:\n  ${found.command}`,
      ...found.notes,
      ...others.map(({ description, command }) => {
        return `Also found ${description}, which the gate leaves out. To run them:\n  ${command}`;
      }),
    ];
    const build = flags.build ?? found.build;
    return planBenchmarkGate(repository, { ...found, build, toolchains: [found.toolchain], notes });
  },
  notFoundNote:
    "Found no benchmark of Go, Criterion, Vitest or tinybench. To gate a benchmark of your " +
    'own instead, remove these files and run `new gate` again with --command "COMMAND".',
};

function checkGateFlags({ command, engine, type, format, resultFile }: BenchmarkGateFlags): void {
  if (command === undefined) {
    if (format === undefined && resultFile === undefined) return;
    const flag = format === undefined ? "--result-file" : "--format";
    throw new UsageError(`${flag} describes the results of --command: add that flag`);
  }
  if (command.trim() === "") {
    throw new UsageError("--command is empty: pass the shell command that runs your benchmark");
  }
  if (engine !== undefined || type !== undefined) {
    const flag = engine === undefined ? "--type" : "--engine";
    throw new UsageError(
      `--command gates a benchmark of your own, and ${flag} a store: use only one of them`,
    );
  }
}

interface BenchmarkGateOptions extends Pick<GatePlan, "toolchains" | "notes"> {
  readonly definitions?: string;
  readonly command: string;
  readonly build?: string | undefined;
  readonly format?: Format | undefined;
  readonly resultFile?: string;
}

function planBenchmarkGate(repository: Repository, options: BenchmarkGateOptions): GatePlan {
  const { command, format, resultFile, toolchains, notes } = options;
  const flags = [
    ...(format === undefined ? [] : ["--format", format]),
    ...(resultFile === undefined ? [] : ["--result-file", resultFile]),
  ];
  const values = {
    definitions: options.definitions ?? "",
    build: quoteEditable((options.build ?? inferBuildCommand(repository)) || "true"),
    command: quoteEditable(command),
    flags: flags.map(quoteShellArg).join(" "),
  };
  return {
    script: [path.join(import.meta.dirname, "gate-benchmark.sh"), values],
    omitsEngines: true,
    toolchains,
    run: BENCHMARK_STEP,
    laterSteps: "",
    guide: "gate-any-benchmark.md",
    notes,
  };
}

/** Quotes a command for the shell. Double quotes keep one that has single quotes readable. */
function quoteEditable(command: string): string {
  if (!command.includes("'")) return quoteShellArg(command);
  return `"${command.replaceAll(/["$`\\]/g, "\\$&")}"`;
}
