// Measures how a cluster of three processes serves while it moves data, and how fast it is beside
// Redis and etcd. It prints tables, of which docs/results/cluster.md has excerpts, and on stderr
// each raw result. `--against` adds a column for another release, with its own nodes and client.
//
//   npm run -s cluster:report -- --against 081efee7
//   npm run -s cluster:report -- kill --keys 10000000 --value-bytes 20
//
// It needs Linux and an otherwise idle machine. If a trial fails or a key is lost, it prints what
// it has measured, and exits with 1.

import { fork } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { killOnExit, removeOnExit } from "../../bench/system/process/reaper.ts";
import { formatMarkdownTable } from "../../reports/text/layout/markdown-table.ts";
import { type Checkout, prepareCheckout, THIS_CHECKOUT } from "./checkout.ts";
import { parseReportFlags } from "./flags.ts";
import { FOREGROUND_PER_SECOND, type MovingTask } from "./moving.ts";
import {
  type Measurement,
  MOVING_SEQUENCES,
  type MovingPart,
  OTHER_STORES,
  type TrialMeasurement,
} from "./results.ts";
import { SPEED_SHAPE } from "./speed.ts";
import {
  buildGuaranteeTable,
  buildMovingTable,
  buildRatioTable,
  buildSpeedTable,
} from "./tables.ts";
import type { TrialTask } from "./trial.ts";
import { nowSeconds } from "./waiting.ts";

const TRIAL = new URL("./trial.ts", import.meta.url);
/**
 * In these parts the other release may take many minutes. It is cut once it is clearly slower than
 * this checkout in the same run, but not before its rate and its p99 are known.
 */
const EARLY_CUT = { parts: ["disk", "fast-join"], factor: 1.1, secondsMin: 30 } as const;

const flags = parseReportFlags();
const { keys, valueBytes, healthySeconds, cellSeconds, runs } = flags;
const shape = { keys, valueBytes };
const startSeconds = nowSeconds();
const measurements: TrialMeasurement[] = [];

// Clones share tables with the kept data, so both must be on one file system.
const parentDir = path.resolve(flags.keep ?? os.tmpdir());
fs.mkdirSync(parentDir, { recursive: true });
const scratchDir = fs.mkdtempSync(path.join(parentDir, "ringbench-report-"));
removeOnExit({ kind: "folder", path: scratchDir, parents: [] });
const keptDir = flags.keep === undefined ? scratchDir : parentDir;
const dataSetDir = path.join(keptDir, `${keys}-keys-of-${valueBytes}-bytes`);
const place = { dir: path.join(scratchDir, "trial"), firstPort: flags.port };

function log(text: string): void {
  console.error(`${(nowSeconds() - startSeconds).toFixed(0).padStart(5)} s  ${text}`);
}

/** Resolves to whether the trial has succeeded. */
async function runTrial(system: string, run: number, task: TrialTask): Promise<boolean> {
  log(`${system}, run ${run}: ${task.kind === "moving" ? task.parts.join(", ") : task.kind}`);
  // The nodes are in the trial's process group, which is killed however this process ends.
  const child = fork(TRIAL, { detached: true, stdio: ["ignore", "ignore", "inherit", "ipc"] });
  killOnExit(child, "group");
  child.on("message", (measurement: Measurement) => {
    measurements.push({ system, run, ...measurement });
    log(JSON.stringify(measurements.at(-1), roundNumber));
    if (measurement.lostKeys) process.exitCode = 1;
  });
  child.send(task);
  const [code] = await once(child, "close");
  fs.rmSync(place.dir, { recursive: true, force: true, maxRetries: 10 });
  if (code === 0) return true;
  log(`${system}, run ${run}: the trial has failed`);
  process.exitCode = 1;
  return false;
}

function roundNumber(_name: string, value: unknown): unknown {
  return typeof value === "number" ? Number(value.toFixed(3)) : value;
}

function getLoadedDir({ name }: Checkout): string {
  return path.join(dataSetDir, name.replaceAll(" ", "-"));
}

function computeLimits(run: number): MovingTask["limitSeconds"] {
  const entries = MOVING_SEQUENCES.flat().map((part) => [part, flags.limitSeconds]);
  const limits: Record<MovingPart, number> = Object.fromEntries(entries);
  for (const part of EARLY_CUT.parts) {
    const first = measurements.find((each) => each.run === run && each.name === part);
    if (first === undefined) continue;
    limits[part] = Math.max(EARLY_CUT.secondsMin, Math.ceil(EARLY_CUT.factor * first.seconds));
  }
  return limits;
}

function orderForRun(checkouts: readonly Checkout[], run: number): readonly Checkout[] {
  return run % 2 === 1 ? checkouts : checkouts.toReversed();
}

async function measureMovingParts(checkouts: readonly Checkout[]): Promise<void> {
  const sequences = MOVING_SEQUENCES.map((sequence: readonly MovingPart[]) => {
    return sequence.filter((part) => flags.parts.includes(part));
  }).filter((parts) => parts.length > 0);
  if (sequences.length === 0) return;
  // The other release writes the tables, since this checkout must be able to open them.
  for (const checkout of checkouts.toReversed()) {
    const tablesDir = path.join(dataSetDir, "tables");
    const task = { ...place, dir: getLoadedDir(checkout), checkoutDir: checkout.dir, tablesDir };
    if (!(await runTrial(checkout.name, 0, { kind: "load", ...task, shape }))) return;
  }
  for (let run = 1; run <= runs; run++) {
    for (const parts of sequences) {
      const isCutEarly = EARLY_CUT.parts.some((part) => parts.includes(part));
      for (const checkout of isCutEarly ? checkouts : orderForRun(checkouts, run)) {
        const times = { healthySeconds, limitSeconds: computeLimits(run) };
        const dirs = { ...place, checkoutDir: checkout.dir, loadedDir: getLoadedDir(checkout) };
        const task = { kind: "moving", ...dirs, ...times, parts, shape, seed: run } as const;
        await runTrial(checkout.name, run, task);
      }
    }
  }
}

async function measureSpeedParts(checkouts: readonly Checkout[]): Promise<void> {
  for (let run = 1; run <= runs; run++) {
    for (const { name, dir } of flags.parts.includes("speed") ? orderForRun(checkouts, run) : []) {
      await runTrial(name, run, { kind: "speed", ...place, checkoutDir: dir, cellSeconds });
    }
    for (const store of OTHER_STORES.filter((each) => flags.parts.includes(each))) {
      await runTrial(store, run, { kind: "store", ...place, store, cellSeconds });
    }
  }
}

function printTables(checkouts: readonly Checkout[]): void {
  const data = { checkouts: checkouts.map(({ name }) => name), runs, measurements };
  const describe = (set: typeof shape): string =>
    `${set.keys.toLocaleString("en")} keys of ${set.valueBytes.toLocaleString("en")} bytes`;
  const tables = [
    buildMovingTable(data, `${describe(shape)}, ${FOREGROUND_PER_SECOND} operations/s`),
    buildRatioTable(data, `${describe(SPEED_SHAPE)}, warm`),
    buildSpeedTable(data, `${describe(SPEED_SHAPE)}, warm`),
    buildGuaranteeTable(data),
  ].filter(({ rows }) => rows.length > 0);
  console.log(tables.map((table) => formatMarkdownTable(table).join("\n")).join("\n\n"));
}

const checkouts = [{ name: "this checkout", dir: THIS_CHECKOUT }];
try {
  if (flags.against !== undefined) checkouts.push(prepareCheckout(flags.against, keptDir));
} catch (error) {
  console.error(`--against: ${(error as Error).message}`);
  process.exit(64);
}
await measureMovingParts(checkouts);
await measureSpeedParts(checkouts);
printTables(checkouts);
