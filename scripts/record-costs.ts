// Measures the built-in cost profiles again, and prints their table for docs/results/quorums.md:
// `npm run -s costs:record`. It takes a minute for each engine, and needs an idle machine and all
// drivers. Record all on one machine, because users compare the profiles with each other.

import { fileURLToPath } from "node:url";
import { systemTimer as timer } from "../bench/measure/timer.ts";
import { calibrateCosts } from "../bench/methods/calibrate/calibrate.ts";
import { listBuiltInEngines } from "../engines/registry.ts";
import { systemClock as clock } from "../engines/storage/machine.ts";
import { saveFile } from "../engines/storage/save-file.ts";
import type { CostProfile } from "../reports/model/cost-profile.ts";

const FILE = fileURLToPath(new URL("../bench/costs/built-in-profiles.jsonl", import.meta.url));

const options = { clock, timer, dataParent: "results", signal: new AbortController().signal };
const profiles: CostProfile[] = [];
for (const engine of listBuiltInEngines().filter((name) => name !== "null")) {
  const profile = (await calibrateCosts({ ...options, engine, onProgress() {} }))!;
  const { frameUs, messageUs, writeUs, kilobyteUs, sleepFactor, error } = profile;
  const errors = Object.values(error).map((fraction) => Math.round(100 * fraction));
  const cells = [frameUs, messageUs, writeUs, kilobyteUs, sleepFactor, errors.join("; ")];
  console.log(`| \`${engine}\` | ${cells.join(" | ")} |`);
  // All engines have the same disk, so the noise of its measurement must not separate them.
  profiles.push({ ...profile, syncUs: (profiles[0] ?? profile).syncUs });
}
saveFile(FILE, profiles.map((profile) => `${JSON.stringify(profile)}\n`).join(""));
