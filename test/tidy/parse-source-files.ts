// Parses TypeScript files, and extracts the information that the tidy rules need.

import type { SourceFile } from "typescript/ast";
import * as is from "typescript/ast/is";
import { API } from "typescript/sync";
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

/** All calls share one compiler, since starting it takes longer than most parses. */
let compiler: API | undefined;

/** Parses file contents keyed by relative, `/`-separated path. Results are in the given order. */
export function parseSourceFiles(texts: ReadonlyMap<string, string>): SourceFileInfo[] {
  return [...texts].map(([path, text]) => {
    compiler ??= new API({ cwd: "/" });
    using retained = compiler.createSourceFile(`/tidy/${path}`, text);
    const file = retained.sourceFile;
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
}
