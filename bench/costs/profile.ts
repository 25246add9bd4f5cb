// Finds the cost profile of a simulated cluster. The setting `costs` is `auto` for the built-in
// profile of the engine, `none` for nodes without a processor, or the path of a profile.

import { fileURLToPath } from "node:url";
import { removeDriverVersion } from "../../engines/drivers/catalog.ts";
import { quoteShellArg } from "../../reports/format.ts";
import {
  COST_PROFILE_FORMAT,
  type CostProfile,
  costProfileSchema,
  type ModelError,
  type SavedCostProfile,
  type UsedProfile,
} from "../../reports/model/cost-profile.ts";
import { hashJsonValue } from "../../reports/model/digest.ts";
import { parseJson, ReportError } from "../../reports/model/document.ts";
import { readInput } from "../system/input/input-file.ts";
import { UsageError } from "../system/usage.ts";

/** One profile on each line; `npm run costs:record` writes it. */
const BUILT_IN_FILE = fileURLToPath(new URL("./built-in-profiles.jsonl", import.meta.url));

/** The median errors of the held-out cases of `costs:validate`, as in docs/results/quorums.md. */
const INDEPENDENT_ERROR: ModelError = { throughput: 0.22, p50: 0.14, p99: 0.37 };
/** The same errors for the four costs of earlier releases. */
const FORMER_ERROR: ModelError = { throughput: 0.25, p50: 0.38, p99: 0.26 };

/** The engines that can run on a simulated disk. */
const SIMULATED_ENGINES: readonly string[] = ["hashlog", "lsm", "memory"];
const STAND_IN_ENGINE = "memory";

/** Returns the engine that stores the data of a simulated node. */
export function findSimulatedEngine(engine: string): string {
  return SIMULATED_ENGINES.includes(engine) ? engine : STAND_IN_ENGINE;
}

/**
 * Returns the profile with which the engine is simulated, or undefined for none. Throws UsageError
 * if the file is not a profile of this engine, or if the engine cannot be simulated.
 *
 * @param costs `auto`, a path, or undefined for none
 */
export function loadCostProfile(
  costs: string | undefined,
  engine: string,
): CostProfile | undefined {
  const calibrate = `ringbench quorum --calibrate --engine ${quoteShellArg(engine)}`;
  if (costs === undefined) {
    if (SIMULATED_ENGINES.includes(engine)) return undefined;
    const fix = `use one of ${SIMULATED_ENGINES.join(", ")}, or remove costs none`;
    throw new UsageError(`${engine} cannot run in virtual time without a cost profile; ${fix}`);
  }
  if (costs === "auto") {
    const profile = listBuiltInProfiles().find(
      (each) => each.engine === removeDriverVersion(engine),
    );
    if (profile !== undefined) return profile;
    const fix = `fit one with \`${calibrate}\`, or use target processes`;
    throw new UsageError(
      `${engine} has no built-in cost profile, which virtual time needs; ${fix}`,
    );
  }
  const profile = readProfileFile(costs, calibrate);
  if (profile.engine === engine) return profile;
  throw new UsageError(
    `${costs} is the cost profile of ${profile.engine}, not of ${engine}; ` +
      `select that engine, or run \`${calibrate}\``,
  );
}

let builtInProfiles: readonly CostProfile[] | undefined;

function listBuiltInProfiles(): readonly CostProfile[] {
  builtInProfiles ??= readInput(BUILT_IN_FILE)
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  return builtInProfiles;
}

function readProfileFile(file: string, calibrate: string): CostProfile {
  const refuse = (problem: string) => new UsageError(`${problem}; \`${calibrate}\` writes one`);
  let value: unknown;
  try {
    value = parseJson(readInput(file), file);
  } catch (error) {
    if (error instanceof ReportError) throw refuse(`invalid cost profile: ${error.message}`);
    if (!(error instanceof UsageError) || /[./\\]/.test(file)) throw error;
    throw new UsageError(`costs must be auto, none or the path of a profile, got "${file}"`);
  }
  if ((value as Partial<CostProfile> | null)?.format !== COST_PROFILE_FORMAT)
    throw refuse(`${file} is not a cost profile, whose format is ${COST_PROFILE_FORMAT}`);
  const { data, error } = costProfileSchema.safeParse(value);
  if (data !== undefined) return upgradeProfile(data);
  const { path, message } = error.issues[0]!;
  throw refuse(`${file} is not a valid cost profile: ${path.join(".")}: ${message}`);
}

/** An earlier release priced a received frame, of which most reads of a socket deliver one. */
function upgradeProfile(saved: SavedCostProfile): CostProfile {
  const { frameUs, socketReadUs, wakeUs = 0, requestUs = 0, commitUs = 0 } = saved;
  const error = socketReadUs === undefined ? raiseError(saved.error, FORMER_ERROR) : saved.error;
  return { ...saved, socketReadUs: socketReadUs ?? frameUs, wakeUs, requestUs, commitUs, error };
}

function raiseError(error: ModelError, least: ModelError): ModelError {
  return {
    throughput: Math.max(error.throughput, least.throughput),
    p50: Math.max(error.p50, least.p50),
    p99: Math.max(error.p99, least.p99),
  };
}

/** Identifies a profile in journals and baselines. The probe has no effect on a simulation. */
export function hashCostProfile({ probeUs: _, ...profile }: CostProfile): string {
  return hashJsonValue(profile);
}

export function getMedianSyncUs({ syncUs }: CostProfile): number {
  return syncUs[syncUs.length >> 1]!;
}

/** Describes the profile of a run for its row. */
export function describeProfile(costs: string, profile: CostProfile): UsedProfile {
  const { engine, cpu, error } = profile;
  const simulatedAs = findSimulatedEngine(engine);
  return {
    name: costs === "auto" ? engine : costs,
    digest: hashCostProfile(profile).slice(0, 12),
    cpu,
    error,
    independentError: profile.independentError ?? raiseError(error, INDEPENDENT_ERROR),
    ...(simulatedAs !== engine && { simulatedAs }),
  };
}
