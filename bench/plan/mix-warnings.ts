// Operation proportions are weights, as in YCSB, so changing one of them also changes the effective
// share of the others. These warnings report the effective mix, and how to get the intended one.

import { findMix } from "../../workloads/patterns/mix.ts";
import { PRESETS } from "../../workloads/ycsb/presets.ts";
import { formatOperationMix, TRAFFIC_KINDS } from "../spec/traffic.ts";
import type { RunWorkload } from "./planned-run.ts";

/** Returns a warning for each mix whose proportions were set and do not add up to 1. */
export function listMixWarnings(workloads: readonly RunWorkload[]): string[] {
  return [...new Set(workloads.flatMap((workload) => createMixWarning(workload) ?? []))];
}

function createMixWarning({ name, properties }: RunWorkload): string | undefined {
  const defaults = findDefaultProportions(name);
  if (defaults === undefined) return undefined;
  const kinds = TRAFFIC_KINDS.map(({ flag, property }) => {
    const isGiven = properties[property] !== undefined;
    return { flag, property, isGiven, weight: Number(properties[property] ?? defaults(property)) };
  });
  const sum = kinds.reduce((total, { weight }) => total + weight, 0);
  if (!kinds.some(({ isGiven }) => isGiven) || Math.abs(sum - 1) < 1e-6) return undefined;
  // Percentages are as clear, and the flags of the traffic give them.
  if (kinds.every(({ isGiven }) => isGiven) && Math.abs(sum - 100) < 1e-4) return undefined;
  const percent = Object.fromEntries(kinds.map((kind) => [kind.flag, (100 * kind.weight) / sum]));
  const unset = kinds.filter(({ isGiven, weight }) => !isGiven && weight > 0);
  const rest = round(1 - sum + (unset[0]?.weight ?? 0));
  const advice =
    unset.length === 1 && rest >= 0
      ? `set ${unset[0]!.property}: ${rest} as well`
      : "set all of them so that they add up to 1";
  const reason = `its proportions add up to ${round(sum)} and are treated as weights`;
  return `warning: ${name} runs ${formatOperationMix(percent)}: ${reason}; ${advice}`;
}

/** Returns a lookup for a workload's default proportions; undefined if it has none. */
function findDefaultProportions(
  name: string,
): ((property: string) => string | undefined) | undefined {
  const mix = findMix(name);
  if (mix !== undefined) return (property) => mix.properties[property]?.default;
  const preset = PRESETS.find((each) => each.name === name);
  return preset && ((property) => preset.properties[property] ?? "0");
}

/** Removes the floating-point error from a sum such as 0.8 + 0.05. */
function round(value: number): number {
  return Number(value.toFixed(6));
}
