// Answers the planner's questions about a run on an external database.

import type { RunSettings } from "../../plan/combinations.ts";
import type { Incompatibility } from "../../plan/settings-validator.ts";
import { nameServers } from "./servers/local-servers.ts";
import { LOCAL_KINDS, normaliseServerCounts } from "./start-local.ts";

export function findDatabaseProblem(run: RunSettings): Incompatibility | undefined {
  return checkGenerators(run) ?? checkServers(run);
}

function checkGenerators({ cores = 1, store, faults }: RunSettings): Incompatibility | undefined {
  if (cores === 1) return undefined;
  const limit = "supports only one load generator; remove cores";
  if (store!.address?.includes("#")) return { reason: `a custom adapter ${limit}`, at: "cores" };
  if (faults.every(({ kind }) => kind === "command")) return undefined;
  const reason = `injecting faults into a store ${limit}`;
  return { reason, at: "cores", alternativeCause: "faults" };
}

/** Checks that the servers can be set up as the run requires. */
function checkServers({ store, faults, memoryBytes }: RunSettings): Incompatibility | undefined {
  if (store?.start === undefined) {
    if (memoryBytes === undefined) return undefined;
    const problem = "a memory limit requires a store that ringbench starts";
    return { reason: `${problem}; use start instead of address, or remove memory`, at: "memory" };
  }
  const { nodes, findIncompatibility } = LOCAL_KINDS[store.start];
  const counts = normaliseServerCounts(store.start, store);
  if (counts.nodes > nodes.max) {
    const reason = `${store.start} supports at most ${nodes.max} nodes here, got ${counts.nodes}`;
    return { reason, at: "nodes", alternativeCause: "replicas" };
  }
  // Whether the servers must be set up so that the network between them can be partitioned.
  const canCut = faults.some(({ kind }) => kind === "partition");
  const reason = findIncompatibility?.({ ...counts, canCut });
  return reason === undefined ? undefined : { reason, at: "nodes" };
}

/** Returns the names of the servers that ringbench starts for the run. */
export function listLocalServers({ store }: RunSettings): string[] {
  if (store?.start === undefined) return [];
  return nameServers(store.start, normaliseServerCounts(store.start, store));
}
