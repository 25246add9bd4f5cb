// Finds the files of a user's module: the module itself, and every file that it imports by relative
// paths. The files are only read, never executed.

import { createHash } from "node:crypto";
import fs from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
// Unlike the default build, this one needs no asynchronous initialisation.
import { parse } from "es-module-lexer/js";
import type { Result } from "../../reports/model/result.ts";
import { hashCostProfile, loadCostProfile } from "../costs/profile.ts";
import { locateTrace } from "../system/input/piped-traces.ts";
import { findMapping } from "../system/input/trace-source.ts";
import { computeSha256 } from "../system/package-info.ts";
import { type EngineRun, isLocallyOpened } from "./engine-defaults.ts";
import {
  type CodeFile,
  listLatencyInputs,
  listOptionsFiles,
  listStoreAdapters,
  listTraces,
  listUserCode,
  listWorkloadFiles,
  type NamedWorkloads,
  nameBuiltInProfile,
} from "./user-code.ts";

export type UserModule = NonNullable<Result["modules"]>[number];

type CodeRun = Omit<EngineRun, "cacheBytes"> & NamedWorkloads;

/** Collects the user's engines, policies and workloads with their imports, for a result. */
export function collectModules(runs: readonly CodeRun[], withCode: boolean): UserModule[] {
  const byPath = new Map<string, UserModule>();
  for (const { code, ...module } of listModuleNames(runs).flatMap(readModule)) {
    // A file may be both named by a run and imported by another module.
    const known = byPath.get(module.path);
    byPath.set(module.path, {
      ...known,
      ...module,
      ...(withCode && code !== undefined && { code, isPublic: true }),
    });
  }
  return [...byPath.values()];
}

/** Returns one hash per user module that the runs load. The hash covers the module's imports. */
export function hashCode(runs: readonly CodeRun[]): CodeFile[] {
  return hashFiles([...listModuleNames(runs), ...runs.flatMap(listStoreAdapters)]);
}

/**
 * Returns the hashes of the user's code, models, options files and traces that the runs use.
 *
 * @param replays the runs whose traces are hashed
 */
export function hashInputs(
  runs: readonly CodeRun[],
  replays: readonly NamedWorkloads[] = runs,
): CodeFile[] {
  const models = [...hashFiles(runs.flatMap(listLatencyInputs)), ...hashBuiltInProfiles(runs)];
  return [...hashCode(runs), ...models, ...hashOptionsFiles(runs), ...hashTraces(replays)];
}

function hashBuiltInProfiles(runs: readonly CodeRun[]): CodeFile[] {
  const engines = new Map(runs.map((run) => [nameBuiltInProfile(run), run.engine]));
  return [...engines].flatMap(([path, engine]) => {
    return path ? { path, sha256: hashCostProfile(loadCostProfile("auto", engine)!) } : [];
  });
}

export function hashOptionsFiles(runs: readonly CodeRun[]): CodeFile[] {
  return hashFiles(runs.flatMap(listOptionsFiles));
}

/** Returns the hashes by which journals, results and the gate identify traces and their models. */
export function hashTraces(runs: readonly NamedWorkloads[]): CodeFile[] {
  const files = listTraces(runs).filter((file) => isFile(locateTrace(file)));
  return files.map((file) => {
    const mapping = findMapping(file);
    return { path: file, sha256: hashLargeFile(locateTrace(file)), ...(mapping && { mapping }) };
  });
}

function hashLargeFile(file: string): string {
  const hash = createHash("sha256");
  const chunk = Buffer.alloc(2 ** 20);
  const descriptor = fs.openSync(file, "r");
  try {
    for (;;) {
      const length = fs.readSync(descriptor, chunk);
      if (length === 0) return hash.digest("hex");
      hash.update(chunk.subarray(0, length));
    }
  } finally {
    fs.closeSync(descriptor);
  }
}

function hashFiles(names: readonly string[]): CodeFile[] {
  return [...new Set(names)].flatMap((name) => {
    const files = readModule(name);
    return files.length === 0 ? [] : [{ path: name, sha256: combineHashes(files) }];
  });
}

/**
 * Combines the hashes of a module and its imports. A module without imports keeps its own hash, so
 * that benchmarks interrupted under earlier releases can still be resumed.
 */
export function combineHashes(files: readonly Pick<UserModule, "sha256">[]): string {
  const hashes = files.map(({ sha256 }) => sha256);
  return hashes.length === 1 ? hashes[0]! : computeSha256(hashes.join(" "));
}

function listModuleNames(runs: readonly CodeRun[]): string[] {
  const names = runs
    .filter(isLocallyOpened)
    .flatMap((run) => listUserCode(run.engine, run.engineSettings));
  return [...new Set([...names, ...runs.flatMap(listWorkloadFiles)])];
}

/** Converts a module name, which may be a `file:` URL, to a path. */
export function toModulePath(name: string): string {
  return name.startsWith("file:") ? fileURLToPath(name) : name;
}

/**
 * Returns the module followed by its direct and indirect imports, or an empty list if `name` is not
 * a file. The paths of the imports are relative if `name` is relative.
 */
export function readModule(name: string): UserModule[] {
  const entry = toModulePath(name);
  if (!isFile(entry)) return [];
  const found = new Map<string, UserModule>();
  const visit = (displayPath: string, file: string, importers: readonly string[]): void => {
    // Node resolves imports from the target of a symbolic link.
    const real = fs.realpathSync(file);
    // With a symlink to a parent folder, an import cycle would produce ever longer paths.
    if (found.has(displayPath) || importers.indexOf(real) !== importers.lastIndexOf(real)) return;
    const bytes = fs.readFileSync(real);
    // A library may have any name, but its header has a NUL byte.
    const isBinary = BINARY.test(real) || bytes.subarray(0, 16).includes(0);
    const code = isBinary ? undefined : bytes.toString();
    found.set(displayPath, { path: displayPath, sha256: computeSha256(code ?? bytes), code });
    for (const specifier of findSpecifiers(real, code ?? "")) {
      const relative = resolveImport(real, specifier);
      if (relative === undefined) continue;
      const [importDisplayPath, importPath] = [displayPath, real].map((from) =>
        path.join(from, "..", relative),
      );
      visit(asSpecifier(importDisplayPath!), importPath!, [...importers, real]);
    }
  };
  visit(asSpecifier(path.normalize(entry)), entry, []);
  const [first, ...imported] = found.values();
  const imports = imported.map((each) => each.path);
  return [{ ...first!, path: name, ...(imports.length > 0 && { imports }) }, ...imported];
}

/** Formats a path so that it cannot be mistaken for a package name. */
export function asSpecifier(file: string): string {
  return path.isAbsolute(file) || file.startsWith("../") ? file : `./${file}`;
}

/** The names of the modules that a result never embeds. */
export const BINARY = /\.(?:node|wasm|dylib|so(?:\.\d+)*)$/;

function findSpecifiers(file: string, code: string): string[] {
  if (file.endsWith(".json")) return [];
  try {
    const script = /\.[cm]?ts$/.test(file) ? stripTypes(code) : code;
    // The lexer recognises only `import`, so `require` is rewritten to it. Matches inside comments
    // and strings are harmless, because the lexer skips those.
    const [imports] = parse(script.replaceAll(/(?<![\w$])require(?=\s*\()/g, "import"));
    return imports
      .filter((each) => !(each.type === "dynamic" && each.glob))
      .flatMap(({ specifier }) => specifier ?? [])
      .filter((specifier) => /^\.\.?(?:\/|$)/.test(specifier));
  } catch {
    // Node cannot load this file either, and will report the position of the syntax error.
    return [];
  }
}

function stripTypes(code: string): string {
  // Suppress Node's warning that this API is experimental; Node itself strips types the same way.
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return stripTypeScriptTypes(code);
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** The suffixes that `require` tries. */
const REQUIRE_SUFFIXES = ["", ".js", ".json", ".node", "/index.js", "/index.json", "/index.node"];

/** Returns the import's path relative to the importer's folder; undefined if it is missing. */
function resolveImport(importer: string, specifier: string): string | undefined {
  const dir = path.dirname(importer);
  const asPath = REQUIRE_SUFFIXES.map((suffix) => specifier + suffix).find((each) => {
    return isFile(path.join(dir, each));
  });
  if (asPath !== undefined) return asPath;
  // The specifier of `import` is a URL, which may have escapes and a query.
  const url = new URL(specifier, pathToFileURL(importer));
  return fs.existsSync(url) && isFile(url) ? path.relative(dir, fileURLToPath(url)) : undefined;
}

function isFile(file: string | URL): boolean {
  return fs.existsSync(file) && fs.statSync(file).isFile();
}
