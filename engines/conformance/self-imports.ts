// Lets a user's engine import `ringbench` by package name. Within a ringbench program, the name
// resolves to the running copy, wherever it is installed, even in a checkout without a build.

import { type ResolveFnOutput, registerHooks } from "node:module";

const OWN_MODULES: ReadonlyMap<string, string> = new Map([
  ["ringbench", new URL("../public.ts", import.meta.url).href],
  ["ringbench/conformance", new URL("./suite.ts", import.meta.url).href],
]);

/** The folder that has `engines/`: a checkout, or `dist/` of the package. */
const ROOT = import.meta.url.slice(0, import.meta.url.lastIndexOf("/engines/") + 1);
const SOURCE_FOLDERS = ["bench", "cluster", "engines", "reports", "workloads"].map(
  (folder) => `${ROOT}${folder}/`,
);
const EXTENSION = import.meta.url.slice(-".ts".length);
const FORMAT = EXTENSION === ".ts" ? "module-typescript" : "module";

/**
 * The loader of users' modules, and all that it has imported. They may be among our own files, and
 * need Node's handling of links and of missing files.
 */
const userModules = new Set([new URL("../user-module.ts", import.meta.url).href]);

/**
 * Resolves an import from one of our files to another without asking the file system. Node would
 * look for links and for a package.json at each import, which takes a quarter of a trial's startup.
 */
function resolveSourceImport(specifier: string, parentUrl = ""): ResolveFnOutput | undefined {
  if (!specifier.startsWith(".") || !specifier.endsWith(EXTENSION)) return undefined;
  if (!SOURCE_FOLDERS.some((folder) => parentUrl.startsWith(folder))) return undefined;
  return { url: new URL(specifier, parentUrl).href, format: FORMAT, shortCircuit: true };
}

/**
 * Registers a module hook that resolves `import "ringbench"` to the running modules. Only entry
 * points call it, before they import the rest; library code does not.
 * @param extraModules URLs of further modules, keyed by names such as `ringbench/store`
 */
export function registerSelfImports(extraModules: Readonly<Record<string, string>> = {}): void {
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const url = OWN_MODULES.get(specifier) ?? extraModules[specifier];
      if (url !== undefined) return { url, shortCircuit: true };
      if (userModules.has(context.parentURL ?? "")) {
        const resolved = nextResolve(specifier, context);
        userModules.add(resolved.url);
        return resolved;
      }
      return resolveSourceImport(specifier, context.parentURL) ?? nextResolve(specifier, context);
    },
  });
}
