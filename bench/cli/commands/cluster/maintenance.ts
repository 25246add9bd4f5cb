// `ringbench cluster repair` works on one node or on every member, and exits with 2 if it had to
// skip something.

import { Command } from "commander";
import { ClusterError } from "../../../../cluster/errors.ts";
import type { RepairPeer } from "../../../../cluster/repair/repair-peers.ts";
import type { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import type {
  StartedRepair,
  StatusResponse,
} from "../../../../cluster/transport/grpc/admin-service.ts";
import { formatCountWithNoun } from "../../../../reports/format.ts";
import { sleep } from "../../../measure/time/timer.ts";
import { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { listNextSteps } from "./advice.ts";
import { surveyMembers } from "./survey.ts";
import { AdminTarget, addTargetFlags, type TargetFlags } from "./target.ts";

const POLL_INTERVAL_MS = 250;
const POLLS_PER_REPORT = 20;
/** A node reports a failed write for five seconds, even if the cause is gone. */
const FAILING_POLLS_MAX = 28;

interface RepairFlags extends TargetFlags {
  readonly wait?: true;
}

interface NodeReport {
  readonly done: readonly string[];
  readonly skipped: readonly string[];
}

export function createRepairCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const repair = new Command("repair")
    .summary("compare and repair replicas")
    .description("start to compare and repair the replicas of a node; with --dir, of every node")
    .option("--wait", "return only when the replicas have been repaired")
    .addHelpText("after", "\nExits with 2 if a replica is down, and names what it skipped.")
    .action(async (flags: RepairFlags) => done(await repairNodes(context, flags)));
  return addTargetFlags(repair);
}

async function repairNodes(context: CliContext, flags: RepairFlags): Promise<Exit> {
  const target = new AdminTarget(context, flags);
  const survey = await surveyMembers(target);
  const { cluster, node, members } = survey.status;
  const state = flags.wait
    ? "has repaired its replicas"
    : "has started to repair its replicas in the background";
  const repair = async (admin: AdminClient, id: string): Promise<NodeReport> => {
    const started = await admin.repair();
    const response = flags.wait ? await waitForRepair(context, admin, id, started) : started;
    return describeRepair(id, response, survey.down, `${id} ${state}`);
  };
  const reports: NodeReport[] = await Promise.all(
    flags.dir === undefined
      ? [target.call((admin) => repair(admin, node))]
      : members.map(async ({ id, address }) => {
          if (survey.down.includes(id)) return { done: [], skipped: [`${id}, which is down`] };
          return target.callNode(`${cluster}@${address}`, (admin) => repair(admin, id));
        }),
  );
  const skipped = reports.flatMap((report) => report.skipped).map((text) => `skipped ${text}`);
  const steps = skipped.length === 0 ? [] : listNextSteps(target, survey);
  const lines = [...reports.flatMap(({ done }) => done), ...skipped, ...steps];
  context.out(`${lines.join("\n")}\n`);
  return skipped.length === 0 ? Exit.ok : Exit.inconclusive;
}

/** Returns the peers as they are at the end, since one that goes down is not waited for. */
async function waitForRepair(
  context: CliContext,
  admin: AdminClient,
  node: string,
  started: StartedRepair,
): Promise<StartedRepair> {
  const stop = new AbortController();
  let { peers } = started;
  let checks: Promise<void> | undefined;
  let isChecked = false;
  let failingPolls = 0;
  try {
    for (let polls = 0; !isChecked; polls++) {
      const status = await admin.status();
      failingPolls = status.writeFailure === "" ? 0 : failingPolls + 1;
      const dueComparisons = countDueComparisons(status, failingPolls);
      const isLost = ({ id, isUp }: RepairPeer) => {
        return isUp && !status.members.some((member) => member.id === id && member.isUp);
      };
      if (peers.some(isLost)) {
        peers = peers.map((peer) => (isLost(peer) ? { ...peer, isUp: false } : peer));
        if (checks !== undefined) break;
      }
      if (dueComparisons === 0) {
        checks ??= checkReplicas(admin, peers, stop.signal).finally(() => (isChecked = true));
      } else if (polls % POLLS_PER_REPORT === 0) {
        context.warn(`${node}: ${formatCountWithNoun(dueComparisons, "comparison")} left`);
      }
      await Promise.race([
        sleep(context.timer, POLL_INTERVAL_MS * 1e6),
        ...(checks ? [checks] : []),
      ]);
    }
    if (isChecked) await checks;
  } finally {
    stop.abort();
  }
  return { ...started, peers };
}

/** Throws ClusterError if the repair cannot be waited for. */
function countDueComparisons(status: StatusResponse, failingPolls: number): number {
  const { node, activity, writeFailure } = status;
  if (failingPolls > FAILING_POLLS_MAX) {
    const problem = `${node} cannot repair its replicas, because ${writeFailure}`;
    throw new ClusterError("CLUSTER_UNAVAILABLE", `${problem}: correct that, and retry`);
  }
  if (activity !== null) return activity.dueComparisons;
  const problem = `${node} does not report the progress of its repair`;
  throw new ClusterError("CLUSTER_UNAVAILABLE", `${problem}: check its status, or omit --wait`);
}

/** A failed comparison is repeated later, so only a check shows that nothing is missing. */
async function checkReplicas(
  admin: AdminClient,
  peers: readonly RepairPeer[],
  signal: AbortSignal,
): Promise<void> {
  for (const [keyspace, replicas] of Map.groupBy(peers, (peer) => peer.keyspace)) {
    if (replicas.some(({ isUp }) => !isUp)) continue;
    await admin.checkReplicas({ keyspace, waits: true, skippedNodes: [] }, signal);
  }
}

function describeRepair(
  node: string,
  response: StartedRepair,
  down: readonly string[],
  started: string,
): NodeReport {
  // Registers have no anti-entropy.
  if (response.peers.length === 0) {
    const skipped = down.map((id) => `all that ${node} shares with ${id}, which is down`);
    const idle = `${node} has nothing to compare: its keys are linearizable, or have one replica`;
    return { done: [idle], skipped };
  }
  const { peers } = response;
  const compared = [...new Set(peers.filter(({ isUp }) => isUp).map(({ id }) => id))];
  const skipped = peers
    .filter(({ isUp }) => !isUp)
    .map(({ id, keyspace, partitions }) => {
      const what = `${formatCountWithNoun(partitions, "partition")} of keyspace "${keyspace}"`;
      return `${what} between ${node} and ${id}: ${node} does not reach ${id}`;
    });
  const idle = `${node} reaches no other replica to compare with`;
  return {
    done: [compared.length > 0 ? `${started}, with ${compared.join(", ")}` : idle],
    skipped,
  };
}
