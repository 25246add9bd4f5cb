// Keeps runs apart whose nodes had different processors. Every engine has its own cost profile, so
// only the use of one is a condition of a comparison set; which one it was belongs to the subject.

import type { Row } from "../model/result.ts";

export const WITH_COST_PROFILE = "with a cost profile";

/** Returns "" for a condition that is unset. Baselines store these texts. */
export function listModelConditions({ cluster }: Row): string[] {
  return [
    cluster?.costProfile === undefined ? "" : WITH_COST_PROFILE,
    cluster?.slow === undefined ? "" : `one node ${cluster.slow} times as slow`,
  ];
}

/** Returns a function that labels a row's profile if its store also ran with another one. */
export function labelDifferingProfiles(rows: readonly Row[]): (row: Row) => string {
  const digests = new Map<string, Set<string>>();
  for (const { engine, cluster } of rows) {
    const digest = cluster?.costProfile?.digest;
    if (digest !== undefined) digests.set(engine, (digests.get(engine) ?? new Set()).add(digest));
  }
  return ({ engine, cluster }) => {
    const profile = cluster?.costProfile;
    return profile && digests.get(engine)!.size > 1 ? `${profile.name}@${profile.digest}` : "";
  };
}
