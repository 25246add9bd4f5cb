// Lets a user's engine import `ringbench` by package name. Within a ringbench program, the name
// resolves to the running copy, wherever it is installed, even in a checkout without a build.

import { registerHooks } from "node:module";

const OWN_MODULES: ReadonlyMap<string, string> = new Map([
  ["ringbench", new URL("../public.ts", import.meta.url).href],
  ["ringbench/conformance", new URL("./suite.ts", import.meta.url).href],
]);

/**
 * Registers a module hook that resolves `import "ringbench"` to the running modules. Only entry
 * points call it; library code does not.
 * @param extraModules URLs of further modules, keyed by names such as `ringbench/store`
 */
export function registerSelfImports(extraModules: Readonly<Record<string, string>> = {}): void {
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const url = OWN_MODULES.get(specifier) ?? extraModules[specifier];
      return url === undefined ? nextResolve(specifier, context) : { url, shortCircuit: true };
    },
  });
}
