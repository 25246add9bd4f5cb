// `ringbench cluster snapshot`: takes one round of snapshots (cluster/snapshot/snapshot.ts), and
// exits with 2 if the result is partial.

import { Command } from "commander";
import { ClusterError } from "../../../../cluster/errors.ts";
import { isSnapshotName } from "../../../../cluster/snapshot/manifest.ts";
import { describePart, listGaps } from "../../../../cluster/snapshot/parts.ts";
import { createRingChangeError } from "../../../../cluster/snapshot/snapshot.ts";
import type { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import type { StatusResponse } from "../../../../cluster/transport/grpc/admin-service.ts";
import { splitAddress } from "../../../../cluster/transport/grpc/network.ts";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { appendSteps, listNextSteps } from "./advice.ts";
import { type MemberSurvey, surveyMembers } from "./survey.ts";
import { AdminTarget, addTargetFlags, PROBE_TIMEOUT_MS, type TargetFlags } from "./target.ts";

const HELP = `
\`cluster restore\` restores a snapshot.
The engine must have checkpoints: hashlog, lsm, memory, lmdb or sqlite.
With another engine, run \`cluster down\`, and then copy the folder of the cluster.`;

export function createSnapshotCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const command = new Command("snapshot")
    .summary("take a snapshot of the stores")
    .description("take a snapshot of every node")
    .argument(
      "<name>",
      "name of the snapshot: a new folder in `snapshots`, next to the node's data",
    )
    .addHelpText("after", HELP)
    .action(async (name: string, flags: TargetFlags) => {
      const target = new AdminTarget(context, flags);
      const survey = await surveyMembers(target);
      // Each node would refuse too, but only after the round has begun.
      if (survey.status.step !== "stable") throw createRingChangeError();
      checkUnusedName(name, [...survey.replies.values()]);
      try {
        done(await takeRound(target, survey, name));
      } catch (error) {
        throw adviseOnCheckpoints(target, survey, name, error);
      }
    });
  return addTargetFlags(command);
}

/** Returns each snapshot of the cluster by its name, with the reasons why it is partial. */
export function listSnapshotGaps({
  status,
  replies,
}: Pick<MemberSurvey, "status" | "replies">): Map<string, string[]> {
  const members = status.members.map(({ id }) => id);
  const statuses = members.flatMap((id) => replies.get(id) ?? []);
  const findPart = ({ snapshots, snapshotParts }: StatusResponse, name: string) => {
    if (!snapshots.includes(name)) return undefined;
    return snapshotParts.find((part) => part.name === name) ?? describePart(name, undefined);
  };
  const names = [...new Set(statuses.flatMap(({ snapshots }) => snapshots))].sort();
  return new Map(
    names.map((name) => {
      const parts = new Map(statuses.map((each) => [each.node, findPart(each, name)]));
      return [name, listGaps(members, parts)];
    }),
  );
}

/** A second attempt would otherwise add the nodes that the first one skipped, at a later time. */
function checkUnusedName(name: string, statuses: readonly StatusResponse[]): void {
  const ids = statuses.flatMap(({ node, snapshots }) => (snapshots.includes(name) ? node : []));
  if (ids.length === 0) return;
  const problem = `there is already a snapshot ${name} on ${ids.sort().join(", ")}`;
  throw new ClusterError("CLUSTER_SETTINGS", `${problem}: delete it, or choose another name`);
}

/**
 * Returns the address of each member. Those that the user gave take precedence, because the ones
 * that the nodes advertise may be out of reach, as behind a tunnel.
 */
async function findAddresses(target: AdminTarget, { cluster, members }: StatusResponse) {
  const addresses = new Map(members.map(({ id, address }) => [id, `${cluster}@${address}`]));
  const others = target.listAddresses().filter((given) => {
    return !members.some(({ address }) => address === splitAddress(given).address);
  });
  await Promise.allSettled(
    others.map(async (address) => {
      const reply = await target.callNode(address, (admin) => admin.status(PROBE_TIMEOUT_MS));
      if (reply.cluster === cluster) addresses.set(reply.node, address);
    }),
  );
  return addresses;
}

async function takeRound(target: AdminTarget, survey: MemberSurvey, name: string): Promise<Exit> {
  const { status } = survey;
  const members = status.members.map(({ id }) => id);
  // A node that a restore has missed has the writes which that restore undid.
  const unrestored = [...survey.replies.values()].flatMap((reply) => reply.unrestored);
  const explainSkip = (id: string): string | undefined => {
    if (survey.down.includes(id)) return `skipped ${id}, which is down`;
    return unrestored.includes(id) ? `skipped ${id}, which was not restored` : undefined;
  };
  const nodes = members.filter((id) => explainSkip(id) === undefined);
  const round = { id: Math.floor(wallClockMs()), nodes };
  const addresses = await findAddresses(target, status);
  const callAll = <T>(run: (admin: AdminClient) => Promise<T>) =>
    Promise.allSettled(nodes.map((id) => target.callNode(addresses.get(id)!, run)));
  const prepared = await callAll((admin) => admin.prepareSnapshot(name, round.id));
  const refusal = prepared.find(isRejected);
  if (refusal !== undefined) throw explainUnreached(refusal.reason);
  // The status afterwards shows whether the part is fit to be restored.
  const results = await callAll((admin) => admin.snapshot(name, round).then(() => admin.status()));
  const written = results.flatMap((result) => (isRejected(result) ? [] : result.value));
  const replies = new Map(written.map((reply) => [reply.node, reply]));
  const gaps = listSnapshotGaps({ status, replies }).get(name) ?? [];
  // A manifest records only the rebuilds of keyspaces that are not linearizable.
  const recovering = nodes.filter((id) => {
    return [survey.replies.get(id), replies.get(id)].some((reply) => reply?.lackingVotes.length);
  });
  gaps.push(...recovering.map((id) => `${id} was recovering its votes`));
  const skipped = members.flatMap((id) => explainSkip(id) ?? []);
  const lines = written.map(({ node }) => `${node} wrote snapshots/${name} in its data folder`);
  lines.push(...skipped);
  if (gaps.length > 0) lines.push(`snapshot ${name} is partial: ${gaps.join(", and ")}`);
  if (skipped.length > 0) lines.push(...listNextSteps(target, survey));
  if (lines.length > 0) target.context.out(`${lines.join("\n")}\n`);
  const failure = results.find(isRejected);
  if (failure !== undefined) throw failure.reason;
  return skipped.length > 0 || gaps.length > 0 ? Exit.inconclusive : Exit.ok;
}

function explainUnreached(error: unknown): unknown {
  if (!(error instanceof ClusterError) || error.code !== "CLUSTER_UNAVAILABLE") return error;
  const step =
    "No snapshot was taken, because it must cover every member. Repeat the command; if this " +
    "machine reaches the members at other addresses, list them all in --cluster.";
  return new ClusterError(error.code, appendSteps(error.message, [step]));
}

function isRejected(result: PromiseSettledResult<unknown>): result is PromiseRejectedResult {
  return result.status === "rejected";
}

/** The node advises to stop it, but no command stops a single node of a local cluster. */
function adviseOnCheckpoints(
  target: AdminTarget,
  { dir }: MemberSurvey,
  name: string,
  error: unknown,
): unknown {
  // A node uses this code for an invalid name, and for an engine without checkpoints.
  const isSettings = error instanceof ClusterError && error.code === "CLUSTER_SETTINGS";
  if (!isSettings || !isSnapshotName(name) || dir === undefined) return error;
  const [down, up] = ["down", "up"].map((args) => target.formatCommand(args, dir));
  const step = `For this cluster, run ${down}, copy the folder ${dir}, and restart with ${up}.`;
  return new ClusterError(error.code, appendSteps(error.message, [step]));
}
