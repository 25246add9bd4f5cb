// The error that every comparison and answer allows a simulation.

import type { ModelError, UsedProfile } from "../../model/cost-profile.ts";

/** Returns the error of a simulated run. The error of the fit stands in if none was measured. */
export function getModelError({ independentError, error }: UsedProfile): ModelError {
  return independentError ?? error;
}
