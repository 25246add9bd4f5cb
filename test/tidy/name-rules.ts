// Checks the bans on globals and modules that access the outside world. Each may be used only in
// the files that bans.ts exempts. Biome's noRestrictedImports and noRestrictedGlobals cannot ban
// a member such as `Date.now`, and do not report an exemption that is no longer needed.

import type { SourceFileInfo } from "./file-info.ts";
import type { Problem } from "./problem.ts";

export interface Exemption {
  /** The path of a file, or of a folder with a trailing slash. */
  readonly path: string;
  /** Why the exemption is needed. It is never printed, and exists for code reviewers. */
  readonly reason: string;
}

export interface Ban {
  /** Describes the banned resource in messages, such as "a real clock". */
  readonly what: string;
  /**
   * Banned globals and members of globals, such as `Date.now`. Their own members are banned too.
   */
  readonly names: readonly string[];
  /** Modules that may not be imported at all, with or without `node:`. */
  readonly modules: readonly string[];
  /** Names that may not be imported from a module: `crypto.randomUUID`. */
  readonly members: readonly string[];
  /** The advice in messages. */
  readonly instead: string;
  readonly exemptions: readonly Exemption[];
}

/** Returns true if `path` equals `scope`, or is inside it if `scope` ends with a slash. */
export function isPathInScope(scope: string, path: string): boolean {
  return scope.endsWith("/") ? path.startsWith(scope) : path === scope;
}

export function checkBans(files: readonly SourceFileInfo[], bans: readonly Ban[]): Problem[] {
  return bans.flatMap((ban) => {
    const usedExemptions = new Set<string>();
    const problems: Problem[] = [];
    for (const file of files) {
      const uses = findBannedUses(file, ban);
      if (uses.length === 0) continue;
      const exemptions = ban.exemptions.filter((exemption) =>
        isPathInScope(exemption.path, file.path),
      );
      for (const exemption of exemptions) usedExemptions.add(exemption.path);
      if (exemptions.length > 0) continue;
      for (const { name, line } of uses) {
        const message = `${name} uses ${ban.what}; ${ban.instead}`;
        problems.push({ path: file.path, line, message });
      }
    }
    for (const exemption of ban.exemptions) {
      if (usedExemptions.has(exemption.path)) continue;
      const message = `"${exemption.path}" no longer uses ${ban.what}; remove its exemption`;
      problems.push({ path: "test/tidy/bans.ts", line: 1, message });
    }
    return problems;
  });
}

interface Use {
  readonly name: string;
  readonly line: number;
}

function findBannedUses(file: SourceFileInfo, ban: Ban): Use[] {
  const uses: Use[] = file.names.filter(({ name }) =>
    ban.names.some((banned) => name === banned || name.startsWith(`${banned}.`)),
  );
  for (const { specifier, names, typeOnly, line } of file.imports) {
    if (typeOnly) continue;
    const module = specifier.replace(/^node:/, "");
    if (ban.modules.includes(module)) uses.push({ name: specifier, line });
    for (const name of names) {
      if (ban.members.includes(`${module}.${name}`)) uses.push({ name, line });
    }
  }
  return uses;
}
