// Finds what a JavaScript or TypeScript file imports. The file is only read, never executed.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
// Unlike the default build, this one needs no asynchronous initialisation.
import { parse } from "es-module-lexer/js";
import { stripTypes } from "../../reports/page/client-script.ts";

export interface FileImports {
  /** The literal specifiers of `import` and `require`. */
  readonly specifiers: readonly string[];
  /** Whether any specifier is computed when the file runs. */
  readonly hasComputed: boolean;
}

export function findImports(file: string, code: string): FileImports {
  const none = { specifiers: [], hasComputed: false };
  if (file.endsWith(".json")) return none;
  try {
    const script = /\.[cm]?ts$/.test(file) ? stripTypes(code) : code;
    // The lexer recognises only `import`, so `require` is rewritten to it. Matches inside comments
    // and strings are harmless, because the lexer skips those.
    const [imports] = parse(script.replaceAll(/(?<![\w$])require(?=\s*\()/g, "import"));
    const isComputed = (each: (typeof imports)[number]) => {
      return each.type === "dynamic" && (each.glob || typeof each.specifier !== "string");
    };
    return {
      specifiers: imports.flatMap((each) => (isComputed(each) ? [] : (each.specifier ?? []))),
      hasComputed: imports.some(isComputed),
    };
  } catch {
    // Node cannot load this file either, and will report the position of the syntax error.
    return none;
  }
}

export function isRelativeSpecifier(specifier: string): boolean {
  return /^\.\.?(?:\/|$)/.test(specifier);
}

/** The suffixes that `require` tries. */
const REQUIRE_SUFFIXES = ["", ".js", ".json", ".node", "/index.js", "/index.json", "/index.node"];

/** Returns the import's path relative to the importer's folder; undefined if it is missing. */
export function resolveImport(importer: string, specifier: string): string | undefined {
  const dir = path.dirname(importer);
  const asPath = REQUIRE_SUFFIXES.map((suffix) => specifier + suffix).find((each) => {
    return isFile(path.join(dir, each));
  });
  if (asPath !== undefined) return asPath;
  // The specifier of `import` is a URL, which may have escapes and a query.
  const url = new URL(specifier, pathToFileURL(importer));
  return fs.existsSync(url) && isFile(url) ? path.relative(dir, fileURLToPath(url)) : undefined;
}

export function isFile(file: string | URL): boolean {
  return fs.existsSync(file) && fs.statSync(file).isFile();
}
