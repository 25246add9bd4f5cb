// Fills in every default of an experiment. Results store this expanded form, because defaults
// change between versions and the original file would then describe a different experiment.

import type { TargetKind } from "../targets.ts";
import { findCommonDurability } from "./default-durability.ts";
import { SETTINGS } from "./table.ts";
import { hasEffect } from "./unused-settings.ts";

type Raw = Readonly<Record<string, unknown>>;

/** For each group, the setting that a bare string stands for, as in `consistency: QUORUM`. */
export const SHORTHAND_KEYS: Readonly<Record<string, string>> = {
  engine: "name",
  store: "address",
  rival: "command",
  consistency: "level",
  workload: "name",
  placement: "strategy",
  detection: "protocol",
  staleness: "latency",
};

/** Groups whose defaults are filled in only if the group is present. */
const OPTIONAL_GROUPS: ReadonlySet<string> = new Set([
  "store",
  "rival",
  "placement",
  "detection",
  "staleness",
]);

/**
 * @param part one sub-experiment of the file (an entry of `parts`, or the entire file) as written,
 *        including the settings that it inherits
 */
export function expandDefaults(part: Raw, targets: readonly TargetKind[]): Raw {
  // A part may inherit settings that apply only to the targets of other parts.
  const applicable = Object.entries(part).filter(([name]) => {
    return targets.some((target) => hasEffect(name, target));
  });
  const expanded: Record<string, unknown> = { target: targets, ...Object.fromEntries(applicable) };
  const durability = findCommonDurability(targets.filter((it) => hasEffect("durability", it)));
  if (durability !== undefined) expanded.durability ??= durability;
  for (const { path, isGroup, value } of SETTINGS) {
    if (value === undefined || !targets.some((target) => hasEffect(path, target))) continue;
    const [group, name] = path.split(".") as [string, string?];
    if (OPTIONAL_GROUPS.has(group) && part[group] === undefined) continue;
    if (name === undefined) {
      if (!isGroup) expanded[group] ??= value;
      continue;
    }
    expanded[group] = [expanded[group] ?? {}].flat().map((entry) => {
      const settings = typeof entry === "object" ? entry : { [SHORTHAND_KEYS[group]!]: entry };
      return { [name]: value, ...settings };
    });
  }
  return expanded;
}
