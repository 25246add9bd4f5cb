// Rules on the direction of imports, and on the packages that files may import.

import { posix } from "node:path";
import type { ImportInfo, SourceFileInfo } from "./file-info.ts";
import type { Problem } from "./problem.ts";

/**
 * The other top-level folders that each folder may import. Unlisted folders may import anything.
 */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  engines: [],
  workloads: [],
  reports: [],
  cluster: ["engines"],
  bench: ["cluster", "workloads", "reports", "engines"],
};

/** Paths that are excluded from the published package. */
const NOT_SHIPPED = ["test/", "scripts/", "bench/micro/", "vitest.config.ts"];

/** Resolves a relative specifier to a path from the root of the checkout. */
export function resolveImport(path: string, specifier: string): string | undefined {
  if (!specifier.startsWith(".")) return undefined;
  return posix.join(posix.dirname(path), specifier);
}

/** Returns the package of a bare specifier: `@scope/name` for `@scope/name/file.js`. */
export function parsePackageName(specifier: string): string | undefined {
  if (/^(?:[./]|[a-z]+:)/.test(specifier)) return undefined;
  return specifier
    .split("/")
    .slice(0, specifier.startsWith("@") ? 2 : 1)
    .join("/");
}

/** Unlike Biome's noRestrictedImports, this rule also follows the URLs of workers. */
export function checkDirections(sources: readonly SourceFileInfo[]): Problem[] {
  return sources.flatMap(({ path, imports }) => {
    const from = path.split("/")[0] ?? "";
    const allowed = MAY_IMPORT[from];
    if (allowed === undefined) return [];
    return imports.flatMap(({ specifier, line }) => {
      const to = resolveImport(path, specifier)?.split("/")[0];
      if (to === undefined || to === from || allowed.includes(to)) return [];
      // package.json is not code; it is imported for the version number.
      if (to === "package.json") return [];
      const others = allowed.length === 0 ? "nothing" : allowed.join(", ");
      const message =
        `${from}/ must not import ${specifier}: besides its own files, it may import ` +
        `${others}; move the shared code to a lower layer, or pass it in from bench/`;
      return [{ path, line, message }];
    });
  });
}

const ADDON_LIST = "bench/addons.ts";

function findAddon(path: string | undefined): string | undefined {
  return /^(?:bench|reports)\/addons\/([^/]+)\//.exec(path ?? "")?.[1];
}

/** Finds the imports of add-ons in the core, including those of types and workers. */
export function checkAddonImports(files: readonly SourceFileInfo[]): Problem[] {
  const core = files.filter(({ path }) => {
    return /^(?:bench|reports)\//.test(path) && path !== ADDON_LIST && !findAddon(path);
  });
  return core.flatMap(({ path, imports }) => {
    return imports.flatMap(({ specifier, line }) => {
      const addon = findAddon(resolveImport(path, specifier));
      const message = `the core must not import the add-on ${addon}; use a hook of bench/addon.ts`;
      return addon === undefined ? [] : { path, line, message };
    });
  });
}

/**
 * The lists through which the core reaches what plugs into it, and the types of their entries. An
 * entry loads its code on request, and that code imports the core, so the lists close cycles.
 */
const PLUG_IN_LISTS = /^bench\/(?:addon[\w-]*|targets?)\.ts$/;

/** Returns the files without those lists, so that no chain of imports leads through one. */
export function omitPlugIns(files: readonly SourceFileInfo[]): SourceFileInfo[] {
  return files.filter(({ path }) => !PLUG_IN_LISTS.test(path));
}

/** Returns the files with only the imports that are evaluated before them. */
export function keepEagerImports(files: readonly SourceFileInfo[]): SourceFileInfo[] {
  return files.map((file) => {
    const imports = file.imports.filter(({ kind, typeOnly }) => {
      return !typeOnly && (kind === "static" || kind === "export");
    });
    return { ...file, imports };
  });
}

/**
 * Finds import cycles between files. Type-only and dynamic imports count, except in a cycle through
 * a list of plug-ins. Biome's rule cannot make that exception.
 */
export function checkFileCycles(files: readonly SourceFileInfo[]): Problem[] {
  const problems = findCycles(omitPlugIns(files), (path) => path);
  return problems.length > 0 ? problems : findCycles(keepEagerImports(files), (path) => path);
}

/**
 * Finds import cycles between the direct children (folders or files) of bench/, bench/methods/ and
 * reports/. Type-only imports count. Add-ons have their own rule.
 */
export function checkFolderCycles(files: readonly SourceFileInfo[]): Problem[] {
  const sources = omitPlugIns(files).filter(({ path }) => {
    return /^(?:bench|reports)\/(?!addons)/.test(path);
  });
  return findCycles(sources, (path) => /^(?:bench\/(?:methods\/)?|reports\/)[^/]+/.exec(path)![0]);
}

/** Reports each cycle once. The URLs of workers and child processes (`new URL`) do not count. */
function findCycles(
  sources: readonly SourceFileInfo[],
  toNode: (path: string) => string,
): Problem[] {
  const knownPaths = new Set(sources.map(({ path }) => path));
  const edges = new Map<string, { readonly to: string; readonly at: Omit<Problem, "message"> }[]>();
  for (const { path, imports } of sources) {
    const outgoing = edges.get(toNode(path)) ?? [];
    edges.set(toNode(path), outgoing);
    for (const { specifier, kind, line } of imports) {
      const target = kind === "url" ? undefined : resolveImport(path, specifier);
      if (target === undefined || !knownPaths.has(target)) continue;
      const to = toNode(target);
      if (to !== toNode(path)) outgoing.push({ to, at: { path, line } });
    }
  }
  const problems: Problem[] = [];
  const done = new Set<string>();
  const stack: string[] = [];
  const visit = (node: string): void => {
    stack.push(node);
    for (const { to, at } of edges.get(node)!) {
      if (done.has(to)) continue;
      const start = stack.indexOf(to);
      if (start === -1) {
        visit(to);
        continue;
      }
      const cycle = [...stack.slice(start), to].join(" -> ");
      const message =
        `import cycle: ${cycle}; merge these modules, or move the ` +
        "shared code to a separate module";
      problems.push({ ...at, message });
    }
    stack.pop();
    done.add(node);
  };
  for (const node of edges.keys()) if (!done.has(node)) visit(node);
  return problems;
}

/** Checks that `from` does not import `to` at run time, either directly or transitively. */
export function checkUnreachable(
  sources: readonly SourceFileInfo[],
  from: string,
  to: string,
): Problem[] {
  const files = new Map(sources.map((file) => [file.path, file]));
  const reached = new Set([from]);
  for (const path of reached) {
    for (const { specifier, typeOnly, line } of files.get(path)?.imports ?? []) {
      const target = typeOnly ? undefined : resolveImport(path, specifier);
      if (target === to)
        return [{ path, line, message: `${from} must not import ${to}, even transitively` }];
      if (target !== undefined) reached.add(target);
    }
  }
  return [];
}

export interface Manifest {
  readonly name: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly scripts?: Readonly<Record<string, string>>;
}

/** Maps each development package that is run as a command to the name of that command. */
const COMMANDS: Readonly<Record<string, string>> = {
  "@biomejs/biome": "biome",
  typescript: "tsc",
  vitest: "vitest",
};

/** Checks that every declared package is used. Biome checks the reverse. */
export function checkUnusedPackages(
  sources: readonly SourceFileInfo[],
  manifest: Manifest,
): Problem[] {
  const { dependencies, optionalDependencies, peerDependencies } = manifest;
  const shippedNames = { ...dependencies, ...optionalDependencies, ...peerDependencies };
  const allNames = { ...shippedNames, ...manifest.devDependencies };
  const problems: Problem[] = [];
  const used = { shipped: new Set<string>(), anywhere: new Set<string>() };
  for (const file of sources) {
    const shipped = !NOT_SHIPPED.some((folder) => file.path.startsWith(folder));
    for (const name of findReferencedPackages(file, Object.keys(allNames))) {
      used.anywhere.add(name);
      if (shipped) used.shipped.add(name);
    }
  }
  const scripts = Object.values(manifest.scripts ?? {}).join(" ; ");
  for (const name of Object.keys(allNames)) {
    const command = COMMANDS[name];
    const isUsed =
      (name in shippedNames ? used.shipped : used.anywhere).has(name) ||
      name.startsWith("@types/") ||
      (command !== undefined && new RegExp(`\\b${command}\\b`).test(scripts));
    if (isUsed) continue;
    const message = `dependency ${name} is never imported; remove it`;
    problems.push({ path: "package.json", line: 1, message });
  }
  return problems;
}

/**
 * Returns the packages that a file imports or names in a string, as in
 * `import.meta.resolve("chart.js/...")`.
 */
function findReferencedPackages(file: SourceFileInfo, names: readonly string[]): string[] {
  const specifiers = [...file.imports.map((i) => i.specifier), ...file.strings];
  return names.filter((name) => specifiers.some((s) => s === name || s.startsWith(`${name}/`)));
}

/**
 * Checks that optional packages are imported only under `allowedPath`, and only dynamically, so
 * that ringbench works without them.
 */
export function checkOptional(
  sources: readonly SourceFileInfo[],
  manifest: Manifest,
  allowedPath: string,
): Problem[] {
  const optional = new Set(Object.keys(manifest.optionalDependencies ?? {}));
  return sources.flatMap(({ path, imports }) =>
    imports
      .filter(({ specifier }) => optional.has(parsePackageName(specifier) ?? ""))
      .flatMap((imported) => checkOptionalImport(path, imported, allowedPath)),
  );
}

function checkOptionalImport(path: string, imported: ImportInfo, allowedPath: string): Problem[] {
  const { specifier, line, kind, typeOnly } = imported;
  if (!path.startsWith(allowedPath)) {
    const message = `${specifier} is optional; use it through the module in ${allowedPath}`;
    return [{ path, line, message }];
  }
  if (typeOnly || kind === "dynamic") return [];
  return [
    {
      path,
      line,
      message: `${specifier} is optional; load it with await import() when it is needed`,
    },
  ];
}
