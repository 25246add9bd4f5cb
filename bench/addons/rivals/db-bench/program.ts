// Finds and runs programs that accept db_bench's flags: db_bench itself, and "rivals", which are
// external programs with the same interface that the user passes with --rival.

import { spawnSync } from "node:child_process";
import { EngineError } from "../../../../engines/errors.ts";
import type { BenchmarkProgram } from "../../../plan/planned-run.ts";
import { DB_BENCH } from "../../../spec/external-stores.ts";
import { createChildEnvironment } from "../../../system/process/child-environment.ts";
import type { MemoryGroup } from "../../../system/process/memory-group.ts";
import { runProcess } from "../../../system/process/run-process.ts";
import { RATE_FLAG } from "./pacing.ts";

/** Returns the db_bench on the PATH, or undefined if it is missing or cannot be run. */
export function findDbBench(): BenchmarkProgram | undefined {
  const { stdout, stderr, error } = spawnSync(DB_BENCH, ["--version"], { encoding: "utf8" });
  if (error !== undefined) return undefined;
  const version = /version (\S+)/.exec(`${stdout}\n${stderr}`)?.[1] ?? "of unknown version";
  const notes = ["the reported cache size does not include db_bench's 64 MB memtables"];
  const supports = { canPace: false, acceptsDuration: true };
  return { name: DB_BENCH, version: `RocksDB ${version}`, argv: [DB_BENCH], notes, ...supports };
}

/** Returns db_bench's default block cache size, parsed from its help; undefined if not listed. */
export function readDbBenchCacheBytes(): number | undefined {
  const { stdout, stderr, error } = spawnSync(DB_BENCH, ["--help"], { encoding: "utf8" });
  if (error !== undefined) return undefined;
  const help = `${stdout}\n${stderr}`;
  const found = /^ *-cache_size \([^)]*\)\s+type: int64\s+default: (\d+)/m.exec(help);
  return found === null ? undefined : Number(found[1]);
}

/** How long a rival program may take to print its version. */
const VERSION_TIMEOUT_MS = 60_000;

/**
 * Runs a rival program with --version to get its name and version. If that fails, returns a message
 * with the problem and advice.
 *
 * @param command a shell command, to which flags are appended
 */
export function findRival(command: string): BenchmarkProgram | string {
  // With `exec`, signals reach the program itself rather than a wrapping shell.
  const argv = ["/bin/sh", "-c", `exec ${command} "$@"`, "sh"];
  const { status, stdout, stderr } = spawnSync(argv[0]!, [...argv.slice(1), "--version"], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
    timeout: VERSION_TIMEOUT_MS,
  });
  const firstLine = `${stderr}\n${stdout}`.trim().split("\n")[0]!.trim();
  // The shell exits with 127 if the program is not found, and with 126 if it is not executable.
  if (status === 127 || status === 126) return `cannot be started (${firstLine}); check its path`;
  const match = /^(\w[\w .()+-]*?) version (\S.*)$/m.exec(stdout);
  if (status === 0 && match !== null) {
    const flags = /^Supports:(.*)$/m.exec(stdout)?.[1]?.split(" ");
    const canPace = flags?.includes(RATE_FLAG) ?? false;
    // Earlier builds of the included rivals list only the rate, and exit on an unknown flag.
    const acceptsDuration = flags?.includes("--duration") ?? true;
    return {
      name: match[1]!,
      version: match[2]!.trim(),
      argv,
      notes: [],
      canPace,
      acceptsDuration,
    };
  }
  const advice =
    'a program passed with --rival must print "NAME version VERSION", as db_bench does';
  return `printed "${firstLine}" for --version; ${advice}`;
}

const MEMORY_ADVICE = " (--memory), or reduce --cache or the program's write buffers";

interface ProgramOptions {
  readonly flags: readonly string[];
  /** The cgroup that limits the memory of the program and its children. Default: no limit. */
  readonly group?: MemoryGroup | undefined;
  /** Kills the process when aborted; `runProgram` then resolves. */
  readonly signal: AbortSignal;
  /** Called with the process id as soon as the process has started. */
  readonly onStart: (pid: number) => void;
  /** Called with each line of standard output, without its line ending. */
  readonly onOutput: (line: string) => void;
  readonly onErrorOutput: (line: string) => void;
}

/**
 * Resolves when the program has exited. Rejects with ENGINE_IO or ENGINE_NO_SPACE if it failed or
 * exceeded its memory limit, unless it was aborted.
 */
export async function runProgram(
  program: BenchmarkProgram,
  options: ProgramOptions,
): Promise<void> {
  const { signal, group } = options;
  if (signal.aborted) return;
  let lastErrorLine = "";
  const onError = (line: string): void => {
    if (line.trim() !== "" && !line.includes("ops/second")) lastErrorLine = line.trim();
    options.onErrorOutput(line);
  };
  const { code, exitSignal, startError } = await runProcess(
    [...(group?.wrapCommand(program.argv) ?? program.argv), ...options.flags],
    { stdio: ["ignore", "pipe", "pipe"], env: createChildEnvironment(), signal },
    (child) => {
      if (child.pid !== undefined) options.onStart(child.pid);
      readLines(child.stdout!, options.onOutput);
      readLines(child.stderr!, onError);
    },
  );
  if (startError !== undefined) throw startError;
  if (signal.aborted) return;
  // The exit code does not tell: a script may outlive the child that the kernel killed.
  const overLimit = group?.describeOomKill(program.name);
  if (overLimit !== undefined) throw new EngineError("ENGINE_IO", `${overLimit}${MEMORY_ADVICE}`);
  if (code === 0) return;
  const failure = exitSignal ? `signal ${exitSignal}` : `code ${code}`;
  const errorCode = /no space left/i.test(lastErrorLine) ? "ENGINE_NO_SPACE" : "ENGINE_IO";
  throw new EngineError(errorCode, `${program.name} exited with ${failure}: ${lastErrorLine}`);
}

function readLines(stream: NodeJS.ReadableStream, onLine: (line: string) => void): void {
  let rest = "";
  stream.on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) onLine(line);
  });
  stream.on("end", () => {
    if (rest !== "") onLine(rest);
  });
}
