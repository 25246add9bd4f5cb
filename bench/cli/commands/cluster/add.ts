// `ringbench cluster add`: one more node for the cluster of a folder.
//
//  1. The node starts beside the others, with them as its seeds.
//  2. A node that serves is asked to let it join. If it refuses, the new node is removed again.
//  3. The command waits until the ring is stable and has the node, and says what it waits for.

import { Command } from "commander";
import { ClusterError } from "../../../../cluster/errors.ts";
import { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import type {
  NewcomerProto,
  StatusResponse,
} from "../../../../cluster/transport/grpc/admin-service.ts";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import type { AddedNode } from "../../../../reports/model/cluster.ts";
import { shellWord } from "../../../../reports/text/format.ts";
import { lockPorts } from "../../../faults/free-ports.ts";
import { addNodes, nodesIn, pidOf, removeNode } from "../../../stores/process-cluster.ts";
import { UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { credentialsOf } from "../../flags/cluster-connection.ts";
import { sleeper } from "./up.ts";

const ASK_EVERY_MS = 200;

interface AddFlags {
  readonly dir: string;
  readonly dc?: string;
  readonly rack?: string;
  readonly capacity: string;
  readonly json?: true;
}

export function addCommand(context: CliContext): Command {
  return new Command("add")
    .description("add a node to the cluster of a folder, and wait until it has its data")
    .requiredOption("--dir <dir>", "the folder of a running cluster")
    .option("--dc <name>", "its data centre (default: that of the first node)")
    .option("--rack <name>", "its rack (default: one of its own)")
    .option("--capacity <n>", "its share of the data, relative to others", "1")
    .option("--json", "{id, address, pid, dc, cluster} when it has its data")
    .action((flags: AddFlags) => add(context, flags));
}

async function add(context: CliContext, flags: AddFlags): Promise<void> {
  const { dir, rack } = flags;
  const capacity = Number(flags.capacity);
  if (!(capacity > 0 && capacity < Number.POSITIVE_INFINITY)) {
    throw new UsageError(`--capacity ${flags.capacity}: give a number above 0`);
  }
  const nodes = nodesIn(dir);
  const running = nodes.find(({ id }) => pidOf(dir, id) !== undefined);
  if (running === undefined) {
    const cure = `\`${context.program} cluster up --dir ${shellWord(dir)}\` starts them`;
    throw new UsageError(`no node of ${dir} runs, which a new one could join: ${cure}`);
  }
  const { dc = nodes[0]!.dc } = flags;
  const id = await start(context, dir, { dc, racks: rack === undefined ? [] : [rack] });
  const { address } = nodesIn(dir).find((node) => node.id === id)!;
  const program = `${context.program} cluster`;
  context.warn(`${id} runs at ${address}, and asks ${running.id} to join`);
  const newcomer = adminOf(address);
  try {
    const place = { id, dataCentre: dc, rack: rack ?? id, capacity };
    const { moved, epoch } = await join(dir, running.address, place);
    context.warn(`${(100 * moved).toFixed(1)} % of the ring moves`);
    const { cluster } = await untilStable(context, newcomer, { id, epoch });
    const node: AddedNode = { id, address, pid: pidOf(dir, id), dc, cluster };
    const text = `${id}  ${address}  ${dc}  pid ${node.pid}\nIt has its part of the ring.`;
    context.out(`${flags.json ? JSON.stringify(node) : text}\n`);
  } catch (error) {
    if (pidOf(dir, id) !== undefined) {
      context.warn(`${id} runs; \`${program} status --cluster ${address}\` says whether it joined`);
    }
    throw error;
  } finally {
    newcomer.close();
  }
}

/** The name of the new node, once it serves. A node that does not start leaves nothing behind. */
async function start(
  { timer }: CliContext,
  dir: string,
  wish: Parameters<typeof addNodes>[2],
): Promise<string> {
  const before = nodesIn(dir).map(({ id }) => id);
  const lock = await lockPorts(timer);
  try {
    const [node] = await addNodes(dir, 1, wish, {});
    return node!.id;
  } catch (error) {
    for (const { id } of nodesIn(dir)) if (!before.includes(id)) await removeNode(dir, id);
    throw error;
  } finally {
    lock.release();
  }
}

function adminOf(address: string): AdminClient {
  const { credentials, token } = credentialsOf({});
  return new AdminClient(address, wallClockMs, credentials, token);
}

/** Returns the share of the ring that moves, and the epoch before. */
async function join(
  dir: string,
  through: string,
  place: NewcomerProto,
): Promise<{ readonly moved: number; readonly epoch: number }> {
  const admin = adminOf(through);
  try {
    const { epoch } = await admin.status();
    const { moved } = await admin.change({ join: [place] });
    return { moved, epoch };
  } catch (error) {
    // Only this says for certain that the node will not be on the ring.
    if ((error as ClusterError).code === "CLUSTER_CHANGE") await removeNode(dir, place.id);
    throw error;
  } finally {
    admin.close();
  }
}

/** Resolves when every node uses a ring with the newcomer. `epoch` is that before the change. */
async function untilStable(
  context: CliContext,
  newcomer: AdminClient,
  { id, epoch }: { readonly id: string; readonly epoch: number },
): Promise<StatusResponse> {
  const sleep = sleeper(context);
  for (let told = ""; ; ) {
    const status = await newcomer.status();
    if (status.step === "stable" && status.epoch > epoch) {
      if (status.members.some((member) => member.id === id)) return status;
      throw new ClusterError("CLUSTER_CHANGE", `the change was abandoned, and ${id} did not join`);
    }
    const text = status.waitsFor.join(", ");
    if (text !== told && text !== "") context.warn(`${status.step}: ${text}`);
    told = text;
    await sleep(ASK_EVERY_MS);
  }
}
