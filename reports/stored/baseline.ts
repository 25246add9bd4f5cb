// Brings a stored baseline into today's form, once, when it is read.

import type { Baseline } from "../model/baseline.ts";
import { inferSlicedSubjects } from "./gate-keys.ts";

/** Version 1 split both the values and the revisions of a group between two fields. */
export function upgradeBaselineGroups({ groups }: Baseline) {
  const inferred = inferSlicedSubjects(new Map(groups.map((each) => [each.of, each.conditions])));
  return groups.map(({ metrics, redefined = [], ...group }) => ({
    ...group,
    figures: { ...metrics, ...group.figures },
    revisions: { ...Object.fromEntries(redefined.map((name) => [name, 2])), ...group.revisions },
    sliced: group.sliced ?? (inferred.has(group.of) || undefined),
  }));
}
