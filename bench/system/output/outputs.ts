// The guard for the outputs of all commands and library calls. Before any work, it refuses:
//
//  1. An output that is an input, under any name: files are compared by device and inode.
//  2. Two outputs that are the same file, unless it is a stream such as /dev/stdout or a pipe.
//  3. An output that exists with content of another kind (file-kinds.ts). Empty files have none.
//  4. An output that cannot be written, since the work would be lost.

import fs from "node:fs";
import path from "node:path";
import { findOpenDescriptor, resolveTarget } from "../../../engines/storage/save-file.ts";
import { listEntries, tryRead, withDescriptor } from "../files.ts";
import { UsageError } from "../usage.ts";
import type { FileKind } from "./file-kinds.ts";

/** A file that the user names. */
export interface OutputFile {
  /** The flag or property that names it. */
  readonly label: string;
  readonly file: string;
  /** Undefined if the writer itself checks the file, as for a database that it updates. */
  readonly kind: FileKind | undefined;
  /** An input that this output is meant to update. */
  readonly updates?: string | undefined;
}

/** Files that are written or removed in a folder. */
export interface FolderEntry {
  /** Relative to the folder. With `pattern`, this is the folder that contains the files. */
  readonly name: string;
  /** Matches the names that are known only after the work. */
  readonly pattern?: RegExp;
  /** Undefined if the writer itself checks the file. */
  readonly kind: FileKind | undefined;
}

/** A folder in which ringbench chooses the names. The writer checks that it can be created. */
export interface OutputFolder {
  /** The flag or property that names it. */
  readonly label: string;
  readonly dir: string;
  readonly entries: readonly FolderEntry[];
}

export type Output = OutputFile | OutputFolder;

interface Target extends OutputFile {
  /** The folder in which ringbench chose the name. */
  readonly dir?: string;
}

const START_BYTES = 64 * 1024;

/**
 * Throws UsageError if an output breaks one of the rules above. It writes nothing.
 *
 * @param inputs names that are not regular files are ignored
 */
export function guardOutputs(outputs: readonly Output[], inputs: readonly string[] = []): void {
  const files = outputs.filter((output) => "file" in output);
  const folders = outputs.filter((output) => "dir" in output);
  const targets: Target[] = [...folders.flatMap((folder) => listTargets(folder, files)), ...files];
  const inputFiles = inputs.filter((input) => stat(input)?.isFile());
  const inputsByIdentity = Map.groupBy(inputFiles, identify);
  const written = new Map<string, Target>();
  for (const target of targets) {
    const { file, updates } = target;
    const stats = stat(file);
    if (stats?.isDirectory()) throw createRefusal(target, "it is a directory");
    if (stats !== undefined && !stats.isFile()) continue;
    const identity = identify(file);
    const input = inputsByIdentity.get(identity)?.find((each) => each !== updates);
    if (input !== undefined) throw createRefusal(target, `it is the input ${input}`);
    // The shell has redirected this stream to a file, whose content is kept.
    if (stats !== undefined && findOpenDescriptor(file) !== undefined) continue;
    const other = written.get(identity) ?? findFolderAt(identity, folders);
    if (other !== undefined) throw createRefusal(target, `${other.label} writes there too`);
    written.set(identity, target);
  }
  for (const target of written.values()) checkContent(target, folders);
}

/** Expands a pattern only to the names of existing files and of other outputs. */
function listTargets(
  { label, dir, entries }: OutputFolder,
  others: readonly OutputFile[],
): Target[] {
  if (dir === "") throw new UsageError(`${label} requires a directory`);
  return entries.flatMap(({ name, pattern, kind }) => {
    const target = { label, dir, kind, file: path.join(dir, name) };
    if (pattern === undefined) return [target];
    if (stat(target.file)?.isFile()) throw createRefusal(target, "it is not a directory");
    const names = new Set([...readNames(target.file), ...others.map((o) => path.basename(o.file))]);
    return [...names]
      .filter((each) => pattern.test(each))
      .map((each) => ({ ...target, file: path.join(target.file, each) }));
  });
}

/** Finds a folder that needs a directory at the path of a new file. */
function findFolderAt(realPath: string, folders: readonly OutputFolder[]): Output | undefined {
  return folders.find(({ dir }) => `${resolvePath(dir)}/`.startsWith(`${realPath}/`));
}

function checkContent(target: Target, folders: readonly OutputFolder[]): void {
  const { file, kind, dir } = target;
  if (kind === undefined) return;
  const checksAccess = dir === undefined && !kind.mayBeReadOnly;
  try {
    if (stat(file) === undefined) {
      if (checksAccess) checkNewFile(target, folders);
      return;
    }
    const start = readStart(file).trimStart();
    if (start !== "" && !kind.matches(start, file)) {
      throw createRefusal(target, `it exists, and is not ${kind.name}`, ", or move that file away");
    }
    if (checksAccess) fs.accessSync(file, fs.constants.W_OK);
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    if (syscall === undefined) throw error;
    throw createRefusal(target, `it is not accessible (${code})`, ", or check its permissions");
  }
}

function checkNewFile(target: Target, folders: readonly OutputFolder[]): void {
  const { file } = target;
  if (file === "" || file.endsWith("/")) throw createRefusal(target, "it has no file name");
  const parent = path.dirname(resolvePath(file));
  if (stat(parent)?.isDirectory()) fs.accessSync(parent, fs.constants.W_OK);
  else if (!folders.some(({ dir }) => resolvePath(dir) === parent))
    throw createRefusal(
      target,
      `the directory ${parent} does not exist`,
      ", or create that directory",
    );
}

function createRefusal({ label, file, dir }: Target, problem: string, otherFix = ""): UsageError {
  const [subject, noun] =
    dir === undefined ? [`${label} ${file}`, "file"] : [`${file} for ${label}`, "directory"];
  return new UsageError(`cannot write ${subject}: ${problem}; choose another ${noun}${otherFix}`);
}

/** Also recognises symbolic and hard links. */
export function isSameFile(first: string, second: string): boolean {
  return identify(first) === identify(second);
}

/** Returns a text that is equal for all names of a file. For a new file, this is its real path. */
function identify(file: string): string {
  const stats = stat(file);
  return stats === undefined ? resolvePath(file) : `${stats.dev}:${stats.ino}`;
}

/** Resolves the symbolic links in a path whose last parts may not exist. */
function resolvePath(file: string): string {
  try {
    return resolveTarget(file);
  } catch {
    const parent = path.dirname(file);
    return parent === file ? file : path.join(resolvePath(parent), path.basename(file));
  }
}

/** Returns undefined if the path leads to no file, for whatever reason. */
function stat(file: string): fs.BigIntStats | undefined {
  return tryRead(() => fs.statSync(file, { bigint: true, throwIfNoEntry: false }));
}

function readNames(dir: string): string[] {
  return listEntries(dir).map(({ name }) => name);
}

function readStart(file: string): string {
  return withDescriptor(file, (descriptor) => {
    const bytes = Buffer.alloc(START_BYTES);
    return bytes.toString("utf8", 0, fs.readSync(descriptor, bytes));
  });
}
