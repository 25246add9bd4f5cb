// `ringbench cluster add`: adds a node to the cluster in a folder.
//
//  1. All members must be up, since the change would wait for one that is down.
//  2. The new node starts on this machine, with the existing nodes as its seeds.
//  3. A join request is sent to a running node. If it is rejected, the new node is removed again.
//  4. The command waits until the ring is stable and includes the node, and reports what is
//     pending.

import { Command } from "commander";
import type { AddedNode } from "../../../../reports/model/commands/cluster.ts";
import { parseNumber } from "../../../spec/numbers.ts";
import { findNodePid, readNodeList } from "../../../stores/cluster/process-cluster.ts";
import { UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { requireMembersUp, requireNoChange, sendChange } from "./change-steps.ts";
import { listFolderMembers } from "./folder.ts";
import { beginWithNewNode, finishLocalChange } from "./local-change.ts";
import { surveyMembers } from "./survey.ts";
import { AdminTarget } from "./target.ts";

interface AddFlags {
  readonly dir: string;
  readonly dc?: string;
  readonly rack?: string;
  readonly capacity: string;
  readonly force?: true;
  readonly json?: true;
}

export function createClusterAddCommand(context: CliContext): Command {
  return new Command("add")
    .description("add a node to the cluster in a folder, and wait until it has received its data")
    .requiredOption("--dir <dir>", "the folder of a running cluster")
    .option("--dc <name>", "data centre of the node (default: that of the first node)")
    .option("--rack <name>", "rack of the node (default: a rack of its own)")
    .option("--capacity <n>", "the node's share of the data, relative to other nodes", "1")
    .option("--force", "proceed even if no keyspace has replicas in the data centre")
    .option("--json", "print {id, address, pid, dc, cluster} once the node has its data")
    .action((flags: AddFlags) => addNode(context, flags));
}

async function addNode(context: CliContext, flags: AddFlags): Promise<void> {
  const { dir, rack } = flags;
  const capacity = parseNumber("--capacity", flags.capacity, { min: Number.MIN_VALUE });
  const target = new AdminTarget(context, { dir });
  const stopped = target.describeStopped();
  if (stopped !== undefined) throw new UsageError(`cannot add a node, because ${stopped}`);
  const survey = await surveyMembers(target);
  requireNoChange(target, survey);
  requireMembersUp(target, survey, []);
  const { dc = listFolderMembers(dir)[0]!.dc, force = false } = flags;
  const placement = { dc, racks: rack === undefined ? [] : [rack] };
  const { id, response } = await beginWithNewNode(target, dir, placement, (name) => {
    const join = [{ id: name, dataCentre: dc, rack: rack ?? name, capacity }];
    return sendChange(target, (admin) => admin.change({ join, force }));
  });
  await finishLocalChange(target, survey, response, { added: [id], removed: [] });
  const { address } = readNodeList(dir).find((node) => node.id === id)!;
  const { cluster } = survey.status;
  const node: AddedNode = { id, address, pid: findNodePid(dir, id), dc, cluster };
  const done = "The node now owns its part of the ring.";
  const text = `${id}  ${address}  ${dc}  pid ${node.pid}\n${done}`;
  context.out(`${flags.json ? JSON.stringify(node) : text}\n`);
}
