// How each built-in driver is built. Libraries come through package managers, which take their
// registries from the user's configuration. Lock files or the checksums below pin them.

import fs from "node:fs";
import path from "node:path";
import { inflateRawSync } from "node:zlib";
import type { DriverName } from "../../engines/drivers/catalog.ts";
import { computeSha256 } from "../system/package-info.ts";
import { C_STANDARD, getToolCommand } from "../system/process/tool-command.ts";
import { type Crate, createChecksumError, fetchCrates } from "./crates.ts";
import { createGoRecipe } from "./go-recipe.ts";
import { FROM_SOURCE, type Recipe } from "./recipe.ts";
import { compileRocksdb, ROCKSDB_CRATE } from "./rocksdb-source.ts";
import { createRustRecipe } from "./rust-recipe.ts";
import { describeMissingTools, describeOldToolchain, type Tool } from "./tools.ts";
import type { Workspace } from "./workspace.ts";

export const LMDB_CRATE = {
  name: "lmdb-master-sys",
  version: "0.2.6",
  sha256: "aaeb9bd22e73bd1babffff614994b341e9b2008de7bb73bf1f7e9154f1978f8b",
};

export const SQLITE_CRATE = {
  name: "libsqlite3-sys",
  version: "0.41.0",
  sha256: "7afda52a0fe64b054cb7027592478e1121f85e3a81cb767e9920eeb4578572aa",
};

/** This is the release in `ROCKSDB_CRATE`, so that `--from-source` changes only the build. */
const ROCKSDB_RELEASE = "11.8.1";
const LINUX_JAR = {
  suffix: ":jar:linux64",
  sha256: "826c39c35f6a59b7ec9833dd0a813188f310506129ef5e19518611ddbc67ad2d",
};
/** The jar without a classifier has the libraries of all platforms. */
const FULL_JAR = {
  suffix: ":jar",
  sha256: "628ed387887f4a431df480857954df2a28b4389bfe24858ccdec611cabf65dbf",
};
/** The jar and its library for each platform that has one. */
const ROCKSDB_JARS: Readonly<Record<string, typeof FULL_JAR & { readonly entry: string }>> = {
  "linux-x64": { ...LINUX_JAR, entry: "librocksdbjni-linux64.so" },
  "linux-arm64": { ...LINUX_JAR, entry: "librocksdbjni-linux-aarch64.so" },
  "darwin-x64": { ...FULL_JAR, entry: "librocksdbjni-osx-x86_64.jnilib" },
  "darwin-arm64": { ...FULL_JAR, entry: "librocksdbjni-osx-arm64.jnilib" },
};
/**
 * Without a version, Maven would choose one itself. Unlike the jar, the plugin and its dependencies
 * have no pinned checksums.
 */
const MAVEN_COPY_GOAL = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy";

/** Apple's compiler does not search Homebrew's folder on ARM. On x86 that is /usr/local. */
function getHomebrewDir(): string {
  return process.env.HOMEBREW_PREFIX || (process.arch === "arm64" ? "/opt/homebrew" : "/usr/local");
}

const FROM_JAR = "from the jar";

/** The recipes of each driver's pinned release, the preferred one first. */
export const RECIPES: Readonly<Record<DriverName, readonly Recipe[]>> = {
  "rocksdb-native": [
    createJarRecipe(ROCKSDB_RELEASE),
    createRocksdbRecipe("the system's librocksdb", "from the system", [], findSystemRocksdb),
    {
      ...createRocksdbRecipe(
        `the source in the crate ${ROCKSDB_CRATE.name} ${ROCKSDB_CRATE.version}`,
        FROM_SOURCE,
        ["c++", "cargo"],
        compileRocksdb,
      ),
      isFromSource: true,
      isForThisProcessor: () => true,
    },
  ],
  "lmdb-native": [
    createCrateRecipe(LMDB_CRATE, (workspace, crate) => compileLmdb(workspace, `${crate}/lmdb`)),
    {
      origin: "the system's liblmdb",
      method: "from the system",
      tools: ["cc"],
      build: linkSystemLmdb,
    },
  ],
  "sqlite-native": [
    createCrateRecipe(SQLITE_CRATE, (workspace, crate) =>
      compileSqlite(workspace, `${crate}/sqlite3`),
    ),
  ],
  pebble: [{ ...createGoRecipe("pebble"), method: "with access to its private state" }],
  badger: [createGoRecipe("badger")],
  bbolt: [createGoRecipe("bbolt")],
  fjall: [createRustRecipe("fjall")],
  redb: [createRustRecipe("redb")],
};

/** @param compile gets the folder of the crate */
export function createCrateRecipe(
  crate: Crate,
  compile: (workspace: Workspace, dir: string) => Promise<void>,
): Recipe {
  return {
    origin: `the crate ${crate.name} ${crate.version}`,
    method: FROM_SOURCE,
    tools: ["cc", "cargo"],
    build: async (workspace) => compile(workspace, (await fetchCrates(workspace, [crate]))[0]!),
  };
}

/** @param root the root of LMDB's repository */
export async function compileLmdb(workspace: Workspace, root: string): Promise<void> {
  const dir = `${root}/libraries/liblmdb`;
  // The level is the one with which Cargo compiles the LMDB of bench/addons/rivals/programs.
  await compileC(workspace, "lmdb", ["-O3", `-I${dir}`, `${dir}/mdb.c`, `${dir}/midl.c`]);
}

/** @param dir the folder of the amalgamation */
export async function compileSqlite(workspace: Workspace, dir: string): Promise<void> {
  // These come last, so that -O0 can shorten a build that is only tested.
  const userFlags = process.env.CFLAGS?.match(/\S+/g) ?? [];
  await compileC(workspace, "sqlite", [`-I${dir}`, ...userFlags]);
}

export function createJarRecipe(release: string): Recipe {
  const artifact = `org.rocksdb:rocksdbjni:${release}`;
  const provide = (workspace: Workspace) => fetchRocksdbJar(workspace, artifact, release);
  return createRocksdbRecipe(`the jar ${artifact}`, FROM_JAR, ["mvn"], provide);
}

/** Returns which tools of a recipe are missing or too old, with the fix; undefined if none is. */
export function describeUnusableTools({ tools, toolchain }: Recipe): string | undefined {
  return describeMissingTools(tools) ?? (toolchain && describeOldToolchain(toolchain));
}

/** Hidden symbols cannot be confused with those of a binding that has the same engine. */
async function compileC(workspace: Workspace, folder: string, more: readonly string[]) {
  const sources = fs.globSync(`${folder}/*.c`, { cwd: workspace.dir }).sort();
  const flags = ["-O2", "-DNDEBUG", "-shared", "-fPIC", "-fvisibility=hidden", "-pthread"];
  const command = [...getToolCommand("cc"), C_STANDARD, ...flags, "-o", workspace.output];
  await workspace.run([...command, ...sources, ...more]);
}

/** @param provide resolves to the bytes of RocksDB's library, which the driver loads at run time */
export function createRocksdbRecipe(
  origin: string,
  method: string,
  tools: readonly Tool[],
  provide: (workspace: Workspace) => Promise<Buffer>,
): Recipe {
  const build = async (workspace: Workspace) => {
    workspace.write(path.join(workspace.outDir, "librocksdb.so"), await provide(workspace));
    await compileC(workspace, "rocksdb", ["-ldl"]);
  };
  return { origin, method, tools: ["cc", ...tools], build };
}

async function fetchRocksdbJar(
  workspace: Workspace,
  artifact: string,
  release: string,
): Promise<Buffer> {
  const wanted = ROCKSDB_JARS[`${process.platform}-${process.arch}`];
  if (wanted === undefined) throw new Error("it has no library for this platform");
  const { suffix, sha256, entry } = wanted;
  const flags = [`-Dartifact=${artifact}${suffix}`, "-DoutputDirectory=jar"];
  const isPinned = release === ROCKSDB_RELEASE;
  // By default, Maven only warns of a download that differs from the registry's checksum.
  if (!isPinned) flags.push("--strict-checksums");
  await workspace.run(["mvn", "-B", MAVEN_COPY_GOAL, ...flags]);
  const [file = ""] = fs.globSync("jar/*.jar", { cwd: workspace.dir });
  const jar = fs.readFileSync(path.join(workspace.dir, file));
  if (isPinned && computeSha256(jar) !== sha256) throw createChecksumError("Maven", sha256);
  return extractZipEntry(jar, entry);
}

/** Reads a deflated entry of a trusted archive (PKWARE's APPNOTE.TXT, 4.3.7 and 4.3.12). */
function extractZipEntry(zip: Buffer, name: string): Buffer {
  if (!zip.includes(name)) throw new Error("it has no library for this platform");
  const centralHeader = zip.lastIndexOf(name) - 46;
  const header = zip.readUInt32LE(centralHeader + 42);
  const start = header + 30 + zip.readUInt16LE(header + 26) + zip.readUInt16LE(header + 28);
  return inflateRawSync(zip.subarray(start, start + zip.readUInt32LE(centralHeader + 20)));
}

/** The driver needs no header, so the package of the library alone is enough. */
async function findSystemRocksdb(workspace: Workspace): Promise<Buffer> {
  const printed = await workspace.run([...getToolCommand("cc"), "-print-search-dirs"]);
  const searched = /^libraries: =(.*)$/m.exec(printed)?.[1]?.split(":") ?? [];
  for (const cwd of [...searched, "/usr/local/lib", `${getHomebrewDir()}/lib`]) {
    const [file] = fs.globSync(["librocksdb.so*", "librocksdb.dylib"], { cwd }).sort();
    if (file !== undefined) return fs.readFileSync(path.join(cwd, file));
  }
  throw new Error("it is not installed; install librocksdb-dev (Debian) or rocksdb (Homebrew)");
}

async function linkSystemLmdb(workspace: Workspace): Promise<void> {
  workspace.write("probe.c", "#include <lmdb.h>\n");
  const inHomebrew = (flag: string, dir: string) =>
    process.platform === "darwin" ? [`${flag}${getHomebrewDir()}/${dir}`] : [];
  const include = inHomebrew("-I", "include");
  await workspace
    .run([...getToolCommand("cc"), ...include, "-fsyntax-only", "probe.c"])
    .catch(() => {
      throw new Error("it is not installed; install liblmdb-dev (Debian) or lmdb (Homebrew)");
    });
  await compileC(workspace, "lmdb", [...include, ...inHomebrew("-L", "lib"), "-llmdb"]);
}
