// Writes user engine modules that differ from the built-in `memory` engine in one respect.

import fs from "node:fs";
import path from "node:path";

/**
 * Writes the module of a variant of the `memory` engine, and returns its path.
 * @param changes source code of an object with the overrides; it may use `memoryModule`.
 */
export function writeEngineVariant(dir: string, name: string, changes: string): string {
  const file = path.join(dir, `${name}.mjs`);
  const memory = JSON.stringify(path.resolve("engines/memory/memory.ts"));
  fs.writeFileSync(
    file,
    `import { memoryModule } from ${memory};
     export const engine = { ...memoryModule, name: "${name}", ...${changes} };`,
  );
  return file;
}

/** Writes the module of an engine that cannot be shared between threads. */
export function writeSingleThreadedEngine(dir: string): string {
  const changes = "{ supports: { ...memoryModule.supports, threads: undefined } }";
  return writeEngineVariant(dir, "mine", changes);
}
