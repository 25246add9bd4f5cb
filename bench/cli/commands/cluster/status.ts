// `ringbench cluster status` and `ringbench cluster ring`: the state of the nodes and of the ring.

import { Command } from "commander";
import { decodeRing, RING_POSITIONS, type Ring } from "../../../../cluster/ring/ring.ts";
import type { StatusResponse } from "../../../../cluster/transport/grpc/admin-service.ts";
import type { ClusterStatus } from "../../../../reports/model/cluster.ts";
import { alignCells, formatBytes, formatCount } from "../../../../reports/text/format.ts";
import { parseDuration } from "../../../spec/numbers.ts";
import type { CliContext } from "../../context.ts";
import { listNextSteps } from "./advice.ts";
import { type MemberSurvey, surveyMembers } from "./survey.ts";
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
    .option("--json", "print the view of one node as one JSON document");
  return addTargetFlags(command).action(async (flags: StatusFlags) => {
    const limit = flags.wait === true ? WAIT_DEFAULT : flags.wait;
    const limitMs = limit === undefined ? undefined : parseDuration("--wait", limit, { min: 0 });
    const target = new AdminTarget(context, flags);
    const awaited = limitMs === undefined ? undefined : await waitUntilServing(target, limitMs);
    if (flags.json) {
      const status: ClusterStatus = awaited ?? (await target.call((admin) => admin.status()));
      context.out(`${JSON.stringify(status)}\n`);
      return;
    }
    const survey = await surveyMembers(target);
    const ring = decodeRing((await target.call((admin) => admin.ring())).ring);
    context.out(
      `${[...formatStatus(survey, ring), ...listNextSteps(target, survey)].join("\n")}\n`,
    );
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

function formatStatus(survey: MemberSurvey, ring: Ring): string[] {
  const { status, replies, down } = survey;
  const { cluster, node, epoch, step, members, waitsFor } = status;
  const rows = members.map(({ id, address, dataCentre, rack }) => {
    const reply = replies.get(id);
    const place = [address, dataCentre, rack, formatRingShare(computeShare(ring, id))];
    if (reply === undefined) return [id, down.includes(id) ? "DOWN" : "up?", ...place, "-", "-"];
    return [id, "up", ...place, formatBytes(reply.storedBytes), formatCount(reply.pendingHints)];
  });
  const problems = members.flatMap(({ id }) => {
    const reply = replies.get(id);
    if (reply !== undefined) return listNodeProblems(reply, down);
    return down.includes(id) ? [] : `${id} does not respond here, but ${node} considers it up`;
  });
  const upCount = members.filter(({ id }) => replies.has(id)).length;
  const health = `${down.length > 0 ? "DEGRADED, " : ""}${upCount} of ${members.length} nodes up`;
  const change = step === "stable" ? "no ring change in progress" : `ring change in step ${step}`;
  return [
    `${cluster}: ${health}, ${change}`,
    `ring version ${ring.epoch}, ownership epoch ${epoch}, as seen by ${node}`,
    ...alignRows([HEADINGS, ...rows]),
    ...waitsFor.map((text) => `ring change pending: ${text}`),
    ...problems,
  ];
}

/** Members that are down are in the table, and are not repeated for each node that misses them. */
function listNodeProblems(status: StatusResponse, down: readonly string[]): string[] {
  const { node, members, unreached, lacking, compactionFailures } = status;
  return [
    ...members.flatMap(({ id, isUp }) => {
      if (down.includes(id)) return [];
      if (unreached.includes(id)) return `${node} has no connection to ${id}`;
      return isUp ? [] : `${node} considers ${id} down`;
    }),
    ...lacking.map((name) => {
      return `${node} is still rebuilding keyspace "${name}": other replicas serve its reads`;
    }),
    ...compactionFailures.map((reason) => `compactions failed on ${node}: ${reason}`),
  ];
}

/** Aligns text to the left, and numbers to the right. */
function alignRows(rows: readonly (readonly string[])[]): string[] {
  const textColumns = HEADINGS.slice(0, HEADINGS.indexOf("ring share"));
  const widths = textColumns.map((_, i) => Math.max(...rows.map((row) => row[i]!.length)));
  return alignCells(rows.map((row) => row.map((cell, i) => cell.padEnd(widths[i] ?? 0))));
}

function computeShare(ring: Ring, id: string): number {
  const owned = [...ring.tokens.keys()].filter((vnode) => ring.ownerOf(vnode).id === id);
  return owned.reduce((sum, vnode) => sum + ring.sizeOf(vnode), 0) / RING_POSITIONS;
}

export function formatRingShare(fraction: number): string {
  return `${(100 * fraction).toFixed(1)} %`;
}
