// `ringbench cluster abandon` and `declare-gone`: the two ways to end a ring change that waits for
// a lost node. The first works in the step `transfer`, and the second in `switch`.

import { Command } from "commander";
import { createChangeError } from "../../../../cluster/ownership/change-plan.ts";
import type { CliContext } from "../../context.ts";
import { appendSteps, listNextSteps } from "./advice.ts";
import { isRingMember, printNextSteps, sendChange, waitForChange } from "./change-steps.ts";
import { listSilentNodes, surveyMembers } from "./survey.ts";
import { AdminTarget, addTargetFlags, type TargetFlags } from "./target.ts";

export function createUnblockCommands(context: CliContext): Command[] {
  const abandon = new Command("abandon")
    .description("abandon the current ring change")
    .action((flags: TargetFlags) => abandonChange(new AdminTarget(context, flags)));
  const declare = new Command("declare-gone")
    .summary("end a ring change without lost nodes")
    .description("end a ring change without lost nodes, when it is too late to abandon it")
    .argument("<ids...>", "the nodes that are permanently lost")
    .option("--force", "proceed even if writes may be lost")
    .action((ids: string[], flags: TargetFlags & { readonly force?: true }) => {
      return declareNodesGone(new AdminTarget(context, flags), ids, flags.force === true);
    });
  return [abandon, declare].map(addTargetFlags);
}

async function abandonChange(target: AdminTarget): Promise<void> {
  const survey = await surveyMembers(target);
  const { status } = survey;
  const steps = listNextSteps(target, survey);
  if (status.step === "switch" && steps.length > 0) {
    const problem = "the ring change can no longer be abandoned, because reads use the new ring";
    throw createChangeError(appendSteps(problem, steps));
  }
  await sendChange(target, (admin) => admin.change({ abandon: true }), steps);
  target.context.out("ring change abandoned: the previous ownership is restored\n");
  // A node that was joining is still running, and can replace the lost one.
  const spare = status.waitsFor
    .map((entry) => entry.split(" ")[0]!)
    .find((id) => !isRingMember(status, id) && !listSilentNodes(status).includes(id));
  await printNextSteps(target, spare);
}

async function declareNodesGone(target: AdminTarget, ids: readonly string[], force: boolean) {
  const survey = await surveyMembers(target);
  const { step, epoch } = survey.status;
  if (step !== "switch") {
    const state = step === "stable" ? "none is in progress" : `this one is in step ${step}`;
    const problem = `declare-gone applies to a ring change in step switch, but ${state}`;
    const steps = listNextSteps(target, survey);
    if (steps.length === 0) steps.push(`See ${target.formatCommand("status")}.`);
    throw createChangeError(appendSteps(problem, steps));
  }
  await sendChange(target, (admin) => admin.declareGone(ids, force));
  const canEnd = listSilentNodes(survey.status).every((id) => ids.includes(id));
  if (canEnd) await waitForChange(target, epoch);
  const outcome = canEnd ? "has ended without" : "has stopped waiting for";
  target.context.out(`the ring change ${outcome} ${ids.join(", ")}\n`);
  await printNextSteps(target);
}
