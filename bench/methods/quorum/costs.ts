// Decides which cost profile each engine of `quorum` is simulated with, and compares the machine of
// a profile with this one.

import { isUnbuiltDriver, loadEngine } from "../../../engines/registry.ts";
import { formatDigits, quoteShellArg } from "../../../reports/format.ts";
import { loadCostProfile } from "../../costs/profile.ts";
import { probeProcessorUs } from "../../costs/speed-probe.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { Session } from "../../run/benchmark.ts";
import { findDefaultCosts } from "../../run/journal/resume.ts";
import type { Spec } from "../../spec/fields.ts";
import { parseList, UsageError } from "../../system/usage.ts";
import { isSimulated } from "../../targets.ts";

/** A shared machine varies by this factor from one probe to the next. */
const SAME_SPEED_FACTOR = 1.5;

/**
 * Returns `auto`, `none` or a file for each engine. Rejects with UsageError if a file is not the
 * profile of one of the engines, or if an engine cannot be simulated.
 *
 * @param costs the value of `--costs`
 */
export async function assignCosts(
  costs: string,
  engines: readonly string[],
): Promise<Map<string, string>> {
  const items = [...new Set(parseList("--costs", costs))];
  const files = items.filter((item) => item !== "auto" && item !== "none");
  if (items.length > 1 && files.length < items.length)
    throw new UsageError(`--costs ${costs}: a list may have only files; other engines get auto`);
  const assigned = new Map<string, string>();
  for (const file of files) {
    const errors = engines.map((engine) => findProfileError(file, engine));
    const engine = engines[errors.indexOf(undefined)];
    if (engine === undefined) throw errors[0];
    if (assigned.has(engine)) {
      const both = `${assigned.get(engine)} and ${file} are both profiles of ${engine}`;
      throw new UsageError(`--costs: ${both}; remove one of them`);
    }
    assigned.set(engine, file);
  }
  const others = items[0] === "none" ? "none" : "auto";
  for (const engine of engines.filter((each) => !assigned.has(each))) {
    const error = findProfileError(others === "none" ? undefined : others, engine);
    // An engine with a profile need not be installed, but a misspelled name deserves its own error.
    if (error !== undefined) {
      if (!isUnbuiltDriver(engine)) await loadEngine(engine);
      throw error;
    }
    assigned.set(engine, others);
  }
  return assigned;
}

function findProfileError(costs: string | undefined, engine: string): UsageError | undefined {
  try {
    loadCostProfile(costs, engine);
    return undefined;
  } catch (error) {
    if (error instanceof UsageError) return error;
    throw error;
  }
}

/**
 * A result records the defaults of its release, apart from these, which it had no need to. With
 * them, the command that repeats it measures the same cluster.
 */
export function withFormerDefaults(spec: Spec, session: Session): Spec {
  const { target = "sim", dc, durability } = spec;
  if (session.earlier === undefined || String(target).includes(":")) return spec;
  const costs = isSimulated(String(target)) ? findDefaultCosts(session) : undefined;
  return {
    ...(costs && { costs }),
    ...(durability === undefined && { durability: "os" }),
    ...(dc !== undefined && { wan: "0" }),
    repair: "off",
    ...spec,
  };
}

/**
 * Says whether this machine is as fast as the one for which the node counts hold. This is no part
 * of the result, which depends only on the seed.
 *
 * @param runs a run of each combination that is recommended with a node count
 */
export function reportMachineSpeed(runs: readonly PlannedRun[], session: Session): void {
  const profiles = runs.flatMap(({ cluster, engine }) => {
    const profile = cluster!.costs && loadCostProfile(cluster!.costs, engine);
    return profile && profile.probeUs !== undefined ? [profile] : [];
  });
  const ownUs = profiles.length === 0 ? undefined : probeProcessorUs(session.clock);
  if (ownUs === undefined) return;
  const machines = new Map(profiles.map((profile) => [profile.probeUs!, profile]));
  for (const [probeUs, { cpu, engine }] of machines) {
    const factor = Math.max(ownUs / probeUs, probeUs / ownUs);
    const intro = `node counts hold for the ${cpu} of the profile; this machine is`;
    if (factor <= SAME_SPEED_FACTOR) {
      session.emit({ type: "info", message: `${intro} about as fast` });
      continue;
    }
    const speed = `${formatDigits(factor)} times as ${ownUs > probeUs ? "slow" : "fast"}`;
    const calibrate = `ringbench quorum --calibrate --engine ${quoteShellArg(engine)}`;
    session.warn(`${intro} ${speed}, so to size for it, run \`${calibrate}\``);
  }
}
