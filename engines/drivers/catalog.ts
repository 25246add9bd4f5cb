// The built-in drivers: their sources, and where `ringbench drivers build` puts them.

import { createHash } from "node:crypto";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { nodeFileSystem } from "../storage/machine.ts";
import { findCheckoutState } from "./checkouts.ts";

interface CatalogEntry {
  readonly summary: string;
  /** The folders of its sources, within `DRIVER_SOURCES_DIR`. */
  readonly folders: readonly string[];
  /** The engine that reaches the same store through a Node binding. */
  readonly binding?: string;
  /** The pinned release, if only that is built with access to the engine's private state. */
  readonly privateRelease?: string;
}

export const DRIVERS = {
  "rocksdb-native": { summary: "RocksDB (C++)", folders: ["rocksdb"], binding: "rocksdb" },
  "lmdb-native": { summary: "LMDB (C)", folders: ["lmdb"], binding: "lmdb" },
  "sqlite-native": { summary: "SQLite (C)", folders: ["sqlite"] },
  pebble: { summary: "Pebble (Go)", folders: ["go", "pebble"], privateRelease: "2.1.7" },
  badger: { summary: "Badger (Go)", folders: ["go", "badger"] },
  bbolt: { summary: "bbolt (Go)", folders: ["go", "bbolt"] },
  fjall: { summary: "fjall (Rust)", folders: ["rust"] },
  redb: { summary: "redb (Rust)", folders: ["rust"] },
} as const satisfies Readonly<Record<string, CatalogEntry>>;

export type DriverName = keyof typeof DRIVERS;

export const DRIVER_NAMES = Object.keys(DRIVERS) as readonly DriverName[];

/** The drivers whose engines a program in each language can embed, by the name of the group. */
export const DRIVER_GROUPS: ReadonlyMap<string, readonly DriverName[]> = new Map([
  ["go", ["pebble", "badger", "bbolt"]],
  ["rust", ["fjall", "redb", "lmdb-native", "sqlite-native"]],
  ["c", ["rocksdb-native", "lmdb-native", "sqlite-native"]],
]);

export const DRIVER_GROUP_NAMES: readonly string[] = [...DRIVER_GROUPS.keys()];

/** Tells a user what to do about an engine that has no driver. */
export const OWN_DRIVER_ADVICE =
  "for another native engine, write a driver: `ringbench new engine DIR --language go` " +
  "(or rust, or c; see docs/extend/own-driver.md)";

const DRIVER_HEADER = fileURLToPath(new URL("./sources/ringbench_driver.h", import.meta.url));
export const DRIVER_SOURCES_DIR = path.dirname(DRIVER_HEADER);

export function isDriverName(name: string): name is DriverName {
  return Object.hasOwn(DRIVERS, name);
}

/** A driver with its pinned release, or with another version: `fjall@3.1.9`, `fjall@./fjall`. */
export type DriverId = DriverName | `${DriverName}@${string}`;

/** At most one of `release` and `folder` is present. */
export interface DriverChoice {
  readonly name: DriverName;
  readonly release?: string;
  /** The path as the user wrote it, which may be relative. */
  readonly folder?: string;
}

export function isDriverId(text: string): text is DriverId {
  return isDriverName(text.split("@", 1)[0]!);
}

export function parseDriverId(id: DriverId): DriverChoice {
  const at = id.indexOf("@");
  if (at < 0) return { name: id as DriverName };
  const name = id.slice(0, at) as DriverName;
  const version = id.slice(at + 1);
  return /^[./]/.test(version) ? { name, folder: version } : { name, release: version };
}

/** Returns `fjall` for `fjall@3.1.9`, and any other name unchanged. */
export function removeDriverVersion(engine: string): string {
  return isDriverId(engine) ? parseDriverId(engine).name : engine;
}

/** Returns `fjall@3.1.9` for `Fjall@v3.1.9`, and any name without a driver unchanged. */
export function normaliseDriverId(text: string): string {
  const id = text.replace(/^([^@]+)@(?:v(?=\d))?/, (_, name) => `${name.toLowerCase()}@`);
  return isDriverId(id) ? id : text;
}

/** Returns the folder for everything that is built for this platform. */
export function getDriverCacheDir(): string {
  const caches = process.env.XDG_CACHE_HOME || path.join(os.homedir(), ".cache");
  return path.resolve(caches, "ringbench", "drivers", `${process.platform}-${process.arch}`);
}

/**
 * Returns the folder of a driver, which also has a folder for each of its other versions. By
 * default it is named after the sources, so that a release never loads the build of another one.
 */
export function getDriverDir(name: DriverName): string {
  const own = () => path.join(getDriverCacheDir(), `${name}-${hashDriverSources(name)}`);
  return path.resolve(process.env.RINGBENCH_DRIVERS || own());
}

/** Returns the absolute path that the driver has once it is built. */
export function getDriverFile(id: DriverId): string {
  const choice = parseDriverId(id);
  return path.join(getDriverDir(choice.name), getVersionFolder(choice), `${choice.name}.so`);
}

/** The build of a folder is named after its sources, so a change never replaces one in use. */
function getVersionFolder({ name, release, folder }: DriverChoice): string {
  if (release !== undefined) return `${name}@${encodeURIComponent(release)}`;
  if (folder === undefined) return "";
  return `${name}-checkout-${findCheckoutState(name, folder)?.sources ?? "unknown"}`;
}

export function isDriverBuilt(id: DriverId): boolean {
  return nodeFileSystem.existsSync(getDriverFile(id));
}

/** Lists the header and the driver's sources, relative to `DRIVER_SOURCES_DIR`. */
export function listDriverSources(name: DriverName): string[] {
  const sources = DRIVERS[name].folders.flatMap((folder) => {
    const files = nodeFileSystem.listTreeSync!(path.join(DRIVER_SOURCES_DIR, folder));
    // An editor that runs Cargo leaves `target`, and the package has neither hidden files nor docs.
    const kept = files.filter((file) => !/^target\/|(?:^|\/)\.|\.md$/.test(file)).sort();
    return kept.map((file) => `${folder}/${file}`);
  });
  return [path.basename(DRIVER_HEADER), ...sources];
}

const sourceHashes = new Map<DriverName, string>();

export function hashDriverSources(name: DriverName): string {
  return sourceHashes.getOrInsertComputed(name, () => {
    const hash = createHash("sha256");
    for (const file of listDriverSources(name)) {
      const bytes = nodeFileSystem.readFileSync(path.join(DRIVER_SOURCES_DIR, file));
      hash.update(`${file}\0${bytes.length}\0`).update(bytes);
    }
    return hash.digest("hex").slice(0, 16);
  });
}
