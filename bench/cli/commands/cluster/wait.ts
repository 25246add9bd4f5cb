// `ringbench cluster status --wait`: waits until all nodes serve. Each round has these steps:
//
//  1. Ask the nodes at the given addresses for their status, which lists the members of the ring.
//  2. Ask the remaining members too. The view of one node is not enough: it counts a member as up
//     until its failure detector finds otherwise, and does not know whom the others can reach.
//  3. Check that every node has responded, is in the ring, has its data, and reaches all members.
//  4. Take the survey that `status` prints, and finish unless that shows a degraded cluster.

import { ClusterError } from "../../../../cluster/errors.ts";
import type { StatusResponse } from "../../../../cluster/transport/grpc/admin-service.ts";
import { splitAddress } from "../../../../cluster/transport/grpc/network.ts";
import type { StartedNode } from "../../../../reports/model/commands/cluster.ts";
import { sleep } from "../../../measure/time/timer.ts";
import { listRebuilding } from "../../../stores/cluster/node-faults.ts";
import { appendSteps, listNextSteps } from "./advice.ts";
import { listDegradations, type MemberSurvey, surveyMembers } from "./survey.ts";
import { type AdminTarget, PROBE_TIMEOUT_MS } from "./target.ts";

const POLL_INTERVAL_MS = 500;
const ROLLBACK_WAIT_MS = 30_000;

interface Reply {
  readonly address: string;
  readonly status?: StatusResponse;
  /** Why there is no status. */
  readonly failure?: string;
}

/**
 * Returns a survey of the cluster, once all nodes serve.
 * @throws ClusterError CLUSTER_TIMEOUT after the first round that ends past the limit, naming the
 *         nodes that do not serve; CLUSTER_REFUSED at once, since waiting would not help
 */
export async function waitUntilServing(
  target: AdminTarget,
  limitMs: number,
): Promise<MemberSurvey> {
  const { context } = target;
  const deadlineNs = context.clock.now() + limitMs * 1e6;
  for (let lastReported = ""; ; await sleep(context.timer, POLL_INTERVAL_MS * 1e6)) {
    const { survey, problems, progress } = await runRound(target);
    if (survey !== undefined && problems.length === 0) return survey;
    if (context.clock.now() >= deadlineNs) {
      const advice = "check the logs of these nodes, or allow more time with --wait";
      const list = [...problems, advice].join("; ");
      const message = `not all nodes serve after ${limitMs / 1000} s: ${list}`;
      const last = survey ?? (await surveyMembers(target).catch(() => undefined));
      const steps = last === undefined ? [] : listNextSteps(target, last);
      throw new ClusterError("CLUSTER_TIMEOUT", appendSteps(message, steps));
    }
    if (progress !== lastReported) context.warn(progress);
    lastReported = progress;
  }
}

interface Round {
  /** It is set if the round has reached step 4. */
  readonly survey?: MemberSurvey;
  readonly problems: readonly string[];
  /** The line to print while waiting. */
  readonly progress: string;
}

async function runRound(target: AdminTarget): Promise<Round> {
  try {
    const { first, problems } = await surveyNodes(target);
    if (problems.size > 0) {
      // A node with TLS looks like a silent one to a client without it.
      const mayNeedTls = first === undefined && target.flags.tls === undefined;
      const hint = mayNeedTls ? " (if it uses TLS, add --tls)" : "";
      return {
        problems: [...problems].map(([node, problem]) => `${node} ${problem}`),
        progress: `waiting for ${[...problems.keys()].join(", ")}${hint}`,
      };
    }
    const survey = await surveyMembers(target);
    const reasons = listDegradations(survey);
    return { survey, problems: reasons, progress: `waiting, because ${reasons.join("; ")}` };
  } catch (error) {
    // No node runs in the folder yet, or one has stopped during the round.
    if (!(error instanceof ClusterError) || error.code !== "CLUSTER_UNAVAILABLE") throw error;
    return { problems: [error.message], progress: `waiting, because ${error.message}` };
  }
}

/**
 * Reports that a node which has just started was restored, and waits for a while until it serves
 * reads again. It does not wait if a member is missing, which the rebuild may need.
 */
export async function waitAfterRollback(target: AdminTarget, node: StartedNode): Promise<void> {
  const { context } = target;
  for (let polls = 0; polls < ROLLBACK_WAIT_MS / POLL_INTERVAL_MS; polls++) {
    // With TLS or tokens the call fails, and only the node's log has the report.
    const { status } = await askNode(target, node.address).catch(() => ({ status: undefined }));
    if (status === undefined || status.rolledBack.length === 0) return;
    if (polls === 0) {
      const action = "it has set the old data aside, and copies the latest from the other nodes";
      context.warn(`the folder of ${node.id} has gone back in time: ${action}`);
    }
    if (listRebuilding(status).length === 0 || status.members.some(({ isUp }) => !isUp)) return;
    await sleep(context.timer, POLL_INTERVAL_MS * 1e6);
  }
  context.warn(
    `${node.id} is still rebuilding: wait with ${target.formatCommand("status --wait")}`,
  );
}

async function askNode(target: AdminTarget, given: string): Promise<Reply> {
  const { address } = splitAddress(given);
  try {
    return {
      address,
      status: await target.callNode(given, (admin) => admin.status(PROBE_TIMEOUT_MS)),
    };
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code === "CLUSTER_REFUSED") throw error;
    return { address, failure: error.message };
  }
}

/** Performs steps 1 to 3. `problems` has the nodes that do not serve, by name or address. */
async function surveyNodes(target: AdminTarget) {
  const ask = (address: string) => askNode(target, address);
  const addresses = target.listAddresses();
  const all = await Promise.all(addresses.map(ask));
  const first = all.find(({ status }) => status !== undefined)?.status;
  const members = first?.members ?? [];
  // The line that `cluster up` prints for clients must still work after one of its nodes has left.
  const isExportLine = addresses.length > 1 && addresses.every((it) => it.includes("@"));
  const mayHaveLeft = isExportLine && first?.step === "stable" && first.epoch > 1;
  const given = all.filter(({ address, status }) => {
    return !mayHaveLeft || members.some((it) => it.address === address || it.id === status?.node);
  });
  const remaining = members.filter(({ id, address }) => {
    const wasAsked = given.some((reply) => reply.address === address || reply.status?.node === id);
    return !wasAsked && address !== "";
  });
  const others = await Promise.all(remaining.map((m) => ask(`${first!.cluster}@${m.address}`)));
  const replies = [...given, ...others];
  const problems = new Map<string, string>();
  for (const { address, failure } of replies) {
    const node = members.find((member) => member.address === address)?.id ?? address;
    const hint = first && node === address ? ", and is no member: omit it if it was removed" : "";
    if (failure !== undefined) problems.set(node, `does not respond (${failure})${hint}`);
  }
  // Members that are down are reported once, and not again for each node that misses them.
  const down = [...problems.keys()];
  for (const { status } of replies) {
    const problem = status && findProblem(target, status, down);
    if (problem !== undefined) problems.set(status!.node, problem);
  }
  return { first, problems };
}

function findProblem(
  target: AdminTarget,
  status: StatusResponse,
  down: readonly string[],
): string | undefined {
  const { node, step, members, unreached } = status;
  const lacking = listRebuilding(status);
  if (!members.some(({ id }) => id === node)) {
    const advice =
      step === "stable" ? `run ${target.formatCommand(`join ${node}`)}` : `step ${step}`;
    return `is not in the ring (${advice})`;
  }
  const missed = members
    .filter(({ id, isUp }) => (!isUp || unreached.includes(id)) && !down.includes(id))
    .map(({ id }) => id);
  if (missed.length > 0) return `does not reach ${missed.join(", ")}`;
  return lacking.length > 0 ? `is still rebuilding ${lacking.join(", ")}` : undefined;
}
