// Measures the built-in cost profiles again, and prints their table for docs/results/quorums.md:
// `npm run -s costs:record`. It takes a minute for each engine, and needs an idle machine and all
// drivers.

import { fileURLToPath } from "node:url";
import { systemTimer as timer } from "../bench/measure/timer.ts";
import { calibrateCosts } from "../bench/methods/calibrate/calibrate.ts";
import { listBuiltInEngines } from "../engines/registry.ts";
import { systemClock as clock } from "../engines/storage/machine.ts";
import { saveFile } from "../engines/storage/save-file.ts";
import { computeSpread } from "../reports/analysis/groups.ts";
import type { CostProfile } from "../reports/model/cost-profile.ts";

const FILE = fileURLToPath(new URL("../bench/costs/built-in-profiles.jsonl", import.meta.url));

const options = { clock, timer, dataParent: "results", signal: new AbortController().signal };
const measured: CostProfile[] = [];
for (const engine of listBuiltInEngines().filter((name) => name !== "null")) {
  const profile = (await calibrateCosts({ ...options, engine, onProgress() {} }))!;
  console.error(`${engine}: a frame took ${profile.frameUs} µs`);
  measured.push(profile);
}
// The probe and the syncs describe the machine, so all profiles share them.
const probeUs = computeSpread(measured.map((profile) => profile.probeUs))?.median;
const profiles = measured.map((profile) => ({ ...profile, probeUs, syncUs: measured[0]!.syncUs }));
saveFile(FILE, profiles.map((profile) => `${JSON.stringify(profile)}\n`).join(""));
for (const { engine, frameUs, messageUs, writeUs, kilobyteUs, error } of profiles) {
  const errors = Object.values(error).map((fraction) => Math.round(100 * fraction));
  const cells = [frameUs, messageUs, writeUs, kilobyteUs, ...errors];
  console.log(`| \`${engine}\` | ${cells.join(" | ")} |`);
}
