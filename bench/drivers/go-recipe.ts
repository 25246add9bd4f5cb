// Builds a driver in Go, with the modules that it pins or with another version of its engine.

import fs from "node:fs";
import path from "node:path";
import { readTextOrEmpty } from "../system/files.ts";
import { listEmbeddedFiles, listMatchingFiles, listTrackedFiles } from "./checkout.ts";
import { type EngineSource, FOLDER_ORIGIN, FROM_SOURCE, type Recipe } from "./recipe.ts";
import type { Workspace } from "./workspace.ts";

export const GO_MODULES = {
  pebble: "github.com/cockroachdb/pebble/v2",
  badger: "github.com/dgraph-io/badger/v4",
  bbolt: "go.etcd.io/bbolt",
} as const;

/**
 * Only Pebble's release branches add `/v2` to the module. Its default branch also has another API,
 * so the driver would not compile there.
 */
export const PEBBLE_RELEASE_BRANCH = "pebble-release-2.1";

/** Returns why the driver cannot be built with a module of Pebble; undefined for any other. */
export function describeWrongPebbleBranch(module: string | undefined): string | undefined {
  if (`${module}/v2` !== GO_MODULES.pebble) return undefined;
  const problem = `this branch of Pebble is the module ${module}, but the driver needs /v2`;
  return `${problem}; check out ${PEBBLE_RELEASE_BRANCH} or a later pebble-release-2.x branch`;
}

type GoDriver = keyof typeof GO_MODULES;

export function createGoRecipe(name: GoDriver, source?: EngineSource): Recipe {
  const build = async (workspace: Workspace) => {
    // The glue is part of each driver's package, as in the project of `new engine`.
    fs.cpSync(path.join(workspace.dir, "go"), path.join(workspace.dir, name), { recursive: true });
    if (source !== undefined) selectVersion(workspace, name, source);
    const modules = source === undefined ? "-mod=readonly" : "-mod=mod";
    const tags = name === "pebble" ? [`-tags=${listPebbleTags(source).join(",")}`] : [];
    const flags = ["-v", "-buildmode=c-shared", modules, ...tags, "-buildvcs=false"];
    const built = path.join(workspace.dir, `${name}.so`);
    const env = { CGO_ENABLED: "1", GOWORK: "off" };
    const command = ["go", "build", "-C", name, ...flags, "-o", built, "."];
    await workspace.run(command, env).catch((cause) => {
      // Go has no exit code for this.
      if (!/download go1|toolchain/.test(cause.message)) throw cause;
      const problem = "Go could not get a newer version of itself";
      const fix = "so install one from https://go.dev/dl";
      throw new Error(`${cause.message}; ${problem}, ${fix}`, { cause });
    });
    // Go writes a header next to the library, which is not to be installed.
    fs.renameSync(built, workspace.output);
  };
  const toolchain = { tool: "go", folder: name } as const;
  const origin = describeOrigin(name, source);
  return { origin, method: FROM_SOURCE, tools: ["go", "cc"], toolchain, build };
}

function listPebbleTags(source: EngineSource | undefined): string[] {
  // With this tag, the driver keeps to Pebble's public API.
  const ofVersion = source === undefined ? [] : ["unpinned"];
  // The flag replaces that of GOFLAGS (`go help environment`).
  const ofUser = /-tags=(\S+)/.exec(process.env.GOFLAGS ?? "")?.[1] ?? [];
  // Without this tag, Pebble's hash map refuses every Go that is newer than itself
  // (runtime_go1.20.go in cockroachdb/swiss).
  return [ofVersion, "untested_go_version", ofUser].flat();
}

function describeOrigin(name: GoDriver, source: EngineSource | undefined): string {
  if (source === undefined) return "the modules in go.sum";
  return "dir" in source ? FOLDER_ORIGIN : `the module ${GO_MODULES[name]} v${source.release}`;
}

/**
 * Requires only the engine, so that Go selects the dependencies which that version names, and
 * verifies them with its checksum database (https://go.dev/ref/mod#minimal-version-selection).
 */
function selectVersion(workspace: Workspace, name: GoDriver, source: EngineSource): void {
  const module = GO_MODULES[name];
  const anyRelease = `${/\/v(\d+)$/.exec(module)?.[1] ?? 0}.0.0`;
  const lines =
    "dir" in source
      ? [`require ${module} v${anyRelease}`, `replace ${module} => ${JSON.stringify(source.dir)}`]
      : [`require ${module} v${source.release}`];
  workspace.edit(`${name}/go.mod`, /^require .*/ms, `${lines.join("\n")}\n`);
  // A module does not state its own version.
  const version = "dir" in source ? "unreleased" : source.release;
  workspace.edit(`${name}/settings.go`, /(?<=^const version = ").*(?=")/m, version);
}

/** Returns the path of the module in a folder's go.mod. */
export function readGoModule(goMod: string): string | undefined {
  return /^module\s+"?([^\s"]+)/m.exec(goMod)?.[1];
}

/** Throws why the folder cannot be built. */
export function listGoInputs(name: GoDriver, dir: string): string[] {
  const text = readTextOrEmpty(path.join(dir, "go.mod"));
  const module = readGoModule(text);
  const wrongBranch = name === "pebble" ? describeWrongPebbleBranch(module) : undefined;
  if (wrongBranch !== undefined) throw new Error(wrongBranch);
  if (module !== GO_MODULES[name]) {
    const found = module === undefined ? "it has no go.mod" : `it is the module ${module}`;
    throw new Error(`${found}; name a folder with the module ${GO_MODULES[name]}`);
  }
  if (/^replace\b/m.test(`${text}\n${readTextOrEmpty(path.join(dir, "go.work"))}`)) {
    const problem = "its go.mod or go.work has `replace`, which Go ignores in a dependency";
    throw new Error(`${problem}; require the version that you want to measure instead`);
  }
  // These are the kinds of files that Go compiles or links (`go help filetype`).
  const sources = listMatchingFiles(dir, /\.(?:go|[sS]|sx|c|cc|cpp|cxx|m|h|hh|hpp|hxx|syso)$/);
  const embedded = listEmbeddedFiles(sources, /^\s*\/\/go:embed (.*)/gm);
  return [...sources, ...embedded, path.join(dir, "go.mod"), ...listTrackedFiles(dir)];
}
