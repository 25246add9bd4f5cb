// Removes the space of a run whose worker process ended before it could do so.

import type { PlannedRun } from "../../plan/planned-run.ts";
import type { RunTargetOptions } from "../../targets/run-target.ts";
import { removeTemporarySpace } from "../../targets/temporary-space.ts";

/** The targets are imported lazily, so that the runs of engines never load them. */
export function removeAbandonedSpace(
  { store, addresses }: PlannedRun,
  space: string,
  { tls, warn }: Pick<RunTargetOptions, "tls" | "warn">,
): Promise<void> {
  const clear = async () => {
    if (store !== undefined)
      return (await import("../../addons/databases/store-target.ts")).clearStoreSpace(store, space);
    return (await import("../../targets/remote-space.ts")).clearClusterSpace(
      addresses!,
      space,
      tls,
    );
  };
  return removeTemporarySpace(space, clear, warn);
}
