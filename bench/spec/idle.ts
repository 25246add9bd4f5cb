// Finds settings that have no effect because none of the targets supports them.

import type { Wrong } from "./explain.ts";
import { SETTINGS } from "./table.ts";
import type { TargetKind } from "./targets.ts";

/** @param part the part as written in an experiment file */
export function idleSettings(
  part: Readonly<Record<string, unknown>>,
  targets: readonly TargetKind[],
): Wrong[] {
  return Object.entries(part).flatMap(([name, value]): Wrong[] => {
    const message = whyIdle(name, targets);
    if (message !== undefined) return [{ path: [], key: name, message }];
    return [value].flat().flatMap((group, i) =>
      Object.keys(typeof group === "object" ? (group ?? {}) : {}).flatMap((key) => {
        const message = whyIdle(`${name}.${key}`, targets);
        return message === undefined ? [] : [{ path: [name, i], key, message }];
      }),
    );
  });
}

/** @param path the path of a setting, such as `workload.cold` */
export function hasEffect(path: string, target: TargetKind): boolean {
  return whyIdle(path, [target]) === undefined;
}

function whyIdle(path: string, targets: readonly TargetKind[]): string | undefined {
  const { targets: known = targets } = SETTINGS.find((each) => each.path === path) ?? {};
  if (targets.some((target) => known.includes(target))) return undefined;
  const name = path.split(".").at(-1);
  return `${name} has no effect here; it applies only to target ${known.join(", ")}`;
}
