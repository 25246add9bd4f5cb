// Plans an experiment from lines of YAML, for a fixed set of engines. Each engine has every
// capability, except that `lmdb` supports only two durability levels and `null` is not persistent.

import os from "node:os";
import { planRuns } from "../../../bench/plan/plan.ts";
import { EXPERIMENT_PROTOCOL, type SeedRule } from "../../../bench/plan/protocol.ts";
import { parseExperiment } from "../../../bench/spec/experiment-file.ts";
import type { Capabilities } from "../../../engines/engine.ts";
import { LOGGED_CAPABILITIES } from "../../../engines/storage/record.ts";

const ALL_CAPABILITIES = LOGGED_CAPABILITIES;

const ENGINES = new Map<string, Capabilities>([
  ["lsm", ALL_CAPABILITIES],
  ["hashlog", ALL_CAPABILITIES],
  ["memory", ALL_CAPABILITIES],
  ["lmdb", { ...ALL_CAPABILITIES, durability: ["memory", "group"] }],
  ["null", { ...ALL_CAPABILITIES, persistent: false }],
]);

export function planYamlLines(...lines: readonly string[]) {
  return planWithSeeds("per-repeat", ...lines);
}

export async function planWithSeeds(seeds: SeedRule, ...lines: readonly string[]) {
  const protocol = { ...EXPERIMENT_PROTOCOL, seeds };
  return planRuns(parseExperiment(lines.join("\n")), ENGINES, os.tmpdir(), protocol);
}
