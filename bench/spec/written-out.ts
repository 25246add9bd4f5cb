// An experiment with every default written out, as results carry it: defaults change, and the same
// file would then be another experiment.

import { hasEffect } from "./idle.ts";
import { SETTINGS } from "./table.ts";
import type { TargetKind } from "./targets.ts";

type Raw = Readonly<Record<string, unknown>>;

/** What a group is that is only a name: `consistency: QUORUM`. */
const NAMED: Readonly<Record<string, string>> = {
  engine: "name",
  store: "address",
  consistency: "level",
  workload: "name",
  placement: "strategy",
  detection: "protocol",
  staleness: "latency",
};

/** Groups whose settings mean nothing without the group. */
const OPTIONAL: ReadonlySet<string> = new Set(["store", "placement", "detection", "staleness"]);

/** @param part as it stands in a file, with what it takes over */
export function writtenOut(part: Raw, targets: readonly TargetKind[]): Raw {
  // A part may take over settings that are only for others.
  const known = Object.entries(part).filter(([name]) => {
    return targets.some((target) => hasEffect(name, target));
  });
  const whole: Record<string, unknown> = { target: targets, ...Object.fromEntries(known) };
  for (const { path, isGroup, value } of SETTINGS) {
    if (value === undefined || !targets.some((target) => hasEffect(path, target))) continue;
    const [group, name] = path.split(".") as [string, string?];
    if (OPTIONAL.has(group) && part[group] === undefined) continue;
    if (name === undefined) {
      if (!isGroup) whole[group] ??= value;
      continue;
    }
    whole[group] = [whole[group] ?? {}].flat().map((entry) => {
      const settings = typeof entry === "object" ? entry : { [NAMED[group]!]: entry };
      return { [name]: value, ...settings };
    });
  }
  return whole;
}
