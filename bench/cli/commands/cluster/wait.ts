// `ringbench cluster status --wait`: waits until all nodes serve. Each round has these steps:
//
//  1. Ask the nodes at the given addresses for their status, which lists the members of the ring.
//  2. Ask the remaining members too. The view of one node is not enough: it counts a member as up
//     until its failure detector finds otherwise, and does not know whom the others can reach.
//  3. Finish if every node has responded, is in the ring, has its data, and reaches all members.

import { ClusterError } from "../../../../cluster/errors.ts";
import { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import type { StatusResponse } from "../../../../cluster/transport/grpc/admin-service.ts";
import { splitAddress } from "../../../../cluster/transport/grpc/network.ts";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { readClientCredentials } from "../../../run/credentials.ts";
import type { CliContext } from "../../context.ts";
import { type AddressFlags, readClusterAddresses } from "../../flags/cluster-address.ts";
import { createSleepFunction } from "./up.ts";

const POLL_INTERVAL_MS = 500;
/** A status takes a second if a member is silent. A frozen node must not hold up a round. */
const CALL_TIMEOUT_MS = 5000;

interface Reply {
  readonly address: string;
  readonly status?: StatusResponse;
  /** Why there is no status. */
  readonly failure?: string;
}

/**
 * Returns the status of the first given node, once all nodes serve.
 * @throws ClusterError CLUSTER_TIMEOUT after the first round that ends past the limit, naming the
 *         nodes that do not serve; CLUSTER_REFUSED at once, since waiting would not help
 */
export async function waitUntilServing(
  context: CliContext,
  flags: AddressFlags,
  limitMs: number,
): Promise<StatusResponse> {
  const targets = readClusterAddresses(flags);
  const credentials = readClientCredentials(flags);
  const ask = (target: string) => askNode(target, credentials);
  const sleep = createSleepFunction(context);
  const deadlineNs = context.clock.now() + limitMs * 1e6;
  for (let lastReported = ""; ; await sleep(POLL_INTERVAL_MS)) {
    const { first, problems } = await surveyNodes(targets, ask);
    if (first !== undefined && problems.size === 0) return first;
    if (context.clock.now() >= deadlineNs) {
      const list = [...problems].map(([node, problem]) => `${node} ${problem}`).join("; ");
      const advice = "check the logs of these nodes, or allow more time with --wait";
      const message = `not all nodes serve after ${limitMs / 1000} s: ${list}; ${advice}`;
      throw new ClusterError("CLUSTER_TIMEOUT", message);
    }
    const names = [...problems.keys()].join(", ");
    // A node with TLS looks like a silent one to a client without it.
    const hint =
      first === undefined && flags.tls === undefined ? " (if it uses TLS, add --tls)" : "";
    if (names !== lastReported) context.warn(`waiting for ${names}${hint}`);
    lastReported = names;
  }
}

async function askNode(
  target: string,
  { credentials, token }: ReturnType<typeof readClientCredentials>,
): Promise<Reply> {
  const { address } = splitAddress(target);
  const admin = new AdminClient(target, wallClockMs, credentials, token);
  try {
    return { address, status: await admin.status(CALL_TIMEOUT_MS) };
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code === "CLUSTER_REFUSED") throw error;
    return { address, failure: error.message };
  } finally {
    admin.close();
  }
}

/** Performs one round. `problems` has the nodes that do not serve, by name or else by address. */
async function surveyNodes(targets: readonly string[], ask: (target: string) => Promise<Reply>) {
  const given = await Promise.all(targets.map(ask));
  const first = given.find(({ status }) => status !== undefined)?.status;
  const members = first?.members ?? [];
  const remaining = members.filter(({ id, address }) => {
    const wasAsked = given.some((reply) => reply.address === address || reply.status?.node === id);
    return !wasAsked && address !== "";
  });
  const others = await Promise.all(remaining.map((m) => ask(`${first!.cluster}@${m.address}`)));
  const replies = [...given, ...others];
  const problems = new Map<string, string>();
  for (const { address, failure } of replies) {
    const node = members.find((member) => member.address === address)?.id ?? address;
    if (failure !== undefined) problems.set(node, `does not respond (${failure})`);
  }
  // Members that are down are reported once, and not again for each node that misses them.
  const down = [...problems.keys()];
  for (const { status } of replies) {
    const problem = status && findProblem(status, down);
    if (problem !== undefined) problems.set(status!.node, problem);
  }
  return { first, problems };
}

function findProblem(status: StatusResponse, down: readonly string[]): string | undefined {
  const { node, step, members, unreached, lacking } = status;
  if (!members.some(({ id }) => id === node)) {
    const advice = step === "stable" ? `run \`ringbench cluster join ${node}\`` : `step ${step}`;
    return `is not in the ring (${advice})`;
  }
  const missed = members
    .filter(({ id, isUp }) => (!isUp || unreached.includes(id)) && !down.includes(id))
    .map(({ id }) => id);
  if (missed.length > 0) return `does not reach ${missed.join(", ")}`;
  return lacking.length > 0 ? `is still rebuilding ${lacking.join(", ")}` : undefined;
}
