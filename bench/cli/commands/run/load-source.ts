// `run --agents` and `--tls`: selects the machines that generate the load, and their credentials.

import type { ExperimentPlan } from "../../../plan/plan.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import type { LoadSource } from "../../../run/execute-trial.ts";
import { hasWorkloadFile } from "../../../system/input/workload-file.ts";
import { UsageError } from "../../../system/usage.ts";
import { isAttached } from "../../../targets.ts";
import { parseAddressList } from "../../flags/cluster-address.ts";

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
  const { readClientCredentials } = await import("../../../targets/credentials.ts");
  const credentials = readClientCredentials(flags);
  if (agents === undefined) return { credentials, tls };
  const fileRun = runs.find(hasWorkloadFile);
  if (fileRun !== undefined) {
    const problem = `agents take no files, so they cannot run ${fileRun.workload.name}`;
    throw new UsageError(`${problem}; remove --agents`);
  }
  // An address with "#" names a custom adapter module, which exists only on this machine.
  const isRemote = ({ target, store }: PlannedRun) => {
    return isAttached(target) || (store?.address !== undefined && !store.address.includes("#"));
  };
  const localRun = runs.find((run) => !isRemote(run));
  if (localRun !== undefined) {
    const problem =
      "--agents requires a running cluster or database, but the " +
      `file has target ${localRun.target}`;
    const advice = "use `target: remote` with the cluster's addresses, or the address of a store";
    throw new UsageError(`${problem}: ${advice}`);
  }
  if (runs.some(({ workload }) => workload.trace !== undefined)) {
    throw new UsageError(
      "--agents is not supported with a trace workload, since agents do not have the trace " +
        "file: remove --agents",
    );
  }
  const addresses = parseAddressList("--agents", agents);
  const runWithTooFewClients = runs.find(({ clients }) => clients < addresses.length);
  if (runWithTooFewClients !== undefined) {
    const problem = `--agents: ${addresses.length} agents require at least as many clients`;
    throw new UsageError(`${problem}, but the file has ${runWithTooFewClients.clients}`);
  }
  const { Agents } = await import("../../../agents/agents.ts");
  return { credentials, agents: await Agents.connect(addresses, credentials) };
}
