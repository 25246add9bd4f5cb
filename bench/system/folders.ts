// Validates the files and directories named on the command line before a long run starts.

import fs from "node:fs";
import path from "node:path";
import { EngineError } from "../../engines/errors.ts";
import { quoteShellArg } from "../../reports/format.ts";
import { findExistingAncestor, findLeftoverDataDirs, makeFolders } from "./data-dir.ts";
import { isDirectory, readTextOrEmpty } from "./files.ts";
import { removeFolders } from "./process/resources.ts";
import type { WarningSink } from "./usage.ts";
import { UsageError } from "./usage.ts";

/** Holds the reports and the temporary data of a command that names no other folder. */
const DEFAULT_FOLDER = "results";

/**
 * Resolves a result file, or a directory that contains one, to the path of the file. Throws
 * UsageError if the directory has no result.json.
 */
export function resolveResultFile(given: string): string {
  // For a missing file, the reader reports the error.
  if (!isDirectory(given)) return given;
  const file = path.join(given, "result.json");
  if (fs.existsSync(file)) return file;
  throw new UsageError(`cannot find result.json in ${given}${suggestJoining(given)}`);
}

/** A compressed result is usually one of several in its folder, so its report goes elsewhere. */
export function chooseReportFolder(resultFile: string): string {
  const name = /^(.+?)(?:\.json)?\.gz$/.exec(path.basename(resultFile))?.[1];
  return name === undefined ? path.dirname(resultFile) : path.join(DEFAULT_FOLDER, name);
}

/** Other tools write one file for each process, and ringbench reads them from a single file. */
function suggestJoining(dir: string): string {
  const extension = ["json", "txt"].find((each) => fs.globSync(`*.${each}`, { cwd: dir }).length);
  if (extension === undefined) return "";
  const command = `cat ${quoteShellArg(path.join(dir, "/"))}*.${extension} > joined.out`;
  return `; if its files are the output of another tool, join them and pass that file: ${command}`;
}

/**
 * Throws UsageError if the directory cannot be created because a file is in the way, or if it is
 * not writable. Everything created for the check is removed again.
 *
 * @param fix how to use another directory, if `given` is not the user's choice
 */
export function checkFolder(flag: string, given: string | undefined, fix?: string): void {
  if (given === undefined) return;
  // The default folder is rarely the value of a flag, and some commands have no flag for it.
  const isDefault = path.normalize(given).split(path.sep)[0] === DEFAULT_FOLDER;
  const name = isDefault ? given : `${flag} ${given}`;
  const existing = findExistingAncestor(given);
  if (!fs.statSync(existing).isDirectory()) {
    const culprit = existing === given ? "it" : existing;
    throw new UsageError(`cannot use ${name} as a directory: ${culprit} is a file`);
  }
  let created: readonly string[] = [];
  try {
    created = makeFolders(given);
    // Test by creating a directory, because `access` checks the real user ID whereas writes use the
    // effective one. An engine that is using this directory ignores names that end in ".tmp".
    const probeDir = path.join(given, `ringbench-${process.pid}.tmp`);
    fs.mkdirSync(probeDir);
    fs.rmdirSync(probeDir);
  } catch (error) {
    const { code, message } = unwrapSystemError(error);
    const problem = `cannot write to ${name} (${code ?? message})`;
    const alternative = fix ?? `${isDefault ? "work in" : "choose"} another directory`;
    if (code !== "EACCES" && code !== "EPERM") {
      throw new UsageError(`${problem}; ${alternative}, or check the disk`);
    }
    const cause = `${path.resolve(existing)} belongs to ${describeOwner(existing)}`;
    throw new UsageError(
      `${problem}: ${cause}; ${alternative}, or change the owner or the permissions`,
    );
  } finally {
    removeFolders(created);
  }
}

/** Node has no call for the name of another user. Users of a directory service keep their ID. */
function describeOwner(file: string): string {
  const { uid } = fs.statSync(file);
  const users = readTextOrEmpty("/etc/passwd");
  const name = new RegExp(`^([^:\\n]+):[^:\\n]*:${uid}:`, "m").exec(users)?.[1];
  return `user ${name ?? uid}`;
}

/** Returns the underlying operating system error, which may be wrapped in another error. */
function unwrapSystemError(error: unknown): NodeJS.ErrnoException {
  const { cause } = error as Error;
  return (cause instanceof Error ? cause : error) as NodeJS.ErrnoException;
}

/**
 * Returns the data directory ("results" by default), and warns about data that killed runs left
 * there. Throws UsageError like `checkFolder`.
 *
 * @param flag the flag that moves the data; undefined if the command has none
 */
export function checkDataFolder(
  context: WarningSink,
  flag?: string,
  given = DEFAULT_FOLDER,
): string {
  const fix =
    flag && given === DEFAULT_FOLDER ? `choose another directory with ${flag}` : undefined;
  checkFolder(flag ?? "the folder", given, fix);
  const parent = path.resolve(given);
  warnAboutLeftovers(context, parent);
  return parent;
}

/** Prints a one-line warning if killed runs have left data in the directory. */
export function warnAboutLeftovers(context: WarningSink, parent: string): void {
  const leftovers = findLeftoverDataDirs(parent);
  if (leftovers.length === 0) return;
  const [description, pronoun] =
    leftovers.length === 1
      ? ["a data directory", "it"]
      : [`${leftovers.length} data directories`, "them"];
  const args = leftovers.map((dir) => quoteShellArg(path.relative("", dir)));
  context.warn(
    `found ${description} left by a killed run; to remove ${pronoun}: rm -r ${args.join(" ")}`,
  );
}

/**
 * Throws ENGINE_IO if an existing directory is not readable, because it would otherwise appear to
 * be empty.
 */
export function checkReadable(dir: string): void {
  try {
    fs.readdirSync(dir);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "EACCES" && code !== "EPERM") return;
    const message = `cannot read ${dir} (${code}); run the command as the owner of the directory`;
    throw new EngineError("ENGINE_IO", message, { cause: error });
  }
}

/**
 * Throws UsageError if the output directory is not writable, or if the report would overwrite an
 * existing result.
 */
export function checkReportFolder(given: string | undefined): void {
  checkFolder("--out", given);
  if (given === undefined || !fs.existsSync(path.join(given, "result.json"))) return;
  throw new UsageError(
    `--out ${given} already contains a result; choose another directory, or remove this one`,
  );
}

/**
 * Sends SIGTERM to this process when stdin closes. That shuts it down gracefully, or immediately if
 * it is still starting up.
 */
export function exitWhenStdinCloses(): void {
  const { stdin } = process;
  stdin.once("end", () => process.kill(process.pid, "SIGTERM"));
  stdin.resume();
  // stdin must not keep a finished process alive. It has no `unref` if it is a file.
  stdin.unref?.();
}

/** Appends the first number from 2 on that makes the path unused, unless it is unused already. */
export function findUnusedPath(stem: string, extension = ""): string {
  let candidate = `${stem}${extension}`;
  for (let number = 2; fs.existsSync(candidate); number++)
    candidate = `${stem}-${number}${extension}`;
  return candidate;
}
