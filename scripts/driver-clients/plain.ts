// Builds and runs the programs of ../plain-clients/.

import path from "node:path";
import { fileURLToPath } from "node:url";
import { computeSha256 } from "../../bench/system/package-info.ts";
import { listProcessorFeatures } from "../../engines/drivers/build-record.ts";
import { DRIVER_SOURCES_DIR, getDriverCacheDir } from "../../engines/drivers/catalog.ts";
import { C_ENGINES, type ClientsWorkload, type EngineName, type RunValues } from "./cases.ts";
import { buildPlainC } from "./plain-c.ts";
import { runProgram } from "./program.ts";

const SOURCES_DIR = fileURLToPath(new URL("../plain-clients", import.meta.url));
/** Cargo would reuse what `target-cpu=native` gave on another kind of processor. */
const BUILD_DIR = path.join(
  getDriverCacheDir(),
  "plain-clients",
  `processor-${computeSha256(listProcessorFeatures().join()).slice(0, 8)}`,
);
const GO_ENGINES: readonly EngineName[] = ["pebble", "badger", "bbolt"];
const RUST_ENGINES: readonly EngineName[] = ["fjall", "redb"];
const getProgram = (engine: EngineName) =>
  path.join(BUILD_DIR, `plain-${engine.replace("-native", "")}`);
const RUST_PROGRAM = path.join(BUILD_DIR, "release", "plain-rust");

/** The flags are those with which bench/drivers/recipes.ts builds the drivers. */
export async function buildPlainPrograms(engines: readonly EngineName[]): Promise<void> {
  for (const engine of GO_ENGINES.filter((name) => engines.includes(name))) {
    const modules = ["-mod=readonly", "-modfile", path.join(DRIVER_SOURCES_DIR, engine, "go.mod")];
    const tags = `-tags=${engine},untested_go_version`;
    const flags = [...modules, tags, "-buildvcs=false", "-o", getProgram(engine)];
    const command = ["go", "build", "-C", path.join(SOURCES_DIR, "go"), ...flags, "."];
    runProgram(command, { CGO_ENABLED: "1", GOWORK: "off" });
  }
  if (RUST_ENGINES.some((name) => engines.includes(name))) {
    runProgram([
      ...["cargo", "build", "--release", "--locked", "--target-dir", BUILD_DIR],
      ...["--manifest-path", path.join(SOURCES_DIR, "rust", "Cargo.toml")],
      ...["--config", 'build.rustflags=["-Ctarget-cpu=native"]'],
    ]);
  }
  for (const engine of C_ENGINES.filter((name) => engines.includes(name))) {
    await buildPlainC(engine, getProgram(engine));
  }
}

export function runPlainProgram(
  { engine, records, clients, shares, batch = 1, warmupOperations }: ClientsWorkload,
  seconds: number,
  dir: string,
): RunValues {
  const command = RUST_ENGINES.includes(engine) ? [RUST_PROGRAM, engine] : [getProgram(engine)];
  const numbers = [records, clients, shares.read, batch, warmupOperations, seconds];
  return JSON.parse(runProgram([...command, dir, ...numbers.map(String)]));
}
