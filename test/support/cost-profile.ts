// Cost profiles for tests, which must not depend on the measured values of the built-in ones.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { COST_PROFILE_FORMAT, type CostProfile } from "../../reports/model/cost-profile.ts";

/** Returns a valid profile of `memory` with realistic costs, in which no step varies. */
export function makeCostProfile(overrides: Partial<CostProfile> = {}): CostProfile {
  return {
    format: COST_PROFILE_FORMAT,
    engine: "memory",
    cpu: "a test's processor",
    wakeUs: 0,
    socketReadUs: 50,
    frameUs: 50,
    messageUs: 2,
    requestUs: 0,
    writeUs: 15,
    commitUs: 0,
    kilobyteUs: 10,
    spread: [1],
    syncUs: [500, 500],
    error: { throughput: 0.1, p50: 0.1, p99: 0.2 },
    ...overrides,
  };
}

/** Writes such a profile into the folder, and returns its path for `--costs`. */
export function writeCostProfile(
  folder: string,
  overrides: Partial<CostProfile> = {},
  name = "costs.json",
): string {
  const file = join(folder, name);
  writeFileSync(file, JSON.stringify(makeCostProfile(overrides)));
  return file;
}
