// Finds the files of a user's module: the module itself, and every file that it imports by relative
// paths. The files are only read, never executed.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import type { Result } from "../../reports/model/result.ts";
import { hashCostProfile, loadCostProfile } from "../costs/profile.ts";
import { hashLargeFile } from "../system/file-hash.ts";
import { locateTrace } from "../system/input/piped-traces.ts";
import { findMapping } from "../system/input/trace-source.ts";
import { computeSha256 } from "../system/package-info.ts";
import { type EngineRun, isLocallyOpened } from "./engine-defaults.ts";
import { findImports, isFile, isRelativeSpecifier, resolveImport } from "./imports.ts";
import { hashReachableCode } from "./reachable-code.ts";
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

/** Returns the fingerprint of each user module that the runs load. */
export function hashCode(runs: readonly CodeRun[]): CodeFile[] {
  const names = new Set([...listModuleNames(runs), ...runs.flatMap(listStoreAdapters)]);
  return [...names].flatMap((name) => {
    const sha256 = fingerprintModule(name);
    return sha256 === undefined ? [] : [{ path: name, sha256 }];
  });
}

/**
 * Returns a hash of all code that a file or a package can load, or undefined if it does not exist.
 * The same code has the same fingerprint in any folder. Whatever is reused from an earlier command
 * (rows, kept stores, cost profiles) must have been made with the same fingerprint.
 */
export function fingerprintModule(name: string): string | undefined {
  const own = readModule(name);
  const known = new Set(own.map(({ sha256 }) => sha256));
  // A module that loads only its own files keeps the hash that earlier releases have stored.
  const others = hashReachableCode(toModulePath(name)).filter((sha256) => !known.has(sha256));
  const all = [...own, ...others.map((sha256) => ({ sha256 }))];
  return all.length === 0 ? undefined : combineHashes(all);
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
    for (const specifier of findImports(real, code ?? "").specifiers.filter(isRelativeSpecifier)) {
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
