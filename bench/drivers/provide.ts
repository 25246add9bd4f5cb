// Makes the engines that a user has named available, by building the drivers that are missing.
// Every command and library call comes through here, after it has checked its other input, and
// before it starts a clock or a process that needs the engines.

import {
  type DriverId,
  getDriverFile,
  isDriverBuilt,
  removeDriverVersion,
} from "../../engines/drivers/catalog.ts";
import { EngineError } from "../../engines/errors.ts";
import { removeAdapterRevision } from "../../engines/native/package.ts";
import {
  isBuiltInEngine,
  isCatalogDriver,
  isUnbuiltDriver,
  isVersionedDriver,
  loadEngine,
  normaliseEngineName,
} from "../../engines/registry.ts";
import { loadFfi } from "../../engines/storage/c-library.ts";
import { isInstalledPackage } from "../../engines/user-module.ts";
import { joinWithConjunction } from "../../reports/format.ts";
import type { WarningSink } from "../system/usage.ts";
import type { BuildOptions } from "./workspace.ts";

export const NO_FFI = "this Node has no node:ffi; start it without --no-experimental-ffi";

interface ProvideOptions extends Omit<BuildOptions, "report">, WarningSink {
  /** Whether to say only what would be built. Default: false. */
  readonly isDryRun?: boolean;
}

/** Whether `provideEngines` may have work to do. */
export function needsProviding(engines: readonly string[]): boolean {
  const names = engines.map(normaliseEngineName);
  return names.some((name) => isUnbuiltDriver(name) || isVersionedDriver(name));
}

/** Says which version each driver has, if any names one. The tables show only their names. */
export async function describeVersions(engines: readonly string[]): Promise<string | undefined> {
  const drivers = [...new Set(engines.map(normaliseEngineName))].filter(isCatalogDriver);
  const versioned = drivers.filter(isVersionedDriver).map(removeDriverVersion);
  const texts: string[] = [];
  for (const id of drivers.filter((each) => versioned.includes(removeDriverVersion(each)))) {
    // The benchmark reports a driver that cannot be loaded.
    const module = await loadEngine(id).catch(() => undefined);
    if (module !== undefined) texts.push(`${id} is ${removeAdapterRevision(module.version())}`);
  }
  return texts.length === 0 ? undefined : texts.join("; ");
}

/**
 * Resolves to whether it has begun to build. If the signal stops it, some drivers remain unbuilt.
 *
 * Before anything is built, rejects with ENGINE_UNKNOWN for a misspelled engine, with UsageError
 * for versions that cannot be built or compared, and with ENGINE_UNAVAILABLE for a missing
 * toolchain. Also rejects as `buildDriver` does.
 *
 * @param engines names, paths and packages, without groups, labels and settings
 */
export async function provideEngines(
  engines: readonly string[],
  { signal, timer, warn, isDryRun }: ProvideOptions,
): Promise<boolean> {
  if (!needsProviding(engines)) return false;
  const names = [...new Set(engines.map(normaliseEngineName))];
  for (const name of names) {
    // Loading a name that resolves to nothing gives the usual error, and runs no code.
    const isKnown = isBuiltInEngine(name) || isCatalogDriver(name) || isInstalledPackage(name);
    if (!isKnown) await loadEngine(name);
  }
  // These modules are loaded late, because few commands have anything to build.
  const { buildDriver, describeObstacles } = await import("./build.ts");
  const { checkAlikeBuilds, checkAlikeMethods, listDueBuilds } = await import("./alike-builds.ts");
  const { inspectVersion } = await import("./versions.ts");
  const { buildThreadHost } = await import("../measure/native/host.ts");
  const drivers = names.filter(isCatalogDriver);
  for (const id of drivers) inspectVersion(id);
  checkAlikeMethods(drivers);
  const missing = listDueBuilds(drivers, []);
  if (missing.length === 0) return false;
  const obstacles = loadFfi() === undefined ? NO_FFI : describeObstacles(missing);
  const them = missing.length === 1 ? "it" : "them";
  const state = `${joinWithConjunction(missing)} ${missing.length === 1 ? "is" : "are"} not built`;
  if (isDryRun) {
    warn(`${state}: a real run would build ${them} first, and this plan may omit ${them}`);
    if (obstacles !== undefined) warn(obstacles);
    return false;
  }
  if (obstacles !== undefined) throw new EngineError("ENGINE_UNAVAILABLE", obstacles);
  warn(`${state}: building ${them} now, which is needed once and may take minutes`);
  const built: DriverId[] = [];
  try {
    for (let due = missing; due.length > 0; due = listDueBuilds(drivers, built)) {
      const id = due[0]!;
      const report = (line: string) => warn(`${id}: ${line}`);
      const isForced = isDriverBuilt(id);
      if (isForced) report("building it again, so that all its versions are built the same way");
      await buildDriver(id, { isForced }, { signal, timer, report });
      report(`built: ${getDriverFile(id)}`);
      built.push(id);
    }
    checkAlikeBuilds(drivers);
    // The first trial would compile this otherwise. It also reports a failure to do so.
    buildThreadHost();
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return true;
}
