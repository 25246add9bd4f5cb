// Why a test may be skipped. A skip says its reason in its name, or in that of a `describe` around
// it; a skip without one of these reasons, or without need, fails the run.

import { spawnSync } from "node:child_process";
import { existsSync, globSync } from "node:fs";
import { delimiter, join } from "node:path";
import { findNamespaceProblem } from "../../bench/faults/server-network.ts";
import { checkColdCacheSupport } from "../../bench/run/cold.ts";
import { canLimitMemory } from "../../bench/system/memory-group.ts";
import { findNodeVersionProblem } from "../../engines/storage/node-version.ts";
import type { FileFacts } from "../tidy/facts.ts";
import type { Problem } from "../tidy/problem.ts";

export interface SkipReason {
  readonly what: string;
  /** How the name of a test says that this is its reason. */
  readonly mark: RegExp;
  /** Whether what the test needs is there, so that it must not be skipped. */
  readonly present: boolean;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Names under which Debian and others install Chromium. */
const BROWSERS = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];

/** As the tests of the report look for it: CHROMIUM_PATH, then the PATH. */
function hasBrowser(env: Environment): boolean {
  return hasProgram(env, BROWSERS) || (!!env.CHROMIUM_PATH && existsSync(env.CHROMIUM_PATH));
}

/** One of the names is a file in a folder of the PATH. */
export function hasProgram(env: Environment, names: readonly string[]): boolean {
  const folders = (env.PATH ?? "").split(delimiter);
  return folders.some((folder) => names.some((name) => existsSync(join(folder, name))));
}

/** npm leaves it out on platforms for which it has no binary. */
export const ROCKSDB_PACKAGE = join(import.meta.dirname, "../../node_modules/@nxtedition/rocksdb");

/** Whether processes are described in /proc, as on Linux and not on macOS. */
export function hasProc(): boolean {
  return existsSync("/proc/self/status");
}

/** Whether `dd` can drop files from the page cache, which that of macOS or BusyBox cannot. */
export function hasGnuDd(): boolean {
  const args = ["if=/dev/null", "iflag=nocache", "count=0"];
  return process.platform !== "darwin" && spawnSync("dd", args).status === 0;
}

/** Debian keeps the programs of PostgreSQL in a folder for each version, and not on the PATH. */
export function postgresFolder(): string | undefined {
  return globSync("/usr/lib/postgresql/*/bin").find((folder) => existsSync(join(folder, "initdb")));
}

/** The first Node on the PATH that is too old for us, as the one of many a machine is. */
export function olderNode(env: Environment): string | undefined {
  const programs = (env.PATH ?? "").split(delimiter).map((folder) => join(folder, "node"));
  return programs.filter(existsSync).find((program) => {
    const { stdout } = spawnSync(program, ["--version"], { encoding: "utf8" });
    return findNodeVersionProblem(stdout.replace("v", "")) !== undefined;
  });
}

/** Commands of the rivals in the folder that `npm run rivals:build` wrote. */
export function builtRivals(env: Environment): string[] {
  const dir = env.RINGBENCH_RIVALS;
  if (!dir) return [];
  const rust = ["fjall", "redb", "lmdb-native", "rocksdb-native", "rocksdb-tuned"];
  const commands = rust.map((name) => `${join(dir, "rival")} --engine=${name}`);
  return [...commands, join(dir, "pebble")];
}

/** Other temporary folders are often in memory, where no file leaves the page cache. */
export function diskFolder(env: Environment): string | undefined {
  const dir = "/var/tmp";
  if (!existsSync(dir) || !hasProgram(env, ["fincore"])) return undefined;
  try {
    checkColdCacheSupport(dir);
    return dir;
  } catch {
    return undefined;
  }
}

export function skipReasons(env: Environment): SkipReason[] {
  return [
    { what: "outside data", mark: /RINGBENCH_VECTORS/, present: !!env.RINGBENCH_VECTORS },
    { what: "Chromium", mark: /chromium/i, present: hasBrowser(env) },
    {
      what: "network namespaces",
      mark: /network namespaces/i,
      present: findNamespaceProblem() === undefined,
    },
    { what: "strace", mark: /strace/i, present: hasProgram(env, ["strace"]) },
    { what: "ps", mark: /needs ps\b/i, present: hasProgram(env, ["ps"]) },
    { what: "a C compiler", mark: /needs cc\b/, present: hasProgram(env, ["cc"]) },
    { what: "db_bench", mark: /needs db_bench/i, present: hasProgram(env, ["db_bench"]) },
    { what: "rivals", mark: /needs RINGBENCH_RIVALS/, present: builtRivals(env).length > 0 },
    { what: "Redis", mark: /needs redis-server/, present: hasProgram(env, ["redis-server"]) },
    { what: "etcd", mark: /needs etcd/, present: hasProgram(env, ["etcd"]) },
    { what: "Cassandra", mark: /RINGBENCH_CASSANDRA/, present: !!env.RINGBENCH_CASSANDRA },
    { what: "programs of Cassandra", mark: /CASSANDRA_HOME/, present: !!env.CASSANDRA_HOME },
    { what: "PostgreSQL", mark: /needs PostgreSQL/, present: postgresFolder() !== undefined },
    { what: "root", mark: /needs root\b/, present: process.getuid?.() === 0 },
    { what: "/proc", mark: /needs \/proc/, present: hasProc() },
    { what: "GNU dd", mark: /needs GNU dd/, present: hasGnuDd() },
    { what: "rocksdb", mark: /needs rocksdb/, present: existsSync(ROCKSDB_PACKAGE) },
    { what: "a disk", mark: /needs a disk/, present: diskFolder(env) !== undefined },
    { what: "control groups", mark: /needs control groups/i, present: canLimitMemory() },
    { what: "taskset", mark: /needs taskset/i, present: hasProgram(env, ["taskset"]) },
    { what: "an older Node", mark: /needs an older Node/, present: olderNode(env) !== undefined },
    { what: "installing", mark: /RINGBENCH_INSTALL/, present: env.RINGBENCH_INSTALL === "1" },
    { what: "nightly", mark: /nightly/i, present: env.RINGBENCH_NIGHTLY === "1" },
  ];
}

export interface SkipVerdict {
  /** One line for each reason that was met. */
  readonly lines: readonly string[];
  /** One line for each skip that must not be. */
  readonly problems: readonly string[];
}

/** Judges the full names of the skipped tests. A skip with two reasons needs one to hold. */
export function judgeSkips(names: readonly string[], reasons: readonly SkipReason[]): SkipVerdict {
  const counts = new Map<string, number>();
  const problems: string[] = [];
  for (const name of names) {
    const claimed = reasons.filter(({ mark }) => mark.test(name));
    const reason = claimed.find(({ present }) => !present);
    if (reason !== undefined) counts.set(reason.what, (counts.get(reason.what) ?? 0) + 1);
    else if (claimed[0] !== undefined) {
      problems.push(`skipped although ${claimed[0].what} is here: ${name}`);
    } else problems.push(`skipped without a reason in its name: ${name}`);
  }
  const lines = [...counts].map(([what, count]) => `${count} skipped for want of: ${what}`);
  return { lines, problems };
}

/**
 * Tests that may be skipped and do not say why, be they skipped here or not: CI has what a clone
 * lacks, so that a run alone would not tell.
 */
export function checkSkipNames(facts: readonly FileFacts[]): Problem[] {
  const reasons = skipReasons({});
  const tests = facts.filter(({ path }) => path.startsWith("test/"));
  return tests.flatMap(({ path, skips }) =>
    skips
      .filter(({ names }) => !reasons.some(({ mark }) => mark.test(names)))
      .map(({ line, names }) => {
        const message = `"${names}" may be skipped: say for want of what (test/skips/skips.ts)`;
        return { path, line, message };
      }),
  );
}
