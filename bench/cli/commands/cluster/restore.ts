// `ringbench cluster restore`: puts a snapshot in place of the data of stopped nodes.

import { Command } from "commander";
import { ClusterError } from "../../../../cluster/errors.ts";
import type { NodeConfig } from "../../../../cluster/server/node-config.ts";
import type { RestoredNode } from "../../../../cluster/snapshot/restore.ts";
import { quoteShellArg } from "../../../../reports/format.ts";
import { declareAddressFields } from "../../../spec/address-fields.ts";
import { readConfigFile, readNodeConfig } from "../../../stores/cluster/node-settings.ts";
import { findNodePid } from "../../../stores/cluster/process-cluster.ts";
import { UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { hasSettings, listFolderMembers } from "./folder.ts";
import { requireCompletePeers } from "./restore-guard.ts";
import type { TargetFlags } from "./target.ts";

const HELP = `
Examples:
  $ ringbench cluster restore monday --dir data
  $ ringbench cluster restore monday --dir data --node n2
  $ ringbench cluster restore monday --config n1.yaml --all

The whole cluster returns to the time of the snapshot. A single node catches up
with the others when it starts, so those must be up and have all their data.
The present data is set aside, not deleted.`;

interface RestoreFlags extends TargetFlags {
  readonly node?: string;
  readonly config?: string;
  readonly all?: true;
  readonly newCluster?: true;
  readonly force?: true;
}

export function createRestoreCommand(context: CliContext): Command {
  const command = new Command("restore")
    .summary("restore a snapshot")
    .description("restore a snapshot on the whole stopped cluster, or on one stopped node")
    .argument("<name>", "name of the snapshot")
    .option("--dir <dir>", "the folder of a cluster on this machine")
    .option("--node <id>", "with --dir: restore only this node")
    .option("--config <file>", "the settings file of one node, instead of --dir")
    .option("--all", "with --config or --node: every other node is restored too, before any starts")
    .option("--new-cluster", "the nodes are a new cluster, which replaces that of the snapshot")
    .option("--force", "restore one node even if another is down or catching up; may lose writes")
    .addHelpText("after", HELP)
    .action(async (name: string, flags: RestoreFlags) => {
      const { dir, node, config, all, newCluster, force } = flags;
      const nodes = selectNodes(context, flags);
      const args = Object.entries({ dir, node, config }).flatMap(([flag, value]) => {
        return value === undefined ? [] : `--${flag} ${quoteShellArg(value)}`;
      });
      const words = [context.program, "cluster restore", quoteShellArg(name), ...args];
      const isWhole = all === true || (dir !== undefined && node === undefined);
      if (newCluster && !isWhole) {
        throw new UsageError("--new-cluster restores all nodes: add --all");
      }
      words.push(...(all ? ["--all"] : []), ...(newCluster ? ["--new-cluster"] : []));
      if (!isWhole && !force) await requireCompletePeers(context, nodes[0]!, flags);
      // Once a restore has begun, the node's data is given up, and only completing it helps.
      if (!isWhole) words.push("--force");
      // The module is loaded late, because the other subcommands do not need it.
      const { restoreSnapshot } = await import("../../../stores/cluster/restore-snapshot.ts");
      const restored = restoreSnapshot({
        name,
        nodes,
        extent: isWhole ? "cluster" : "alone",
        isNewCluster: newCluster,
        command: `\`${words.join(" ")}\``,
        onProgress: (id, keyspace) => context.warn(`restoring keyspace ${keyspace} of ${id}`),
      });
      if (restored.warning !== undefined) context.warn(restored.warning);
      const lines = restored.nodes.map((each) => describeNode(name, each));
      context.out(`${[...lines, describeNextStep(context, flags)].join("\n")}\n`);
    });
  for (const { flag, text } of declareAddressFields("those in --config"))
    command.option(flag, text);
  return command;
}

function selectNodes(context: CliContext, { dir, node, config }: RestoreFlags): NodeConfig[] {
  if (config !== undefined) {
    if (dir === undefined && node === undefined) {
      return [readConfigFile(config)];
    }
    throw new UsageError("--config names the node to restore: omit --dir and --node");
  }
  if (dir === undefined) {
    throw new UsageError("name the cluster with --dir, or one of its nodes with --config");
  }
  const members = listFolderMembers(dir).map(({ id }) => id);
  if (node !== undefined && !members.includes(node)) {
    throw new UsageError(`--node ${node} is not in the ring: use one of ${members.join(", ")}`);
  }
  const ids = node === undefined ? members.filter((id) => hasSettings(dir, id)) : [node];
  const running = ids.find((id) => findNodePid(dir, id) !== undefined);
  if (running === undefined) return ids.map((id) => readNodeConfig(dir, id));
  const down = `\`${context.program} cluster down --dir ${quoteShellArg(dir)}\``;
  const advice =
    node === undefined
      ? `stop the cluster with ${down}, or name one stopped node with --node`
      : `stop it with \`kill ${findNodePid(dir, node)}\``;
  throw new ClusterError("CLUSTER_SETTINGS", `${running} is running: ${advice}`);
}

function describeNode(name: string, { id, hasSnapshot, takenAt, setAside }: RestoredNode): string {
  const result = hasSnapshot
    ? `${id}: restored ${name}${takenAt === undefined ? "" : ` of ${takenAt}`}`
    : `${id}: has no snapshot ${name}, and will copy the data from the others`;
  return setAside.length === 0 ? result : `${result}; no longer uses ${setAside.join(", ")}`;
}

function describeNextStep({ program }: CliContext, { dir, node, all }: RestoreFlags): string {
  const catchUp = "It then copies the latest data from the other nodes.";
  if (all && (dir === undefined || node !== undefined)) {
    return "Start it once all other nodes have been restored too.";
  }
  if (dir === undefined) {
    return `Start the node. ${catchUp} To take the whole cluster back instead, add --all.`;
  }
  const format = (args: string) => `\`${program} cluster ${args} --dir ${quoteShellArg(dir)}\``;
  if (node === undefined) return `Start the cluster with ${format("up")}.`;
  return `Start it with ${format(`start ${node}`)}. ${catchUp}`;
}
