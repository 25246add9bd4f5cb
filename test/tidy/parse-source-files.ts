// Parses TypeScript files, and extracts the information that the tidy rules need.

import type { SourceFile } from "typescript/unstable/ast";
import * as is from "typescript/unstable/ast/is";
import { createVirtualFileSystem, type FileSystem } from "typescript/unstable/fs";
import { API } from "typescript/unstable/sync";
import type { SourceFileInfo } from "./file-info.ts";
import { readDeclarations } from "./read-declarations.ts";
import { readExports } from "./read-exports.ts";
import { readFunctions } from "./read-functions.ts";
import { readImports } from "./read-imports.ts";
import { readNames } from "./read-names.ts";
import { readSkips } from "./read-skips.ts";
import { walk } from "./tree.ts";

function readStrings(file: SourceFile): Set<string> {
  const strings = new Set<string>();
  walk(file, (node) => {
    if (is.isStringLiteral(node) || is.isNoSubstitutionTemplateLiteral(node)) {
      strings.add(node.text);
    }
    return undefined;
  });
  return strings;
}

/**
 * The file system that the compiler sees. It contains the files that are currently being parsed.
 */
let files = createVirtualFileSystem({});

/** All calls share one compiler, since starting it takes longer than most parses. */
let compiler: API | undefined;
let parseCount = 0;

function startCompiler(): API {
  const fs: FileSystem = {
    readFile: (name) => files.readFile?.(name),
    fileExists: (name) => files.fileExists?.(name),
    directoryExists: (name) => files.directoryExists?.(name),
    getAccessibleEntries: (name) => files.getAccessibleEntries?.(name),
    realpath: (name) => name,
  };
  return new API({ cwd: "/tidy", fs });
}

/** Parses file contents keyed by relative, `/`-separated path. Results are in the given order. */
export function parseSourceFiles(texts: ReadonlyMap<string, string>): SourceFileInfo[] {
  const config = {
    compilerOptions: { noLib: true, noResolve: true, types: [], allowImportingTsExtensions: true },
    include: ["**/*.ts"],
  };
  // Each call uses a new root folder, because the compiler caches files by path.
  const root = `/tidy/${parseCount++}`;
  const project = `${root}/tsconfig.json`;
  const contents: Record<string, string> = { [project]: JSON.stringify(config) };
  for (const [path, text] of texts) contents[`${root}/${path}`] = text;
  files = createVirtualFileSystem(contents);
  compiler ??= startCompiler();
  const snapshot = compiler.updateSnapshot({ openProjects: [project] });
  try {
    const program = snapshot.getProject(project)?.program;
    return [...texts].map(([path, text]) => {
      const file = program?.getSourceFile(`${root}/${path}`);
      if (file === undefined) throw new Error(`the compiler did not read ${path}`);
      return {
        path,
        text,
        imports: readImports(file),
        exports: readExports(file),
        functions: readFunctions(file),
        names: readNames(file),
        declarations: readDeclarations(file),
        skips: readSkips(file),
        strings: readStrings(file),
      };
    });
  } finally {
    snapshot.dispose();
    compiler.updateSnapshot({ closeProjects: [project] }).dispose();
  }
}
