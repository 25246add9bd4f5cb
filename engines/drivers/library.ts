// Loads a driver through `node:ffi`. sources/ringbench_driver.h specifies its functions.

import { EngineError, type EngineErrorCode } from "../errors.ts";
import { convertNativeError, NATIVE_VALUE_BYTES_MAX } from "../native/native-engine.ts";
import { claimRuntime } from "../native/runtimes.ts";
import { loadFfi } from "../storage/c-library.ts";
import { firstLine } from "../user-module.ts";
import type { DriverDescription } from "./description.ts";

export const ABSENT = -1;
export const ERROR_LIMIT = -6;

export interface DriverFunctions {
  open(
    dir: string,
    settings: Uint8Array,
    cacheBytes: number,
    flags: number,
    buffer: Uint8Array,
    bufferBytes: number,
  ): number;
  close(session: number): number;
  get(session: number, keyBytes: number, snapshot: number): number;
  put(session: number, keyBytes: number, valueBytes: number, sync: number): number;
  batch(
    session: number,
    bytes: Uint8Array,
    writes: Uint32Array,
    count: number,
    sync: number,
  ): number;
  seek(session: number, lower: number, upper: number, flags: number, snapshot: number): number;
  next(session: number, cursor: number, limit: number): number;
  end(session: number, cursor: number): number;
  sync(session: number): number;
  get_many?(
    session: number,
    bytes: Uint8Array,
    keys: Uint32Array,
    count: number,
    snapshot: number,
  ): number;
  stats?(session: number): number;
  export?(session: number): number;
  snapshot?(session: number): number;
  release?(session: number, snapshot: number): number;
  compact?(session: number): number;
  attach?(session: number, buffer: Uint8Array, bufferBytes: number): number;
  clients_revision?(): number;
  loop?(session: number, operation: number, count: number, records: number, seed: number): number;
}

type ArgumentType = "string" | "buffer" | "f64";
const numbers = (count: number) => Array<ArgumentType>(count).fill("f64");

const ARGUMENTS: Readonly<Record<keyof DriverFunctions, readonly ArgumentType[]>> = {
  open: ["string", "buffer", "f64", "f64", "buffer", "f64"],
  close: numbers(1),
  get: numbers(3),
  put: numbers(4),
  batch: ["f64", "buffer", "buffer", "f64", "f64"],
  seek: numbers(5),
  next: numbers(3),
  end: numbers(2),
  sync: numbers(1),
  get_many: ["f64", "buffer", "buffer", "f64", "f64"],
  stats: numbers(1),
  export: numbers(1),
  snapshot: numbers(1),
  release: numbers(2),
  compact: numbers(1),
  attach: ["f64", "buffer", "f64"],
  loop: numbers(5),
  clients_revision: [],
};

/** Libraries stay loaded, because a Go runtime cannot be unloaded (golang/go#11100). */
const loaded = new Map<string, { readonly library: object; readonly functions: DriverFunctions }>();

/** Throws ENGINE_UNAVAILABLE. */
export function loadDriver(description: DriverDescription): DriverFunctions {
  const { file, name, runtime, supports, exportExtension } = description;
  const known = loaded.get(file);
  if (known !== undefined) return known.functions;
  const createError = (problem: string, cause?: unknown) => {
    return new EngineError("ENGINE_UNAVAILABLE", `cannot load engine ${name}: ${problem}`, {
      cause,
    });
  };
  const ffi = loadFfi();
  if (ffi === undefined) {
    throw createError("this Node has no node:ffi; start it without --no-experimental-ffi");
  }
  if (runtime !== undefined) claimRuntime(runtime, file, name);
  const symbol = findUndefinedSymbol(file);
  if (symbol !== undefined) {
    const fix = "link the driver with the library or the object file that defines it";
    throw createError(`${file} has an undefined symbol: ${symbol}; ${fix}`);
  }
  let library: InstanceType<typeof ffi.DynamicLibrary>;
  try {
    library = new ffi.DynamicLibrary(file);
  } catch (cause) {
    throw createError(`${firstLine(cause)}; build the driver on this machine`, cause);
  }
  const isOptional: Partial<Record<string, boolean>> = {
    get_many: true,
    stats: true,
    loop: true,
    clients_revision: true,
    export: exportExtension === undefined,
    snapshot: !supports.snapshot,
    release: !supports.snapshot,
    compact: !supports.compact,
    attach: (supports.threads ?? "none") === "none",
  };
  const entries = Object.entries(ARGUMENTS).flatMap(([each, types]) => {
    try {
      return [[each, library.getFunction(`rb_${each}`, { return: "f64", arguments: types })]];
    } catch (cause) {
      if (isOptional[each]) return [];
      throw createError(`${file} does not export rb_${each}; see ringbench_driver.h`, cause);
    }
  });
  const functions = Object.fromEntries(entries) as DriverFunctions;
  // Go initialises its packages in the background, and makes the first call wait for that.
  functions.clients_revision?.();
  loaded.set(file, { library, functions });
  return functions;
}

/** RTLD_NOW and RTLD_NODELETE of Linux, in dlfcn.h. The linker of macOS finds such symbols. */
const BIND_NOW_AND_STAY = 0x2 | 0x1000;

/** `node:ffi` binds lazily, so an undefined symbol would end the process in its first call. */
function findUndefinedSymbol(file: string): string | undefined {
  try {
    if (process.platform === "linux") process.dlopen({ exports: {} }, file, BIND_NOW_AND_STAY);
    return undefined;
  } catch (error) {
    // A correct driver fails too, since it is no addon of Node.
    return /undefined symbol: (.*)/.exec(firstLine(error))?.[1];
  }
}

/** Holds a full chunk and then the longest record. Pages that are never touched take no memory. */
const BUFFER_BYTES = NATIVE_VALUE_BYTES_MAX + 256 * 1024;

let threadBuffer: Uint8Array<ArrayBuffer> | undefined;

/** Returns the buffer that all sessions of this thread share. */
export function getThreadBuffer(): Uint8Array<ArrayBuffer> {
  threadBuffer ??= new Uint8Array(BUFFER_BYTES);
  return threadBuffer;
}

const ERROR_CODES: Readonly<Record<number, EngineErrorCode>> = {
  [-3]: "ENGINE_CORRUPTION",
  [-4]: "ENGINE_NO_SPACE",
  [-5]: "ENGINE_OPTION",
  [ERROR_LIMIT]: "ENGINE_LIMIT",
};

/** Converts the negative result of the last call, and its message in the buffer, to an error. */
export function readError(result: number, what: string, dataDir: string): EngineError {
  const text = Buffer.from(getThreadBuffer().buffer, 0, 64 * 1024);
  const message = text.toString("utf8", 0, Math.max(0, text.indexOf(0)));
  return createDriverError(result, what, message, dataDir);
}

export function createDriverError(
  result: number,
  what: string,
  message: string,
  dataDir: string,
): EngineError {
  const code = ERROR_CODES[result];
  if (code === undefined) return convertNativeError(new Error(message), what, dataDir);
  if (code === "ENGINE_OPTION") {
    // The folder is not the cause, and may be a temporary one that the user has never seen.
    return new EngineError(code, `the driver refuses its settings: ${message}`, { cause: message });
  }
  const place = code === "ENGINE_CORRUPTION" && { file: dataDir, offset: 0 };
  return new EngineError(code, `${what}: ${message}`, { ...place });
}
