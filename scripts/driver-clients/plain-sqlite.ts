// Builds ../plain-clients/c/, with the SQLite and the compile-time options of the driver.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { fetchCrates } from "../../bench/drivers/crates.ts";
import { SQLITE_CRATE } from "../../bench/drivers/recipes.ts";
import { computeSha256 } from "../../bench/system/package-info.ts";
import { C_STANDARD, getToolCommand } from "../../bench/system/process/tool-command.ts";
import { DRIVER_SOURCES_DIR } from "../../engines/drivers/catalog.ts";
import { runProgram } from "./program.ts";

const MAIN = fileURLToPath(new URL("../plain-clients/c/main.c", import.meta.url));
const LIBRARY = path.join(DRIVER_SOURCES_DIR, "sqlite", "amalgamation.c");

export async function buildPlainSqlite(program: string): Promise<void> {
  const dir = `${program}-crate`;
  fs.mkdirSync(path.join(dir, "src"), { recursive: true });
  const [crate] = await fetchCrates(
    {
      dir,
      write: (name, content) => fs.writeFileSync(path.join(dir, name), content),
      run: async (command) => runProgram([...command, "--manifest-path", `${dir}/Cargo.toml`]),
    },
    [SQLITE_CRATE],
  );
  const flags = [C_STANDARD, "-O2", "-DNDEBUG", "-pthread", `-I${crate}/sqlite3`];
  const compile = [...getToolCommand("cc"), ...flags];
  // SQLite takes a minute to compile, so it is kept.
  const inputs = [...compile, runProgram([...compile, "--version"]), fs.readFileSync(LIBRARY)];
  const object = path.join(dir, `${computeSha256(inputs.join()).slice(0, 16)}.o`);
  if (!fs.existsSync(object)) {
    runProgram([...compile, "-c", "-o", `${object}.part`, LIBRARY]);
    fs.renameSync(`${object}.part`, object);
  }
  runProgram([...compile, "-o", program, MAIN, object]);
}
