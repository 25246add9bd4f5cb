// Checks the files and folders that a command line names before long runs start.

import fs from "node:fs";
import path from "node:path";
import { EngineError } from "../../engines/errors.ts";
import { shellWord } from "../../reports/text/format.ts";
import { leftoverDataDirs, makeFolders } from "./data-dir.ts";
import { removeFolders } from "./resources.ts";
import type { WarningSink } from "./usage.ts";
import { UsageError } from "./usage.ts";

/** Path of a result that is given by its file or folder; throws UsageError if there is none. */
export function resultFile(given: string): string {
  // For a missing file, the reader reports the error.
  if (!fs.statSync(given, { throwIfNoEntry: false })?.isDirectory()) return given;
  const file = path.join(given, "result.json");
  if (!fs.existsSync(file)) throw new UsageError(`there is no result.json in ${given}`);
  return file;
}

/**
 * Throws UsageError when the folder cannot be created because a file is in the way, or cannot be
 * written to. Everything created for the check is removed.
 */
export function checkFolder(flag: string, given: string | undefined): void {
  if (given === undefined) return;
  checkNoFile(flag, given);
  let made: readonly string[] = [];
  try {
    made = makeFolders(given);
    // Creates a folder to test, since `access` checks the real user id and writes use the effective
    // one. A concurrent engine ignores names with this ending.
    const trial = path.join(given, `ringbench-${process.pid}.tmp`);
    fs.mkdirSync(trial);
    fs.rmdirSync(trial);
  } catch (error) {
    const { code, message } = systemError(error);
    throw new UsageError(
      `${flag} ${given} cannot be written (${code ?? message}); ` +
        "choose another folder, or check its permissions and the disk",
    );
  } finally {
    removeFolders(made);
  }
}

/** The operating system's error, which may be wrapped in another one. */
function systemError(error: unknown): NodeJS.ErrnoException {
  const { cause } = error as Error;
  return (cause instanceof Error ? cause : error) as NodeJS.ErrnoException;
}

/**
 * Returns the folder for data, "results" by default, and warns of data left there by killed runs.
 * Throws UsageError as `checkFolder` does.
 */
export function checkDataFolder(
  context: WarningSink,
  flag: string,
  given: string | undefined,
): string {
  checkFolder(flag, given ?? "results");
  const parent = path.resolve(given ?? "results");
  warnOfLeftovers(context, parent);
  return parent;
}

/** Warns in one line of data that killed runs left in a folder. */
export function warnOfLeftovers(context: WarningSink, parent: string): void {
  const left = leftoverDataDirs(parent);
  if (left.length === 0) return;
  const [what, them] =
    left.length === 1 ? ["a data folder", "it"] : [`${left.length} data folders`, "them"];
  const words = left.map((dir) => shellWord(path.relative("", dir)));
  context.warn(`${what} of a run that was killed; remove ${them}: rm -r ${words.join(" ")}`);
}

function checkNoFile(flag: string, given: string): void {
  for (let dir = path.resolve(given); ; dir = path.dirname(dir)) {
    const found = fs.statSync(dir, { throwIfNoEntry: false });
    if (found?.isDirectory() || dir === path.dirname(dir)) return;
    if (found === undefined) continue;
    const what = dir === path.resolve(given) ? "it" : dir;
    throw new UsageError(`${flag} ${given} cannot be a folder: ${what} is a file`);
  }
}

/**
 * Throws ENGINE_IO for an existing folder without read permission, which would otherwise look
 * empty.
 */
export function checkReadable(dir: string): void {
  try {
    fs.readdirSync(dir);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "EACCES" && code !== "EPERM") return;
    const what = `${dir} may not be read (${code}); run it as the user that the folder belongs to`;
    throw new EngineError("ENGINE_IO", what, { cause: error });
  }
}

/** Throws UsageError when the report would overwrite another, or mix with unrelated files. */
export function checkReportFolder(given: string | undefined): void {
  checkFolder("--out", given);
  if (given === undefined || !fs.existsSync(path.join(given, "result.json"))) return;
  throw new UsageError(`--out ${given} holds a result already: choose another, or remove it`);
}

/** Throws UsageError when the file cannot be written. */
export function checkOutputFile(what: string, given: string | undefined): void {
  if (given === undefined) return;
  if (fs.statSync(given, { throwIfNoEntry: false })?.isDirectory()) {
    throw new UsageError(`${what} ${given} can be no file: it is a folder`);
  }
  const dir = path.dirname(path.resolve(given));
  if (fs.statSync(dir, { throwIfNoEntry: false })?.isDirectory()) return;
  throw new UsageError(`${what} ${given} cannot be written: there is no folder ${dir}`);
}

/** Ends the process in order when standard input ends, or at once while it still starts. */
export function endWithInput(): void {
  const { stdin } = process;
  stdin.once("end", () => process.kill(process.pid, "SIGTERM"));
  stdin.resume();
  // The input must not keep an ended process alive. Files have no `unref`.
  stdin.unref?.();
}
