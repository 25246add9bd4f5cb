// Finds the native code that runs a driver's clients: the driver's own, if it is written in Go, or
// else a small library in C (engines/drivers/sources/clients/), which is compiled on first use.

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { DRIVER_SOURCES_DIR, getDriverCacheDir } from "../../../engines/drivers/catalog.ts";
import type { DriverDescription } from "../../../engines/drivers/description.ts";
import { loadFfi } from "../../../engines/storage/c-library.ts";
import { C_STANDARD, getToolCommand } from "../../system/process/tool-command.ts";
import { CLIENTS_REVISION } from "./protocol.ts";

export interface ClientHost {
  readonly kind: "threads" | "goroutines";
  /** A Go driver has the revision of the release which built it. */
  revision(): number;
  start(memory: Uint8Array, firstSession: number, firstBuffer: Uint8Array, driver: string): number;
  stop(pool: number): number;
  wake(pool: number, wakesAll: number): number;
  now(): number;
  /** Only the C library has it. */
  lend?(pool: number, durationNs: number): number;
}

const ARGUMENTS = {
  revision: [],
  start: ["buffer", "f64", "buffer", "string"],
  stop: ["f64"],
  wake: ["f64", "f64"],
  now: [],
  lend: ["f64", "f64"],
} as const;

const SOURCES_DIR = path.join(DRIVER_SOURCES_DIR, "clients");
const COMPILE_TIMEOUT_MS = 120_000;

/** The hosts by the file of their driver. A string says why a driver has none. */
const hosts = new Map<string, ClientHost | string>();

/** Returns the host for the clients of a loaded driver, or the reason why it has none. */
export function loadClientHost({ file, supports }: DriverDescription): ClientHost | string {
  return hosts.getOrInsertComputed(file, () => {
    const own = supports.threads === "all" ? bindHost(file, "goroutines") : undefined;
    return own ?? loadThreadHost();
  });
}

/**
 * Compiles the C library into a folder of drivers, unless it is there, so that they also run on a
 * machine without a compiler. Returns the reason if that fails.
 */
export function buildThreadHost(dir = listHostDirs()[0]!): string | undefined {
  const file = path.join(dir, nameHostFile());
  if (fs.existsSync(file)) return undefined;
  const [program = "", ...args] = getToolCommand("cc");
  const flags = [C_STANDARD, "-O2", "-shared", "-fPIC", "-fvisibility=hidden", "-pthread"];
  const sources = listSources().filter((source) => source.endsWith(".c"));
  try {
    fs.mkdirSync(dir, { recursive: true });
    // Several processes or threads may compile it at once.
    using temporary = fs.mkdtempDisposableSync(path.join(dir, "clients-"));
    const output = path.join(temporary.path, "clients.so");
    const command = [...args, ...flags, "-o", output, ...sources, "-ldl", "-lm"];
    const { error, status } = spawnSync(program, command, { timeout: COMPILE_TIMEOUT_MS });
    if (error !== undefined) return `${program} could not be run`;
    if (status !== 0) return `${program} could not compile ${SOURCES_DIR}`;
    fs.renameSync(output, file);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

function loadThreadHost(): ClientHost | string {
  const bindIn = (dir: string) => bindHost(path.join(dir, nameHostFile()), "threads");
  for (const dir of listHostDirs()) {
    const host = bindIn(dir);
    if (host !== undefined) return host;
  }
  const compileIn = (dir: string) => {
    return buildThreadHost(dir) ?? bindIn(dir) ?? `the library in ${dir} could not be loaded`;
  };
  const cached = compileIn(getDriverCacheDir());
  if (typeof cached !== "string") return cached;
  // The cache may be read-only. A loaded library outlives its file.
  using temporary = fs.mkdtempDisposableSync(path.join(os.tmpdir(), "ringbench-"));
  return compileIn(temporary.path);
}

function listHostDirs(): string[] {
  const chosen = process.env.RINGBENCH_DRIVERS;
  return [...(chosen ? [path.resolve(chosen)] : []), getDriverCacheDir()];
}

function listSources(): string[] {
  const own = fs.globSync("*.[ch]", { cwd: SOURCES_DIR }).sort();
  return [...own, "../ringbench_driver.h"].map((name) => path.join(SOURCES_DIR, name));
}

function nameHostFile(): string {
  const hash = createHash("sha256").update(`${process.platform} ${process.arch}`);
  for (const source of listSources()) hash.update(fs.readFileSync(source));
  return `clients-${hash.digest("hex").slice(0, 16)}.so`;
}

/** Returns undefined if the file cannot be loaded, or has no clients of the current revision. */
function bindHost(file: string, kind: ClientHost["kind"]): ClientHost | undefined {
  try {
    const library = new (loadFfi()!.DynamicLibrary)(file);
    const wanted = Object.entries(ARGUMENTS).filter(
      ([name]) => name !== "lend" || kind === "threads",
    );
    const functions = wanted.map(([name, types]) => {
      return [name, library.getFunction(`rb_clients_${name}`, { return: "f64", arguments: types })];
    });
    // The reference keeps the library from being collected and unloaded.
    const host: ClientHost = { kind, library, ...Object.fromEntries(functions) };
    return host.revision() >= CLIENTS_REVISION ? host : undefined;
  } catch {
    return undefined;
  }
}
