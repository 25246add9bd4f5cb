// `ringbench cluster snapshot`: takes one round of snapshots (cluster/snapshot/snapshot.ts), and
// exits with 2 if the result is partial.

import { Command } from "commander";
import { ClusterError } from "../../../../cluster/errors.ts";
import { isSnapshotName } from "../../../../cluster/snapshot/manifest.ts";
import { describePart, listGaps } from "../../../../cluster/snapshot/parts.ts";
import { createRingChangeError } from "../../../../cluster/snapshot/snapshot.ts";
import type { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import type { StatusResponse } from "../../../../cluster/transport/grpc/admin-service.ts";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { appendSteps, listNextSteps } from "./advice.ts";
import { type MemberSurvey, surveyMembers } from "./survey.ts";
import { AdminTarget, addTargetFlags, type TargetFlags } from "./target.ts";

const HELP = `
\`cluster restore\` restores a snapshot.
The engine must have checkpoints: hashlog, lsm, memory, lmdb or sqlite.
With another engine, run \`cluster down\`, and then copy the folder of the cluster.`;

export function createSnapshotCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const command = new Command("snapshot")
    .summary("take a snapshot of the stores")
    .description("take a snapshot of every node; with one address in --cluster, of that node")
    .argument(
      "<name>",
      "name of the snapshot: a new folder in `snapshots`, next to the node's data",
    )
    .addHelpText("after", HELP)
    .action(async (name: string, flags: TargetFlags) => {
      const target = new AdminTarget(context, flags);
      const survey = await surveyMembers(target);
      // A node of an earlier release does not check this.
      if (survey.status.step !== "stable") throw createRingChangeError();
      const isAll = flags.dir !== undefined || target.listAddresses().length > 1;
      checkUnusedName(name, isAll ? [...survey.replies.values()] : [survey.status]);
      try {
        done(await (isAll ? takeRound : takeSingle)(target, survey, name));
      } catch (error) {
        throw adviseOnCheckpoints(target, survey, name, error);
      }
    });
  return addTargetFlags(command);
}

/** Returns each snapshot of the cluster by its name, with the reasons why it is partial. */
export function listSnapshotGaps({ status, replies }: MemberSurvey): Map<string, string[]> {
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

function describeWritten(node: string, name: string): string {
  return `${node} wrote snapshots/${name} in its data folder`;
}

async function takeSingle(target: AdminTarget, { status }: MemberSurvey, name: string) {
  await target.call((admin) => admin.snapshot(name));
  target.context.out(`${describeWritten(status.node, name)}\n`);
  if (status.members.length > 1) {
    target.context.warn(
      `snapshot ${name} is partial: only ${status.node} took it now. Restored with those from ` +
        "other times, it may lack hinted writes and bring back deleted keys; for a complete " +
        "one, name two or more nodes in --cluster",
    );
  }
  return Exit.ok;
}

async function takeRound(target: AdminTarget, survey: MemberSurvey, name: string): Promise<Exit> {
  const { cluster, members } = survey.status;
  // A node that a restore has missed has the writes which that restore undid.
  const unrestored = [...survey.replies.values()].flatMap((status) => status.unrestored);
  const explainSkip = (id: string): string | undefined => {
    if (survey.down.includes(id)) return `skipped ${id}, which is down`;
    return unrestored.includes(id) ? `skipped ${id}, which was not restored` : undefined;
  };
  const included = members.filter(({ id }) => explainSkip(id) === undefined);
  const round = { id: Math.floor(wallClockMs()), nodes: included.map(({ id }) => id) };
  const callAll = (run: (admin: AdminClient) => Promise<unknown>) =>
    Promise.allSettled(
      included.map(({ address }) => target.callNode(`${cluster}@${address}`, run)),
    );
  const refusal = (await callAll((admin) => admin.prepareSnapshot(name, round.id))).find(
    isRejected,
  );
  if (refusal !== undefined) throw refusal.reason;
  const results = await callAll((admin) => admin.snapshot(name, round));
  const written = round.nodes.filter((_, i) => results[i]!.status === "fulfilled");
  const skipped = members.flatMap(({ id }) => explainSkip(id) ?? []);
  const lines = [...written.map((id) => describeWritten(id, name)), ...skipped];
  const gaps = written.length > 0 ? listSnapshotGaps(await surveyMembers(target)).get(name) : [];
  if (gaps?.length) lines.push(`snapshot ${name} is partial: ${gaps.join(", and ")}`);
  if (skipped.length > 0) lines.push(...listNextSteps(target, survey));
  if (lines.length > 0) target.context.out(`${lines.join("\n")}\n`);
  const failure = results.find(isRejected);
  if (failure !== undefined) throw failure.reason;
  // Earlier releases record no round, and are otherwise as complete as they were before.
  const isRebuilding = round.nodes.some((id) => survey.replies.get(id)?.lacking.length);
  return skipped.length > 0 || isRebuilding ? Exit.inconclusive : Exit.ok;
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
