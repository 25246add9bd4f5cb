// `ringbench cluster`: starts, monitors, reconfigures and stops a cluster of node processes.

import { Command } from "commander";
import { ClusterError } from "../../../../cluster/errors.ts";
import { requireOwnData } from "../../../stores/cluster/node-settings.ts";
import {
  findRespondingNodes,
  listNodeEngines,
  readNodeList,
  setStopped,
  startNodeProcess,
  stopAll,
} from "../../../stores/cluster/process-cluster.ts";
import { checkNoTwinRuns } from "../../../stores/cluster/running-nodes.ts";
import type { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { provideNamedEngines } from "../../terminal/named-engines.ts";
import { createClusterAddCommand } from "./add.ts";
import { createChangeCommands } from "./change.ts";
import { adviseOnLocalNode, buildSeedEnv, hasSettings, listFolderMembers } from "./folder.ts";
import { createRepairCommand } from "./maintenance.ts";
import { createRestoreCommand } from "./restore.ts";
import { createSnapshotCommand } from "./snapshot.ts";
import { createRingCommand, createStatusCommand } from "./status.ts";
import { AdminTarget } from "./target.ts";
import { createUnblockCommands } from "./unblock.ts";
import { createClusterUpCommand } from "./up.ts";
import { waitAfterRollback } from "./wait.ts";

const EXAMPLE = `
Examples:
  $ ringbench cluster up --nodes 3 --engine lsm --dir data
  $ ringbench put greeting hello --cluster 127.0.0.1:7101
  $ ringbench get greeting --cluster 127.0.0.1:7103
  $ ringbench cluster status --dir data
  $ ringbench cluster status --wait 1min --cluster 127.0.0.1:7101
  $ ringbench cluster start n2 --dir data
  $ ringbench cluster replace n1 --gone --dir data
  $ ringbench cluster down --dir data
  $ ringbench cluster up --nodes 5 --dc eu:3,us:2 --engine lsm --dir wide`;

export function createClusterCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const clusterCommand = new Command("cluster").helpCommand(false).addHelpText("after", EXAMPLE);
  clusterCommand.addCommand(createClusterUpCommand(context, done));
  clusterCommand.addCommand(createStartNodeCommand(context));
  clusterCommand.addCommand(createClusterAddCommand(context));
  clusterCommand.addCommand(createDownCommand(context));
  clusterCommand.addCommand(createStatusCommand(context));
  const others = [
    ...createChangeCommands(context),
    ...createUnblockCommands(context),
    createRingCommand(context),
    createRepairCommand(context, done),
    createSnapshotCommand(context, done),
    createRestoreCommand(context),
  ];
  for (const command of others) clusterCommand.addCommand(command);
  return clusterCommand;
}

function createStartNodeCommand(context: CliContext): Command {
  return new Command("start")
    .description("restart a node that was stopped or killed")
    .argument("<id>", "name of the node")
    .requiredOption("--dir <dir>", "the folder of the cluster")
    .option("--json", "print {id, address, pid, dc} once the node is serving")
    .action(async (id: string, { dir, json }: { readonly dir: string; readonly json?: true }) => {
      const target = new AdminTarget(context, { dir });
      const isMember = listFolderMembers(dir).some((node) => node.id === id);
      if (readNodeList(dir).some((node) => node.id === id) && !hasSettings(dir, id)) {
        const advice = isMember
          ? adviseOnLocalNode(context.program, dir, id)
          : `it was removed; add a new node with ${target.formatCommand("add")}`;
        throw new ClusterError("CLUSTER_SETTINGS", `${id} cannot start: ${advice}`);
      }
      requireOwnData(dir, id);
      checkNoTwinRuns(context.program, dir);
      await provideNamedEngines(context, listNodeEngines(dir));
      const started = await startNodeProcess(dir, id, { getEnv: () => buildSeedEnv(dir, id) });
      if (!isMember) {
        const join = target.formatCommand(`join ${id} --dc ${started.dc}`);
        context.warn(`${id} is not in the ring; add it with ${join}`);
      }
      await waitAfterRollback(target, started);
      const text = `${id} is serving at ${started.address}, pid ${started.pid}`;
      context.out(`${json ? JSON.stringify(started) : text}\n`);
    });
}

function createDownCommand(context: CliContext): Command {
  return new Command("down")
    .description("shut down all nodes in a folder, and keep their data")
    .requiredOption("--dir <dir>", "the folder of the cluster")
    .action(async ({ dir }: { readonly dir: string }) => {
      readNodeList(dir);
      setStopped(dir, true);
      await stopAll(dir, context.timer);
      const foreignNodes = await findRespondingNodes(dir);
      if (foreignNodes.length === 0) {
        context.out(`all nodes in ${dir} are down; their data is kept\n`);
        return;
      }
      const names = foreignNodes.map(({ id, address }) => `${id} at ${address}`).join(", ");
      const reason =
        "they were not started from this folder, or the folder has since been moved or copied";
      const advice =
        "stop their processes manually, or run this command on the folder they were started from";
      throw new ClusterError(
        "CLUSTER_SETTINGS",
        `nodes are still running: ${names}; ${reason}: ${advice}`,
      );
    });
}
