// Lets a user's engine or adapter import ringbench by name, in the command line and its workers.

import { registerSelfImports } from "../../engines/conformance/self-imports.ts";

export function registerOwnImports(): void {
  registerSelfImports({
    "ringbench/store": new URL("../addons/databases/public.ts", import.meta.url).href,
  });
}
