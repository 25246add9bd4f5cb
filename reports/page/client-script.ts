// Bundles the modules in `client/` into the script of a page.

import { readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";

/** Joins the modules into a script without types, imports, exports, comments and indentation. */
export function bundleClientScript(modules: readonly URL[]): string {
  const source = modules.map((url) => readFileSync(url, "utf8")).join("\n");
  const script = stripTypes(source)
    .replace(/^import [^;]*;$/gm, "")
    .replace(/^export (?:\{\};$)?/gm, "");
  return `"use strict";\n(() => {\n${shortenScript(script)}})();\n`;
}

/** Removes indentation and the comments that begin a line, except licence banners (`/*!`). */
export function shortenScript(script: string): string {
  return script.replace(/^[ \t]*(?:\/\/.*|\/\*\*[\s\S]*?\*\/)/gm, "").replace(/^\s+|[ \t]+$/gm, "");
}

/**
 * Strips TypeScript types. The published package already contains JavaScript, which is unchanged.
 */
export function stripTypes(source: string): string {
  // Suppress Node's warning that `stripTypeScriptTypes` is experimental.
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}
