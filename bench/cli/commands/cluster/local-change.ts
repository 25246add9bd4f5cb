// Carries out a ring change of the cluster in a folder, including the processes of its nodes.
//
// Invariants:
//  I1. The files of a node that has been in the ring are never deleted.

import type { ClusterError } from "../../../../cluster/errors.ts";
import { createChangeError } from "../../../../cluster/ownership/change-plan.ts";
import type {
  ChangeProto,
  ChangeResponse,
} from "../../../../cluster/transport/grpc/admin-service.ts";
import { lockPorts } from "../../../faults/free-ports.ts";
import {
  addNodes,
  readNodeList,
  removeNode,
  stopAll,
} from "../../../stores/cluster/process-cluster.ts";
import { isRingMember, sendChange, waitForChange } from "./change-steps.ts";
import { formatRingShare } from "./status.ts";
import { listSilentNodes, type MemberSurvey, surveyMembers } from "./survey.ts";
import type { AdminTarget } from "./target.ts";

/**
 * Starts a node, and calls `begin` to bring it into the ring. If the node fails to start or is
 * rejected, its files are removed.
 */
export async function beginWithNewNode(
  { context }: AdminTarget,
  dir: string,
  placement: Parameters<typeof addNodes>[2],
  begin: (id: string) => Promise<ChangeResponse>,
): Promise<{ readonly id: string; readonly response: ChangeResponse }> {
  const lock = await lockPorts(context.timer);
  const before = readNodeList(dir).map(({ id }) => id);
  const [node] = await addNodes(dir, 1, placement, {})
    .catch(async (error: unknown) => {
      for (const { id } of readNodeList(dir)) if (!before.includes(id)) await removeNode(dir, id);
      throw error;
    })
    .finally(() => lock.release());
  const { id } = node!;
  context.warn(`${id} is running at ${readNodeList(dir).find((it) => it.id === id)!.address}`);
  try {
    return { id, response: await begin(id) };
  } catch (error) {
    // Only this error code guarantees that the node will not end up on the ring.
    if ((error as ClusterError).code === "CLUSTER_CHANGE") await removeNode(dir, id);
    throw error;
  }
}

export interface ChangedNodes {
  readonly added: readonly string[];
  readonly removed: readonly string[];
}

export function listChangedNodes(request: Partial<ChangeProto>): ChangedNodes {
  const { join = [], replace = {}, leave = [], gone = [] } = request;
  return {
    added: [...join, ...Object.values(replace)].map(({ id }) => id),
    removed: [...new Set([...leave, ...gone, ...Object.keys(replace)])],
  };
}

/** Waits for the change that was requested after `before`, and stops the nodes that it removed. */
export async function finishLocalChange(
  target: AdminTarget,
  before: MemberSurvey,
  { moved }: ChangeResponse,
  { added, removed }: ChangedNodes,
): Promise<void> {
  const { context } = target;
  context.warn(`moving ${formatRingShare(moved)} of the ring`);
  const status = await waitForChange(target, before.status.epoch);
  const undone = [
    ...added.filter((id) => !isRingMember(status, id)).map((id) => `${id} did not join`),
    ...removed.filter((id) => isRingMember(status, id)).map((id) => `${id} is still in the ring`),
  ];
  if (undone.length > 0) {
    const advice = `see ${target.formatCommand("status")}`;
    throw createChangeError(`the change was abandoned, and ${undone.join(" and ")}; ${advice}`);
  }
  await stopAll(before.dir!, context.timer, "SIGTERM", removed);
}

/**
 * Ends the change in progress if it waits only for nodes that are lost, since it could never end by
 * itself. If it waits for no dead node, it is left to finish. Returns the state afterwards.
 */
export async function endBlockedChange(
  target: AdminTarget,
  survey: MemberSurvey,
  gone: readonly string[],
  force: boolean,
): Promise<MemberSurvey> {
  const { step, epoch } = survey.status;
  const silent = listSilentNodes(survey.status);
  if (step === "stable" || silent.some((id) => !gone.includes(id))) return survey;
  const { context } = target;
  if (silent.length === 0) context.warn("waiting for the ring change in progress");
  else if (step === "transfer") {
    context.warn(`abandoning the ring change that waits for ${silent.join(", ")}`);
    await sendChange(target, (admin) => admin.change({ abandon: true }));
  } else {
    context.warn(`completing the ring change in progress without ${silent.join(", ")}`);
    await sendChange(target, (admin) => admin.declareGone(silent, force));
  }
  await waitForChange(target, epoch);
  return surveyMembers(target);
}
