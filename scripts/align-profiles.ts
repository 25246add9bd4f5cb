// Makes cost profiles comparable that were measured one after another on one machine.

import { roundToThreeDigits } from "../bench/methods/calibrate/fit.ts";
import { computeSpread } from "../reports/analysis/groups.ts";
import type { CostProfile } from "../reports/model/cost-profile.ts";

/**
 * The speed of a shared machine drifts by more than engines differ. Frames are the work of gRPC, so
 * their cost shows that speed, and all costs of a profile are scaled until it is the median one.
 * All profiles get the same disk and probe for the same reason.
 */
export function alignProfiles(profiles: readonly CostProfile[]): CostProfile[] {
  const frameUs = roundToThreeDigits(computeSpread(profiles.map((each) => each.frameUs))!.median);
  const probeUs = computeSpread(profiles.map((each) => each.probeUs))?.median;
  return profiles.map((profile) => {
    const scale = (us: number) => roundToThreeDigits((us * frameUs) / profile.frameUs);
    return {
      ...profile,
      probeUs,
      frameUs,
      messageUs: scale(profile.messageUs),
      writeUs: scale(profile.writeUs),
      kilobyteUs: scale(profile.kilobyteUs),
      syncUs: profiles[0]!.syncUs,
    };
  });
}
