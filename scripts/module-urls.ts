// Rewrites the URLs by which published code finds workers and assets at run time.
//
// tsc rewrites only import paths, so `new URL("./x.ts", import.meta.url)` would name a source that
// is not in the package. Only this form is rewritten; any other path of a source file is reported.

/** Matches the URL of a file relative to the module, with the path as a literal. */
const MODULE_URL = /new URL\(\s*"(\.{1,2}\/[^"]+)",\s*import\.meta\.url,?\s*\)/g;

/** Matches any string literal that is the relative path of a TypeScript file. */
const SOURCE_PATH = /["'`](\.{1,2}\/[\w./-]+\.ts)["'`]/g;

/** Matches a comment line as tsc emits it. */
const COMMENT_LINE = /^\s*(?:\/\/|\/?\*)/;

/** Replaces `.ts` with `.js` at the end of module URLs. */
export function rewriteModuleUrls(javaScript: string): string {
  return javaScript.replaceAll(MODULE_URL, (url, path: string) =>
    path.endsWith(".ts") ? url.replace(path, `${path.slice(0, -3)}.js`) : url,
  );
}

/** Returns the paths in module URLs, relative to the module. */
export function findModuleUrls(javaScript: string): string[] {
  return [...stripCommentLines(javaScript).matchAll(MODULE_URL)].map(([, path]) => path ?? "");
}

/**
 * Returns the TypeScript paths that were not rewritten. A module that also refers to the `.js` file
 * chooses between the two at run time, and is not reported.
 */
export function findSourcePaths(javaScript: string): string[] {
  const text = stripCommentLines(javaScript);
  const paths = [...text.matchAll(SOURCE_PATH)].map(([, path]) => path ?? "");
  return paths.filter((path) => !text.includes(`"${path.slice(0, -3)}.js"`));
}

function stripCommentLines(javaScript: string): string {
  const lines = javaScript.split("\n");
  return lines.filter((line) => !COMMENT_LINE.test(line)).join("\n");
}
