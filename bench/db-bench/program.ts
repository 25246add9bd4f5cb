// Programs that take db_bench's flags: db_bench itself, and rivals that the user names.

import { spawn, spawnSync } from "node:child_process";
import { EngineError } from "../../engines/errors.ts";
import { childEnvironment } from "../system/child-environment.ts";
import { killAtEnd } from "../system/reaper.ts";

export interface Program {
  /** The name that the program prints of itself. */
  readonly name: string;
  readonly version: string;
  /** Words that start it, before its flags. */
  readonly words: readonly string[];
  /** Remarks on all its rows. */
  readonly notes: readonly string[];
}

const DB_BENCH = "db_bench";

/** The db_bench on the PATH; undefined when there is none, or it does not run. */
export function findDbBench(): Program | undefined {
  const { stdout, stderr, error } = spawnSync(DB_BENCH, ["--version"], { encoding: "utf8" });
  if (error !== undefined) return undefined;
  const version = /version (\S+)/.exec(`${stdout}\n${stderr}`)?.[1] ?? "of unknown version";
  const notes = ["memtables of 64 MB are not in its cache bytes"];
  return { name: DB_BENCH, version: `RocksDB ${version}`, words: [DB_BENCH], notes };
}

/** Default size of the block cache, parsed from its help; undefined if not mentioned. */
export function dbBenchCacheBytes(): number | undefined {
  const { stdout, stderr, error } = spawnSync(DB_BENCH, ["--help"], { encoding: "utf8" });
  if (error !== undefined) return undefined;
  const help = `${stdout}\n${stderr}`;
  const found = /^ *-cache_size \([^)]*\)\s+type: int64\s+default: (\d+)/m.exec(help);
  return found === null ? undefined : Number(found[1]);
}

/** Time for a rival to say its version. */
const VERSION_MS_MAX = 60_000;

/**
 * Asks a rival who it is. Returns what is wrong with it, and the cure, if it does not answer.
 *
 * @param command a command of the shell, to which flags are added.
 */
export function findRival(command: string): Program | string {
  // With exec, a signal reaches the program and not a shell around it.
  const words = ["/bin/sh", "-c", `exec ${command} "$@"`, "sh"];
  const { status, stdout, stderr } = spawnSync(words[0]!, [...words.slice(1), "--version"], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
    timeout: VERSION_MS_MAX,
  });
  const said = `${stderr}\n${stdout}`.trim().split("\n")[0]!.trim();
  // The shell has these codes for a program that is not there, and for one that is none.
  if (status === 127 || status === 126) return `cannot be started (${said}); check its path`;
  const named = /^(\w[\w .()+-]*?) version (\S.*)$/m.exec(stdout);
  if (status === 0 && named !== null) {
    return { name: named[1]!, version: named[2]!.trim(), words, notes: [] };
  }
  const cure = "a rival answers as db_bench does: NAME version VERSION";
  return `said "${said}" when it was asked for its --version; ${cure}`;
}

interface ProgramOptions {
  readonly flags: readonly string[];
  /** Kills the process when aborted; `runProgram` then resolves. */
  readonly signal: AbortSignal;
  /** Receives the id of the process as soon as it has one. */
  readonly onStart: (pid: number) => void;
  /** Receives each line without its line end. */
  readonly onOutput: (line: string) => void;
  readonly onErrorOutput: (line: string) => void;
}

/** Resolves when it has ended. Rejects with ENGINE_IO or ENGINE_NO_SPACE if it failed by itself. */
export async function runProgram(program: Program, options: ProgramOptions): Promise<void> {
  const { signal } = options;
  if (signal.aborted) return;
  const [first, ...words] = program.words;
  const child = spawn(first!, [...words, ...options.flags], {
    stdio: ["ignore", "pipe", "pipe"],
    env: childEnvironment(),
  });
  killAtEnd(child, "process");
  if (child.pid !== undefined) options.onStart(child.pid);
  const kill = () => child.kill("SIGKILL");
  signal.addEventListener("abort", kill);
  let complaint = "";
  const onError = (line: string): void => {
    if (line.trim() !== "" && !line.includes("ops/second")) complaint = line.trim();
    options.onErrorOutput(line);
  };
  listen(child.stdout, options.onOutput);
  listen(child.stderr, onError);
  try {
    const ended = await new Promise<string | undefined>((resolve, reject) => {
      child.on("error", reject);
      child.on("close", (code, by) => {
        resolve(code === 0 ? undefined : by === null ? `code ${code}` : `signal ${by}`);
      });
    });
    if (ended === undefined || signal.aborted) return;
    const code = /no space left/i.test(complaint) ? "ENGINE_NO_SPACE" : "ENGINE_IO";
    throw new EngineError(code, `${program.name} ended with ${ended}: ${complaint}`);
  } finally {
    signal.removeEventListener("abort", kill);
  }
}

function listen(stream: NodeJS.ReadableStream, onLine: (line: string) => void): void {
  let rest = "";
  stream.setEncoding("utf8");
  stream.on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) onLine(line);
  });
  stream.on("end", () => {
    if (rest !== "") onLine(rest);
  });
}
