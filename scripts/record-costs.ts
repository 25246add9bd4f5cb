// Measures the built-in cost profiles again, and prints their costs and errors as a table:
// `npm run -s costs:record`. It takes a minute for each engine, and needs an idle machine and all
// drivers. With names of engines, it measures only these and two reference engines, by which it
// scales their costs to the machine of the other profiles. The probe varies too much for that.

import { fileURLToPath } from "node:url";
import { loadCostProfile } from "../bench/costs/profile.ts";
import { COST_BY_UNIT } from "../bench/costs/work.ts";
import { systemTimer as timer } from "../bench/measure/time/timer.ts";
import { calibrateCosts } from "../bench/methods/calibrate/calibrate.ts";
import { listBuiltInEngines } from "../engines/registry.ts";
import { systemClock as clock } from "../engines/storage/machine.ts";
import { saveFile } from "../engines/storage/save-file.ts";
import { computeSpread } from "../reports/analysis/groups.ts";
import type { CostProfile } from "../reports/model/cost-profile.ts";

const FILE = fileURLToPath(new URL("../bench/costs/built-in-profiles.jsonl", import.meta.url));

const engines = listBuiltInEngines().filter((name) => name !== "null");
const named = process.argv.slice(2);
const isMeasured = (engine: string) => named.length === 0 || named.includes(engine);
const kept = engines
  .filter((name) => !isMeasured(name))
  .map((name) => loadCostProfile("auto", name)!);

const REFERENCE_ENGINES = ["lmdb-native", "pebble"];
const COST_NAMES = Object.values(COST_BY_UNIT);

async function measure(names: readonly string[]): Promise<CostProfile[]> {
  const options = { clock, timer, dataParent: "results", signal: new AbortController().signal };
  const measured: CostProfile[] = [];
  for (const engine of names) {
    const profile = (await calibrateCosts({ ...options, engine, onProgress() {} }))!;
    console.error(`${engine}: a frame took ${profile.frameUs} µs`);
    measured.push(profile);
  }
  return measured;
}

function sumCosts(profiles: readonly CostProfile[]): number {
  return profiles.flatMap((each) => COST_NAMES.map((name) => each[name])).reduce((a, b) => a + b);
}

async function scaleCosts(profiles: readonly CostProfile[]): Promise<CostProfile[]> {
  const recorded = REFERENCE_ENGINES.map((name) => loadCostProfile("auto", name)!);
  const factor = sumCosts(recorded) / sumCosts(await measure(REFERENCE_ENGINES));
  console.error(`the costs are multiplied by ${factor.toPrecision(3)}`);
  const { cpu, probeUs } = recorded[0]!;
  return profiles.map((profile) => {
    const costs = COST_NAMES.map((name) => [name, Number((factor * profile[name]).toPrecision(3))]);
    return { ...profile, ...Object.fromEntries(costs), cpu, probeUs };
  });
}

const measured = await measure(engines.filter(isMeasured));
const all = kept.length === 0 ? measured : [...kept, ...(await scaleCosts(measured))];
// The probe and the syncs describe the machine, so all profiles share them.
const probeUs = computeSpread(all.map((profile) => profile.probeUs))?.median;
const profiles = all.map((profile) => ({ ...profile, probeUs, syncUs: all[0]!.syncUs }));
saveFile(FILE, profiles.map((profile) => `${JSON.stringify(profile)}\n`).join(""));
for (const { engine, error, ...profile } of profiles) {
  const errors = Object.values(error).map((fraction) => Math.round(100 * fraction));
  const cells = [...COST_NAMES.map((name) => profile[name]), ...errors];
  console.log(`| \`${engine}\` | ${cells.join(" | ")} |`);
}
