// Loads optional packages when their engine is opened, with a one-line error if they are missing.

import { createRequire } from "node:module";
import path from "node:path";
import { EngineError, getErrorMessage } from "../errors.ts";
import { nodeFileSystem } from "../storage/machine.ts";

const require = createRequire(import.meta.url);

/**
 * Loads the package of an engine with the given import. Throws ENGINE_UNAVAILABLE, with a one-line
 * message, if it is not installed or its native addon fails to load on this machine.
 */
export async function loadPackage(
  engine: string,
  packageName: string,
  load: () => Promise<unknown>,
): Promise<unknown> {
  try {
    return await load();
  } catch (cause) {
    const { code } = cause as { code?: string };
    const [reason] = getErrorMessage(cause).split("\n");
    throw new EngineError(
      "ENGINE_UNAVAILABLE",
      code === "ERR_MODULE_NOT_FOUND" && readInstalledVersion(packageName) === NOT_INSTALLED
        ? `engine ${engine} requires the package ${packageName}: npm install ${packageName}`
        : `engine ${engine}: cannot load the package ${packageName}: ${reason}`,
      { cause },
    );
  }
}

/**
 * Throws ENGINE_UNAVAILABLE if the package is missing on a platform for which it has no binary.
 * npm drops such an optional package silently, and installing it again would not help. A package
 * that the user has compiled is accepted.
 *
 * @param platforms the platforms with a prebuilt binary, in the form "linux-x64"
 */
export function checkPrebuilt(
  engine: string,
  packageName: string,
  platforms: readonly string[],
  platform = `${process.platform}-${process.arch}`,
): void {
  if (platforms.includes(platform) || readInstalledVersion(packageName) !== NOT_INSTALLED) return;
  throw new EngineError(
    "ENGINE_UNAVAILABLE",
    `engine ${engine}: the package ${packageName} has no binary for ${platform}, ` +
      `only for ${platforms.join(" and ")}; use another engine or machine`,
  );
}

/**
 * Throws ENGINE_UNAVAILABLE if the processor is missing instructions that the package's binary
 * requires, because the process would otherwise crash with SIGILL. `cpuInfo` is the text of
 * /proc/cpuinfo; the check is skipped if it lists no flags.
 */
export function checkCpuInstructions(
  engine: string,
  packageName: string,
  needed: readonly string[],
  cpuInfo = readCpuInfo(),
): void {
  const flags = /^flags\s*:(.*)$/m.exec(cpuInfo)?.[1]?.split(" ");
  const missing = needed.filter((name) => flags?.includes(name) === false);
  if (missing.length === 0) return;
  const names = missing.join(" and ").toUpperCase();
  throw new EngineError(
    "ENGINE_UNAVAILABLE",
    `engine ${engine}: the package ${packageName} requires ${names}, which this processor ` +
      "does not support; use another engine or machine",
  );
}

/** Returns the text of /proc/cpuinfo, or an empty string on systems other than Linux. */
function readCpuInfo(): string {
  try {
    return Buffer.from(nodeFileSystem.readFileSync("/proc/cpuinfo")).toString();
  } catch {
    return "";
  }
}

const NOT_INSTALLED = "not installed";

/**
 * Appends the revision of ringbench's adapter to a version. Raise it when the adapter's speed or
 * files change, so that journals, kept stores and baselines do not mix revisions. The first
 * revision is not named.
 */
export function appendAdapterRevision(version: string, revision: number): string {
  return version.endsWith(NOT_INSTALLED) ? version : `${version}, adapter ${revision}`;
}

/** Returns the version of the store itself. */
export function removeAdapterRevision(version: string): string {
  return version.replace(/, adapter \d+$/, "");
}

/** Returns the version in the package's package.json, or "not installed". */
export function readInstalledVersion(packageName: string): string {
  try {
    const main = require.resolve(packageName);
    const marker = path.join("node_modules", ...packageName.split("/"));
    const root = main.slice(0, main.lastIndexOf(marker) + marker.length);
    return String((require(path.join(root, "package.json")) as { version: unknown }).version);
  } catch {
    return NOT_INSTALLED;
  }
}
