// Finds dead exports and dead files.
//
//  1. Every import marks the imported names as used in the target file.
//  2. A type is also used if a used export of the same file mentions it, since callers may have to
//     name the type.
//  3. All other exports are dead. An export that only tests use is dead too, unless it is public
//     API: otherwise the tests would keep unneeded code alive.

import type { ExportInfo, SourceFileInfo } from "./file-info.ts";
import { resolveImport } from "./import-rules.ts";
import { isPathInScope } from "./name-rules.ts";
import type { Problem } from "./problem.ts";

export interface EntryPoints {
  /**
   * Files that are executed, or whose exports are the package's public API. They are never dead.
   */
  readonly files: readonly string[];
  /** Files and folders that exist to be used by tests. */
  readonly forTests: readonly string[];
}

interface Uses {
  /** For each file, the names that other files import from it. "*" stands for any name. */
  readonly byCode: Map<string, Set<string>>;
  readonly byTests: Map<string, Set<string>>;
}

export function checkExports(files: readonly SourceFileInfo[], entries: EntryPoints): Problem[] {
  const uses = collectUses(files);
  return files.flatMap((file) => {
    if (entries.files.includes(file.path) || file.path.endsWith(".test.ts")) return [];
    const doTestUsesCount = [...entries.forTests, "test/"].some((path) =>
      isPathInScope(path, file.path),
    );
    const code = uses.byCode.get(file.path);
    const tests = uses.byTests.get(file.path);
    if (code === undefined && tests === undefined) {
      return [{ path: file.path, line: 1, message: "no other file imports this file; delete it" }];
    }
    const usedNames = new Set([...(code ?? []), ...(doTestUsesCount ? (tests ?? []) : [])]);
    return findDeadExports(file.exports, usedNames).map(({ name, line }) => {
      const byTests = tests !== undefined && (tests.has(name) || tests.has("*"));
      const message = byTests
        ? `only tests import ${name}; test it through its callers, or make it public API`
        : `no other file imports ${name}; remove the export`;
      return { path: file.path, line, message };
    });
  });
}

function collectUses(files: readonly SourceFileInfo[]): Uses {
  const uses: Uses = { byCode: new Map(), byTests: new Map() };
  for (const { path, imports } of files) {
    const table = path.startsWith("test/") ? uses.byTests : uses.byCode;
    for (const { specifier, names } of imports) {
      const target = resolveImport(path, specifier);
      if (target === undefined || target === path) continue;
      const usedNames = table.get(target) ?? new Set();
      for (const name of names) usedNames.add(name);
      table.set(target, usedNames);
    }
  }
  return uses;
}

function findDeadExports(
  exports: readonly ExportInfo[],
  usedNames: ReadonlySet<string>,
): ExportInfo[] {
  if (usedNames.has("*")) return [];
  const alive = new Set(exports.filter(({ name }) => usedNames.has(name)));
  let hasChanged = true;
  while (hasChanged) {
    hasChanged = false;
    for (const candidate of exports) {
      if (!candidate.isType || alive.has(candidate)) continue;
      if (![...alive].some(({ mentions }) => mentions.has(candidate.name))) continue;
      alive.add(candidate);
      hasChanged = true;
    }
  }
  return exports.filter((e) => !alive.has(e));
}
