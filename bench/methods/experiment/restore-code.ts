// Provides the code of a result that is run again: it checks the user's files that the result
// names, and writes those that it carries to the folder `code` of `--out`.

import fs from "node:fs";
import path from "node:path";
import { saveFile } from "../../../engines/storage/save-file.ts";
import type { Result } from "../../../reports/model/result.ts";
import {
  asSpecifier,
  combineHashes,
  modulePath,
  readModule,
  type UserModule,
} from "../../plan/user-modules.ts";
import { makeFolders } from "../../system/data-dir.ts";
import { sha256Of } from "../../system/package-info.ts";
import { UsageError } from "../../system/usage.ts";

export interface CodeOptions {
  /** Whether the user lets code of the result run. */
  readonly isAllowed: boolean;
  /** Folder for code that the result carries. */
  readonly out: string;
  /** Called with code that is not allowed yet. */
  readonly show: (code: string) => void;
}

/**
 * Returns the result with the paths of the copies in place of the modules that it carries, so that
 * its experiment, claims and rows match those of the repeat. Code that is not allowed is shown, all
 * of it, and `refuseCode` has to follow. Throws UsageError for files that are missing or differ.
 */
export function restoreCode<T extends Result>(result: T, { isAllowed, out, show }: CodeOptions): T {
  const { modules = [] } = result;
  const texts = new Map(modules.map((each) => [each, each.code ?? findHere(each, modules)]));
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
    const copy = writeCopy([entry, ...importedBy(entry, modules)], out);
    return renameModule(renamed, entry.path, copy);
  }, result);
}

function importedBy({ imports = [] }: UserModule, modules: readonly UserModule[]): UserModule[] {
  return modules.filter((each) => imports.includes(each.path));
}

/** Returns the text of a file that the result does not carry; undefined for a binary file. */
function findHere({ path: file, sha256 }: UserModule, modules: readonly UserModule[]) {
  // Behind a symbolic link, only its importer leads to a file.
  const importer = modules.find(({ imports }) => imports?.includes(file));
  const behindLink = () => importer && readModule(importer.path).find(({ path }) => path === file);
  const here = readModule(file)[0] ?? behindLink();
  if (here?.sha256 === sha256) return here.code;
  const what = here === undefined ? "is not here" : "differs here";
  throw new UsageError(`the result needs ${file} (SHA-256 ${sha256}), which ${what}`);
}

/** Replaces a path in all texts: alone, in lists and claims, and in `--setting ./mine.ts.a=1`. */
function renameModule<T>(document: T, from: string, to: string): T {
  const escaped = from.replaceAll(/[^\w/]/g, "\\$&");
  const pattern = new RegExp(`(?<=^|[ =,])${escaped}(?=$|[ ,:#]|\\.\\w+=)`, "g");
  return JSON.parse(JSON.stringify(document), (_name, value) => {
    return typeof value === "string" ? value.replaceAll(pattern, () => to) : value;
  });
}

/** Copies a module with its imports, which follow it, and returns the path of its copy. */
function writeCopy(files: readonly UserModule[], out: string): string {
  // The hashes in the result may be any text.
  const hashes = files.map(({ code, sha256 }) => ({ sha256: sha256Of(code ?? sha256) }));
  const dir = path.join(out, "code", combineHashes(hashes).slice(0, 8));
  // A symbolic link that is already there could lead out of the folder.
  fs.rmSync(dir, { recursive: true, force: true });
  const copies = layOut(files.map((each) => modulePath(each.path))).map((to) => path.join(dir, to));
  for (const [i, { path: file, code }] of files.entries()) {
    makeFolders(path.dirname(copies[i]!));
    saveFile(copies[i]!, code ?? fs.readFileSync(modulePath(file)));
  }
  // An absolute path would put the user's home folder into the new result.
  return asSpecifier(copies[0]!);
}

/** The paths of files from the nearest folder that has them all. None of them contains `..`. */
function layOut(files: readonly string[]): string[] {
  // The names of the author's parent folders are unknown, and do not matter.
  const depth = Math.max(...files.map((file) => file.split("../").length));
  const absolute = files.map((file) => path.resolve("/_".repeat(depth), file));
  let root = path.dirname(absolute[0]!);
  const isOutside = (file: string) => !file.startsWith(path.join(root, "/"));
  while (absolute.some(isOutside)) root = path.dirname(root);
  return absolute.map((file) => path.relative(root, file));
}
