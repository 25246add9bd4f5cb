// Finds settings that have no effect because none of the targets supports them.

import { createMissingAddonError } from "../addon-hooks.ts";
import type { TargetKind } from "../targets.ts";
import type { SettingProblem } from "./explain.ts";
import { SETTINGS } from "./table.ts";

/** @param part the settings of one sub-experiment, as written in an experiment file */
export function findUnusedSettings(
  part: Readonly<Record<string, unknown>>,
  targets: readonly TargetKind[],
): SettingProblem[] {
  return Object.entries(part).flatMap(([name, value]): SettingProblem[] => {
    const message = explainUnused(name, targets);
    if (message !== undefined) return [{ path: [], key: name, message }];
    return [value].flat().flatMap((group, i) =>
      Object.keys(typeof group === "object" ? (group ?? {}) : {}).flatMap((key) => {
        const message = explainUnused(`${name}.${key}`, targets);
        return message === undefined ? [] : [{ path: [name, i], key, message }];
      }),
    );
  });
}

/** @param path the path of a setting, such as `workload.cold` */
export function hasEffect(path: string, target: TargetKind): boolean {
  return explainUnused(path, [target]) === undefined;
}

function explainUnused(path: string, targets: readonly TargetKind[]): string | undefined {
  const { targets: supported = targets } = SETTINGS.find((each) => each.path === path) ?? {};
  if (targets.some((target) => supported.includes(target))) return undefined;
  const name = path.split(".").at(-1);
  if (supported.length === 0) return createMissingAddonError(`\`${name}\``).message;
  return `${name} has no effect here; it applies only to target ${supported.join(", ")}`;
}
