// Builds the programs of ../plain-clients/c/, each with the engine's release and the compile-time
// options of its driver.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { fetchCrates } from "../../bench/drivers/crates.ts";
import { LMDB_CRATE, SQLITE_CRATE } from "../../bench/drivers/recipes.ts";
import { ROCKSDB_CRATE } from "../../bench/drivers/rocksdb-source.ts";
import { computeSha256 } from "../../bench/system/package-info.ts";
import { C_STANDARD, getToolCommand } from "../../bench/system/process/tool-command.ts";
import { DRIVER_SOURCES_DIR, getDriverDir } from "../../engines/drivers/catalog.ts";
import type { C_ENGINES } from "./cases.ts";
import { runProgram } from "./program.ts";

const SOURCES_DIR = fileURLToPath(new URL("../plain-clients/c", import.meta.url));
const COMPILE = [...getToolCommand("cc"), C_STANDARD, "-O2", "-DNDEBUG", "-pthread"];

const BUILDS = {
  "sqlite-native": { crate: SQLITE_CRATE, source: "sqlite.c", listArgs: compileSqlite },
  "lmdb-native": {
    crate: LMDB_CRATE,
    source: "lmdb.c",
    listArgs(crate: string) {
      const dir = `${crate}/lmdb/libraries/liblmdb`;
      return ["-O3", `-I${dir}`, `${dir}/mdb.c`, `${dir}/midl.c`];
    },
  },
  "rocksdb-native": {
    crate: ROCKSDB_CRATE,
    source: "rocksdb.c",
    listArgs(crate: string) {
      const dir = getDriverDir("rocksdb-native");
      return [`-I${crate}/rocksdb/include`, `-L${dir}`, "-lrocksdb", `-Wl,-rpath,${dir}`];
    },
  },
};

export async function buildPlainC(engine: (typeof C_ENGINES)[number], program: string) {
  const { crate, source, listArgs } = BUILDS[engine];
  const dir = `${program}-crate`;
  fs.mkdirSync(path.join(dir, "src"), { recursive: true });
  const [crateDir] = await fetchCrates(
    {
      dir,
      write: (name, content) => fs.writeFileSync(path.join(dir, name), content),
      run: async (command) => runProgram([...command, "--manifest-path", `${dir}/Cargo.toml`]),
    },
    [crate],
  );
  const sources = ["main.c", source].map((name) => path.join(SOURCES_DIR, name));
  runProgram([...COMPILE, "-o", program, ...sources, ...listArgs(crateDir!, dir)]);
}

/** SQLite takes a minute to compile, so its object is kept in `dir`. */
function compileSqlite(crate: string, dir: string): string[] {
  const library = path.join(DRIVER_SOURCES_DIR, "sqlite", "amalgamation.c");
  const include = `-I${crate}/sqlite3`;
  const compile = [...COMPILE, include];
  const inputs = [...compile, runProgram([...compile, "--version"]), fs.readFileSync(library)];
  const object = path.join(dir, `${computeSha256(inputs.join()).slice(0, 16)}.o`);
  if (!fs.existsSync(object)) {
    runProgram([...compile, "-c", "-o", `${object}.part`, library]);
    fs.renameSync(`${object}.part`, object);
  }
  return [include, object];
}
