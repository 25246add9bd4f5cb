// Makes the script of a page from modules in `client/`.

import { readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";

/** The modules as one script, without types, imports and exports. */
export function clientScript(modules: readonly URL[]): string {
  const source = modules.map((url) => readFileSync(url, "utf8")).join("\n");
  const script = withoutTypes(source)
    .replace(/^import [^;]*;$/gm, "")
    .replace(/^export (?:\{\};$)?/gm, "")
    .replace(/^\s*\n|[ \t]+$/gm, "");
  return `"use strict";\n(() => {\n${script}})();\n`;
}

/** The published package has JavaScript already, which this leaves as it is. */
function withoutTypes(source: string): string {
  // Node warns that this function is experimental.
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}
