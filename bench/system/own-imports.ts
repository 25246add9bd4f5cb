// Lets a user's engine or adapter import ringbench by name, in the command line and its workers.

import { registerSelfImports } from "../../engines/conformance/self-imports.ts";
import { ADDONS } from "../addons.ts";

export function registerOwnImports(): void {
  const modules = ADDONS.flatMap(({ imports = {} }) => Object.entries(imports));
  registerSelfImports(Object.fromEntries(modules.map(([name, url]) => [name, url.href])));
}
