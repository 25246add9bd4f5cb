// Finds packages and their entry files. Node's own resolvers would not do: they cache what they
// have found, and only that of `require` can resolve on behalf of another file.

import fs from "node:fs";
import path from "node:path";
import { isFile } from "./imports.ts";

export interface Package {
  /** The real path of its folder. */
  readonly dir: string;
  /** The content of its package.json; empty if that is missing or invalid. */
  readonly manifest: Readonly<Record<string, unknown>>;
}

/** Whether a package manager owns the file, as opposed to a linked or workspace package. */
export function isInstalled(realPath: string): boolean {
  return realPath.split(path.sep).includes("node_modules");
}

/** Splits `@scope/name/sub` into `@scope/name` and `./sub`. */
export function splitSpecifier(specifier: string): { name: string; subpath: string } {
  const parts = specifier.split("/");
  const name = parts.splice(0, specifier.startsWith("@") ? 2 : 1).join("/");
  return { name, subpath: [".", ...parts].join("/") };
}

/** Returns the package that a file in `dir` gets when it imports `name`. */
export function findPackage(name: string, dir: string): Package | undefined {
  const globalFolders = process.env.NODE_PATH?.split(path.delimiter).filter(Boolean) ?? [];
  const folders = listAncestors(dir).map((each) => path.join(each, "node_modules"));
  const found = [...folders, ...globalFolders]
    .map((folder) => path.join(folder, name))
    .find((each) => fs.existsSync(each) && fs.statSync(each).isDirectory());
  return found === undefined ? undefined : readPackage(fs.realpathSync(found));
}

/** Returns the package that contains the folder. */
export function findEnclosingPackage(dir: string): Package | undefined {
  const found = listAncestors(dir).find((each) => isFile(path.join(each, "package.json")));
  return found === undefined ? undefined : readPackage(found);
}

function listAncestors(dir: string): string[] {
  const parent = path.dirname(dir);
  return parent === dir ? [dir] : [dir, ...listAncestors(parent)];
}

function readPackage(dir: string): Package {
  try {
    // Node accepts a byte-order mark here, and TextDecoder removes it.
    const text = new TextDecoder().decode(fs.readFileSync(path.join(dir, "package.json")));
    return { dir, manifest: { ...JSON.parse(text) } };
  } catch {
    return { dir, manifest: {} };
  }
}

/** Returns the names in the given fields of package.json, such as `dependencies`. */
export function listDependencies({ manifest }: Package, fields: readonly string[]): string[] {
  return fields.flatMap((field) => Object.keys(manifest[field] ?? {})).sort();
}

/**
 * Returns the specifiers, relative to the package, to which a subpath (`.`, `./sub`) or an alias
 * (`#name`) may lead. There is one for each condition, such as `import` and `require`.
 */
export function listTargets({ manifest }: Package, key: string): string[] {
  if (key.startsWith("#")) return matchTargets(manifest.imports ?? {}, key);
  const { exports, main } = manifest;
  if (!exports) return key === "." ? [`./${main ?? "index"}`, "./index"] : [key];
  const hasSubpaths = Object.keys(exports).some((each) => each.startsWith("."));
  return matchTargets(hasSubpaths ? exports : { ".": exports }, key);
}

function matchTargets(map: object, key: string): string[] {
  return Object.entries(map).flatMap(([pattern, target]) => {
    const [prefix = "", suffix] = pattern.split("*");
    if (suffix === undefined) return pattern === key ? listLeaves(target) : [];
    if (!key.startsWith(prefix) || !key.endsWith(suffix)) return [];
    const match = key.slice(prefix.length, key.length - suffix.length);
    return listLeaves(target).map((leaf) => leaf.replaceAll("*", () => match));
  });
}

/** The conditions of `exports` that are meant for other programs than Node. */
const FOREIGN_CONDITIONS: readonly string[] = ["types", "browser"];

function listLeaves(target: unknown): string[] {
  if (typeof target === "string") return [target];
  return Object.entries(target ?? {}).flatMap(([condition, each]) => {
    return FOREIGN_CONDITIONS.includes(condition) ? [] : listLeaves(each);
  });
}
