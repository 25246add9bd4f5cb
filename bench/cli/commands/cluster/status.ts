// `ringbench cluster status` and `ringbench cluster ring`: the state of the nodes and of the ring.

import { Command } from "commander";
import { decodeRing } from "../../../../cluster/ring/encoding.ts";
import { RING_POSITIONS } from "../../../../cluster/ring/position.ts";
import type { Ring } from "../../../../cluster/ring/ring.ts";
import { OTHER_RING } from "../../../../cluster/snapshot/parts.ts";
import type { StatusResponse } from "../../../../cluster/transport/grpc/admin-service.ts";
import { formatBytes, formatCount } from "../../../../reports/format.ts";
import type { ClusterStatus } from "../../../../reports/model/commands/cluster.ts";
import { formatPlainTable } from "../../../../reports/text/layout/table.ts";
import { parseDuration } from "../../../spec/numbers.ts";
import { listFaults, listRebuilding } from "../../../stores/cluster/node-faults.ts";
import type { CliContext } from "../../context.ts";
import { adviseOnWaits, describeWaits, listNextSteps } from "./advice.ts";
import { findPageUrl } from "./page-file.ts";
import { listSnapshotGaps } from "./snapshot.ts";
import { listDegradations, listSilentNodes, type MemberSurvey, surveyMembers } from "./survey.ts";
import { AdminTarget, addTargetFlags, type TargetFlags } from "./target.ts";
import { waitUntilServing } from "./wait.ts";

const WAIT_DEFAULT = "2min";
const HEADINGS = ["id", "state", "address", "dc", "rack", "ring share", "stored", "hints"];

interface StatusFlags extends TargetFlags {
  readonly wait?: string | true;
  readonly json?: true;
}

export function createStatusCommand(context: CliContext): Command {
  const command = new Command("status")
    .description("show which nodes are up, and the state of the ring")
    .option(
      "--wait [time]",
      `first wait until all nodes serve, for at most this time (default: ${WAIT_DEFAULT})`,
    )
    .option("--json", "print the view of one node as one JSON document")
    .addHelpText(
      "after",
      "\nWithout --wait, exits with 0 if a node responds, even if the cluster is degraded.",
    );
  return addTargetFlags(command).action(async (flags: StatusFlags) => {
    const limit = flags.wait === true ? WAIT_DEFAULT : flags.wait;
    const limitMs = limit === undefined ? undefined : parseDuration("--wait", limit, { min: 0 });
    const target = new AdminTarget(context, flags);
    const awaited = limitMs === undefined ? undefined : await waitUntilServing(target, limitMs);
    if (flags.json) {
      // The counters of `activity` are internal, and not part of the documented output.
      const reply = awaited?.status ?? (await target.call((admin) => admin.status()));
      const { activity: _, cpu: __, ...status } = reply;
      context.out(`${JSON.stringify(status satisfies ClusterStatus)}\n`);
      return;
    }
    const survey = awaited ?? (await surveyMembers(target));
    const steps = [...adviseOnWaits(target, survey.status), ...listNextSteps(target, survey)];
    context.out(`${[...formatStatus(survey), ...steps].join("\n")}\n`);
  });
}

export function createRingCommand(context: CliContext): Command {
  const command = new Command("ring").description(
    'print the ring as JSON; its "epoch" is the ring version',
  );
  return addTargetFlags(command).action(async (flags: TargetFlags) => {
    const target = new AdminTarget(context, flags);
    const [{ ring }, { epoch }] = await target.call((admin) => {
      return Promise.all([admin.ring(), admin.status()]);
    });
    context.out(`${ring}\n`);
    // Programs parse the standard output, so the labels go to the standard error.
    context.warn(
      `"epoch" is ring version ${decodeRing(ring).epoch}, which grows with each completed ` +
        `change; ownership epoch ${epoch} grows with each step of a change`,
    );
  });
}

function formatStatus(survey: MemberSurvey): string[] {
  const { status, ring, replies, down } = survey;
  const { cluster, node, epoch, step, members, joining } = status;
  const rows = [...members, ...joining].map((member) => {
    const { id, address, dataCentre, rack } = member;
    const reply = replies.get(id);
    const isJoining = joining.includes(member);
    const share = isJoining ? "-" : formatRingShare(computeShare(ring, id));
    const load = reply
      ? [formatBytes(reply.storedBytes), formatCount(reply.pendingHints)]
      : ["-", "-"];
    return [id, describeState(survey, id, isJoining), address, dataCentre, rack, share, ...load];
  });
  const problems = members.flatMap(({ id }) => {
    const reply = replies.get(id);
    if (reply !== undefined) return listNodeProblems(reply, down);
    return down.includes(id) ? [] : `${id} does not respond here, but ${node} considers it up`;
  });
  const upCount = members.filter(({ id }) => replies.has(id)).length;
  const statuses = [...replies.values()];
  const faults = listFaults(statuses);
  const grade = listDegradations(survey).length > 0 ? ["DEGRADED"] : [];
  const summaries = faults.map(({ summary }) => summary);
  const health = [...grade, `${upCount} of ${members.length} nodes up`, ...summaries].join(", ");
  const snapshots = [...listSnapshotGaps(survey)].map(([name, gaps]) => {
    if (gaps[0] === `it ${OTHER_RING}`) return `${name} (cannot be restored here: ${gaps[0]})`;
    return gaps.length === 0 ? name : `${name} (partial: ${gaps.join("; ")})`;
  });
  const page = survey.dir && findPageUrl(survey.dir);
  const newcomers = joining.length > 0 ? `, ${joining.length} joining` : "";
  const change = step === "stable" ? "no ring change in progress" : `ring change in step ${step}`;
  return [
    `${cluster}: ${health}${newcomers}, ${change}`,
    `ring version ${ring.epoch}, ownership epoch ${epoch}, as seen by ${node}`,
    ...formatPlainTable({ head: HEADINGS, rows, textColumns: [0, 1, 2, 3, 4] }),
    ...describeWaits(status).map((text) => `ring change pending: ${text}`),
    ...problems,
    ...survey.refusals,
    ...faults.map(({ detail }) => detail),
    ...(snapshots.length > 0 ? [`snapshots: ${snapshots.join(", ")}`] : []),
    ...(page ? [`page: ${page}`] : []),
  ];
}

function describeState(
  { status, replies, down }: MemberSurvey,
  id: string,
  isJoining: boolean,
): string {
  if (replies.has(id)) return isJoining ? "joining" : "up";
  if (isJoining) return listSilentNodes(status).includes(id) ? "joining, DOWN" : "joining";
  return down.includes(id) ? "DOWN" : "up?";
}

/** Members that are down are in the table, and are not repeated for each node that misses them. */
function listNodeProblems(status: StatusResponse, down: readonly string[]): string[] {
  const { node, members, unreached, compactionFailures, rolledBack } = status;
  return [
    ...members.flatMap(({ id, isUp }) => {
      if (down.includes(id)) return [];
      if (unreached.includes(id)) return `${node} has no connection to ${id}`;
      return isUp ? [] : `${node} considers ${id} down`;
    }),
    ...listRebuilding(status).map((name) => {
      const cause = rolledBack.includes(name) ? ", which had gone back in time" : "";
      const state = `${node} is still rebuilding keyspace "${name}"${cause}`;
      return `${state}: other replicas serve its reads`;
    }),
    ...compactionFailures.map((reason) => `compactions failed on ${node}: ${reason}`),
  ];
}

function computeShare(ring: Ring, id: string): number {
  const owned = [...ring.tokens.keys()].filter((vnode) => ring.ownerOf(vnode).id === id);
  return owned.reduce((sum, vnode) => sum + ring.sizeOf(vnode), 0) / RING_POSITIONS;
}

export function formatRingShare(fraction: number): string {
  return `${(100 * fraction).toFixed(1)} %`;
}
