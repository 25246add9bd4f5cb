// `ringbench stores`: starts external databases on this machine, and removes the data that
// ringbench wrote to a database.

import { Command } from "commander";
import { DURABILITIES } from "../../../../engines/engine.ts";
import type { StartedStore } from "../../../../reports/model/commands/cluster.ts";
import { redactPasswords } from "../../../../reports/redaction/commands.ts";
import { toSingleLine } from "../../../../reports/text/layout/plain-text.ts";
import type { CliContext } from "../../../cli/context.ts";
import { Interrupt } from "../../../cli/terminal/interrupt.ts";
import { sleep } from "../../../measure/time/timer.ts";
import { parseCount } from "../../../spec/numbers.ts";
import { LOCAL_STORES, type LocalStore } from "../../../spec/store-addresses.ts";
import { NODE_ADDRESS } from "../../../stores/cluster/node-address.ts";
import type { StoreError } from "../../../system/store-error.ts";
import { Exit, parseChoice, UsageError } from "../../../system/usage.ts";
import { MissingFeatureError, STORE_CASES } from "../conformance.ts";
import { clearSpace } from "../served-store.ts";
import type { LocalOptions } from "../servers/local-servers.ts";
import { serveCommands } from "../servers/server-control.ts";
import { LOCAL_KINDS } from "../start-local.ts";
import { YCSB_SPACE } from "../store-address.ts";
import { connectStore } from "../store-kinds.ts";
import { createServerFaultCommands, ServerFaultController } from "./faults.ts";

const EXAMPLE = `
Examples:
  $ ringbench stores up redis --replicas 1 --dir servers
  $ ringbench stores up redis --nodes 3 --replicas 1 --dir cluster
  $ ringbench ycsb load --store redis://127.0.0.1:7401 --preset workloada
  $ ringbench stores kill redis-2 --dir servers
  $ ringbench stores clear --store redis://127.0.0.1:7401`;

const WATCH_INTERVAL_MS = 200;

interface UpFlags {
  readonly nodes?: string;
  readonly replicas?: string;
  readonly dir: string;
  readonly durability: string;
  readonly download?: true;
  readonly keep?: true;
  readonly json?: true;
}

/** Parses the topology flags. Throws UsageError for a topology that the store does not support. */
function parseTopology(name: LocalStore, flags: UpFlags): LocalOptions {
  const { nodes, replicas } = flags;
  const { nodes: count, replicasMax, findIncompatibility } = LOCAL_KINDS[name];
  if (replicas !== undefined && replicasMax === 0) {
    throw new UsageError(
      `${name} does not support --replicas: each of its --nodes holds all records`,
    );
  }
  const shape: LocalOptions = {
    nodes: parseCount("--nodes", nodes ?? `${count.default}`, { min: 1, max: count.max }),
    replicas: parseCount("--replicas", replicas ?? "0", { min: 0, max: replicasMax }),
    durability: parseChoice("durability", flags.durability, DURABILITIES),
    downloads: flags.download === true,
    // Whether the data is kept after the servers stop.
    keeps: flags.keep === true,
  };
  const reason = findIncompatibility?.(shape);
  if (reason !== undefined) throw new UsageError(reason);
  return shape;
}

export function createStoresCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const stores = new Command("stores").helpCommand(false).addHelpText("after", EXAMPLE);
  stores.addCommand(createUpCommand(context));
  for (const command of createServerFaultCommands(context)) stores.addCommand(command);
  stores.addCommand(createClearCommand(context));
  stores.addCommand(createAdapterConformCommand(context, done));
  return stores;
}

function createUpCommand(context: CliContext): Command {
  return new Command("up")
    .description("start the servers of a database on this machine, and stop them on Ctrl-C")
    .argument("<store>", `${LOCAL_STORES.join(", ")}; its executables must be on the PATH`)
    .option(
      "--nodes <n>",
      "servers that accept writes (default: 1; 3 for etcd and " +
        "cassandra); 3 redis servers form a cluster",
    )
    .option("--replicas <n>", "replicas per server, for redis and postgres (default: 0)")
    .requiredOption("--dir <dir>", "a new folder for the servers' data, or a folder kept by --keep")
    .option("--durability <level>", DURABILITIES.join(", "), "os")
    .option("--download", "download Cassandra (70 MB) from Maven Central if it is not installed")
    .option("--keep", "keep the data on exit")
    .option("--json", "print one line once all servers are up: {address, servers: [name]}")
    .addHelpText("after", EXAMPLE)
    .action(async (name: string, flags: UpFlags) => {
      await serve(context, parseChoice("store", name, LOCAL_STORES), flags);
    });
}

async function serve(context: CliContext, name: LocalStore, flags: UpFlags): Promise<void> {
  const shape = parseTopology(name, flags);
  const warn = (): void => context.warn("stopping the servers");
  using interrupt = new Interrupt({ warn, clock: context.clock });
  const servers = await LOCAL_KINDS[name].start(flags.dir, shape, context);
  const controller = new ServerFaultController(context, flags.dir, servers);
  const stopListening = await listenForCommands(context, flags.dir, controller);
  try {
    const { address, names } = servers;
    const document: StartedStore = { address, servers: names };
    if (flags.json) context.out(`${JSON.stringify(document)}\n`);
    else
      context.out(
        `${names.join(", ")}: all servers are up. Press Ctrl-C to ` +
          `stop them.\n--store ${address}\n`,
      );
    while (!interrupt.signal.aborted) {
      controller.reportChanges();
      await sleep(context.timer, WATCH_INTERVAL_MS * 1e6, interrupt.signal);
    }
  } finally {
    stopListening();
    await servers.close();
  }
}

/**
 * Listens for fault commands such as `stores kill`, and resolves to a function that stops
 * listening. A failure is only a warning, since the servers are still usable without these
 * commands.
 */
async function listenForCommands(
  context: CliContext,
  dir: string,
  controller: ServerFaultController,
): Promise<() => void> {
  try {
    return await serveCommands(dir, (command) => controller.execute(command));
  } catch (error) {
    const message = "`stores kill` and the other fault commands cannot reach these servers";
    context.warn(`${message} (${(error as Error).message}): use a --dir with a shorter path`);
    return () => {};
  }
}

interface ClearFlags {
  readonly store: string;
  readonly space: string;
  readonly tls?: string;
}

function createClearCommand(context: CliContext): Command {
  return new Command("clear")
    .description("remove only what ringbench wrote to a database or a cluster")
    .requiredOption(
      "--store <address>",
      "address of the database, as for ycsb load: redis://HOST:PORT; or HOST:PORT of a node",
    )
    .option("--space <name>", "namespace to remove: everything under ringbench:NAME", YCSB_SPACE)
    .option("--tls <ca,cert,key>", "PEM files for a running cluster, from `certs client`")
    .action((flags: ClearFlags) => clear(context, flags));
}

async function clear(context: CliContext, flags: ClearFlags): Promise<void> {
  const { store: address, space } = flags;
  if (!/^[a-z\d-]+$/i.test(space)) {
    throw new UsageError('--space must contain only letters, digits and "-"');
  }
  const isCluster = address.split(",").every((each) => NODE_ADDRESS.test(each));
  const existed = await (isCluster ? clearCluster(flags) : clearDatabase(flags));
  const message = existed ? `removed ringbench:${space}` : `ringbench:${space} does not exist`;
  context.out(`${redactPasswords(address)}: ${message}\n`);
}

async function clearCluster({ store, space, tls }: ClearFlags): Promise<boolean> {
  if (space === YCSB_SPACE) {
    throw new UsageError(
      "on a cluster, only the records of a killed run can be removed: add its --space run-...; " +
        "for a database, write its scheme, as in redis://HOST:PORT",
    );
  }
  const { clearClusterSpace } = await import("../../../targets/remote-space.ts");
  return clearClusterSpace(store.split(","), space, tls);
}

async function clearDatabase({ store: address, space, tls }: ClearFlags): Promise<boolean> {
  if (tls !== undefined)
    throw new UsageError("--tls is for a cluster; a database has TLS in its address");
  // `isHurt` allows connecting to a degraded store, such as one with replicas down.
  const store = await connectStore(address, { space, isHurt: true });
  const endpoint = redactPasswords(address);
  return clearSpace(store, { space, endpoint }).finally(() => store.close());
}

interface ConformFlags {
  readonly store: string;
  readonly scans: boolean;
}

function createAdapterConformCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("conform")
    .description("test whether a custom adapter follows the store contract")
    .requiredOption(
      "--store <module#address>",
      "the adapter module and a store address: ./mine.ts#mine://HOST",
    )
    .option("--no-scans", "skip the scan tests")
    .action(async (flags: ConformFlags) => done(await conform(context, flags)));
}

/** Runs the conformance cases. Each case uses its own namespace, and removes it afterwards. */
async function conform(context: CliContext, { store, scans }: ConformFlags): Promise<Exit> {
  let failed = 0;
  for (const { name, needs, run } of STORE_CASES) {
    if (needs === "scans" && !scans) {
      context.out(`-     ${name}: skipped (--no-scans)\n`);
      continue;
    }
    try {
      await run({ connect: (use) => connectStore(store, { space: YCSB_SPACE, ...use }) });
      context.out(`pass  ${name}\n`);
    } catch (error) {
      if (error instanceof MissingFeatureError) {
        context.out(`-     ${name}: ${error.message}\n`);
        continue;
      }
      failed++;
      const { code, message } = error as StoreError;
      // With an invalid or unreachable address, no other case can run either.
      if (code === "STORE_ADDRESS" || code === "STORE_UNREACHABLE") throw error;
      context.out(`FAIL  ${name}\n      ${redactPasswords(toSingleLine(message))}\n`);
    }
  }
  return failed === 0 ? Exit.ok : Exit.bad;
}
