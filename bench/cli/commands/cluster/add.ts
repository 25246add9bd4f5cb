// `ringbench cluster add`: adds a node to the cluster in a folder.
//
//  1. The new node starts on this machine, with the existing nodes as its seeds.
//  2. A join request is sent to a running node. If it is rejected, the new node is removed again.
//  3. The command waits until the ring is stable and includes the node, and reports what is
//     pending.

import { Command } from "commander";
import { ClusterError } from "../../../../cluster/errors.ts";
import { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import type {
  JoiningNodeProto,
  StatusResponse,
} from "../../../../cluster/transport/grpc/admin-service.ts";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import type { AddedNode } from "../../../../reports/model/cluster.ts";
import { quoteShellArg } from "../../../../reports/text/format.ts";
import { lockPorts } from "../../../faults/free-ports.ts";
import { readClientCredentials } from "../../../run/credentials.ts";
import {
  addNodes,
  findNodePid,
  readNodeList,
  removeNode,
} from "../../../stores/process-cluster.ts";
import { UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { createSleepFunction } from "./up.ts";

const POLL_INTERVAL_MS = 200;

interface AddFlags {
  readonly dir: string;
  readonly dc?: string;
  readonly rack?: string;
  readonly capacity: string;
  readonly json?: true;
}

export function createClusterAddCommand(context: CliContext): Command {
  return new Command("add")
    .description("add a node to the cluster in a folder, and wait until it has received its data")
    .requiredOption("--dir <dir>", "the folder of a running cluster")
    .option("--dc <name>", "data centre of the node (default: that of the first node)")
    .option("--rack <name>", "rack of the node (default: a rack of its own)")
    .option("--capacity <n>", "the node's share of the data, relative to other nodes", "1")
    .option("--json", "print {id, address, pid, dc, cluster} once the node has its data")
    .action((flags: AddFlags) => addNode(context, flags));
}

async function addNode(context: CliContext, flags: AddFlags): Promise<void> {
  const { dir, rack } = flags;
  const capacity = Number(flags.capacity);
  if (!(capacity > 0 && capacity < Number.POSITIVE_INFINITY)) {
    throw new UsageError(`--capacity must be a positive number, got ${flags.capacity}`);
  }
  const nodes = readNodeList(dir);
  const running = nodes.find(({ id }) => findNodePid(dir, id) !== undefined);
  if (running === undefined) {
    const advice =
      `start the cluster with \`${context.program} cluster up ` + `--dir ${quoteShellArg(dir)}\``;
    throw new UsageError(`cannot add a node, because no node in ${dir} is running: ${advice}`);
  }
  const { dc = nodes[0]!.dc } = flags;
  const id = await startNewNode(context, dir, { dc, racks: rack === undefined ? [] : [rack] });
  const { address } = readNodeList(dir).find((node) => node.id === id)!;
  const program = `${context.program} cluster`;
  context.warn(`${id} is running at ${address}, and is joining through ${running.id}`);
  const newNodeAdmin = createAdminClient(address);
  try {
    const newMember = { id, dataCentre: dc, rack: rack ?? id, capacity };
    const { moved, epoch } = await join(dir, running.address, newMember);
    context.warn(`moving ${(100 * moved).toFixed(1)} % of the ring`);
    const { cluster } = await waitUntilStable(context, newNodeAdmin, { id, epoch });
    const node: AddedNode = { id, address, pid: findNodePid(dir, id), dc, cluster };
    const done = "The node now owns its part of the ring.";
    const text = `${id}  ${address}  ${dc}  pid ${node.pid}\n${done}`;
    context.out(`${flags.json ? JSON.stringify(node) : text}\n`);
  } catch (error) {
    if (findNodePid(dir, id) !== undefined) {
      context.warn(
        `${id} is still running; check whether it joined with ` +
          `\`${program} status --cluster ${address}\``,
      );
    }
    throw error;
  } finally {
    newNodeAdmin.close();
  }
}

/**
 * Starts a node and returns its name once it is serving. If it fails to start, its files are
 * removed.
 */
async function startNewNode(
  { timer }: CliContext,
  dir: string,
  placement: Parameters<typeof addNodes>[2],
): Promise<string> {
  const before = readNodeList(dir).map(({ id }) => id);
  const lock = await lockPorts(timer);
  try {
    const [node] = await addNodes(dir, 1, placement, {});
    return node!.id;
  } catch (error) {
    for (const { id } of readNodeList(dir)) if (!before.includes(id)) await removeNode(dir, id);
    throw error;
  } finally {
    lock.release();
  }
}

function createAdminClient(address: string): AdminClient {
  const { credentials, token } = readClientCredentials({});
  return new AdminClient(address, wallClockMs, credentials, token);
}

/**
 * Requests the join. Returns the fraction of the ring that moves, and the epoch before the change.
 */
async function join(
  dir: string,
  contactAddress: string,
  newMember: JoiningNodeProto,
): Promise<{ readonly moved: number; readonly epoch: number }> {
  const admin = createAdminClient(contactAddress);
  try {
    const { epoch } = await admin.status();
    const { moved } = await admin.change({ join: [newMember] });
    return { moved, epoch };
  } catch (error) {
    // Only this error code guarantees that the node will not end up on the ring.
    if ((error as ClusterError).code === "CLUSTER_CHANGE") await removeNode(dir, newMember.id);
    throw error;
  } finally {
    admin.close();
  }
}

/**
 * Resolves when every node uses a ring that includes the new node. `epoch` is the ring epoch before
 * the change.
 */
async function waitUntilStable(
  context: CliContext,
  newNodeAdmin: AdminClient,
  { id, epoch }: { readonly id: string; readonly epoch: number },
): Promise<StatusResponse> {
  const sleep = createSleepFunction(context);
  for (let lastReported = ""; ; ) {
    const status = await newNodeAdmin.status();
    if (status.step === "stable" && status.epoch > epoch) {
      if (status.members.some((member) => member.id === id)) return status;
      throw new ClusterError("CLUSTER_CHANGE", `the change was abandoned, and ${id} did not join`);
    }
    const text = status.waitsFor.join(", ");
    if (text !== lastReported && text !== "") context.warn(`${status.step}: ${text}`);
    lastReported = text;
    await sleep(POLL_INTERVAL_MS);
  }
}
