// Adds to exported settings the memory budget for which they hold. Engines derive the sizes of
// their caches and write buffers from it, and these would cripple a store that has far more memory.

import type { ExportedSettings } from "./engine.ts";

/** The first words of the comment. */
export const BUDGET_TITLE = "These settings are for";

const EXTENSIONS_BY_COMMENT_PREFIX = {
  "//": "c h cc cpp hpp go rs java kt scala cs swift zig js mjs cjs ts mts jsonc json5",
  "#": "ini conf cfg cnf toml yaml yml properties env txt sh py rb",
  "--": "sql lua",
};

/** Returns sentences of at most one line each. `size` is the cache with its unit. */
export function describeBudget(size: string): string[] {
  return [
    `${BUDGET_TITLE} a memory budget of ${size} for caches and write buffers (--cache).`,
    "Sizes may follow from it, so for another budget, run `choose --try` with that --cache.",
  ];
}

/** Returns the text unchanged if its syntax has no comments, as JSON, or is unknown. */
export function addBudgetComment({ extension, text }: ExportedSettings, size: string): string {
  const [prefix] =
    Object.entries(EXTENSIONS_BY_COMMENT_PREFIX).find(([, extensions]) => {
      return extensions.split(" ").includes(extension.toLowerCase());
    }) ?? [];
  if (prefix === undefined) return text;
  const comment = describeBudget(size).map((line) => `${prefix} ${line}\n`);
  // The line that names a script's interpreter must stay first.
  const [interpreter = ""] = /^#!\/.*\n/.exec(text) ?? [];
  return `${interpreter}${comment.join("")}\n${text.slice(interpreter.length)}`;
}
