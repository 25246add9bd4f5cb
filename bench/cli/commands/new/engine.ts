// The files that `ringbench new engine` generates: a project built around a copy of the example
// engine.

import fs from "node:fs";
import path from "node:path";
import { listBuiltInEngines } from "../../../../engines/registry.ts";
import { getPackageDir } from "../../../system/package-info.ts";
import {
  createPackageFiles,
  type ModuleType,
  renderStarterTemplate,
  type Starter,
  withReadme,
} from "./starter.ts";
import type { Tarball } from "./tarball.ts";

const SOURCE = "src/engine.ts";
const NAME_LENGTH_MAX = 40;
/** The grid of `start`, except that the starter has no group commit. */
const GRID_FLAGS =
  "--level ONE,QUORUM,ALL --workload workloada --target processes " +
  "--clients 4 --value 1000 --durability sync --time 2s";
const OUT_FLAG = "--out results/$(date +%Y%m%d-%H%M%S)";

export function createEngineStarter(dir: string, type: ModuleType, tarball: Tarball): Starter {
  const name = deriveEngineName(dir);
  // Node strips types, but does not turn `import` into `require`.
  const isCompiled = type === "commonjs";
  const engine = isCompiled ? "./dist/engine.js" : `./${SOURCE}`;
  const build = isCompiled ? "tsc && " : "";
  const scripts = {
    ...(isCompiled && { build: "tsc" }),
    test: `tsc && ringbench conform ${engine} --no-bench`,
    bench: `${build}ringbench start --engines ${engine},hashlog,lsm,memory --quorum-operations 0`,
    grid: `${build}ringbench quorum --engine ${engine},lsm ${GRID_FLAGS} ${OUT_FLAG}`,
    faults: `${build}ringbench engines --suite faults --engines ${engine} ${OUT_FLAG}`,
    ringbench: "ringbench",
  };
  const compilerOptions = {
    target: "es2025",
    module: "nodenext",
    types: ["node"],
    strict: true,
    skipLibCheck: true,
    ...(isCompiled
      ? { rootDir: "src", outDir: "dist" }
      : {
          noEmit: true,
          allowImportingTsExtensions: true,
          erasableSyntaxOnly: true,
          verbatimModuleSyntax: true,
        }),
  };
  const tools = ["typescript", "@types/node"];
  const ignored = ["results", ...(isCompiled ? ["dist"] : [])];
  const files = [
    {
      path: SOURCE,
      about: "the engine (in-memory records plus a log); replace it with your own",
      content: renderExampleEngine(name),
    },
    ...createPackageFiles({ home: ".", name, type, scripts, tools, ignored }, tarball),
    {
      path: "tsconfig.json",
      about: isCompiled
        ? "compiles src/ to CommonJS in dist/"
        : "type checking only; there is no build step",
      content: `${JSON.stringify({ compilerOptions, include: ["src"] }, null, 2)}\n`,
    },
    {
      path: ".github/workflows/ci.yml",
      about: "runs the test and the benchmark on GitHub, and uploads the report",
      content: renderStarterTemplate("engine-workflow.yml"),
    },
  ];
  const readme = (list: string) =>
    renderStarterTemplate("engine-readme.txt", { name, engine, files: list });
  return {
    home: ".",
    files: withReadme(files, ".", readme),
    steps: ["npm install", "npm test", "npm run bench", "npm run grid", "npm run faults"],
    notes: ["Commit these files with the package-lock.json that `npm install` writes."],
  };
}

/**
 * Derives a valid package name from the folder name, avoiding names that ringbench already uses.
 */
export function deriveEngineName(dir: string): string {
  const given = path.basename(path.resolve(dir)).toLowerCase().slice(0, NAME_LENGTH_MAX);
  const name = given.match(/[a-z\d]+/g)?.join("-") ?? "mine";
  return [...listBuiltInEngines(), "ringbench"].includes(name) ? `my-${name}` : name;
}

function renderExampleEngine(name: string): string {
  return fs
    .readFileSync(path.join(getPackageDir(), "docs/examples/tiny-engine.ts"), "utf8")
    .replaceAll(/^ *\/\/ biome-ignore format: a line .*\n|biome-ignore format: /gm, "")
    .replaceAll("openTiny", "openStore")
    .replaceAll(/\btiny\b/g, name);
}
