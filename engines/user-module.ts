// Loads a user-supplied module, such as an engine or an adapter for a database server.

import { createRequire } from "node:module";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { addSyntaxErrorPosition } from "./error-position.ts";
import { getErrorMessage } from "./errors.ts";
import { nodeFileSystem } from "./storage/machine.ts";

/**
 * Imports a user's module.
 *
 * @param specifier a path (`./mine.ts`, `/abs/mine.js`, a `file:` URL) relative to the working
 *        directory, or a package that is installed there
 * @param createError creates the error for a module that fails to load, from the cause and a
 *        one-line message with advice. `findErrorPosition` extracts the source location from the
 *        cause.
 * @returns the module's exports, or undefined if there is no such module
 */
export async function importUserModule(
  specifier: string,
  createError: (cause: unknown, message: string) => Error,
): Promise<Readonly<Record<string, unknown>> | undefined> {
  const url = resolveModule(specifier);
  if (url === undefined || !nodeFileSystem.existsSync(fileURLToPath(url))) return undefined;
  try {
    return normaliseExports(await import(url));
  } catch (cause) {
    await addSyntaxErrorPosition(cause, url);
    throw createError(cause, `${firstLine(cause)}${findLoadAdvice(cause)}`);
  }
}

/**
 * Returns the named exports, also for CommonJS. For a CommonJS module, Node exposes the entire
 * `module.exports` object, but only those names that it detects in the source ("CommonJS
 * Namespaces" in Node's documentation). A transpiled ES module has its default export as a property
 * of that object.
 */
function normaliseExports(
  namespace: Readonly<Record<string, unknown>>,
): Readonly<Record<string, unknown>> {
  const commonJsExports = namespace["module.exports"];
  return typeof commonJsExports === "object"
    ? { default: commonJsExports, ...commonJsExports }
    : namespace;
}

/**
 * Makes a path absolute, for processes with another working directory. Other names are unchanged.
 */
export function toAbsoluteSpecifier(specifier: string): string {
  return isPath(specifier) ? path.resolve(specifier) : specifier;
}

/**
 * Returns a "no such file" message for a path. Returns undefined for other specifiers, which may be
 * misspelled built-in names.
 */
export function describeMissingFile(specifier: string): string | undefined {
  if (!isPath(specifier)) return undefined;
  return `no such file: ${path.resolve(specifier)}; paths are relative to the working directory`;
}

export function isPath(specifier: string): boolean {
  const isUrl = specifier.startsWith("file:");
  return (
    !isUrl &&
    (/^\.|\.[cm]?[jt]s$/.test(specifier) || isLibrary(specifier) || path.isAbsolute(specifier))
  );
}

/** Whether the specifier is the path of a driver, which is a shared library. */
export function isLibrary(specifier: string): boolean {
  return /\.(?:so(?:\.\d+)*|dylib)$/.test(specifier);
}

export function isInstalledPackage(name: string): boolean {
  return resolveModule(name) !== undefined;
}

/**
 * Returns the built-in name that `specifier` spells in another letter case. Returns `specifier` if
 * there is none, or if the user has installed a package with exactly this name.
 *
 * @param builtInNames in lower case
 */
export function normaliseModuleName(specifier: string, builtInNames: readonly string[]): string {
  const name = specifier.toLowerCase();
  if (name === specifier || !builtInNames.includes(name)) return specifier;
  // Resolving is not enough: where file names ignore case, LMDB resolves to the package lmdb.
  const folders = createLocalRequire().resolve.paths(specifier) ?? [];
  const isListed = (folder: string) => nodeFileSystem.listSync(folder).includes(specifier);
  return isInstalledPackage(specifier) && folders.some(isListed) ? specifier : name;
}

function createLocalRequire(): NodeJS.Require {
  return createRequire(path.join(process.cwd(), "package.json"));
}

/** The URL to import; undefined when the specifier is neither a path nor an installed package. */
function resolveModule(specifier: string): string | undefined {
  if (specifier.startsWith("file:")) return specifier;
  if (isPath(specifier)) return pathToFileURL(path.resolve(specifier)).href;
  try {
    return pathToFileURL(createLocalRequire().resolve(specifier)).href;
  } catch {
    return undefined;
  }
}

/** Returns advice for load errors that lack it, such as a TypeScript file inside node_modules. */
function findLoadAdvice(error: unknown): string {
  const { code } = (error ?? {}) as { readonly code?: unknown };
  if (code === "ERR_UNSUPPORTED_NODE_MODULES_TYPE_STRIPPING") {
    return "; copy the file out of node_modules, or use its compiled JavaScript";
  }
  // With the package.json that `npm init` creates, .ts and .js files are CommonJS.
  if (error instanceof SyntaxError && /outside a module|token 'export'/.test(error.message)) {
    return '; set "type": "module" in package.json, or rename the file to end in .mts or .mjs';
  }
  return "";
}

export function firstLine(error: unknown): string {
  return getErrorMessage(error).split("\n")[0]!;
}
