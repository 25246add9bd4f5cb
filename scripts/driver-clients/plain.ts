// Builds and runs the programs of ../plain-clients/.

import path from "node:path";
import { fileURLToPath } from "node:url";
import { computeSha256 } from "../../bench/system/package-info.ts";
import { listProcessorFeatures } from "../../engines/drivers/build-record.ts";
import { DRIVER_SOURCES_DIR, getDriverCacheDir } from "../../engines/drivers/catalog.ts";
import type { ClientsWorkload, EngineName, RunValues } from "./cases.ts";
import { buildPlainSqlite } from "./plain-sqlite.ts";
import { runProgram } from "./program.ts";

const SOURCES_DIR = fileURLToPath(new URL("../plain-clients", import.meta.url));
/** Cargo would reuse what `target-cpu=native` gave on another kind of processor. */
const BUILD_DIR = path.join(
  getDriverCacheDir(),
  "plain-clients",
  `processor-${computeSha256(listProcessorFeatures().join()).slice(0, 8)}`,
);
const GO_ENGINES: readonly EngineName[] = ["pebble", "badger", "bbolt"];
const getGoProgram = (engine: EngineName) => path.join(BUILD_DIR, `plain-${engine}`);
const RUST_PROGRAM = path.join(BUILD_DIR, "release", "plain-rust");
const C_PROGRAM = path.join(BUILD_DIR, "plain-sqlite");

/** The flags are those with which bench/drivers/recipes.ts builds the drivers. */
export async function buildPlainPrograms(engines: readonly EngineName[]): Promise<void> {
  for (const engine of GO_ENGINES.filter((name) => engines.includes(name))) {
    const modules = ["-mod=readonly", "-modfile", path.join(DRIVER_SOURCES_DIR, engine, "go.mod")];
    const tags = `-tags=${engine},untested_go_version`;
    const flags = [...modules, tags, "-buildvcs=false", "-o", getGoProgram(engine)];
    const command = ["go", "build", "-C", path.join(SOURCES_DIR, "go"), ...flags, "."];
    runProgram(command, { CGO_ENABLED: "1", GOWORK: "off" });
  }
  if (engines.includes("fjall") || engines.includes("redb")) {
    runProgram([
      ...["cargo", "build", "--release", "--locked", "--target-dir", BUILD_DIR],
      ...["--manifest-path", path.join(SOURCES_DIR, "rust", "Cargo.toml")],
      ...["--config", 'build.rustflags=["-Ctarget-cpu=native"]'],
    ]);
  }
  if (engines.includes("sqlite-native")) await buildPlainSqlite(C_PROGRAM);
}

export function runPlainProgram(
  { engine, records, clients, shares, batch = 1, warmupOperations }: ClientsWorkload,
  seconds: number,
  dir: string,
): RunValues {
  const program = GO_ENGINES.includes(engine) ? [getGoProgram(engine)] : [RUST_PROGRAM, engine];
  const command = engine === "sqlite-native" ? [C_PROGRAM] : program;
  const numbers = [records, clients, shares.read, batch, warmupOperations, seconds];
  return JSON.parse(runProgram([...command, dir, ...numbers.map(String)]));
}
