// Builds and installs one built-in driver.
//
//  1. Lock the driver's work folder, or wait for the build that has it.
//  2. Try its recipes in order, until one succeeds or is the one that the installed driver has.
//  3. Install each file by a rename, and then a record of the sources and the recipe. A command
//     that has loaded the previous files keeps them, and a build that is stopped changes nothing.

import fs from "node:fs";
import path from "node:path";
import {
  type BuildRecord,
  getBuildRecordFile,
  listMissingFeatures,
  listProcessorFeatures,
  readBuildRecord,
} from "../../engines/drivers/build-record.ts";
import {
  type DriverId,
  type DriverName,
  getDriverCacheDir,
  getDriverDir,
  getDriverFile,
  hashDriverSources,
  isDriverBuilt,
  parseDriverId,
} from "../../engines/drivers/catalog.ts";
import { readDescription } from "../../engines/drivers/description.ts";
import { EngineError } from "../../engines/errors.ts";
import { toAbsoluteEngine } from "../../engines/registry.ts";
import type { FolderLock } from "../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../engines/storage/machine.ts";
import { saveFile } from "../../engines/storage/save-file.ts";
import { joinWithConjunction } from "../../reports/format.ts";
import { sleep } from "../measure/time/timer.ts";
import type { Recipe } from "./recipe.ts";
import { describeUnusableTools, RECIPES } from "./recipes.ts";
import { describeCompiler, omitRepeatedFixes } from "./tools.ts";
import {
  checkUnchanged,
  createVersionRecipe,
  describeRange,
  removeOldFolderBuilds,
} from "./versions.ts";
import { type BuildOptions, Workspace } from "./workspace.ts";

const LOCK_RETRY_NS = 200e6;

/**
 * Raise a revision when the defaults of a driver or its speed change. It becomes part of the
 * version, so that baselines and histories note the change, and journals do not mix revisions.
 */
const REVISIONS: Readonly<Record<DriverName, number>> = {
  "rocksdb-native": 5,
  "lmdb-native": 4,
  "sqlite-native": 2,
  pebble: 6,
  badger: 2,
  bbolt: 2,
  fjall: 3,
  redb: 4,
};

function listAllRecipes(id: DriverId): readonly Recipe[] {
  const choice = parseDriverId(id);
  return id === choice.name ? RECIPES[choice.name] : [createVersionRecipe(choice)];
}

/** Returns the recipe of the installed driver, if it has today's sources and runs here. */
export function findInstalledRecipe(id: DriverId): Recipe | undefined {
  const { name } = parseDriverId(id);
  const record = readBuildRecord(getDriverFile(id));
  if (!isDriverBuilt(id) || record?.sources !== hashDriverSources(name)) return undefined;
  if ((record.revision ?? 1) < REVISIONS[name]) return undefined;
  if (listMissingFeatures(record).length > 0) return undefined;
  return listAllRecipes(id).find(({ origin }) => origin === record.origin);
}

/** Every driver but RocksDB's is compiled from source anyway. */
export function listRecipes(id: DriverId, isFromSource: boolean): readonly Recipe[] {
  const all = listAllRecipes(id);
  const wanted = all.filter((recipe) => (recipe.isFromSource ?? false) === isFromSource);
  return wanted.length > 0 ? wanted : all;
}

/** Says which of the drivers lack a toolchain for each recipe; undefined if none does. */
export function describeObstacles(names: readonly DriverId[]): string | undefined {
  const byReason = Map.groupBy(names, (name) => {
    const problems = listRecipes(name, false).map((recipe) => {
      const obstacle = describeUnusableTools(recipe);
      return obstacle && `from ${recipe.origin}: ${obstacle}`;
    });
    return problems.includes(undefined) ? undefined : problems.join("; nor ");
  });
  const lines = [...byReason].flatMap(([reason, blocked]) => {
    return reason === undefined ? [] : `cannot build ${joinWithConjunction(blocked)} ${reason}`;
  });
  return lines.length === 0 ? undefined : omitRepeatedFixes(lines).join("; ");
}

interface BuildRequest {
  readonly isFromSource?: boolean;
  /** Whether to replace a build that is up to date. */
  readonly isForced?: boolean;
}

/**
 * Resolves to whether the driver had to be built. Rejects with ENGINE_UNAVAILABLE, which says what
 * each recipe lacks, or with the reason of the signal.
 */
export async function buildDriver(
  id: DriverId,
  { isFromSource = false, isForced = false }: BuildRequest,
  options: BuildOptions,
): Promise<boolean> {
  const { name, folder } = parseDriverId(id);
  const recipes = listRecipes(id, isFromSource);
  // This needs no lock, and so also works where nothing can be written.
  if (!isForced && isInstalled(id, recipes[0]!)) return false;
  // All versions share this folder, and so what Cargo and Go have cached for it.
  const dir = path.join(getDriverCacheDir(), "work", name);
  for (const each of [dir, getDriverDir(name)]) makeWritableDir(each);
  const lock = await waitForLock(dir, options);
  const buildDir = path.join(dir, "build");
  const logFile = path.join(dir, "build.log");
  const problems: string[] = [];
  try {
    fs.rmSync(logFile, { force: true });
    if (folder !== undefined) removeOldFolderBuilds(name);
    for (const recipe of recipes) {
      if (!isForced && isInstalled(id, recipe)) return false;
      try {
        const obstacle = describeUnusableTools(recipe);
        if (obstacle !== undefined) throw new Error(obstacle);
        for (const problem of problems) options.report(`cannot build ${problem}`);
        options.report(`building from ${recipe.origin}`);
        const workspace = new Workspace(name, buildDir, logFile, options);
        await recipe.build(workspace);
        if (folder !== undefined) checkUnchanged(name, folder);
        install(id, workspace, recipe);
        return true;
      } catch (error) {
        options.signal.throwIfAborted();
        problems.push(`from ${recipe.origin}: ${(error as Error).message}`);
      }
    }
  } finally {
    fs.rmSync(buildDir, { recursive: true, force: true });
    lock.release();
  }
  const message = `cannot build ${id} ${problems.join("; nor ")}${adviseAfterFailure(id)}`;
  throw new EngineError("ENGINE_UNAVAILABLE", message);
}

function adviseAfterFailure(id: DriverId): string {
  const { name, release, folder } = parseDriverId(id);
  if (release !== undefined) return `; check that ${name} has a release ${release}`;
  if (folder === undefined) return "";
  return `; if the folder compiles alone: the driver is written for ${describeRange(name)}`;
}

/** A build from source is never replaced by one from a library, since it is the better one. */
function isInstalled(id: DriverId, recipe: Recipe): boolean {
  const installed = findInstalledRecipe(id);
  return installed?.origin === recipe.origin || installed?.isFromSource === true;
}

function makeWritableDir(dir: string): void {
  try {
    fs.mkdirSync(dir, { recursive: true });
    fs.accessSync(dir, fs.constants.W_OK);
  } catch (cause) {
    const isChosen = dir === path.resolve(process.env.RINGBENCH_DRIVERS ?? "");
    const fix = `set ${isChosen ? "RINGBENCH_DRIVERS" : "XDG_CACHE_HOME"} to a writable folder`;
    const { code } = cause as NodeJS.ErrnoException;
    throw new EngineError("ENGINE_IO", `cannot write to ${dir} (${code}); ${fix}`, { cause });
  }
}

async function waitForLock(dir: string, options: BuildOptions): Promise<FolderLock> {
  for (let attempt = 0; ; attempt++) {
    options.signal.throwIfAborted();
    try {
      return nodeFileSystem.lockSync(dir);
    } catch (error) {
      if ((error as EngineError).code !== "ENGINE_LOCKED") throw error;
    }
    if (attempt === 0) options.report("waiting for another build of this driver");
    await sleep(options.timer, LOCK_RETRY_NS);
  }
}

function install(id: DriverId, { outDir, output }: Workspace, recipe: Recipe): void {
  readDescription(output);
  const { name } = parseDriverId(id);
  const dir = path.dirname(getDriverFile(id));
  fs.mkdirSync(dir, { recursive: true });
  // The driver comes last, because it counts as built as soon as it exists.
  const others = fs.readdirSync(outDir).filter((file) => file !== path.basename(output));
  const recordFile = getBuildRecordFile(getDriverFile(id));
  fs.rmSync(recordFile, { force: true });
  for (const file of [...others, path.basename(output)]) {
    saveFile(path.join(dir, file), fs.readFileSync(path.join(outDir, file)));
  }
  const { origin, detail, toolchain } = recipe;
  const record: BuildRecord = {
    sources: hashDriverSources(name),
    origin,
    revision: REVISIONS[name],
    compiler: describeCompiler(toolchain, output),
    ...(id !== name && { id: toAbsoluteEngine(id) }),
    ...(detail !== undefined && { detail }),
    ...(recipe.isMethodRecorded && { buildMethod: recipe.method }),
    ...(recipe.isForThisProcessor?.() && { processorFeatures: listProcessorFeatures() }),
  };
  saveFile(recordFile, `${JSON.stringify(record)}\n`);
}
