// The error that every comparison and answer allows a simulation.

import type { ModelError, UsedProfile } from "../../model/cost-profile.ts";

/** Returns the error of a simulated run. A result of an earlier release keeps the one it quoted. */
export function getModelError({ independentError, error }: UsedProfile): ModelError {
  return independentError ?? error;
}
