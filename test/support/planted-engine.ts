// Builds variants of the built-in engines with an injected bug: a piece of their source is replaced
// when a process loads them.

import fs from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";

export interface PlantedBug {
  /** The source file, relative to engines/. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

const ENGINES = pathToFileURL(path.resolve("engines")).href;

/** Writes the module of the engine with the injected bug, and returns its path. */
export function writeEngineWithBug(
  dir: string,
  engine: string,
  name: string,
  bug: PlantedBug,
): string {
  const file = path.join(dir, `${name}.mjs`);
  const target = `${ENGINES}/${bug.file}`;
  if (!fs.readFileSync(path.join("engines", bug.file), "utf8").includes(bug.from)) {
    throw new Error(`${bug.file} no longer contains: ${bug.from}`);
  }
  // The "?planted" suffix makes Node load a separate copy of all the engine's modules.
  fs.writeFileSync(
    file,
    `import { registerHooks } from "node:module";
const [engines, target, from, to] = ${JSON.stringify([ENGINES, target, bug.from, bug.to])};
registerHooks({
  resolve(specifier, context, next) {
    const found = next(specifier, context);
    const isPlanted = context.parentURL?.endsWith("?planted") && found.url.startsWith(engines);
    return isPlanted ? { ...found, url: found.url + "?planted" } : found;
  },
  load(url, context, next) {
    const loaded = next(url, context);
    if (url !== target + "?planted") return loaded;
    return { ...loaded, source: String(loaded.source).replace(from, to) };
  },
});
const { ${engine}Module } = await import(engines + "/${engine}/${engine}.ts?planted");
export const engine = { ...${engine}Module, name: "${name}" };
`,
  );
  return file;
}
