// Adapts the engines of a command to the drivers that are built.

import {
  DRIVER_NAMES,
  DRIVERS,
  type DriverName,
  isDriverBuilt,
} from "../../engines/drivers/catalog.ts";
import { isBuiltInDriver } from "../../engines/registry.ts";
import { loadFfi } from "../../engines/storage/c-library.ts";
import { isInstalledPackage } from "../../engines/user-module.ts";
import { joinWithConjunction } from "../../reports/format.ts";
import { UsageError } from "../system/usage.ts";
import { NATIVE } from "./engine-list.ts";
import type { Spec } from "./fields.ts";

/** Lists the drivers that are built, and that this Node can load. */
function listUsableDrivers(): DriverName[] {
  return DRIVER_NAMES.filter((name) => isBuiltInDriver(name) && isDriverBuilt(name) && loadFfi());
}

/**
 * Replaces each binding by its driver, if that is usable.
 *
 * @param settings the values of `--setting`; a binding that one of them names is kept
 */
export function preferDrivers(engines: readonly string[], settings: readonly string[] = []) {
  const drivers = listUsableDrivers();
  return engines.map((engine) => {
    const driver = drivers.find((name) => {
      return "binding" in DRIVERS[name] && DRIVERS[name].binding === engine;
    });
    return settings.some((text) => text.startsWith(`${engine}.`)) ? engine : (driver ?? engine);
  });
}

/** Returns a message if default engines omit drivers that are built. */
export function describeOmittedDrivers(): string | undefined {
  const omitted = listUsableDrivers().filter((name) => !("binding" in DRIVERS[name]));
  if (omitted.length === 0) return undefined;
  const subject = `${joinWithConjunction(omitted)} ${omitted.length === 1 ? "is" : "are"}`;
  const fix = `--engines lsm,${NATIVE} has every built driver`;
  return `${subject} built, but not measured by default; ${fix}`;
}

/** Replaces `native` in `--engines` by the drivers that are not listed. Throws UsageError. */
export function withNativeEngines<T extends Spec>(spec: T): T {
  const entries = String(spec.engines ?? "").split(",");
  const at = entries.findIndex((entry) => entry.trim() === NATIVE);
  // Earlier releases loaded a user's package of this name.
  if (at < 0 || isInstalledPackage(NATIVE)) return spec;
  const drivers = listUsableDrivers();
  if (drivers.length === 0) {
    throw new UsageError(
      `--engines ${NATIVE}: no driver is built; run \`ringbench drivers build\``,
    );
  }
  const unlisted = drivers.filter((name) => !entries.some((entry) => entry.trim() === name));
  const expanded = entries.toSpliced(at, 1, ...unlisted);
  return { ...spec, engines: expanded.filter((entry) => entry.trim() !== NATIVE).join(",") };
}
