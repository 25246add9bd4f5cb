// The steps that the commands for ring changes share: checking, requesting, and waiting.

import { ClusterError } from "../../../../cluster/errors.ts";
import { createChangeError } from "../../../../cluster/ownership/change-plan.ts";
import type { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import type { StatusResponse } from "../../../../cluster/transport/grpc/admin-service.ts";
import { quoteShellArg } from "../../../../reports/format.ts";
import { sleep } from "../../../measure/time/timer.ts";
import { adviseOnWaits, appendSteps, describeWaits, listNextSteps } from "./advice.ts";
import { lacksMajority, listSilentNodes, type MemberSurvey, surveyMembers } from "./survey.ts";
import type { AdminTarget } from "./target.ts";

const POLL_INTERVAL_MS = 200;

/** @throws ClusterError CLUSTER_CHANGE if a ring change is in progress */
export function requireNoChange(target: AdminTarget, survey: MemberSurvey): void {
  const { step } = survey.status;
  if (step === "stable") return;
  const problem = `a ring change is already in progress, in step ${step}`;
  const steps = listNextSteps(target, survey);
  if (steps.length > 0) throw createChangeError(appendSteps(problem, steps));
  const wait = `retry when ${target.formatCommand("status")} shows that it has ended`;
  const abandon = step === "transfer" ? `, or run ${target.formatCommand("abandon")}` : "";
  throw createChangeError(`${problem}; ${wait}${abandon}`);
}

/** @throws ClusterError CLUSTER_CHANGE if a change would wait for a member that is down */
export function requireMembersUp(
  target: AdminTarget,
  survey: MemberSurvey,
  gone: readonly string[],
): void {
  const awaited = survey.down.filter((id) => !gone.includes(id) || lacksMajority(survey));
  if (awaited.length === 0) return;
  const problem = `nothing was changed, because the change would wait for ${awaited.join(", ")}`;
  throw createChangeError(appendSteps(problem, listNextSteps(target, survey)));
}

/** Sends a request that changes the ring. If the node rejects it, adds `steps` to the error. */
export async function sendChange<T>(
  target: AdminTarget,
  request: (admin: AdminClient) => Promise<T>,
  steps: readonly string[] = [],
): Promise<T> {
  try {
    return await target.call(request);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    const { code, message, fate } = error;
    if (code === "CLUSTER_TIMEOUT") {
      const advice =
        "A ring change needs a majority of the ring's voters. " +
        `${target.formatCommand("status")} shows whether it has begun, and what to do next.`;
      throw new ClusterError(code, appendSteps(message, [advice]), { fate });
    }
    if (code !== "CLUSTER_CHANGE") throw error;
    // Nodes name the option as a program writes it.
    const { program, argv } = target.context;
    const forced = `\`${program} ${argv.map(quoteShellArg).join(" ")} --force\``;
    throw createChangeError(appendSteps(message.split("`force`").join(forced), steps));
  }
}

/**
 * Resolves when a change that was in progress after `epoch` has ended or was abandoned. Reports
 * what it waits for, and what to do if that is a node that is down.
 */
export async function waitForChange(target: AdminTarget, epoch: number): Promise<StatusResponse> {
  const { context } = target;
  for (let lastReported = ""; ; await sleep(context.timer, POLL_INTERVAL_MS * 1e6)) {
    const status = await target
      .call((admin) => admin.status())
      .catch((error: ClusterError) => {
        if (error.code !== "CLUSTER_UNAVAILABLE") throw error;
        // The node may have died during the call, and another one then responds.
        return target.call((admin) => admin.status());
      });
    if (status.step === "stable" && status.epoch > epoch) return status;
    const text = describeWaits(status).join(", ");
    if (text === lastReported || text === "") continue;
    lastReported = text;
    context.warn(`${status.step}: ${text}`);
    for (const step of adviseOnWaits(target, status)) context.warn(step);
    if (listSilentNodes(status).length > 0) await printNextSteps(target);
  }
}

export async function printNextSteps(target: AdminTarget, spare?: string): Promise<void> {
  const steps = listNextSteps(target, await surveyMembers(target), spare);
  for (const step of steps) target.context.warn(step);
}

export function isRingMember({ members }: StatusResponse, id: string): boolean {
  return members.some((member) => member.id === id);
}
