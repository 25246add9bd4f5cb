// The permitted reasons for skipping a test. The name of a skipped test, or of an enclosing
// `describe`, must state its prerequisite. The run fails if it states none of these, or if the
// prerequisite is available.

import { spawnSync } from "node:child_process";
import { existsSync, globSync, mkdtempSync, rmdirSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { findNamespaceProblem } from "../../bench/addons/databases/servers/network.ts";
import { checkColdCacheSupport } from "../../bench/run/stores/cold.ts";
import { canLimitMemory } from "../../bench/system/process/memory-group.ts";
import type { SourceFileInfo } from "../tidy/file-info.ts";
import type { Problem } from "../tidy/problem.ts";

export interface SkipReason {
  /** The name of the prerequisite in messages. */
  readonly prerequisite: string;
  /** The pattern by which a test's name states this prerequisite. */
  readonly pattern: RegExp;
  /** Whether the prerequisite is available, in which case the test must not be skipped. */
  readonly present: boolean;
  /** How to provide the prerequisite, if its name does not say that. */
  readonly fix?: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Names under which Debian and others install Chromium. */
const BROWSERS = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];

/** Searches the same locations as the report tests: CHROMIUM_PATH and the PATH. */
function hasBrowser(env: Environment): boolean {
  return hasProgram(env, BROWSERS) || (!!env.CHROMIUM_PATH && existsSync(env.CHROMIUM_PATH));
}

/** Returns whether any of the named programs is on the PATH. */
export function hasProgram(env: Environment, names: readonly string[]): boolean {
  const folders = (env.PATH ?? "").split(delimiter);
  return folders.some((folder) => names.some((name) => existsSync(join(folder, name))));
}

const PACKAGES = join(import.meta.dirname, "../../node_modules");

/** npm omits this package on platforms for which it has no binary. */
export const ROCKSDB_PACKAGE = join(PACKAGES, "@nxtedition/rocksdb");

/** The folder of each engine's package, for the engines whose package is optional. */
export const OPTIONAL_ENGINES: ReadonlyMap<string, string> = new Map([
  ["leveldb", join(PACKAGES, "classic-level")],
  ["lmdb", join(PACKAGES, "lmdb")],
  ["rocksdb", ROCKSDB_PACKAGE],
]);

/** Returns false if a built-in engine needs an optional package that is missing. */
export function isEngineInstalled(engine: string): boolean {
  const folder = OPTIONAL_ENGINES.get(engine);
  return folder === undefined || existsSync(folder);
}

/** Returns whether /proc exists, as it does on Linux but not on macOS. */
export function hasProc(): boolean {
  return existsSync("/proc/self/status");
}

/** Returns whether `dd` can evict files from the page cache. On macOS and BusyBox it cannot. */
export function hasGnuDd(): boolean {
  const args = ["if=/dev/null", "iflag=nocache", "count=0"];
  return process.platform !== "darwin" && spawnSync("dd", args).status === 0;
}

/** Finds PostgreSQL's programs, which Debian installs in a per-version folder outside the PATH. */
export function findPostgresFolder(): string | undefined {
  return globSync("/usr/lib/postgresql/*/bin").find((folder) => existsSync(join(folder, "initdb")));
}

/**
 * Lists the commands of the rival programs: external benchmarks of other stores, which `npm run
 * rivals:build` builds.
 */
export function listBuiltRivals(env: Environment): string[] {
  const dir = env.RINGBENCH_RIVALS;
  if (!dir) return [];
  const rust = ["fjall", "redb", "lmdb-native", "rocksdb-native", "rocksdb-tuned"];
  const commands = rust.map((name) => `${join(dir, "rival")} --engine=${name}`);
  return [...commands, join(dir, "pebble")];
}

/**
 * Finds a temp directory on a real disk. The default one is often a tmpfs, whose files cannot be
 * evicted from the page cache.
 */
export function findDiskFolder(env: Environment): string | undefined {
  const dir = "/var/tmp";
  if (!existsSync(dir) || !hasProgram(env, ["fincore"])) return undefined;
  try {
    checkColdCacheSupport(dir);
    return dir;
  } catch {
    return undefined;
  }
}

/** Returns whether this process may mount a tmpfs, which tests use as a disk that fills up. */
export function canMount(): boolean {
  const dir = mkdtempSync(join(tmpdir(), "ringbench-mount-"));
  // The mount ends with its namespace.
  const { status } = spawnSync("unshare", ["--mount", "mount", "-t", "tmpfs", "tmpfs", dir]);
  rmdirSync(dir);
  return status === 0;
}

/** The arguments of `unshare` that isolate a lab (test/examples/lab.ts). */
export const LAB_NAMESPACES = ["--net", "--mount", "--pid", "--kill-child", "--mount-proc"];
export const SLURM_PROGRAMS = ["slurmctld", "slurmd", "sbatch", "munged"];
export const SSH_PROGRAMS = ["sshd", "ssh", "parallel", "rsync"];

/** Returns whether these programs are installed, and this process may start a lab for them. */
export function canRunLab(env: Environment, programs: readonly string[]): boolean {
  const isInstalled = [...programs, "nsenter", "ip"].every((name) => hasProgram(env, [name]));
  if (!isInstalled || process.getuid?.() !== 0) return false;
  return spawnSync("unshare", [...LAB_NAMESPACES, "ip", "link", "set", "lo", "up"]).status === 0;
}

function listLabReasons(env: Environment): SkipReason[] {
  return [
    { prerequisite: "Slurm", pattern: /needs Slurm/, present: canRunLab(env, SLURM_PROGRAMS) },
    { prerequisite: "sshd", pattern: /needs sshd/, present: canRunLab(env, SSH_PROGRAMS) },
  ];
}

function listBuildReasons(env: Environment): SkipReason[] {
  return [
    { prerequisite: "rivals", pattern: /needs RINGBENCH_RIVALS/, present: !!env.RINGBENCH_RIVALS },
    {
      prerequisite: "drivers",
      pattern: /RINGBENCH_DRIVERS/,
      present: !!env.RINGBENCH_DRIVERS,
      fix: "set RINGBENCH_DRIVERS to a folder, and run `ringbench drivers build` to fill it",
    },
  ];
}

function listEngineReasons(): SkipReason[] {
  return [...OPTIONAL_ENGINES.keys()].map((engine) => ({
    prerequisite: engine,
    pattern: new RegExp(`needs ${engine}`),
    present: isEngineInstalled(engine),
  }));
}

function listSystemReasons(): SkipReason[] {
  return [
    { prerequisite: "root", pattern: /needs root\b/, present: process.getuid?.() === 0 },
    { prerequisite: "Linux", pattern: /needs Linux/, present: process.platform === "linux" },
    { prerequisite: "/proc", pattern: /needs \/proc/, present: hasProc() },
    { prerequisite: "/dev/full", pattern: /needs \/dev\/full/, present: existsSync("/dev/full") },
    { prerequisite: "two cores", pattern: /needs two cores/, present: availableParallelism() >= 2 },
  ];
}

export function listSkipReasons(env: Environment): SkipReason[] {
  return [
    {
      prerequisite: "external test data",
      pattern: /RINGBENCH_VECTORS/,
      present: !!env.RINGBENCH_VECTORS,
    },
    { prerequisite: "Chromium", pattern: /chromium/i, present: hasBrowser(env) },
    {
      prerequisite: "network namespaces",
      pattern: /network namespaces/i,
      present: findNamespaceProblem() === undefined,
    },
    { prerequisite: "strace", pattern: /strace/i, present: hasProgram(env, ["strace"]) },
    { prerequisite: "ps", pattern: /needs ps\b/i, present: hasProgram(env, ["ps"]) },
    { prerequisite: "a C compiler", pattern: /needs cc\b/, present: hasProgram(env, ["cc"]) },
    {
      prerequisite: "db_bench",
      pattern: /needs db_bench/i,
      present: hasProgram(env, ["db_bench"]),
    },
    ...listBuildReasons(env),
    {
      prerequisite: "Redis",
      pattern: /needs redis-server/,
      present: hasProgram(env, ["redis-server"]),
    },
    { prerequisite: "etcd", pattern: /needs etcd/, present: hasProgram(env, ["etcd"]) },
    {
      prerequisite: "Cassandra",
      pattern: /RINGBENCH_CASSANDRA/,
      present: !!env.RINGBENCH_CASSANDRA,
    },
    {
      prerequisite: "a Cassandra installation",
      pattern: /CASSANDRA_HOME/,
      present: !!env.CASSANDRA_HOME,
    },
    {
      prerequisite: "PostgreSQL",
      pattern: /needs PostgreSQL/,
      present: findPostgresFolder() !== undefined,
    },
    ...listLabReasons(env),
    ...listSystemReasons(),
    { prerequisite: "GNU dd", pattern: /needs GNU dd/, present: hasGnuDd() },
    ...listEngineReasons(),
    { prerequisite: "a disk", pattern: /needs a disk/, present: findDiskFolder(env) !== undefined },
    { prerequisite: "mounting", pattern: /needs mount\b/, present: canMount() },
    { prerequisite: "control groups", pattern: /needs control groups/i, present: canLimitMemory() },
    { prerequisite: "jq", pattern: /needs jq/i, present: hasProgram(env, ["jq"]) },
    { prerequisite: "taskset", pattern: /needs taskset/i, present: hasProgram(env, ["taskset"]) },
    {
      prerequisite: "package installation",
      pattern: /RINGBENCH_INSTALL/,
      present: env.RINGBENCH_INSTALL === "1",
    },
    { prerequisite: "Kubernetes", pattern: /KUBECONFIG/, present: !!env.RINGBENCH_TEST_KUBECONFIG },
    { prerequisite: "nightly", pattern: /nightly/i, present: env.RINGBENCH_NIGHTLY === "1" },
  ];
}

export interface SkipVerdict {
  /** One summary line for each missing prerequisite that caused a skip. */
  readonly lines: readonly string[];
  /** One line for each skip that is not allowed. */
  readonly problems: readonly string[];
}

/** Checks the full names of the skipped tests. One missing prerequisite justifies a skip. */
export function checkSkips(names: readonly string[], reasons: readonly SkipReason[]): SkipVerdict {
  const counts = new Map<SkipReason, number>();
  const problems: string[] = [];
  for (const name of names) {
    const claimed = reasons.filter(({ pattern }) => pattern.test(name));
    const reason = claimed.find(({ present }) => !present);
    if (reason !== undefined) counts.set(reason, (counts.get(reason) ?? 0) + 1);
    else if (claimed[0] !== undefined) {
      problems.push(`skipped although ${claimed[0].prerequisite} is available: ${name}`);
    } else problems.push(`skipped without a reason in its name: ${name}`);
  }
  const lines = [...counts].map(([{ prerequisite, fix }, count]) => {
    return `${count} skipped, missing prerequisite: ${prerequisite}${fix ? `; ${fix}` : ""}`;
  });
  return { lines, problems };
}

/**
 * Finds tests that can be skipped but do not state why. This check is static because CI has
 * prerequisites that a fresh clone is missing, so a CI run would never skip those tests.
 */
export function checkSkipNames(files: readonly SourceFileInfo[]): Problem[] {
  const reasons = listSkipReasons({});
  const tests = files.filter(({ path }) => path.startsWith("test/"));
  return tests.flatMap(({ path, skips }) =>
    skips
      .filter(({ names }) => !reasons.some(({ pattern }) => pattern.test(names)))
      .map(({ line, names }) => {
        const message =
          `"${names}" can be skipped; add its prerequisite to the name (see ` +
          "test/skips/skips.ts)";
        return { path, line, message };
      }),
  );
}
