// Builds the drivers in planted/, and runs phases on them.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { onTestFinished } from "vitest";
import { type RunOptions, runPhase } from "../../../../bench/measure/phase.ts";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import { DRIVER_SOURCES_DIR } from "../../../../engines/drivers/catalog.ts";
import type { Durability, Engine, ThreadSupport } from "../../../../engines/engine.ts";
import { openEngine } from "../../../../engines/registry.ts";
import { systemClock } from "../../../../engines/storage/machine.ts";
import type { Workload } from "../../../../workloads/workload.ts";
import { newDir } from "../../cli/new-dir.ts";

const SOURCES_DIR = path.join(import.meta.dirname, "planted");

/** Each variant has another way to make a multi-get. */
const FEATURES = { all: ["-DGET_MANY", "-DSNAPSHOTS"], readers: ["-DSNAPSHOTS"], none: [] };

/** @param more further arguments of the compiler */
export function buildPlantedInC(dir: string, threads: ThreadSupport, more: string[] = []): string {
  const file = path.join(dir, `${threads}.so`);
  const flags = ["-O1", "-shared", "-fPIC", "-fvisibility=hidden", "-pthread"];
  const source = [`-DTHREADS="${threads}"`, `-I${DRIVER_SOURCES_DIR}`, `${SOURCES_DIR}/driver.c`];
  execFileSync("cc", [...flags, ...FEATURES[threads], ...source, ...more, "-o", file]);
  return file;
}

export function buildPlantedInGo(dir: string): string {
  const glue = ["glue.go", "clients.go", "client_calls.go"];
  const read = (file: string) => fs.readFileSync(path.join(DRIVER_SOURCES_DIR, file), "utf8");
  const starter = read("starters/go/engine.go")
    .replace("func open(", "func openStarter(")
    .replace("const description", "const _");
  fs.writeFileSync(path.join(dir, "engine.go"), starter);
  fs.writeFileSync(path.join(dir, "go.mod"), read("starters/go/go.mod"));
  for (const file of glue) fs.writeFileSync(path.join(dir, file), read(`go/${file}`));
  fs.copyFileSync(path.join(SOURCES_DIR, "planted.go"), path.join(dir, "planted.go"));
  execFileSync("go", ["build", "-buildmode=c-shared", "-o", "planted.so", "."], { cwd: dir });
  return path.join(dir, "planted.so");
}

type WriteFault = "writeUs" | "gather" | "blockAt" | "failEvery";
type BatchFault = "dropsLast" | "reverses";
type ReadFault = "stale" | "hides" | "endAfter" | "failAfter" | "overruns" | "forwards";
type Limit = "sessionsMax" | "getManyMax";
export type Faults = Partial<Record<WriteFault | BatchFault | ReadFault | Limit, number>>;

export async function openForTest(
  name: string,
  faults: Faults = {},
  durability: Durability = "os",
) {
  const engine = await openEngine(name, { dir: newDir(), durability, settings: faults });
  onTestFinished(() => engine.close());
  return engine;
}

type WriteCounter = "puts" | "batches" | "writersMax" | "attachedWrites" | "repeats";
type ReadCounter = "getManys" | "snapshots" | "openSnapshots" | "snapshotGets";
type Counter = WriteCounter | ReadCounter | "sessions" | "cursors" | "violations";

export function readCounters(engine: Engine): Record<Counter, number> {
  return engine.stats().recovery as Record<Counter, number>;
}

export function createPhase(engine: Engine, workload: Workload, own: Partial<RunOptions> = {}) {
  return {
    engine,
    workload,
    phase: "run",
    offer: { kind: "closed" },
    clients: 1,
    operations: workload.operationCount,
    warmupOperations: 0,
    latency: true,
    notFoundFails: false,
    clock: systemClock,
    timer: systemTimer,
    signal: new AbortController().signal,
    ...own,
  } satisfies RunOptions;
}

export function run(...args: Parameters<typeof createPhase>) {
  return runPhase(createPhase(...args));
}
