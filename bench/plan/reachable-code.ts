// Hashes all code that a user's module can load, without running it.
//
//  1. Imports are followed from file to file, through packages too.
//  2. An installed package counts as a whole, with its declared dependencies, because packages find
//     their add-ons, workers and data in ways that no reader of imports can follow.
//  3. The folder of a project or a linked package also has results and unrelated files. So only its
//     add-ons count in addition, and the code files that its strings name.
//  4. A computed import may load anything nearby, so it adds the code in the importer's folder, and
//     all dependencies of its package.
//
// In doubt a file counts: one too many repeats a measurement, but one too few keeps a wrong result.
// Packages that the module cannot reach are never read, so a large node_modules costs nothing.

import fs from "node:fs";
import { isBuiltin } from "node:module";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { hashLargeFile } from "../system/file-hash.ts";
import { listEntries } from "../system/files.ts";
import { computeSha256 } from "../system/package-info.ts";
import { isOwnSource } from "../system/source-hash.ts";
import { findImports, isFile, isRelativeSpecifier, resolveImport } from "./imports.ts";
import {
  findEnclosingPackage,
  findPackage,
  isInstalled,
  listDependencies,
  listTargets,
  type Package,
  splitSpecifier,
} from "./packages.ts";

const SCRIPT = /\.[cm]?[jt]s$/;
const CODE = /\.(?:[cm]?[jt]s|node|wasm|dylib|so(?:\.\d+)*)$/;
/** Documents, types, and the sources and leftovers of a native build, which contain its path. */
const NEVER_LOADED =
  /\.(?:md|map|d\.[cm]?ts|[ch](?:pp)?|cc|[oad]|mk|gypi?|stamp)$|Makefile$|^obj\.target$/;
/** Where napi-rs, node-gyp and prebuildify put add-ons. */
const ADD_ONS = ["*.node", "build/{Release,Debug}/*.node", "prebuilds/*/*.node"];
const RUNTIME_FIELDS = ["dependencies", "optionalDependencies", "peerDependencies"];
/** Limits the search of step 4, because the importer may be in a home folder. */
const FOLDER_DEPTH_MAX = 3;
/** A longer series of strings is a list, not a path. */
const JOINED_LENGTH_MAX = 200;

/**
 * Returns the hashes of files and packages, in an order that does not depend on their location.
 *
 * @param name a path or a package, relative to the working directory
 */
export function hashReachableCode(name: string): string[] {
  const search = new CodeSearch();
  if (isFile(name)) search.addFile(name);
  else search.addImport(name, process.cwd());
  return search.finish();
}

class CodeSearch {
  readonly #hashes = new Set<string>();
  /** The real paths of the files that were found. `finish` also visits those that it adds. */
  readonly #files = new Set<string>();
  readonly #packages = new Set<string>();
  /** Each import is followed once, which also ends a cycle of aliases. */
  readonly #imports = new Set<string>();

  finish(): string[] {
    for (const file of this.#files) this.#visit(file);
    return [...this.#hashes];
  }

  addFile(file: string): void {
    const real = fs.realpathSync(file);
    if (!isOwnSource(real)) this.#files.add(real);
  }

  /** @param dir the folder of the importer */
  addImport(specifier: string, dir: string): void {
    const key = `${dir}\0${specifier}`;
    if (isBuiltin(specifier) || this.#imports.has(key)) return;
    this.#imports.add(key);
    if (specifier.startsWith("file:")) {
      const url = URL.parse(specifier);
      if (url !== null && isFile(url)) this.addFile(fileURLToPath(url));
    } else if (isRelativeSpecifier(specifier) || path.isAbsolute(specifier)) {
      this.#addPath(specifier, dir);
    } else if (specifier.startsWith("#")) {
      this.#addTargets(findEnclosingPackage(dir), specifier);
    } else {
      this.#addPackageImport(specifier, dir);
    }
  }

  #addPath(specifier: string, dir: string): void {
    const from = path.isAbsolute(specifier) ? path.sep : dir;
    const target = path.resolve(dir, specifier);
    const relative = resolveImport(path.join(from, "importer"), specifier);
    if (relative !== undefined) this.addFile(path.join(from, relative));
    // `require` accepts the folder of a package.
    if (isFile(path.join(target, "package.json")))
      this.#addTargets(findEnclosingPackage(target), ".");
  }

  #addPackageImport(specifier: string, dir: string): void {
    const { name, subpath } = splitSpecifier(specifier);
    // This name leads to the running program, which journals identify by other means.
    if (name === "ringbench" || name === "") return;
    const own = isInstalled(dir) ? undefined : findEnclosingPackage(dir);
    // The imported package may be a loader of the importer's add-on, such as `bindings`.
    if (own !== undefined) this.#addPackage(own);
    const isSelf = own?.manifest.name === name && own.manifest.exports !== undefined;
    const found = isSelf ? own : findPackage(name, dir);
    if (found !== undefined) this.#addPackage(found);
    this.#addTargets(found, subpath);
  }

  #addTargets(found: Package | undefined, key: string): void {
    if (found === undefined) return;
    for (const target of listTargets(found, key)) this.addImport(target, found.dir);
  }

  #addPackage(found: Package): void {
    const { dir } = found;
    if (this.#packages.has(dir)) return;
    this.#packages.add(dir);
    if (isInstalled(dir)) {
      const files = listFiles(dir, (entry) => !NEVER_LOADED.test(entry.name));
      const lines = files.map((file) => `${path.relative(dir, file)} ${hashLargeFile(file)}`);
      this.#hashes.add(computeSha256(lines.join("\n")));
      for (const name of listDependencies(found, RUNTIME_FIELDS)) this.addImport(name, dir);
    } else {
      for (const name of fs.globSync(ADD_ONS, { cwd: dir }).sort()) this.#addPath(`./${name}`, dir);
    }
  }

  #visit(file: string): void {
    const dir = path.dirname(file);
    const code = SCRIPT.test(file) ? fs.readFileSync(file, "utf8") : undefined;
    this.#hashes.add(code === undefined ? hashLargeFile(file) : computeSha256(code));
    if (code === undefined) return;
    const { specifiers, hasComputed } = findImports(file, code);
    for (const specifier of specifiers) this.addImport(specifier, dir);
    if (isInstalled(file)) {
      // A path may lead into a package, past its name.
      const [root] = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(file) ?? [];
      if (root !== undefined && !this.#packages.has(root))
        this.addImport(root.split("/node_modules/").at(-1)!, dir);
      return;
    }
    const mayNameImports = hasComputed || /createRequire|(?:require|meta)\.resolve/.test(code);
    for (const text of listStrings(code).filter((each) => !specifiers.includes(each))) {
      if (CODE.test(text)) this.#addPath(`./${text}`, dir);
      if (path.isAbsolute(text) ? CODE.test(text) : mayNameImports) this.addImport(text, dir);
    }
    if (hasComputed) this.#addSurroundings(dir);
  }

  #addSurroundings(dir: string): void {
    const isWanted = (entry: fs.Dirent) => {
      if (!entry.isDirectory()) return CODE.test(entry.name);
      // A rerun copies code into the folder of its result.
      const folder = path.join(entry.parentPath, entry.name);
      return !["result.json", "runs.jsonl"].some((name) => isFile(path.join(folder, name)));
    };
    for (const file of listFiles(dir, isWanted, FOLDER_DEPTH_MAX)) this.addFile(file);
    const own = findEnclosingPackage(dir);
    if (own === undefined) return;
    this.#addPackage(own);
    for (const name of listDependencies(own, [...RUNTIME_FIELDS, "devDependencies"]))
      this.addImport(name, dir);
  }
}

/** Returns the quoted strings that could be paths or package names, except in imports of types. */
function listStrings(code: string): string[] {
  const strings = code.matchAll(/(?<!\bfrom )(["'`])([\w@#./~+-]{1,200})\1/g);
  const texts: string[] = [];
  let joined = "";
  let end = -1;
  for (const { 0: quoted, 2: text = "", index } of strings) {
    // The arguments of `path.join` name one file together.
    const isNextPart = end >= 0 && /^\s*,\s*$/.test(code.slice(end, index));
    joined = isNextPart ? `${joined}/${text}` : text;
    texts.push(text);
    if (isNextPart && joined.length <= JOINED_LENGTH_MAX) texts.push(joined);
    end = index + quoted.length;
  }
  return texts;
}

/** Lists files in the order of their names, without hidden files and those of other packages. */
function listFiles(
  dir: string,
  isWanted: (entry: fs.Dirent) => boolean,
  depth = Number.POSITIVE_INFINITY,
): string[] {
  return listEntries(dir)
    .filter((entry) => !/^\.|^node_modules$/.test(entry.name) && isWanted(entry))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((entry) => {
      const file = path.join(dir, entry.name);
      if (entry.isDirectory()) return depth > 0 ? listFiles(file, isWanted, depth - 1) : [];
      return entry.isFile() || isFile(file) ? [file] : [];
    });
}
