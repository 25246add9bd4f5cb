// Restores the user code needed to rerun a result. Files that the result only refers to are
// verified against their hashes. Files embedded in the result are written to the `code` folder
// under `--out`.

import fs from "node:fs";
import path from "node:path";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import type { Result } from "../../../../reports/model/result.ts";
import {
  asSpecifier,
  combineHashes,
  readModule,
  toModulePath,
  type UserModule,
} from "../../../plan/user-modules.ts";
import { makeFolders } from "../../../system/data-dir.ts";
import { computeSha256 } from "../../../system/package-info.ts";
import { UsageError } from "../../../system/usage.ts";

export interface CodeOptions {
  /** Whether the user has allowed the result's code to run (`--allow-code`). */
  readonly isAllowed: boolean;
  /** The folder that receives the code embedded in the result. */
  readonly out: string;
  /** Displays code that has not been allowed yet, so that the user can review it. */
  readonly show: (code: string) => void;
}

/**
 * Returns the result with the path of each embedded module replaced by the path of its copy, so
 * that its experiment, claims and rows match those of the rerun. If the code is not allowed, this
 * only displays all of it, and the caller must then call `refuseCode`. Throws UsageError if a file
 * is missing or has a different hash.
 */
export function restoreCode<T extends Result>(result: T, { isAllowed, out, show }: CodeOptions): T {
  const { modules = [] } = result;
  const texts = new Map(
    modules.map((userModule) => [
      userModule,
      userModule.code ?? readLocalCode(userModule, modules),
    ]),
  );
  if (!isAllowed) {
    for (const [{ path: file }, code] of texts) show(`// ${file}\n${code ?? "(binary)"}\n`);
    return result;
  }
  const imported = new Set(modules.flatMap(({ imports = [] }) => imports));
  const experiment = JSON.stringify(result.experiment);
  const entries = modules.filter(({ path: file, code }) => {
    return code !== undefined && (!imported.has(file) || experiment.includes(file));
  });
  return entries.reduce((renamed, entry) => {
    const copy = writeCopy([entry, ...listImportedModules(entry, modules)], out);
    return renameModule(renamed, entry.path, copy);
  }, result);
}

function listImportedModules(
  { imports = [] }: UserModule,
  modules: readonly UserModule[],
): UserModule[] {
  return modules.filter((userModule) => imports.includes(userModule.path));
}

/**
 * Returns the text of a local file that the result refers to but does not embed, or undefined for a
 * binary file.
 */
function readLocalCode({ path: file, sha256 }: UserModule, modules: readonly UserModule[]) {
  // If the importer is behind a symbolic link, the file can only be resolved through that importer.
  const importer = modules.find(({ imports }) => imports?.includes(file));
  const findViaImporter = () =>
    importer && readModule(importer.path).find(({ path }) => path === file);
  const local = readModule(file)[0] ?? findViaImporter();
  if (local?.sha256 === sha256) return local.code;
  const problem =
    local === undefined
      ? "does not exist on this machine"
      : "has different contents on this machine";
  throw new UsageError(`the result requires ${file} (SHA-256 ${sha256}), which ${problem}`);
}

/**
 * Replaces a module path in every string of a document, whether it stands alone, in a list or
 * claim, or in `--setting ./mine.ts.a=1`.
 */
function renameModule<T>(document: T, from: string, to: string): T {
  const escaped = from.replaceAll(/[^\w/]/g, "\\$&");
  const pattern = new RegExp(`(?<=^|[ =,])${escaped}(?=$|[ ,:#]|\\.\\w+=)`, "g");
  return JSON.parse(JSON.stringify(document), (_name, value) => {
    return typeof value === "string" ? value.replaceAll(pattern, () => to) : value;
  });
}

/**
 * Copies a module (the first of `files`) and its imports, and returns the path of the module's
 * copy.
 */
function writeCopy(files: readonly UserModule[], out: string): string {
  // The hashes in the result are untrusted text, so they are recomputed before use in a path.
  const hashes = files.map(({ code, sha256 }) => ({ sha256: computeSha256(code ?? sha256) }));
  const dir = path.join(out, "code", combineHashes(hashes).slice(0, 8));
  const copies = toRelativePaths(listPlaces(files)).map((to) => path.join(dir, to));
  const contents = files.map(({ path: file, code }) => {
    return code === undefined ? fs.readFileSync(toModulePath(file)) : Buffer.from(code);
  });
  for (const [i, copy] of copies.entries()) checkCopy(copy, contents[i]!, dir);
  for (const [i, copy] of copies.entries()) {
    makeFolders(path.dirname(copy));
    if (!fs.existsSync(copy)) saveFile(copy, contents[i]!);
  }
  // An absolute path would put the user's home folder into the new result.
  return asSpecifier(copies[0]!);
}

/** Returns paths that show where the imports lie, relative to the first of `files`. */
function listPlaces(files: readonly UserModule[]): string[] {
  const [{ path: entry, imports = [], importPaths }] = files as [UserModule];
  return files.map(({ path: file }) => {
    if (importPaths === undefined) return toModulePath(file);
    return importPaths[imports.indexOf(file)] ?? path.basename(entry);
  });
}

/** Throws UsageError if an earlier copy was edited, or a link would lead a write out of `dir`. */
function checkCopy(copy: string, content: Buffer, dir: string): void {
  const advice = "move it away, or choose another --out";
  for (let part = copy; part.startsWith(dir); part = path.dirname(part)) {
    if (fs.lstatSync(part, { throwIfNoEntry: false })?.isSymbolicLink())
      throw new UsageError(`cannot restore the code: ${part} is a symbolic link; ${advice}`);
  }
  const stats = fs.statSync(copy, { throwIfNoEntry: false });
  if (stats === undefined || (stats.isFile() && content.equals(fs.readFileSync(copy)))) return;
  throw new UsageError(`${copy} differs from the code that the result recorded; ${advice}`);
}

/** Whether the path of a module is that of a copy which a rerun has written. */
export function isRestoredModule(file: string): boolean {
  return /(?:^|\/)code\/[0-9a-f]{8}\//.test(file);
}

/**
 * Returns the paths relative to the files' closest common parent folder, so that none contains
 * `..`.
 */
function toRelativePaths(files: readonly string[]): string[] {
  // The names of the parent folders on the original machine are unknown and irrelevant, so `_`
  // stands in for them.
  const depth = Math.max(...files.map((file) => file.split("../").length));
  const absolute = files.map((file) => path.resolve("/_".repeat(depth), file));
  let root = path.dirname(absolute[0]!);
  const isOutside = (file: string) => !file.startsWith(path.join(root, "/"));
  while (absolute.some(isOutside)) root = path.dirname(root);
  return absolute.map((file) => path.relative(root, file));
}
