// `ringbench cluster`: starts, monitors, reconfigures and stops a cluster of node processes.

import { Command } from "commander";
import { ClusterError } from "../../../../cluster/errors.ts";
import { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import type {
  ChangeProto,
  StatusResponse,
} from "../../../../cluster/transport/grpc/admin-service.ts";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import type { ClusterStatus, RingChange } from "../../../../reports/model/cluster.ts";
import { formatBytes, formatCount } from "../../../../reports/text/format.ts";
import { readClientCredentials } from "../../../run/credentials.ts";
import { parseDuration } from "../../../spec/numbers.ts";
import {
  findRespondingNodes,
  readNodeList,
  setStopped,
  startNodeProcess,
  stopAll,
} from "../../../stores/process-cluster.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import {
  type AddressFlags,
  addClusterAddress,
  readClusterAddresses,
} from "../../flags/cluster-address.ts";
import { createClusterAddCommand } from "./add.ts";
import { createClusterUpCommand, createSleepFunction } from "./up.ts";
import { waitUntilServing } from "./wait.ts";

const EXAMPLE = `
Examples:
  $ ringbench cluster up --nodes 3 --engine lsm --dir data
  $ ringbench put greeting hello --cluster 127.0.0.1:7101
  $ ringbench get greeting --cluster 127.0.0.1:7103
  $ ringbench cluster status --cluster 127.0.0.1:7101
  $ ringbench cluster status --wait 1min --cluster 127.0.0.1:7101
  $ ringbench cluster start n2 --dir data
  $ ringbench cluster add --dir data
  $ ringbench cluster down --dir data
  $ ringbench cluster up --nodes 5 --dc eu:3,us:2 --engine lsm --dir wide`;

const WAIT_DEFAULT = "2min";

interface StatusFlags extends AddressFlags {
  readonly wait?: string | true;
  readonly json?: true;
}

interface ChangeFlags extends AddressFlags {
  readonly dc?: string;
  readonly rack?: string;
  readonly capacity?: string;
  readonly gone?: true;
  readonly force?: true;
  readonly dryRun?: true;
  readonly json?: true;
}

export function createClusterCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const clusterCommand = new Command("cluster").helpCommand(false).addHelpText("after", EXAMPLE);
  clusterCommand.addCommand(createClusterUpCommand(context, done));
  clusterCommand.addCommand(createStartNodeCommand(context));
  clusterCommand.addCommand(createClusterAddCommand(context));
  clusterCommand.addCommand(createDownCommand(context));
  clusterCommand.addCommand(createStatusCommand(context));
  for (const command of createChangeCommands(context)) clusterCommand.addCommand(command);
  return clusterCommand;
}

function createStartNodeCommand(context: CliContext): Command {
  return new Command("start")
    .description("restart a node that was stopped or killed")
    .argument("<id>", "name of the node")
    .requiredOption("--dir <dir>", "the folder of the cluster")
    .option("--json", "print {id, address, pid, dc} once the node is serving")
    .action(async (id: string, { dir, json }: { readonly dir: string; readonly json?: true }) => {
      const started = await startNodeProcess(dir, id);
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
      await stopAll(dir, createSleepFunction(context));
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

function createStatusCommand(context: CliContext): Command {
  const command = new Command("status")
    .description("show which nodes are up, and the state of the ring")
    .option(
      "--wait [time]",
      `first wait until all nodes serve, for at most this time (default: ${WAIT_DEFAULT})`,
    )
    .option("--json", "print the result as one JSON document");
  return addClusterAddress(command).action(async (flags: StatusFlags) => {
    const limit = flags.wait === true ? WAIT_DEFAULT : flags.wait;
    const status: ClusterStatus = await (limit === undefined
      ? callAdmin(flags, (admin) => admin.status())
      : waitUntilServing(context, flags, parseDuration("--wait", limit, { min: 0 })));
    context.out(flags.json ? `${JSON.stringify(status)}\n` : formatStatus(status));
  });
}

/** `lacking` lists the keyspaces whose data the node is still rebuilding. */
function formatStatus(status: StatusResponse): string {
  const { cluster, node, epoch, step, members, waitsFor, lacking } = status;
  const { pendingHints, storedBytes, unreached, compactionFailures } = status;
  const width = Math.max(...members.map(({ id }) => id.length));
  return `${[
    `${cluster}, as seen by ${node}: ring epoch ${epoch}, ${step}`,
    ...members.map(({ id, address, dataCentre, rack, isUp }) => {
      return `${id.padEnd(width)}  ${isUp ? "up  " : "DOWN"}  ${address}  ${dataCentre} ${rack}`;
    }),
    ...waitsFor.map((text) => `ring change pending: ${text}`),
    ...unreached.map((name) => `${node} has no connection to ${name}`),
    ...lacking.map((name) => {
      return `${node} is still rebuilding keyspace "${name}": other replicas serve its reads`;
    }),
    ...compactionFailures.map((reason) => `compactions failed on ${node}: ${reason}`),
    `${node} stores ${formatBytes(storedBytes)} and ${formatCount(pendingHints)} pending hints`,
  ].join("\n")}\n`;
}

/** Runs an admin request against the first address that responds. */
async function callAdmin<T>(
  flags: AddressFlags,
  run: (admin: AdminClient) => Promise<T>,
): Promise<T> {
  const [first, ...others] = readClusterAddresses(flags);
  const { credentials, token } = readClientCredentials(flags);
  for (const address of [first!, ...others]) {
    const admin = new AdminClient(address, wallClockMs, credentials, token);
    try {
      return await run(admin);
    } catch (error) {
      const { code } = error as { readonly code?: string };
      if (code !== "CLUSTER_UNAVAILABLE" || address === (others.at(-1) ?? first)) throw error;
    } finally {
      admin.close();
    }
  }
  throw new UsageError("--cluster requires at least one address");
}

function describeNewMember(id: string, { dc = "", rack = "", capacity = "0" }: ChangeFlags) {
  return { id, dataCentre: dc, rack, capacity: Number(capacity) };
}

function createChangeCommands(context: CliContext): Command[] {
  const change = async (flags: ChangeFlags, request: Partial<ChangeProto>): Promise<void> => {
    const { force = false, dryRun = false } = flags;
    const response: RingChange = await callAdmin(flags, (admin) =>
      admin.change({ ...request, force, dryRun }),
    );
    const moved = `${(100 * response.moved).toFixed(1)} % of the ring`;
    const text = [`${dryRun ? "would move" : "moves"} ${moved}`, ...response.warnings].join("\n");
    context.out(`${flags.json ? JSON.stringify(response) : text}\n`);
  };
  const join = new Command("join")
    .description("add a running node that was started with seeds of this cluster")
    .argument("<id>", "name of the node")
    .option("--dc <name>", "data centre of the node", "dc1")
    .option("--rack <name>", "rack of the node (default: a rack of its own)")
    .option("--capacity <n>", "the node's share of the data, relative to other nodes", "1")
    .action((id: string, flags: ChangeFlags) =>
      change(flags, { join: [describeNewMember(id, flags)] }),
    );
  const leave = new Command("leave")
    .description("remove a node, and move its data to the remaining nodes")
    .argument("<id>", "name of the node")
    .option("--gone", "the node is permanently lost: do not wait for it")
    .action((id: string, flags: ChangeFlags) => {
      return change(flags, flags.gone ? { gone: [id] } : { leave: [id] });
    });
  const replace = new Command("replace")
    .description("replace a node with a new one")
    .argument("<old>", "the node to replace")
    .argument("<new>", "the new node, which must be running")
    .option("--gone", "the old node is permanently lost: do not wait for it")
    .action((old: string, replacement: string, flags: ChangeFlags) => {
      const gone = flags.gone ? [old] : [];
      return change(flags, { replace: { [old]: describeNewMember(replacement, flags) }, gone });
    });
  const repair = addClusterAddress(
    new Command("repair").description(
      "compare a node's replicas with those on all other nodes, and repair them",
    ),
  ).action(async (flags: AddressFlags) => void (await callAdmin(flags, (admin) => admin.repair())));
  const snapshot = addClusterAddress(
    new Command("snapshot")
      .description("take a snapshot of the stores of a node")
      .argument(
        "<name>",
        "name of the snapshot: a new folder in `snapshots`, next to the node's data",
      ),
  ).action(async (name: string, flags: AddressFlags) => {
    await callAdmin(flags, (admin) => admin.snapshot(name));
  });
  const ring = addClusterAddress(new Command("ring").description("print the ring as text")).action(
    async (flags: AddressFlags) => {
      context.out(`${(await callAdmin(flags, (admin) => admin.ring())).ring}\n`);
    },
  );
  const abandon = addClusterAddress(
    new Command("abandon").description("abandon the current ring change"),
  ).action(async (flags: AddressFlags) => {
    await callAdmin(flags, (admin) => admin.change({ abandon: true }));
    context.out("ring change abandoned: the previous ownership is restored\n");
  });
  const changes = [join, leave, replace].map((command) => {
    return addClusterAddress(command)
      .option("--dry-run", "show which data would move or be lost, and change nothing")
      .option("--force", "proceed even if replicas or writes may be lost")
      .option("--json", "print the result as one JSON document");
  });
  return [...changes, abandon, ring, repair, snapshot];
}
