// Tests the explanation of a regression with real runs on this machine: it must name the right
// function first for planted slowdowns, and no function for equal versions. The plants are patches
// of engine.mjs. A language model that had not seen the detector wrote and labelled them.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { explainVersions } from "../../bench/addons/explain/gate/explanation.ts";
import { formatExplanationText } from "../../bench/addons/explain/gate/format.ts";
import type { DataDir } from "../../bench/system/data-dir.ts";

interface Plant {
  readonly description: string;
  readonly args: string;
  /** The names that are right in the first place. */
  readonly suspects: readonly string[];
}

const PLANTS_DIR = path.join(import.meta.dirname, "plants");
const PLANTS = Object.entries<Plant>(
  JSON.parse(fs.readFileSync(path.join(PLANTS_DIR, "plants.json"), "utf8")),
);
const RIGHT_MIN = 8;
const EQUAL_PAIRS = 20;
const FALSE_ALARMS_MAX = 1;

export async function checkPlants(dataDir: DataDir, signal: AbortSignal): Promise<boolean> {
  let rightCount = 0;
  for (const [name, plant] of PLANTS) {
    const explanation = await explain(dataDir, signal, plant, name);
    const isRight = plant.suspects.includes(explanation.suspects[0]?.name ?? "");
    if (isRight) rightCount++;
    const heading = `${name}: ${isRight ? "right" : "WRONG"}. ${plant.description}`;
    process.stdout.write(`${heading}${formatExplanationText(explanation)}\n`);
  }
  process.stdout.write(`The right suspect was first for ${rightCount} of ${PLANTS.length}.\n`);
  return rightCount >= RIGHT_MIN;
}

/** The pairs use the workloads of the plants in turn. A counter that rose is a false alarm too. */
export async function checkEqualVersions(dataDir: DataDir, signal: AbortSignal): Promise<boolean> {
  let alarmCount = 0;
  for (let pair = 0; pair < EQUAL_PAIRS; pair++) {
    const explanation = await explain(dataDir, signal, PLANTS[pair % PLANTS.length]![1]);
    if (explanation.outcome !== "no difference") alarmCount++;
    process.stdout.write(`pair ${pair + 1}: ${formatExplanationText(explanation).trimStart()}`);
  }
  process.stdout.write(`False alarms: ${alarmCount} of ${EQUAL_PAIRS}.\n`);
  return alarmCount <= FALSE_ALARMS_MAX;
}

async function explain(dataDir: DataDir, signal: AbortSignal, plant: Plant, patch?: string) {
  const args = ["engines", "--engines", "./engine.mjs", ...plant.args.split(" ")];
  const createVersion = (side: string) => {
    const dir = dataDir.emptyDir(side);
    fs.mkdirSync(dir);
    fs.copyFileSync(path.join(import.meta.dirname, "engine.mjs"), path.join(dir, "engine.mjs"));
    return { dir, args, env: {} };
  };
  const versions = { base: createVersion("base"), head: createVersion("head") };
  if (patch !== undefined) {
    const file = path.join(PLANTS_DIR, `${patch}.patch`);
    execFileSync("patch", ["-p1", "-i", file], { cwd: versions.head.dir });
  }
  const hasRegressed = patch !== undefined;
  const { explanation } = await explainVersions({ versions, hasRegressed, signal });
  signal.throwIfAborted();
  return explanation;
}
