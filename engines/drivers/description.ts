// Reads the description that a driver contains (sources/ringbench_driver.h), without loading it.

import { createHash } from "node:crypto";
import { BATCH_LIMIT_NAMES } from "../batch-limits.ts";
import { findBatchLimitProblem } from "../declarations.ts";
import {
  type Capabilities,
  type EngineProfile,
  KEY_BYTES_MAX,
  VALUE_BYTES_MIN_SUPPORTED,
} from "../engine.ts";
import { EngineError } from "../errors.ts";
import { NATIVE_VALUE_BYTES_MAX } from "../native/native-engine.ts";
import type { SettingSpecs } from "../setting-specs.ts";
import { nodeFileSystem } from "../storage/machine.ts";

const HEADER_VERSION = 1;
const PREFIX = "ringbench-driver/";
const DESCRIPTION_BYTES_MAX = 64 * 1024;
/** A library may have tens of megabytes, which would otherwise count as the engine's memory. */
const BLOCK_BYTES = 256 * 1024;

export interface DriverDescription {
  /** The absolute path of the library. */
  readonly file: string;
  readonly name: string;
  readonly description: string;
  readonly version: string;
  readonly supports: Capabilities;
  readonly settings: SettingSpecs;
  /** A runtime of which a process can load only one copy. */
  readonly runtime?: string;
  readonly profiles: readonly DriverProfile[];
  readonly differences?: readonly string[];
  /** The file name extension of what `rb_export` writes, without the dot. */
  readonly exportExtension?: string;
}

export interface DriverProfile extends Omit<EngineProfile, "settings"> {
  readonly settings: Readonly<
    Record<
      string,
      string | number | boolean | { readonly cacheFraction: number; readonly max?: number }
    >
  >;
}

const DEFAULT_CAPABILITIES: Capabilities = {
  durability: ["os", "group", "sync"],
  scan: true,
  snapshot: false,
  scanIsolation: true,
  atomicBatch: true,
  synchronous: true,
  verify: false,
  checkpoint: false,
  compact: false,
  verifiesReads: false,
  persistent: true,
  minKeyBytes: 0,
  maxKeyBytes: KEY_BYTES_MAX,
  maxValueBytes: VALUE_BYTES_MIN_SUPPORTED,
};

const OPTIONAL_CAPABILITIES = [
  "osOnceFlushed",
  "weakSyncOn",
  "compactsOnWrites",
  "threads",
  ...BATCH_LIMIT_NAMES,
];
const FIELDS = [
  "name",
  "description",
  "version",
  "supports",
  "settings",
  "runtime",
  "profiles",
  "differences",
  "exportExtension",
];

/** A misspelled name would leave the default, which claims something else. */
function checkNames(file: string, given: object, valid: readonly string[], prefix = ""): void {
  const name = Object.keys(given).find((each) => !valid.includes(each));
  if (name === undefined) return;
  const problem = `the description of ${file} has the unknown field "${prefix}${name}"`;
  throw new EngineError("ENGINE_UNKNOWN", `${problem}; use one of ${valid.join(", ")}`);
}

/** A driver has only the settings that it declares. declarations.ts checks the rest. */
function checkProfiles(file: string, { profiles, settings = {} }: Partial<DriverDescription>) {
  for (const profile of Array.isArray(profiles) ? (profiles as DriverProfile[]) : []) {
    const prefix = `profiles.${profile?.name}.settings.`;
    checkNames(file, profile?.settings ?? {}, Object.keys(settings), prefix);
    for (const [name, value] of Object.entries(profile?.settings ?? {})) {
      if (typeof value !== "object" || (value?.cacheFraction > 0 && value.cacheFraction <= 1))
        continue;
      const problem = `in the description of ${file}, "${prefix}${name}" is not within the cache`;
      throw new EngineError("ENGINE_UNKNOWN", `${problem}; give a "cacheFraction" of at most 1`);
    }
  }
}

/** Throws ENGINE_UNKNOWN if the file is no driver, and ENGINE_UNAVAILABLE for another version. */
export function readDescription(file: string): DriverDescription {
  const createError = (problem: string) => {
    const fix = /(?:^|\/)librocksdb[^/]*$/.test(file)
      ? `measure it with --engines rocksdb-native --setting rocksdb-native.library=${file}`
      : "`ringbench new engine --language c` writes a driver to start from";
    return new EngineError("ENGINE_UNKNOWN", `${file} is not a driver: ${problem}; ${fix}`);
  };
  const [, version, json] = findDescription(file) ?? [];
  if (json === undefined) throw createError("it contains no description (RB_DESCRIBE)");
  if (Number(version) !== HEADER_VERSION) {
    throw new EngineError(
      "ENGINE_UNAVAILABLE",
      `${file} was built with version ${version} of ringbench_driver.h, but this release needs ` +
        `version ${HEADER_VERSION}; build it again with this release's header`,
    );
  }
  let fields: Partial<DriverDescription>;
  try {
    fields = JSON.parse(json);
  } catch (error) {
    throw createError(`its description is not valid JSON (${(error as Error).message})`);
  }
  for (const name of ["name", "description", "version"] as const) {
    if (typeof fields[name] !== "string") throw createError(`its description has no "${name}"`);
  }
  checkNames(file, fields, FIELDS);
  if (!/^[A-Za-z0-9]+$/.test(fields.exportExtension ?? "txt")) {
    throw createError('its "exportExtension" must consist of letters and digits, such as "go"');
  }
  const capabilities = [...Object.keys(DEFAULT_CAPABILITIES), ...OPTIONAL_CAPABILITIES];
  checkNames(file, fields.supports ?? {}, capabilities, "supports.");
  checkProfiles(file, fields);
  // The header has no functions for these.
  const fixed = { synchronous: true, verify: false, checkpoint: false };
  const supports = { ...DEFAULT_CAPABILITIES, ...fields.supports, ...fixed };
  if (supports.maxValueBytes > NATIVE_VALUE_BYTES_MAX || supports.maxKeyBytes > KEY_BYTES_MAX) {
    const limits = `keys to ${KEY_BYTES_MAX} bytes, and values to ${NATIVE_VALUE_BYTES_MAX}`;
    throw createError(`its description must limit ${limits}`);
  }
  const limitProblem = findBatchLimitProblem(supports);
  if (limitProblem !== undefined) throw createError(`in its description, ${limitProblem}`);
  return { settings: {}, profiles: [], ...fields, supports, file } as DriverDescription;
}

/** Returns what a driver supports with these settings: fjall's public API has no compaction. */
export function restrictCapabilities(
  supports: Capabilities,
  settings: Readonly<Record<string, unknown>> | undefined,
): Capabilities {
  return String(settings?.hiddenCompact) === "false" ? { ...supports, compact: false } : supports;
}

/** Returns the SHA-256 of a library, in hexadecimal. */
export function hashLibrary(file: string): string {
  const hash = createHash("sha256");
  for (const block of readBlocks(file, 0)) hash.update(block);
  return hash.digest("hex");
}

function findDescription(file: string): RegExpExecArray | undefined {
  const pattern = new RegExp(`^${PREFIX}(\\d+) (\\{[^\\0]*)\\0`);
  for (const block of readBlocks(file, DESCRIPTION_BYTES_MAX)) {
    for (let at = block.indexOf(PREFIX); at >= 0; at = block.indexOf(PREFIX, at + 1)) {
      const match = pattern.exec(block.toString("utf8", at, at + DESCRIPTION_BYTES_MAX));
      if (match !== null) return match;
    }
  }
  return undefined;
}

/** Yields the file in blocks, each of which also has the first `overlapBytes` of the next. */
export function* readBlocks(
  path: string,
  overlapBytes: number,
): Generator<Buffer, void, undefined> {
  const file = nodeFileSystem.openSync(path, "read");
  try {
    const block = Buffer.allocUnsafe(BLOCK_BYTES + overlapBytes);
    const sizeBytes = file.sizeSync();
    for (let position = 0; position < sizeBytes; position += BLOCK_BYTES) {
      yield block.subarray(0, file.readSync(block, 0, block.length, position));
    }
  } finally {
    file.closeSync();
  }
}
