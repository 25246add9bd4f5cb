// The facts that `ringbench drivers build` stores beside a driver, and their effect on loading it.

import os from "node:os";
import type { EngineModule } from "../engine.ts";
import { EngineError } from "../errors.ts";
import { appendAdapterRevision, removeAdapterRevision } from "../native/package.ts";
import { nodeFileSystem } from "../storage/machine.ts";
import { type CheckoutState, formatCheckoutState } from "./checkouts.ts";

export interface BuildRecord {
  /** The result of `hashDriverSources`. */
  readonly sources: string;
  /** The source of the engine's code. */
  readonly origin: string;
  /** The driver's revision at the time of the build. The first is not named. */
  readonly revision?: number;
  /** The result of `listProcessorFeatures`, if the compiler was free to use all of them. */
  readonly processorFeatures?: readonly string[];
  /** The compiler and its flags. */
  readonly compiler?: string;
  /** The engine that it was built for, if that named a version. A folder is absolute. */
  readonly id?: string;
  /** The value of `Recipe.detail`, such as "public API". */
  readonly detail?: string;
  /** The value of `EngineStats.buildMethod`. */
  readonly buildMethod?: string;
}

/** @param library the path of a driver */
export function getBuildRecordFile(library: string): string {
  return `${library.replace(/\.so$/, "")}.build.json`;
}

/** Returns undefined for a driver that was built in another way. */
export function readBuildRecord(library: string): BuildRecord | undefined {
  try {
    const bytes = nodeFileSystem.readFileSync(getBuildRecordFile(library));
    return JSON.parse(new TextDecoder().decode(bytes)) ?? undefined;
  } catch {
    return undefined;
  }
}

/**
 * The x86 flags of /proc/cpuinfo that stand for instructions which compilers or engines use. The
 * others change with the kernel and the microcode, and must not invalidate a build.
 */
const X86_INSTRUCTIONS =
  /^(?:s?sse|avx|a[mpd]x|bmi|fma|v?aes|v?pclmul|pni|abm|cx16|f16c|gfni|movbe|popcnt|sha|tbm|xop)/;

/** Lists the instruction sets of this processor. Without /proc, its model stands for them. */
export function listProcessorFeatures(): string[] {
  const file = "/proc/cpuinfo";
  const bytes = nodeFileSystem.existsSync(file) ? nodeFileSystem.readFileSync(file) : undefined;
  const [, title, list] =
    /^(flags|Features)\s*: (.*)$/m.exec(new TextDecoder().decode(bytes)) ?? [];
  if (list === undefined) return [os.cpus()[0]?.model ?? os.machine()];
  return list.split(" ").filter((name) => title === "Features" || X86_INSTRUCTIONS.test(name));
}

/** Lists what the driver may use and this processor lacks, which would end in SIGILL. */
export function listMissingFeatures({ processorFeatures }: BuildRecord): string[] {
  if (!Array.isArray(processorFeatures)) return [];
  const present = listProcessorFeatures();
  return processorFeatures.filter((name) => !present.includes(name));
}

/**
 * Adds the facts of the build to the version of a driver. Throws ENGINE_UNAVAILABLE if this
 * processor cannot run it.
 */
export function applyBuildRecord(
  module: EngineModule,
  library: string,
  checkout?: CheckoutState,
): EngineModule {
  const record = readBuildRecord(library);
  if (record === undefined) return module;
  const [missing] = listMissingFeatures(record);
  if (missing !== undefined) {
    const problem = `${library} was built for a processor with ${missing}, which this one lacks`;
    const fix = `run \`ringbench drivers build ${record.id ?? module.name}\` here`;
    const other = "or give each kind of machine its own RINGBENCH_DRIVERS";
    throw new EngineError("ENGINE_UNAVAILABLE", `${problem}; ${fix}, ${other}`);
  }
  const { revision = 1, origin, detail, buildMethod } = record;
  const details = [detail, checkout && formatCheckoutState(checkout)].filter(Boolean).join(", ");
  const version: EngineModule["version"] = (settings) => {
    const linked = removeAdapterRevision(module.version(settings));
    const text = details === "" ? linked : `${linked} (${details})`;
    return revision === 1 ? text : appendAdapterRevision(text, revision);
  };
  const open: EngineModule["open"] = async (options) => {
    const engine = await module.open(options);
    // RocksDB's setting replaces the library that was built.
    if (options.settings.library) return engine;
    const readStats = engine.stats.bind(engine);
    const facts = { buildOrigin: origin, ...(buildMethod !== undefined && { buildMethod }) };
    engine.stats = () => ({ ...readStats(), ...facts });
    return engine;
  };
  return { ...module, version, open };
}
