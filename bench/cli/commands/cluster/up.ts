// `ringbench cluster up`: runs all nodes of a cluster as processes on this machine until Ctrl-C.

import type { ChildProcess } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { Command, Option } from "commander";
import { CONFLICT_MODES } from "../../../../cluster/keyspace.ts";
import { CLUSTER_DEFAULTS } from "../../../../cluster/node-defaults.ts";
import { checkNodeEngine } from "../../../../cluster/node-engine.ts";
import { divideCacheBytes } from "../../../../cluster/server/cache-budget.ts";
import type { LoopbackServer } from "../../../../cluster/server/routes.ts";
import { WAN_MS_MAX } from "../../../../cluster/transport/wan.ts";
import { DURABILITIES } from "../../../../engines/engine.ts";
import { parseBoolean } from "../../../../engines/options.ts";
import { loadEngine, normaliseEngineName } from "../../../../engines/registry.ts";
import type { FolderLock } from "../../../../engines/storage/filesystem.ts";
import { MARKER_NAME } from "../../../../engines/storage/folder.ts";
import { quoteShellArg } from "../../../../reports/format.ts";
import type { ClusterUpDocument, StartedNode } from "../../../../reports/model/commands/cluster.ts";
import { lockPorts } from "../../../faults/free-ports.ts";
import { probeEngine } from "../../../measure/store.ts";
import { parseUnlabelledVariant } from "../../../spec/engine-list.ts";
import { normaliseFlag } from "../../../spec/names.ts";
import {
  parseBytes,
  parseCount,
  parseDataCentres,
  parseDuration,
  parseRate,
  parseTimeIn,
  warnOfTinyCache,
} from "../../../spec/numbers.ts";
import { ActivityReader } from "../../../stores/cluster/activity-channel.ts";
import { isEmpty } from "../../../stores/cluster/cluster-folder.ts";
import {
  type ReadinessReader,
  readWanMs,
  waitForReaders,
} from "../../../stores/cluster/cluster-ready.ts";
import { requireOwnData } from "../../../stores/cluster/node-settings.ts";
import { readDisabledSwitches } from "../../../stores/cluster/node-switches.ts";
import {
  createClusterFolder,
  findNodePid,
  isCluster,
  isStopped,
  listNodeEngines,
  openDelayProxies,
  type ProcessClusterLayout,
  parsePort,
  readNodeList,
  readSharedSettings,
  SETTINGS_NAME,
  setStopped,
  startNodeProcess,
  stopAll,
} from "../../../stores/cluster/process-cluster.ts";
import { checkNoTwinRuns } from "../../../stores/cluster/running-nodes.ts";
import { serveProvider } from "../../../stores/cluster/serve-provider.ts";
import { Exit, parseChoice, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import { provideNamedEngines } from "../../terminal/named-engines.ts";
import {
  type ClusterRequest,
  chooseDurability,
  KEYSPACE_NAME,
  markDurabilityChosen,
  updateCluster,
} from "./existing-cluster.ts";
import {
  adviseOnLocalNode,
  buildSeedEnv,
  formatExportLine,
  hasSettings,
  listFolderMembers,
} from "./folder.ts";
import { readPageRecord, writePageRecord } from "./page-file.ts";
import { checkPorts, movePorts } from "./ports.ts";
import { watchNodes } from "./watch-nodes.ts";

const EXAMPLE = `
Examples:
  $ ringbench cluster up --nodes 3 --engine lsm --dir data
  $ ringbench cluster up --dc eu:1,us:1,ap:1 --wan 40ms --dir far
  $ ringbench cluster up --nodes 3 --autoscale 3..6 --engine memory --dir elastic

An existing cluster keeps its settings (DIR/ID/node.yaml), and saves or refuses
each flag that differs. RINGBENCH_NODE_HINTS=off and
RINGBENCH_NODE_ANTI_ENTROPY=off switch those off in a new cluster.`;

const CALLS = ["stream", "unary"] as const;
const NODES_MAX = 64;
const DEFAULT_PORT = 7101;

interface UpFlags {
  readonly nodes?: string;
  readonly dc?: string;
  readonly wan?: string;
  readonly engine: string;
  readonly dir: string;
  readonly n?: string;
  readonly durability?: string;
  readonly conflicts: string;
  readonly cacheBytes: string;
  readonly nodeCacheBytes?: string;
  readonly port?: string;
  readonly autoscale?: string;
  readonly nodeRequests: string;
  readonly replicaCalls: string;
  readonly delayMs: string;
  readonly page: boolean;
  readonly json?: true;
}

export function createClusterUpCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("up")
    .description("start all nodes on this machine, and stop them on Ctrl-C")
    .option("--nodes <n>", "number of nodes (default: 3, or the total of --dc)")
    .option("--dc <name:n,...>", "nodes per data centre (default: all in dc1)")
    .option("--wan <time>", "one-way latency between data centres (default: 0)")
    .option("--engine <name>", "storage engine of the nodes", CLUSTER_DEFAULTS.engine)
    .requiredOption("--dir <dir>", "folder of the cluster; existing data is kept")
    .option(
      "--n <n>",
      "N: replicas per key in each data centre (default: 3, at most the node count)",
    )
    .option("--durability <level>", `${DURABILITIES.join(", ")} (default: group)`)
    .option("--conflicts <policy>", CONFLICT_MODES.join(", "), CLUSTER_DEFAULTS.conflicts)
    .option("--cache-bytes <bytes>", "cache of each of a node's four stores", "64MiB")
    .addOption(
      new Option("--node-cache-bytes <bytes>", "cache of all stores of a node together").conflicts(
        "cacheBytes",
      ),
    )
    .option("--autoscale <min..max>", "add and remove nodes by load, per data centre")
    .option("--node-requests <n>", "requests per second and node that --autoscale aims at", "20000")
    .option("--replica-calls <how>", "stream, or unary gRPC (slow)", "stream")
    .option("--delay-ms <n>", "network delay of nodes and clients", "0")
    .option(
      "--port <port>",
      "port of the first node; later nodes count up (default: " +
        `${DEFAULT_PORT}, or the next free ports)`,
    )
    .option("--no-page", "do not serve the page that shows the cluster")
    .option(
      "--json",
      "once all nodes are up, print {dir, nodes: [{id, address, pid, dc, cluster}], page}",
    )
    .addHelpText("after", EXAMPLE)
    .action(async (flags: UpFlags, command: Command) => {
      const isGiven = (name: keyof UpFlags) => command.getOptionValueSource(name) === "cli";
      done(await runCluster(context, flags, isGiven));
    });
}

/**
 * Builds the cluster configuration from the flags. Throws UsageError, or ClusterError with the code
 * CLUSTER_SETTINGS.
 */
function parseClusterLayout(flags: UpFlags): ProcessClusterLayout {
  const nodes = parseNodesPerCentre(flags);
  const smallestCentreSize = Math.min(...Object.values(nodes));
  const n =
    flags.n === undefined
      ? Math.min(CLUSTER_DEFAULTS.replicas, smallestCentreSize)
      : parseCount("--n", flags.n, { min: 1 });
  const replicas = Object.fromEntries(
    Object.entries(nodes).map(([dc, count]) => [dc, Math.min(n, count)]),
  );
  const durability = flags.durability !== undefined && {
    durability: parseChoice("durability", flags.durability, DURABILITIES),
  };
  const conflicts = parseChoice("value of --conflicts", flags.conflicts, CONFLICT_MODES);
  const { engine, settings } = parseUnlabelledVariant(normaliseFlag("engine", flags.engine));
  return {
    cluster: "ringbench",
    engine: normaliseEngineName(engine),
    ...(Object.keys(settings).length > 0 && { engineSettings: settings }),
    cacheBytes: parseBytes("--cache-bytes", flags.cacheBytes, { min: 0 }),
    ...(flags.nodeCacheBytes !== undefined && {
      nodeCacheBytes: parseBytes("--node-cache-bytes", flags.nodeCacheBytes, { min: 0 }),
    }),
    keyspaces: [{ name: KEYSPACE_NAME, replicas, ...durability, conflicts }],
    nodes,
    replicaCalls: parseChoice("value of --replica-calls", flags.replicaCalls, CALLS),
    ...parseAutoscale(flags),
    ...parseWan(flags, nodes),
    delayMs: parseTimeIn("ms", "--delay-ms", flags.delayMs, { min: 0, max: 10_000 }),
    port: parseCount("--port", flags.port ?? String(DEFAULT_PORT), { min: 1, max: 65_535 }),
    isPortFixed: flags.port !== undefined,
  };
}

function parseWan({ wan, dir }: UpFlags, nodes: ProcessClusterLayout["nodes"]) {
  if (wan === undefined) return {};
  const wanMs = parseDuration("--wan", wan, { min: 0, max: WAN_MS_MAX });
  // An existing cluster keeps its data centres, which existing-cluster.ts checks.
  if (Object.keys(nodes).length > 1 || isCluster(dir)) return { wanMs };
  throw new UsageError(
    "--wan sets the latency between data centres and requires several: add --dc eu:1,us:1,ap:1",
  );
}

/** Leaves out the defaults, which apply only to a new cluster. */
function selectGivenSettings(
  flags: UpFlags,
  layout: ProcessClusterLayout,
  isGiven: (name: keyof UpFlags) => boolean,
): ClusterRequest {
  const { nodes, cacheBytes, nodeCacheBytes, replicaCalls, delayMs, wanMs, autoscale } = layout;
  const { durability } = layout.keyspaces[0]!;
  const nodeCount = Object.values(nodes).reduce((sum, count) => sum + count, 0);
  return {
    ...(isGiven("nodes") && { nodeCount }),
    ...(isGiven("dc") && { centres: nodes }),
    ...(flags.n !== undefined && { n: parseCount("--n", flags.n, { min: 1 }) }),
    ...(isGiven("engine") && { engine: layout }),
    ...(isGiven("conflicts") && { conflicts: layout.keyspaces[0]!.conflicts! }),
    ...(isGiven("delayMs") && { delayMs }),
    ...(durability !== undefined && { durability }),
    ...(isGiven("cacheBytes") && { cacheBytes }),
    ...(nodeCacheBytes !== undefined && { nodeCacheBytes }),
    ...(isGiven("replicaCalls") && { replicaCalls }),
    ...(wanMs !== undefined && { wanMs }),
    ...(autoscale !== undefined && { autoscale }),
    ...(isGiven("nodeRequests") && { nodeRequests: parseNodeRequests(flags.nodeRequests) }),
  };
}

async function createNewCluster(
  dir: string,
  layout: ProcessClusterLayout,
  { nodeRequests, autoscale }: ClusterRequest,
): Promise<void> {
  if (fs.existsSync(path.join(dir, MARKER_NAME))) {
    throw new UsageError(`${dir} already holds an engine's store: choose another folder`);
  }
  if (nodeRequests !== undefined && autoscale === undefined) {
    throw new UsageError("--node-requests is the target of the autoscaler: add --autoscale 3..6");
  }
  const engine = await loadEngine(layout.engine);
  const keyspaces = layout.keyspaces.map((keyspace) => {
    return { ...keyspace, durability: keyspace.durability ?? chooseDurability(engine) };
  });
  checkNodeEngine(engine, keyspaces);
  await checkEngineSettings(layout);
  await createClusterFolder(dir, { ...layout, keyspaces });
  markDurabilityChosen(dir);
}

/** A node that is restarted from another shell would silently have the switch on again. */
function warnOfUnsavedSwitches(context: CliContext, dir: string): void {
  const saved: Readonly<Record<string, unknown>> = { ...readSharedSettings(dir) };
  for (const name of Object.keys(readDisabledSwitches())) {
    if (parseBoolean(saved[name]) === false) continue;
    context.warn(
      `the environment switches ${name} off only for nodes that start from this shell: ` +
        `set \`${name}: false\` in the ${SETTINGS_NAME} of every node, or choose another folder`,
    );
  }
}

/** Rejects with ENGINE_OPTION, before a folder keeps settings with which no node can start. */
async function checkEngineSettings(layout: ProcessClusterLayout): Promise<void> {
  const { engine, engineSettings: settings } = layout;
  if (settings === undefined) return;
  const cacheBytes = divideCacheBytes(layout).dataBytes;
  await probeEngine(engine, os.tmpdir(), { cacheBytes, settings });
}

async function runCluster(
  context: CliContext,
  flags: UpFlags,
  isGiven: (name: keyof UpFlags) => boolean,
): Promise<Exit> {
  const layout = parseClusterLayout(flags);
  const request = selectGivenSettings(flags, layout, isGiven);
  warnOfTinyCache(context, layout.nodeCacheBytes ?? layout.cacheBytes);
  const { dir } = flags;
  await provideNamedEngines(context, isCluster(dir) ? listNodeEngines(dir) : [layout.engine]);
  const lock = await lockPorts(context.timer, () => {
    context.warn(
      "another cluster is starting on this machine: waiting until it has bound its ports",
    );
  });
  try {
    return await serve(context, flags, { layout, request }, lock);
  } finally {
    lock.release();
  }
}

/**
 * @param lock the port allocation lock, which is released once all nodes have bound their ports.
 */
async function serve(
  context: CliContext,
  flags: UpFlags,
  { layout, request }: { readonly layout: ProcessClusterLayout; readonly request: ClusterRequest },
  lock: FolderLock,
): Promise<Exit> {
  const { dir } = flags;
  const isNew = !isCluster(dir);
  let shouldClearFolder = isEmpty(dir);
  if (isNew) await createNewCluster(dir, layout, request);
  const running = readNodeList(dir).find(({ id }) => findNodePid(dir, id) !== undefined);
  if (running !== undefined) {
    const advice = `stop them with \`${context.program} cluster down --dir ${quoteShellArg(dir)}\``;
    throw new UsageError(`nodes in ${dir} are already running, including ${running.id}: ${advice}`);
  }
  const ids = selectNodesToStart(context, dir);
  for (const id of ids) requireOwnData(dir, id);
  if (isNew) warnOfOtherPorts(context, dir, layout);
  else {
    for (const notice of await updateCluster(dir, request)) context.warn(notice);
    await reusePorts(context, dir, layout, ids);
  }
  // A copy of a running cluster has the record of the original's page.
  const { port, pid } = readPageRecord(dir);
  if (port !== undefined && pid !== undefined) writePageRecord(dir, { port });
  warnOfUnsavedSwitches(context, dir);
  setStopped(dir, false);
  const warn = (): void => context.warn("stopping all nodes");
  const interrupt = new Interrupt({ warn, clock: context.clock });
  const delayProxies = await openDelayProxies(dir, context);
  let page: LoopbackServer | undefined;
  try {
    const { started, readers } = await startNodes(context, dir, ids);
    shouldClearFolder = false;
    lock.release();
    // The module is loaded late, because the other subcommands do not need it.
    if (flags.page) page = await (await import("./page.ts")).openClusterPage(context, dir);
    if (await waitUntilConnected(context, dir, readers, interrupt.signal)) {
      printStartedNodes(context, flags, started, page?.url);
    }
    await watchNodes(context, dir, ids, interrupt.signal);
  } finally {
    page?.close();
    await stopAll(dir, context.timer);
    // A cluster that never served has no data, and its settings could make the next start fail too.
    if (shouldClearFolder) {
      for (const name of fs.readdirSync(dir)) fs.rmSync(path.join(dir, name), { recursive: true });
    }
    await Promise.all(delayProxies.map((proxy) => proxy.close()));
    interrupt.close();
  }
  return Exit.ok;
}

function warnOfOtherPorts(context: CliContext, dir: string, layout: ProcessClusterLayout): void {
  const ports = readNodeList(dir).map(({ address }) => parsePort(address));
  if (ports.every((port, i) => port === layout.port + i)) return;
  const problem = `some ports from ${layout.port} upwards are in use`;
  context.warn(`${problem}: using ports ${ports.join(", ")}`);
}

async function reusePorts(
  context: CliContext,
  dir: string,
  { isPortFixed, port }: ProcessClusterLayout,
  ids: readonly string[],
): Promise<void> {
  if (isPortFixed && parsePort(readNodeList(dir)[0]!.address) !== port) await movePorts(dir, port);
  checkNoTwinRuns(context.program, dir);
  await checkPorts(dir, ids);
}

/** The nodes are asked over IPC, since this process has no certificate and no token. */
async function startNodes({ timer }: CliContext, dir: string, ids: readonly string[]) {
  const readers: ReadinessReader[] = [];
  const onChild = (child: ChildProcess, id: string): void => {
    serveProvider(child, dir);
    const reader = new ActivityReader(child, timer);
    readers[ids.indexOf(id)] = { id, read: () => reader.read() };
  };
  const getEnv = (id: string) => buildSeedEnv(dir, id);
  const starting = ids.map((id) => startNodeProcess(dir, id, { getEnv, onChild }));
  return { started: await Promise.all(starting), readers };
}

/** Returns the members that can start, and reports the other nodes that the user may expect. */
function selectNodesToStart(context: CliContext, dir: string): string[] {
  // This throws if no node can start.
  readSharedSettings(dir);
  const members = listFolderMembers(dir).map(({ id }) => id);
  for (const { id } of readNodeList(dir)) {
    if (members.includes(id) && !hasSettings(dir, id)) {
      context.warn(`${id} cannot start: ${adviseOnLocalNode(context.program, dir, id)}`);
    } else if (!members.includes(id) && hasSettings(dir, id)) {
      const files = `its files are in ${path.join(dir, id)}`;
      context.warn(`${id} is not started, because it is out of the ring; ${files}`);
    }
  }
  return members.filter((id) => hasSettings(dir, id));
}

/**
 * Parses the autoscaling flags. Reaction times are short, since a local node starts within seconds.
 */
function parseAutoscale({ autoscale, nodeRequests }: UpFlags) {
  if (autoscale === undefined) return {};
  const [min = "", max = ""] = autoscale.split("..");
  const range = { min: 1, max: NODES_MAX };
  const limits = {
    min: parseCount("the minimum of --autoscale", min, range),
    max: parseCount("the maximum of --autoscale", max, range),
  };
  const requestsPerSecond = parseNodeRequests(nodeRequests);
  const times = { intervalMs: 1000, smoothingMs: 5000, coolDownMs: 15_000 };
  return { autoscale: { ...limits, requestsPerSecond, ...times } };
}

function parseNodeRequests(text: string): number {
  return parseRate("--node-requests", text, { min: 1 });
}

/**
 * Waits until all nodes can reach each other, reporting those that cannot yet. Returns false if the
 * cluster is stopped first.
 */
async function waitUntilConnected(
  context: CliContext,
  dir: string,
  readers: readonly ReadinessReader[],
  signal: AbortSignal,
): Promise<boolean> {
  const hasExited = (id: string): boolean => findNodePid(dir, id) === undefined;
  for (;;) {
    const disconnected = await waitForReaders(
      context.timer,
      readers,
      hasExited,
      signal,
      readWanMs(dir),
    );
    if (signal.aborted || isStopped(dir)) return false;
    if (disconnected.length === 0) return true;
    context.warn(`${disconnected.join(", ")}: see ${dir}/ID/log`);
  }
}

/**
 * Prints the connection string. It includes the cluster's name, so that clients refuse to connect
 * to a different cluster.
 */
function printStartedNodes(
  context: CliContext,
  { dir, json }: UpFlags,
  nodes: readonly StartedNode[],
  page: string | undefined,
) {
  const line = formatExportLine(dir);
  if (json) {
    context.stderr.write(line);
    const document: ClusterUpDocument = { dir, nodes, ...(page && { page }) };
    context.out(`${JSON.stringify(document)}\n`);
    return;
  }
  const lines = nodes.map(({ id, address, pid, dc }) => `${id}  ${address}  ${dc}  pid ${pid}\n`);
  const which = nodes.length < listFolderMembers(dir).length ? "These" : "All";
  context.out(
    `${lines.join("")}${which} nodes are serving. Press Ctrl-C to stop them; their data is kept.\n`,
  );
  if (page !== undefined) context.out(`Watch the cluster at ${page}\n`);
  context.out(`For clients in another shell:\n${line}`);
}

function parseNodesPerCentre({ nodes, dc }: UpFlags): Record<string, number> {
  const range = { min: 1, max: NODES_MAX };
  if (dc === undefined) return { dc1: parseCount("--nodes", nodes ?? "3", range) };
  const centres = parseDataCentres(dc);
  const sum = Object.values(centres).reduce((a, b) => a + b, 0);
  const total = parseCount(
    nodes === undefined ? "the total of --dc" : "--nodes",
    nodes ?? `${sum}`,
    range,
  );
  if (sum === total) return centres;
  throw new UsageError(
    `--dc lists ${sum} nodes in total, but --nodes is ${total}: the numbers must match`,
  );
}
