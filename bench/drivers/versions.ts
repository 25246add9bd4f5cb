// The other versions with which each driver can be built: releases, and folders of the user.

import fs from "node:fs";
import path from "node:path";
import {
  type DriverChoice,
  type DriverId,
  type DriverName,
  getDriverDir,
  parseDriverId,
} from "../../engines/drivers/catalog.ts";
import {
  type CheckoutState,
  findCheckoutState,
  isCheckoutInherited,
  setCheckoutState,
} from "../../engines/drivers/checkouts.ts";
import { isDirectory, isFile } from "../system/files.ts";
import { UsageError } from "../system/usage.ts";
import { inspectCheckout, listMatchingFiles } from "./checkout.ts";
import { createGoRecipe, listGoInputs } from "./go-recipe.ts";
import { type EngineSource, FOLDER_ORIGIN, FROM_SOURCE, type Recipe } from "./recipe.ts";
import {
  compileLmdb,
  compileSqlite,
  createCrateRecipe,
  createJarRecipe,
  createRocksdbRecipe,
  LMDB_CRATE,
  SQLITE_CRATE,
} from "./recipes.ts";
import { createRustRecipe, listRustInputs } from "./rust-recipe.ts";
import { compareVersions } from "./tools.ts";
import type { Workspace } from "./workspace.ts";

interface VersionSupport {
  /** The oldest release and the newest series, or else all releases. */
  readonly releases: { readonly from: string; readonly to: string } | readonly string[];
  /** The package whose releases are meant. Default: the engine. */
  readonly unit?: string;
  createRecipe(source: EngineSource): Recipe;
  /** Lists the files of a folder from which it is built. Throws why it cannot be. */
  listInputs(dir: string): string[];
}

/** The releases of SQLite that the crate has had, each with the newest crate that has it. */
const SQLITE_CRATES: Readonly<Record<string, string>> = {
  "3.46.0": "0.30.1",
  "3.48.0": "0.31.0",
  "3.49.1": "0.33.0",
  "3.49.2": "0.34.0",
  "3.50.2": "0.35.0",
  "3.51.1": "0.36.0",
  "3.51.3": "0.37.0",
  "3.53.1": "0.38.0",
  "3.53.2": "0.38.2",
  "3.54.0": "0.39.0",
  "3.54.1": "0.40.0",
  "3.55.0": SQLITE_CRATE.version,
};

/** The places in which the usual builds of RocksDB and SQLite leave their result. */
const OUTPUT_FOLDERS = "{.,build,bld,lib}";

const VERSION_SUPPORT: Readonly<Record<DriverName, VersionSupport>> = {
  "rocksdb-native": {
    releases: { from: "9.0.0", to: "11" },
    createRecipe(source) {
      const read = async (dir: string) => fs.readFileSync(findRocksdbLibrary(dir));
      const recipe =
        "dir" in source
          ? createRocksdbRecipe(FOLDER_ORIGIN, "by you", [], () => read(source.dir))
          : // The library of an old jar does not state its version.
            { ...createJarRecipe(source.release), detail: `rocksdbjni ${source.release}` };
      return { ...recipe, isMethodRecorded: true };
    },
    listInputs: (dir) => [findRocksdbLibrary(dir)],
  },
  "lmdb-native": {
    releases: { from: "0.2.0", to: "0.2" },
    // LMDB's main branch has had one version number for years.
    unit: `the crate ${LMDB_CRATE.name}`,
    createRecipe(source) {
      if ("dir" in source) return createFolderRecipe((w) => compileLmdb(w, source.dir));
      const crate = { name: LMDB_CRATE.name, version: source.release };
      const recipe = createCrateRecipe(crate, (w, dir) => compileLmdb(w, `${dir}/lmdb`));
      return { ...recipe, detail: `${crate.name} ${crate.version}` };
    },
    listInputs(dir) {
      const source = findFile(dir, "libraries/liblmdb/mdb.c", "name the root of LMDB's repository");
      return listMatchingFiles(path.dirname(source), /\.[ch]$/);
    },
  },
  "sqlite-native": {
    releases: Object.keys(SQLITE_CRATES),
    createRecipe(source) {
      if ("dir" in source) {
        return createFolderRecipe((w) => compileSqlite(w, findAmalgamation(source.dir)));
      }
      const crate = { name: SQLITE_CRATE.name, version: SQLITE_CRATES[source.release]! };
      return createCrateRecipe(crate, (w, dir) => compileSqlite(w, `${dir}/sqlite3`));
    },
    listInputs: (dir) => listMatchingFiles(findAmalgamation(dir), /^sqlite3\.[ch]$/),
  },
  pebble: {
    releases: { from: "2.1.0", to: "2" },
    createRecipe: (source) => ({
      ...createGoRecipe("pebble", source),
      method: "with its public API only",
      isMethodRecorded: true,
      detail: "public API",
    }),
    listInputs: (dir) => listGoInputs("pebble", dir),
  },
  badger: {
    releases: { from: "4.5.0", to: "4" },
    createRecipe: (source) => createGoRecipe("badger", source),
    listInputs: (dir) => listGoInputs("badger", dir),
  },
  bbolt: {
    releases: { from: "1.3.10", to: "1" },
    createRecipe: (source) => createGoRecipe("bbolt", source),
    listInputs: (dir) => listGoInputs("bbolt", dir),
  },
  fjall: {
    releases: { from: "3.0.0", to: "3" },
    createRecipe: (source) => createRustRecipe("fjall", source),
    listInputs: (dir) => listRustInputs("fjall", dir),
  },
  redb: {
    releases: { from: "4.0.0", to: "5" },
    createRecipe: (source) => createRustRecipe("redb", source),
    listInputs: (dir) => listRustInputs("redb", dir),
  },
};

function createFolderRecipe(build: (workspace: Workspace) => Promise<void>): Recipe {
  return { origin: FOLDER_ORIGIN, method: FROM_SOURCE, tools: ["cc"], build };
}

/** Throws unless the pattern matches one file, to which any number of links may lead. */
function findFile(dir: string, pattern: string, fix: string): string {
  const matches = fs.globSync(pattern, { cwd: dir }).map((file) => path.join(dir, file));
  const files = [...new Set(matches.filter(isFile).map((file) => fs.realpathSync(file)))];
  if (files.length === 1) return files[0]!;
  if (files.length === 0) throw new Error(`it has no ${path.basename(pattern)}; ${fix}`);
  throw new Error(`it has both ${files[0]} and ${files[1]}; remove the one that is outdated`);
}

function findRocksdbLibrary(dir: string): string {
  const fix = "build it first, for example with `make shared_lib`";
  return findFile(dir, `${OUTPUT_FOLDERS}/librocksdb.{so*,dylib}`, fix);
}

function findAmalgamation(dir: string): string {
  return path.dirname(findFile(dir, `${OUTPUT_FOLDERS}/sqlite3.c`, "run `make sqlite3.c` first"));
}

/** Returns a text such as "fjall 3.0.0 to 3.x". */
export function describeRange(name: DriverName): string {
  const { releases, unit = name } = VERSION_SUPPORT[name];
  if (!("from" in releases)) return `${unit} ${releases.join(", ")}`;
  return `${unit} ${releases.from} to ${releases.to}.x`;
}

function isSupported(name: DriverName, release: string): boolean {
  const { releases } = VERSION_SUPPORT[name];
  if (!("from" in releases)) return releases.includes(release);
  const { from, to } = releases;
  const isBelowEnd = release.startsWith(`${to}.`) || compareVersions(release, to) < 0;
  return compareVersions(release, from) >= 0 && isBelowEnd;
}

/** The version must have passed `inspectVersion`. */
export function createVersionRecipe({ name, release = "", folder }: DriverChoice): Recipe {
  const source = folder === undefined ? { release } : { dir: fs.realpathSync(folder) };
  return VERSION_SUPPORT[name].createRecipe(source);
}

/**
 * Checks the version that a driver names, if any, and determines the state of a folder.
 *
 * @throws UsageError if the driver cannot be built with it
 */
export function inspectVersion(id: DriverId): void {
  const { name, release, folder } = parseDriverId(id);
  if (release !== undefined) checkRelease(name, release);
  if (folder === undefined || isCheckoutInherited(name, folder)) return;
  try {
    setCheckoutState(name, folder, readCheckout(name, folder));
  } catch (cause) {
    throw new UsageError(`engine ${id}: ${(cause as Error).message}`);
  }
}

function checkRelease(name: DriverName, release: string): void {
  if (!/^\d+\.\d+\.\d+(?:\.\d+)?(?:-[\w.-]+)?$/.test(release)) {
    const range = describeRange(name);
    const fix = `name a release in full (${range}), or a folder that starts with . or /`;
    throw new UsageError(`engine ${name}@${release}: that is no version; ${fix}`);
  }
  if (isSupported(name, release)) return;
  throw new UsageError(`engine ${name}@${release}: the driver supports ${describeRange(name)}`);
}

function readCheckout(name: DriverName, folder: string): CheckoutState {
  if (!isDirectory(folder)) {
    throw new Error(`${path.resolve(folder)} is no folder`);
  }
  const dir = fs.realpathSync(folder);
  return inspectCheckout(dir, VERSION_SUPPORT[name].listInputs(dir));
}

/** Throws if the folder no longer has the sources after which its build is named. */
export function checkUnchanged(name: DriverName, folder: string): void {
  if (readCheckout(name, folder).sources === findCheckoutState(name, folder)!.sources) return;
  throw new Error(`${folder} has changed during the build; run the command again`);
}

const FOLDER_BUILDS_MAX = 20;

/** Each state of a folder leaves a build, so the oldest ones are removed before another is made. */
export function removeOldFolderBuilds(name: DriverName): void {
  const cwd = getDriverDir(name);
  const dirs = fs.globSync(`${name}-checkout-*`, { cwd }).map((each) => path.join(cwd, each));
  dirs.sort((a, b) => fs.statSync(b).mtimeMs - fs.statSync(a).mtimeMs);
  for (const dir of dirs.slice(FOLDER_BUILDS_MAX)) fs.rmSync(dir, { recursive: true });
}
