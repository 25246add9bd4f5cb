// The next steps for a cluster with nodes that are down. All subcommands take them from here, so
// they agree, and every suggested command has the flags that select the cluster.

import type { StatusResponse } from "../../../../cluster/transport/grpc/admin-service.ts";
import { findNodePid, readNodeList } from "../../../stores/cluster/process-cluster.ts";
import { adviseOnLocalNode, hasSettings } from "./folder.ts";
import { lacksMajority, listSilentNodes, type MemberSurvey } from "./survey.ts";
import type { AdminTarget } from "./target.ts";

/**
 * Returns one sentence per step, or none if no operator is needed.
 * @param spare a node outside the ring that the user has named
 */
export function listNextSteps(target: AdminTarget, survey: MemberSurvey, spare?: string): string[] {
  const { status, down, dir } = survey;
  if (lacksMajority(survey)) return adviseWithoutMajority(target, survey);
  const isStable = status.step === "stable";
  const nodes = isStable ? down : listSilentNodes(status);
  const [id] = nodes;
  if (id === undefined) return [];
  const format = (args: string) => target.formatCommand(args, dir);
  const problem = (node: string) =>
    isStable ? `${node} is down` : `The ring change waits for ${node}, which is down`;
  if (nodes.length === 1 && down.includes(id) && isLocal(dir, id) && !findNodePid(dir, id)) {
    const effect = status.step === "transfer" ? ", which abandons that change" : "";
    return [`${problem(id)}: ${adviseOnLocalNode(target.context.program, dir, id)}${effect}.`];
  }
  const restarts = nodes.map((node) => `${problem(node)}: ${adviseRestart(target, dir, node)}.`);
  const ifLost = `If ${nodes.length === 1 ? "it is" : "they are"} lost for good,`;
  const names = nodes.join(" ");
  if (status.step === "transfer") {
    return [...restarts, `${ifLost} first abandon the change with ${format("abandon")}.`];
  }
  if (status.step === "switch") {
    return [...restarts, `${ifLost} first end the change with ${format(`declare-gone ${names}`)}.`];
  }
  if (nodes.length > 1) {
    // A change that removed only one of them would wait for the others.
    const leave = format(`leave ${names} --gone`);
    return [...restarts, `${ifLost} remove them together with ${leave}, and then add new nodes.`];
  }
  if (isLocal(dir, id)) return restarts;
  const name = spare ?? suggestName(survey);
  const replace = format(`replace ${id} ${name} --gone`);
  return [
    ...restarts,
    `${ifLost} replace it with ${replace}.`,
    adviseNewNode(target, survey, name),
  ];
}

/** Nodes send this text to each other, and `status --json` has it, so its wording is fixed. */
const GREETING_REASON = "it has not reached all voters yet";

/** Returns what the ring change waits for, in the terms of a user. */
export function describeWaits({ waitsFor }: StatusResponse): string[] {
  const plain = "it is still connecting to the nodes that decide ring changes";
  return waitsFor.map((entry) => entry.replace(GREETING_REASON, plain));
}

/** Returns the next step if a node is still connecting, unless one that is down explains that. */
export function adviseOnWaits(target: AdminTarget, status: StatusResponse): string[] {
  const isGreeting = status.waitsFor.some((entry) => entry.endsWith(GREETING_REASON));
  if (!isGreeting || listSilentNodes(status).length > 0) return [];
  return [
    "Connecting normally takes a few seconds, so wait. If it lasts, check that the nodes can " +
      `reach each other, or undo the change with ${target.formatCommand("abandon")}.`,
  ];
}

function adviseWithoutMajority(target: AdminTarget, { down, voters, dir }: MemberSurvey): string[] {
  return [
    ...down.map((id) => `${id} is down: ${adviseRestart(target, dir, id)}.`),
    `No node can be added, removed or replaced until a majority of ${voters.join(", ")} is up.`,
    "If that is impossible, read the remaining keys with --consistency ONE, and write them to a " +
      "new cluster.",
  ];
}

function isLocal(dir: string | undefined, id: string): dir is string {
  return dir !== undefined && readNodeList(dir).some((node) => node.id === id);
}

function adviseRestart(target: AdminTarget, dir: string | undefined, id: string): string {
  if (!isLocal(dir, id)) return "restart it on its host, even if its data folder is empty";
  const pid = findNodePid(dir, id);
  if (pid !== undefined) {
    return `its process does not respond; wait for it, or end it with \`kill -9 ${pid}\``;
  }
  if (!hasSettings(dir, id)) return "it cannot restart without its settings";
  return `restart it with ${target.formatCommand(`start ${id}`, dir)}`;
}

/** Says how to start a node that can then join the ring, or replace a member. */
export function adviseNewNode(target: AdminTarget, survey: MemberSurvey, id: string): string {
  const { status, down } = survey;
  const seeds = status.members
    .filter((member) => !down.includes(member.id) && member.address !== "")
    .map(({ address }) => address);
  const own =
    target.flags.tls === undefined ? "addresses and dir" : "addresses, dir and certificate";
  return (
    `${id} must be running first: copy a member's settings to ${id}.yaml, give it "id: ${id}", ` +
    `its own ${own}, and "seeds: [${seeds.map((seed) => `'${seed}'`).join(", ")}]" in place of ` +
    `"nodes", and run \`${target.context.program} node --config ${id}.yaml\` on its host.`
  );
}

/** Continues the numbering of the members: n4 after n3, node-3 after node-2. */
export function suggestName({ status }: MemberSurvey): string {
  const numbers = status.members.map(({ id }) => Number(/\d{1,9}$/.exec(id)?.[0] ?? 0));
  const highest = Math.max(...numbers);
  return status.members[numbers.indexOf(highest)]!.id.replace(/\d{0,9}$/, String(highest + 1));
}

/** Appends steps to the message of an error, which is a single line. */
export function appendSteps(message: string, steps: readonly string[]): string {
  return steps.length === 0 ? message : `${message}. ${steps.join(" ")}`;
}
