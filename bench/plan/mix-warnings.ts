// Operation proportions are weights, as in YCSB, so changing one of them also changes the effective
// share of the others. These warnings report the effective mix, and how to get the intended one.

import { MIX } from "../../workloads/patterns/mix.ts";
import { PRESETS } from "../../workloads/ycsb/presets.ts";
import type { RunWorkload } from "./planned-run.ts";
import { percentText, TRAFFIC_KINDS } from "./traffic.ts";

/** Returns a warning for each mix whose proportions were set and do not add up to 1. */
export function mixWarnings(workloads: readonly RunWorkload[]): string[] {
  return [...new Set(workloads.flatMap((workload) => mixWarning(workload) ?? []))];
}

function mixWarning({ name, properties }: RunWorkload): string | undefined {
  const defaults = defaultsOf(name);
  if (defaults === undefined) return undefined;
  const kinds = TRAFFIC_KINDS.map(({ flag, property }) => {
    const isGiven = properties[property] !== undefined;
    return { flag, property, isGiven, weight: Number(properties[property] ?? defaults(property)) };
  });
  const sum = kinds.reduce((total, { weight }) => total + weight, 0);
  if (!kinds.some(({ isGiven }) => isGiven) || Math.abs(sum - 1) < 1e-6) return undefined;
  const percent = Object.fromEntries(kinds.map((kind) => [kind.flag, (100 * kind.weight) / sum]));
  const left = kinds.filter(({ isGiven, weight }) => !isGiven && weight > 0);
  const rest = rounded(1 - sum + (left[0]?.weight ?? 0));
  const cure =
    left.length === 1 && rest >= 0
      ? `set ${left[0]!.property}: ${rest} as well`
      : "set all of them so that they add up to 1";
  const why = `its proportions add up to ${rounded(sum)} and are treated as weights`;
  return `warning: ${name} runs ${percentText(percent)}: ${why}; ${cure}`;
}

/** Returns a lookup for a workload's default proportions; undefined if it has none. */
function defaultsOf(name: string): ((property: string) => string | undefined) | undefined {
  if (name === MIX.name) return (property) => MIX.properties[property]?.default;
  const preset = PRESETS.find((each) => each.name === name);
  return preset && ((property) => preset.properties[property] ?? "0");
}

/** Removes the floating-point error from a sum such as 0.8 + 0.05. */
function rounded(value: number): number {
  return Number(value.toFixed(6));
}
