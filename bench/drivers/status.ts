// The state of a built-in driver on this machine.

import fs from "node:fs";
import path from "node:path";
import { readBuildRecord } from "../../engines/drivers/build-record.ts";
import {
  DRIVER_NAMES,
  DRIVERS,
  type DriverId,
  getDriverDir,
  getDriverFile,
  isDriverBuilt,
  isDriverId,
  parseDriverId,
} from "../../engines/drivers/catalog.ts";
import { removeAdapterRevision } from "../../engines/native/package.ts";
import { isCatalogDriver, loadEngine } from "../../engines/registry.ts";
import { loadFfi } from "../../engines/storage/c-library.ts";
import type { DriverStatus } from "../../reports/model/commands/drivers.ts";
import { UsageError } from "../system/usage.ts";
import { findInstalledRecipe, listRecipes } from "./build.ts";
import { NO_FFI } from "./provide.ts";
import { describeUnusableTools } from "./recipes.ts";
import { compareVersions } from "./tools.ts";
import { inspectVersion } from "./versions.ts";

/** Lists each driver, and then the releases and folders that it has been built with. */
export function listDriverIds(): DriverId[] {
  return DRIVER_NAMES.flatMap((name) => {
    const cwd = getDriverDir(name);
    const ids = fs.globSync(`*/${name}.so`, { cwd }).flatMap((file) => {
      return readBuildRecord(path.join(cwd, file))?.id ?? [];
    });
    const present = [...new Set(ids)].filter(isDriverId).filter((id) => {
      try {
        inspectVersion(id);
        return true;
      } catch (error) {
        // The folder is gone, as the base of a gate always is.
        if (error instanceof UsageError) return false;
        throw error;
      }
    });
    return [name, ...present.sort(compareVersions)];
  });
}

/** A folder must have been inspected. */
export async function getDriverStatus(name: DriverId): Promise<DriverStatus> {
  const { summary } = DRIVERS[parseDriverId(name).name];
  const known = { name, engine: summary, file: getDriverFile(name) };
  const command = `run \`ringbench drivers build ${name}\``;
  if (!isDriverBuilt(name)) {
    const missing = listRecipes(name, false).map(describeUnusableTools);
    return { ...known, state: "not built", advice: missing.at(-1) ?? command };
  }
  const createUnusable = (advice: string) => ({ ...known, state: "unusable", advice }) as const;
  if (!isCatalogDriver(name)) {
    return createUnusable(`the installed package ${name} has its name; use the path ${known.file}`);
  }
  if (loadFfi() === undefined) return createUnusable(NO_FFI);
  try {
    const version = removeAdapterRevision((await loadEngine(name)).version());
    const recipe = findInstalledRecipe(name);
    if (recipe !== undefined) return { ...known, state: "built", version, origin: recipe.origin };
    const advice = `it was not built from this release's sources; ${command}`;
    return { ...known, state: "outdated", version, advice };
  } catch (error) {
    return createUnusable((error as Error).message);
  }
}
