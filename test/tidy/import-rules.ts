// Which way imports may point, and which packages they may name.

import { posix } from "node:path";
import type { FileFacts, ImportFact } from "./facts.ts";
import type { Problem } from "./problem.ts";

/** What each top-level folder may import, itself aside. Folders that are not listed: anything. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  engines: [],
  workloads: [],
  reports: [],
  cluster: ["engines"],
  bench: ["cluster", "workloads", "reports", "engines"],
};

/** Folders of which nothing is in the published package. */
const NOT_SHIPPED = ["test/", "scripts/", "bench/micro/", "vitest.config.ts"];

/** The file that a relative specifier names, from the root of the checkout. */
export function targetOf(path: string, specifier: string): string | undefined {
  if (!specifier.startsWith(".")) return undefined;
  return posix.join(posix.dirname(path), specifier);
}

/** The package of a bare specifier: `@scope/name` of `@scope/name/file.js`. */
export function packageOf(specifier: string): string | undefined {
  if (/^(?:[./]|[a-z]+:)/.test(specifier)) return undefined;
  return specifier
    .split("/")
    .slice(0, specifier.startsWith("@") ? 2 : 1)
    .join("/");
}

export function checkDirections(facts: readonly FileFacts[]): Problem[] {
  return facts.flatMap(({ path, imports }) => {
    const from = path.split("/")[0] ?? "";
    const allowed = MAY_IMPORT[from];
    if (allowed === undefined) return [];
    return imports.flatMap(({ specifier, line }) => {
      const to = targetOf(path, specifier)?.split("/")[0];
      if (to === undefined || to === from || allowed.includes(to)) return [];
      // Not code: for the version.
      if (to === "package.json") return [];
      const others = allowed.length === 0 ? "nothing" : allowed.join(", ");
      const message =
        `${from}/ must not import ${specifier}: it may import ${others} beside itself; ` +
        "move what is shared down, or hand it in from bench/";
      return [{ path, line, message }];
    });
  });
}

/**
 * Files that import each other, over others or at once, type imports included: nobody can read one
 * of them first. Paths for workers and processes (`new URL`) are no imports.
 */
export function checkCircles(facts: readonly FileFacts[]): Problem[] {
  return circlesOf(facts, (path) => path);
}

/** The same for the folders of bench/ and of bench/methods/, and the files beside them. */
export function checkFolderCircles(facts: readonly FileFacts[]): Problem[] {
  const inBench = facts.filter(({ path }) => path.startsWith("bench/"));
  return circlesOf(inBench, (path) => /^bench\/(?:methods\/)?[^/]+/.exec(path)![0]);
}

/** Each circle is told once, at an import that is part of it. @param roomOf what is one thing */
function circlesOf(facts: readonly FileFacts[], roomOf: (path: string) => string): Problem[] {
  const known = new Set(facts.map(({ path }) => path));
  const ways = new Map<string, { readonly to: string; readonly at: Omit<Problem, "message"> }[]>();
  for (const { path, imports } of facts) {
    const from = ways.get(roomOf(path)) ?? [];
    ways.set(roomOf(path), from);
    for (const { specifier, kind, line } of imports) {
      const target = kind === "url" ? undefined : targetOf(path, specifier);
      if (target === undefined || !known.has(target)) continue;
      const to = roomOf(target);
      // A file that imports itself is a circle too.
      if (to !== roomOf(path) || target === path) from.push({ to, at: { path, line } });
    }
  }
  const problems: Problem[] = [];
  const done = new Set<string>();
  const way: string[] = [];
  const visit = (room: string): void => {
    way.push(room);
    for (const { to, at } of ways.get(room)!) {
      if (done.has(to)) continue;
      const start = way.indexOf(to);
      if (start === -1) {
        visit(to);
        continue;
      }
      const circle = [...way.slice(start), to].join(" -> ");
      const message = `a circle of imports: ${circle}: join them, or move what both need`;
      problems.push({ ...at, message });
    }
    way.pop();
    done.add(room);
  };
  for (const room of ways.keys()) if (!done.has(room)) visit(room);
  return problems;
}

/** A file may not lead to another one, over any imports that are there at run time. */
export function checkApart(facts: readonly FileFacts[], from: string, to: string): Problem[] {
  const files = new Map(facts.map((file) => [file.path, file]));
  const reached = new Set([from]);
  for (const path of reached) {
    for (const { specifier, typeOnly, line } of files.get(path)?.imports ?? []) {
      const target = typeOnly ? undefined : targetOf(path, specifier);
      if (target === to) return [{ path, line, message: `${from} may not lead to ${to}` }];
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

/** Development packages that are used as commands or by the compiler: package, then command. */
const COMMANDS: Readonly<Record<string, string>> = {
  "@biomejs/biome": "biome",
  typescript: "tsc",
  vitest: "vitest",
  node: "node",
};

/** Every package is declared where it is used, and used where it is declared. */
export function checkPackages(facts: readonly FileFacts[], manifest: Manifest): Problem[] {
  const { dependencies, optionalDependencies, peerDependencies } = manifest;
  const shippedNames = { ...dependencies, ...optionalDependencies, ...peerDependencies };
  const allNames = { ...shippedNames, ...manifest.devDependencies, [manifest.name]: "" };
  const problems: Problem[] = [];
  const used = { shipped: new Set<string>(), anywhere: new Set<string>() };
  for (const file of facts) {
    const shipped = !NOT_SHIPPED.some((folder) => file.path.startsWith(folder));
    for (const { specifier, line, typeOnly } of file.imports) {
      const name = packageOf(specifier);
      if (name === undefined) continue;
      const declared = shipped && !typeOnly ? { ...shippedNames, [manifest.name]: "" } : allNames;
      if (name in declared) continue;
      const message = `${name} is not among the dependencies of package.json: declare it there`;
      problems.push({ path: file.path, line, message });
    }
    for (const name of packagesNamed(file, Object.keys(allNames))) {
      used.anywhere.add(name);
      if (shipped) used.shipped.add(name);
    }
  }
  const scripts = Object.values(manifest.scripts ?? {}).join(" ; ");
  for (const name of Object.keys(allNames)) {
    if (name === manifest.name) continue;
    const command = COMMANDS[name];
    const isUsed =
      (name in shippedNames ? used.shipped : used.anywhere).has(name) ||
      name.startsWith("@types/") ||
      (command !== undefined && new RegExp(`\\b${command}\\b`).test(scripts));
    if (isUsed) continue;
    const message = `${name} is a dependency that nothing imports: take it out`;
    problems.push({ path: "package.json", line: 1, message });
  }
  return problems;
}

/** Packages that a file imports, or names in a string (`import.meta.resolve("chart.js/...")`). */
function packagesNamed(file: FileFacts, names: readonly string[]): string[] {
  const specifiers = [...file.imports.map((i) => i.specifier), ...file.strings];
  return names.filter((name) => specifiers.some((s) => s === name || s.startsWith(`${name}/`)));
}

/** Optional packages are loaded when asked for, in their home, so that they may be absent. */
export function checkOptional(
  facts: readonly FileFacts[],
  manifest: Manifest,
  home: string,
): Problem[] {
  const optional = new Set(Object.keys(manifest.optionalDependencies ?? {}));
  return facts.flatMap(({ path, imports }) =>
    imports
      .filter(({ specifier }) => optional.has(packageOf(specifier) ?? ""))
      .flatMap((found) => optionalProblem(path, found, home)),
  );
}

function optionalProblem(path: string, found: ImportFact, home: string): Problem[] {
  const { specifier, line, kind, typeOnly } = found;
  if (!path.startsWith(home)) {
    const message = `${specifier} is optional: go through the engine in ${home}`;
    return [{ path, line, message }];
  }
  if (typeOnly || kind === "dynamic") return [];
  return [{ path, line, message: `${specifier} is optional: use await import() when it opens` }];
}
