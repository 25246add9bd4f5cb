// Builds dist/ for the published package: JavaScript and declarations. The sources run without it.
//
//  1. Empty the output folder.
//  2. Let tsc emit .js and .d.ts, which also rewrites `.ts` in import paths.
//  3. Copy other files (style sheets, property files) to the same relative path in dist/, and
//     record the hash of the source.
//  4. Rewrite `new URL("./x.ts", import.meta.url)`, which tsc leaves alone, to `.js`.
//  5. Check that every such URL names a file in dist/, that no other source path is left, and that
//     the CLI entry point is executable.
//
// `node scripts/build.ts [FOLDER]`; the default folder is `dist`.

import { spawnSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, extname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { hashSource, SOURCE_HASH_FILE } from "../bench/system/source-hash.ts";
import { findModuleUrls, findSourcePaths, rewriteModuleUrls } from "./module-urls.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const SHIPPED_FOLDERS = ["engines", "cluster", "workloads", "bench", "reports"];
const CLI_ENTRY_POINT = "bench/cli/main.js";

/** Benchmark programs in other languages are built in a clone, and Cargo leaves `target`. */
const NOT_SHIPPED = /^bench\/addons\/rivals\/programs\/|^engines\/drivers\/sources\/.*\/target\//;

/** Sources and documentation are not copied. All other files are assets, read at run time. */
const NOT_ASSETS = new Set([".ts", ".md"]);

function fail(message: string): never {
  process.stderr.write(`build: ${message}\n`);
  process.exit(1);
}

function listFilesRecursively(folder: string): string[] {
  if (!existsSync(folder)) return [];
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((e) => join(e.parentPath, e.name));
}

/** Disables incremental builds, in which tsc would skip files that a type check has compiled. */
const NO_INCREMENTAL = ["--incremental", "false", "--tsBuildInfoFile", "null"];

function compile(out: string): void {
  const manifest = fileURLToPath(import.meta.resolve("typescript/package.json"));
  const compiler = join(dirname(manifest), "bin", "tsc");
  // The reports' page script is compiled with browser types, and all other code with Node types.
  const page = ["tsconfig.page.json", "--noEmit", "false", "--rootDir", ROOT, ...NO_INCREMENTAL];
  for (const project of [["tsconfig.build.json"], page]) {
    // `npm run check` checks the types, which would take most of the time of a build.
    const args = [compiler, "-p", ...project, "--noCheck", "--outDir", out];
    const { status } = spawnSync(process.execPath, args, { cwd: ROOT, stdio: "inherit" });
    if (status !== 0) fail("tsc found errors");
  }
}

function copyAssets(out: string): void {
  for (const folder of SHIPPED_FOLDERS) {
    for (const file of listFilesRecursively(join(ROOT, folder))) {
      if (NOT_ASSETS.has(extname(file)) || NOT_SHIPPED.test(file.slice(ROOT.length))) continue;
      cpSync(file, join(out, file.slice(ROOT.length)));
    }
  }
}

/**
 * Trims the package.json that tsc emits because the code imports it for the version. The name is
 * removed too, since the program finds its package folder by the manifest with that name.
 */
function trimManifest(file: string): void {
  if (!existsSync(file)) return;
  const { version, type } = JSON.parse(readFileSync(file, "utf8"));
  writeFileSync(file, `${JSON.stringify({ version, type }, null, 2)}\n`);
}

function rewriteAndCheckUrls(file: string): void {
  const text = readFileSync(file, "utf8");
  const rewritten = rewriteModuleUrls(text);
  if (rewritten !== text) writeFileSync(file, rewritten);
  for (const path of findSourcePaths(rewritten)) {
    fail(`${file} refers to the source file ${path}; use new URL("${path}", import.meta.url)`);
  }
  for (const path of findModuleUrls(rewritten)) {
    if (!existsSync(resolve(dirname(file), path)))
      fail(`${file} refers to ${path}, which does not exist`);
  }
}

function main(): void {
  const out = resolve(ROOT, process.argv[2] ?? "dist");
  rmSync(out, { recursive: true, force: true });
  compile(out);
  trimManifest(join(out, "package.json"));
  copyAssets(out);
  writeFileSync(join(out, SOURCE_HASH_FILE), `${hashSource(ROOT)}\n`);
  for (const file of listFilesRecursively(out)) if (file.endsWith(".js")) rewriteAndCheckUrls(file);

  const command = join(out, CLI_ENTRY_POINT);
  if (!existsSync(command)) fail(`${CLI_ENTRY_POINT} is missing`);
  if (!readFileSync(command, "utf8").startsWith("#!/usr/bin/env node\n")) {
    fail(`${CLI_ENTRY_POINT} must begin with #!/usr/bin/env node`);
  }
  chmodSync(command, 0o755);
}

main();
