// `run --agents` and `--tls`: who sends the load, and with which credentials.

import type { ExperimentPlan } from "../../../plan/plan.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import type { LoadSource } from "../../../run/execute-trial.ts";
import { UsageError } from "../../../system/usage.ts";
import { addressesIn } from "../../flags/cluster-address.ts";

export interface LoadFlags {
  readonly agents?: string;
  readonly tls?: string;
}

/** Connects to the agents. Rejects with UsageError, and with the errors of `Agents.connect`. */
export async function connectLoadSource(
  flags: LoadFlags,
  { runs }: ExperimentPlan,
): Promise<LoadSource> {
  const { agents, tls } = flags;
  if (agents === undefined && tls === undefined) return {};
  const { credentialsOf } = await import("../../flags/cluster-connection.ts");
  const credentials = credentialsOf(flags);
  if (agents === undefined) return { credentials, tls };
  const isElsewhere = ({ target, store }: PlannedRun) => {
    return target === "remote" || (store?.address !== undefined && !store.address.includes("#"));
  };
  const other = runs.find((run) => !isElsewhere(run));
  if (other !== undefined) {
    const what = `--agents load what runs already, and the file has target ${other.target}`;
    const fix = "give `target: remote` with its addresses, or the address of a store";
    throw new UsageError(`${what}: ${fix}`);
  }
  if (runs.some(({ workload }) => workload.trace !== undefined)) {
    throw new UsageError("--agents have no file of a trace: leave them out");
  }
  const addresses = addressesIn("--agents", agents);
  const few = runs.find(({ clients }) => clients < addresses.length);
  if (few !== undefined) {
    const what = `--agents: ${addresses.length} agents need as many clients`;
    throw new UsageError(`${what}, and the file has ${few.clients}`);
  }
  const { Agents } = await import("../../../agents/agents.ts");
  return { credentials, agents: await Agents.connect(addresses, credentials) };
}
