// Manages a cluster of node processes on this machine. Its folder contains `cluster.json` and one
// subfolder per node, with the node's settings (node.yaml), data, log (log) and process ID (pid).
//
//  I1. When `startNodeProcess` settles, the node is either serving requests or has been terminated.

import { type ChildProcess, type StdioOptions, spawn, spawnSync } from "node:child_process";
import fs from "node:fs";
import type { Socket } from "node:net";
import path from "node:path";
import { parse, stringify } from "yaml";
import { ClusterError } from "../../../cluster/errors.ts";
import type { KeyspaceSettings } from "../../../cluster/keyspace.ts";
import type { AutoscaleSettings, Wish } from "../../../cluster/ownership/autoscale-settings.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { divideCacheBytes } from "../../../cluster/server/cache-budget.ts";
import type { NodeConfig } from "../../../cluster/server/node-config.ts";
import { AdminClient } from "../../../cluster/transport/grpc/admin-client.ts";
import type { Wan } from "../../../cluster/transport/wan.ts";
import { listRocksdbFiles } from "../../../engines/drivers/rocksdb-files.ts";
import type { EngineOptions } from "../../../engines/engine.ts";
import { toAbsoluteEngine } from "../../../engines/registry.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { getWorkerEnvironment } from "../../../engines/threads/worker-entry.ts";
import { toAbsoluteSpecifier } from "../../../engines/user-module.ts";
import type { StartedNode } from "../../../reports/model/commands/cluster.ts";
import { findFreePorts, findPortsInUse, HOST, requirePortRange } from "../../faults/free-ports.ts";
import { TcpProxy, type TcpProxyOptions } from "../../faults/tcp-proxy.ts";
import { sleep, type Timer } from "../../measure/time/timer.ts";
import { isRunning } from "../../system/data-dir.ts";
import { readTextOrEmpty, tryRead } from "../../system/files.ts";
import { createChildEnvironment } from "../../system/process/child-environment.ts";
import type { MemoryGroups } from "../../system/process/memory-group.ts";
import { killOnExit } from "../../system/process/reaper.ts";
import { fitSettingsToCache } from "../measured-engine.ts";
import { buildNodeCommand } from "./node-command.ts";
import { readDisabledSwitches } from "./node-switches.ts";
import { createUniqueRandom } from "./real-runtime.ts";

export interface ProcessClusterLayout {
  /** Prefix of the cluster's name. */
  readonly cluster: string;
  readonly engine: string;
  /** Engine-specific settings. */
  readonly engineSettings?: EngineOptions["settings"];
  readonly cacheBytes: number;
  readonly nodeCacheBytes?: number;
  /**
   * Whether the stores are disposable, so that flushed data need not survive a power loss
   * (`EngineOptions.scratch`).
   */
  readonly scratch?: boolean;
  readonly keyspaces: readonly KeyspaceSettings[];
  readonly autoscale?: AutoscaleSettings;
  /** Whether nodes send requests to replicas over a gRPC stream, or as separate unary calls. */
  readonly replicaCalls: "stream" | "unary";
  /** Number of nodes by data centre. */
  readonly nodes: Readonly<Record<string, number>>;
  /** First port to try. */
  readonly port: number;
  /**
   * Whether to use exactly the consecutive ports starting at `port`, instead of the next free ones.
   */
  readonly isPortFixed?: boolean;
  /** Delay of every byte to and from a node in milliseconds, which simulates distance. */
  readonly delayMs: number;
  /** One-way delay between data centres in milliseconds. Default: none. */
  readonly wanMs?: number;
  readonly wanPairsMs?: Wan["wanPairsMs"];
  /** The switches of the same names in a node's settings. Default: as in the environment. */
  readonly hints?: boolean;
  readonly antiEntropy?: boolean;
}

/** A node in the output of `cluster up --json`. */
export interface NodeEntry {
  readonly id: string;
  readonly address: string;
  readonly dc: string;
  /**
   * Set if the node is behind a proxy that adds a delay. `address` is then the proxy's address, and
   * `port` is the node's own port.
   */
  readonly behind?: { readonly port: number; readonly delayMs: number };
}

export const NODE_LIST_NAME = "cluster.json";
export const SETTINGS_NAME = "node.yaml";
const ERROR_LOG_LINES = 5;
const NAME_DIGITS = 8;

/** Makes module paths absolute, since nodes may be restarted from another working directory. */
export function withAbsoluteModules(engine: string, settings: EngineOptions["settings"]) {
  const absolute = Object.entries(settings).map(([name, value]): [string, typeof value] => {
    const [file] = listRocksdbFiles(engine, settings, name);
    if (file !== undefined) return [name, path.resolve(file)];
    return [name, typeof value === "string" ? toAbsoluteSpecifier(value) : value];
  });
  return Object.fromEntries(absolute);
}

/** Whether the folder contains a cluster. */
export function isCluster(dir: string): boolean {
  return fs.existsSync(path.join(dir, NODE_LIST_NAME));
}

/**
 * Writes the settings of all nodes, unless the folder already contains a cluster. Rejects with
 * ClusterError CLUSTER_SETTINGS when there are not enough free ports.
 */
export async function createClusterFolder(
  dir: string,
  layout: ProcessClusterLayout,
): Promise<void> {
  if (isCluster(dir)) return;
  const {
    cluster: prefix,
    nodes: nodeCounts,
    port,
    isPortFixed = false,
    delayMs,
    ...rest
  } = layout;
  const engineSettings = withAbsoluteModules(
    rest.engine,
    fitSettingsToCache(rest.engine, divideCacheBytes(rest).dataBytes, rest.engineSettings),
  );
  const engine = toAbsoluteEngine(rest.engine);
  const cluster = generateClusterName(prefix);
  const settings = { cluster, ...readDisabledSwitches(), ...rest, engine, engineSettings };
  const centres = Object.entries(nodeCounts).flatMap(([dc, count]) =>
    Array<string>(count).fill(dc),
  );
  for (const i of centres.keys()) checkNewNodeFolder(dir, `n${i + 1}`);
  const count = centres.length * (delayMs > 0 ? 2 : 1);
  const ports = await (isPortFixed ? requirePortRange(port, count) : findFreePorts(port, count));
  const placed = centres.map((dc, i): NodeEntry => {
    const behind = delayMs > 0 ? { behind: { port: ports[centres.length + i]!, delayMs } } : {};
    return { id: `n${i + 1}`, address: `${HOST}:${ports[i]}`, dc, ...behind };
  });
  const nodes = placed.map(({ id, address, dc }) => ({ id, address, dc }));
  for (const { id, address, dc, behind } of placed) {
    fs.mkdirSync(path.join(dir, id), { recursive: true });
    const listen = behind === undefined ? address : `${HOST}:${behind.port}`;
    const own = { id, listen, advertise: address, dir: formatDataSetting(id), dc };
    saveFile(getSettingsPath(dir, id), stringify({ ...own, ...settings, nodes }));
  }
  // This file is written last, since its presence marks the folder as a cluster.
  writeNodes(dir, placed);
}

/** A node overwrites files in its folder, and the folder is removed together with the node. */
function checkNewNodeFolder(dir: string, id: string): void {
  const folder = path.join(dir, id);
  if (!fs.existsSync(folder)) return;
  if (fs.statSync(folder).isDirectory() && fs.readdirSync(folder).length === 0) return;
  const problem = `${folder} is not empty, and belongs to no node in ${NODE_LIST_NAME}`;
  throw new ClusterError("CLUSTER_SETTINGS", `${problem}: move it away, or use another folder`);
}

/** A unique name prevents confusion with another cluster that used the same addresses. */
function generateClusterName(prefix: string): string {
  return `${prefix}-${createUniqueRandom("cluster")
    .nextBelow(36 ** NAME_DIGITS)
    .toString(36)}`;
}

export function parsePort(address: string): number {
  return Number(address.split(":").at(-1));
}

/** Opens the proxies that delay the nodes' traffic. The caller must close them with the cluster. */
export function openDelayProxies(
  dir: string,
  proxyOptions: Omit<TcpProxyOptions, "target">,
): Promise<TcpProxy[]> {
  const delayed = readNodeList(dir).filter(({ behind }) => behind !== undefined);
  return Promise.all(
    delayed.map(async ({ address, behind }) => {
      const target = { host: HOST, port: behind!.port };
      const proxy = await TcpProxy.open({ ...proxyOptions, target }, parsePort(address));
      proxy.set({ delayMs: behind!.delayMs });
      return proxy;
    }),
  );
}

export function writeNodes(dir: string, nodes: readonly NodeEntry[]): void {
  saveFile(path.join(dir, NODE_LIST_NAME), `${JSON.stringify({ nodes }, null, 2)}\n`);
}

/** Fields of a generated node.yaml. All are optional, because the user may have edited the file. */
interface NodeSettings extends Pick<NodeConfig, "tls" | "tokens"> {
  readonly id?: string;
  readonly listen?: string;
  readonly advertise?: string;
  readonly dc?: string;
  readonly dir?: string;
  readonly cluster?: string;
  readonly seeds?: readonly string[];
  readonly nodes?: unknown;
  readonly engine?: unknown;
  readonly keyspaces?: unknown;
  readonly http?: string;
  readonly readiness?: string;
  readonly wanMs?: unknown;
}

/** Returns undefined if the file is missing or corrupt. */
export function readSettings(file: string): NodeSettings | undefined {
  const settings: unknown = tryRead(() => parse(fs.readFileSync(file, "utf8")));
  return typeof settings === "object" && settings !== null ? settings : undefined;
}

/**
 * Returns the settings of the first node that still has them, for the fields that all nodes share.
 * @throws ClusterError CLUSTER_SETTINGS if no node has
 */
export function readSharedSettings(dir: string): NodeSettings {
  for (const { id } of readNodeList(dir)) {
    const settings = readSettings(getSettingsPath(dir, id));
    if (settings !== undefined) return settings;
  }
  const problem = `no node in ${dir} has a readable ${SETTINGS_NAME}`;
  throw new ClusterError("CLUSTER_SETTINGS", `${problem}: restore a backup, or use another folder`);
}

/** Lists the engine of each node whose settings are readable, even if the node list is not. */
export function listNodeEngines(dir: string): string[] {
  return fs.globSync(`*/${SETTINGS_NAME}`, { cwd: dir }).flatMap((file) => {
    const engine = readSettings(path.join(dir, file))?.engine;
    return typeof engine === "string" ? engine : [];
  });
}

/**
 * Reconstructs the node list of `cluster.json` from the nodes' settings. Returns undefined if they
 * are insufficient, for example because the delay of a node behind a proxy is stored nowhere else.
 */
export function reconstructNodeList(dir: string): readonly NodeEntry[] | undefined {
  const files = fs.readdirSync(dir).map((id) => path.join(dir, id, SETTINGS_NAME));
  const nodes = files
    .filter((file) => fs.existsSync(file))
    .map((file) => {
      const { id, listen, advertise, dc } = readSettings(file) ?? {};
      const isComplete = id !== undefined && dc !== undefined && listen === advertise;
      return isComplete && advertise !== undefined ? { id, address: advertise, dc } : undefined;
    });
  const known = nodes.filter((node) => node !== undefined);
  return known.length > 0 && known.length === nodes.length ? known : undefined;
}

/** Returns the real path of a node's settings file, which is the same however `dir` was spelled. */
function getSettingsPath(dir: string, id: string): string {
  return path.join(fs.realpathSync(dir), id, SETTINGS_NAME);
}

/** @throws ClusterError CLUSTER_SETTINGS for a folder without a cluster */
export function readNodeList(dir: string): readonly NodeEntry[] {
  try {
    return JSON.parse(fs.readFileSync(path.join(dir, NODE_LIST_NAME), "utf8")).nodes;
  } catch {
    const advice = "create one with `ringbench cluster up --dir`";
    throw new ClusterError("CLUSTER_SETTINGS", `${dir} contains no cluster: ${advice}`);
  }
}

/** Returns the `dir` of generated settings. Every release takes it for the node's own folder. */
export function formatDataSetting(id: string): string {
  return path.join(id, "data");
}

interface NodeStartOptions {
  /** Called with the node's process, to use its IPC channel. Without it, the node has none. */
  readonly onChild?: (child: ChildProcess, id: string) => void;
  /** Rewrites the command line of a node. */
  readonly mapCommand?: (command: readonly string[]) => string[];
  /** Whether the node exits when this process does, even after kill -9. */
  readonly exitsWithParent?: boolean;
  /** Returns environment variables for a node, in addition to those of this process. */
  readonly getEnv?: (id: string) => Promise<NodeJS.ProcessEnv>;
  /** Limits the memory of each node. Default: no limits. */
  readonly groups?: MemoryGroups;
}

/**
 * Resolves once the node is serving requests. Otherwise rejects with a ClusterError that includes
 * the last lines of the node's log.
 */
export async function startNodeProcess(
  dir: string,
  id: string,
  options: NodeStartOptions = {},
): Promise<StartedNode> {
  const { onChild, mapCommand, exitsWithParent = false, getEnv, groups } = options;
  const nodeDir = path.join(dir, id);
  if (!readNodeList(dir).some((node) => node.id === id)) {
    const known = readNodeList(dir)
      .map((node) => node.id)
      .join(", ");
    throw new ClusterError("CLUSTER_SETTINGS", `${dir} has no node ${id}: its nodes are ${known}`);
  }
  const running = findNodePid(dir, id);
  if (running !== undefined) {
    throw new ClusterError("CLUSTER_SETTINGS", `${id} is already running as process ${running}`);
  }
  const extraEnv = await getEnv?.(id);
  const log = fs.openSync(path.join(nodeDir, "log"), "a");
  const earlierLogBytes = fs.fstatSync(log).size;
  const command = buildNodeCommand(getSettingsPath(dir, id), readNodeList(dir).length);
  const args = mapCommand?.(command) ?? command;
  // The node's standard input closes when this process exits, and `--until-eof` makes the node exit
  // then.
  if (exitsWithParent) args.push("--until-eof");
  const ipc = onChild === undefined ? [] : ["ipc"];
  const stdio = [exitsWithParent ? "pipe" : "ignore", "pipe", log, ...ipc] as StdioOptions;
  // One folder in the environment cannot be meant for all nodes.
  const { RINGBENCH_NODE_DIR: _, ...env } = {
    ...createChildEnvironment(getWorkerEnvironment()),
    ...extraEnv,
  };
  const [program, ...rest] = groups?.getOrCreate(id)?.wrapCommand(args) ?? args;
  const child = spawn(program!, rest, { stdio, detached: true, env });
  if (exitsWithParent) killOnExit(child, "group");
  fs.closeSync(log);
  try {
    fs.writeFileSync(path.join(nodeDir, "pid"), String(child.pid));
    const line = await waitForFirstLine(child.stdout!, child);
    child.stdout!.destroy();
    child.unref();
    (child.stdin as Socket | null)?.unref();
    child.channel?.unref();
    onChild?.(child, id);
    return JSON.parse(line);
  } catch (error) {
    child.kill("SIGKILL");
    const logged = fs.readFileSync(path.join(nodeDir, "log")).toString("utf8", earlierLogBytes);
    const logLines = (logged.trim() || "it logged nothing").split("\n");
    const reason = groups?.describeOomKill() ?? logLines.slice(-ERROR_LOG_LINES).join("; ");
    throw new ClusterError("CLUSTER_CLOSED", `${id} ${(error as Error).message}: ${reason}`);
  }
}

/** Resolves to the first line that a process prints. Rejects if the process exits first. */
export function waitForFirstLine(
  output: NodeJS.ReadableStream,
  child: ReturnType<typeof spawn>,
): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = "";
    output.setEncoding("utf8");
    output.on("data", (chunk: string) => {
      text += chunk;
      if (text.includes("\n")) resolve(text.split("\n")[0]!);
    });
    child.once("exit", (code, signal) => {
      const ending = signal === null ? `with code ${code}` : `on ${signal}`;
      reject(new Error(`exited ${ending} before it was ready`));
    });
    child.once("error", reject);
  });
}

/**
 * Returns the process ID of a node, or undefined if the node is not running. Since IDs are reused,
 * the process counts only if its command line names this node's settings file.
 *
 * Throws ClusterError CLUSTER_SETTINGS if the command line cannot be read.
 */
export function findNodePid(dir: string, id: string): number | undefined {
  const file = path.join(dir, id, "pid");
  if (!fs.existsSync(file)) return undefined;
  const pid = Number(fs.readFileSync(file, "utf8"));
  if (!(pid > 0) || !isRunning(pid)) return undefined;
  const command = readCommandLine(pid);
  // The node may have been started with another path to the folder.
  const settings = [getSettingsPath(dir, id), path.resolve(dir, id, SETTINGS_NAME)];
  return settings.some((each) => containsArgs(command, `--config ${each} --json`))
    ? pid
    : undefined;
}

/** Returns the command line of a process, or "" if it has exited. */
function readCommandLine(pid: number): string {
  if (fs.existsSync("/proc/self/cmdline")) {
    return readTextOrEmpty(`/proc/${pid}/cmdline`).replaceAll("\0", " ");
  }
  const args = ["-ww", "-o", "args=", "-p", String(pid)];
  const { error, stdout, stderr } = spawnSync("ps", args, { encoding: "utf8" });
  const why = error?.message ?? stderr.trim();
  if (why === "") return stdout;
  const what = `cannot determine whether process ${pid} is a node: ${why}`;
  throw new ClusterError("CLUSTER_SETTINGS", `${what}; check that \`ps\` works`);
}

/**
 * Whether `command` contains `part`. `ps` may replace characters that are not printable ASCII; only
 * then do they match anything, since the names of two folders may differ in nothing else.
 */
function containsArgs(command: string, part: string): boolean {
  if (fs.existsSync("/proc/self/cmdline") || /[^\n -~]/.test(command))
    return command.includes(part);
  const pieces = part.split(/[^ -~]+/).map(RegExp.escape);
  return new RegExp(pieces.join("[^/]+")).test(command);
}

const STOPPED = "stopped";

/** Records whether the nodes were stopped deliberately, for `cluster up`, which monitors them. */
export function setStopped(dir: string, isStopped: boolean): void {
  if (isStopped) fs.writeFileSync(path.join(dir, STOPPED), "");
  else fs.rmSync(path.join(dir, STOPPED), { force: true });
}

export function isStopped(dir: string): boolean {
  return fs.existsSync(path.join(dir, STOPPED));
}

const STOP_POLL_INTERVAL_MS = 50;
/** The time that nodes have to shut down before they are killed. */
const STOP_TIMEOUT_MS = 20_000;
/** The time to wait for killed nodes to exit, which blocked disk I/O can delay. */
const KILL_TIMEOUT_MS = 10_000;

/**
 * Shuts down all nodes in the folder, and kills those that exceed the time limit. If some cannot be
 * stopped, waits for the rest and then rejects with a ClusterError CLUSTER_SETTINGS that names
 * them.
 * @param signal SIGKILL terminates the nodes immediately, including suspended ones.
 * @param ids the nodes to stop, if not all.
 */
export async function stopAll(
  dir: string,
  timer: Pick<Timer, "after">,
  signal: "SIGTERM" | "SIGKILL" = "SIGTERM",
  ids: readonly string[] = readNodeList(dir).map(({ id }) => id),
): Promise<void> {
  /** The reason why a node could not be stopped, by node ID. */
  const failures = new Map<string, string>();
  const stopNode = (id: string, stopSignal: NodeJS.Signals): void => {
    try {
      signalNode(dir, id, stopSignal);
    } catch (error) {
      failures.set(id, (error as ClusterError).message);
    }
  };
  for (const id of ids) stopNode(id, signal);
  for (let waitedMs = 0; ; waitedMs += STOP_POLL_INTERVAL_MS) {
    const running = ids.filter((id) => !failures.has(id) && findNodePid(dir, id) !== undefined);
    if (running.length === 0) break;
    if (waitedMs >= STOP_TIMEOUT_MS) for (const id of running) stopNode(id, "SIGKILL");
    if (waitedMs >= STOP_TIMEOUT_MS + KILL_TIMEOUT_MS) {
      const why =
        "was killed but has not exited: check whether its disk is responding, and try again";
      for (const id of running) failures.set(id, `${id} (process ${findNodePid(dir, id)}) ${why}`);
    }
    await sleep(timer, STOP_POLL_INTERVAL_MS * 1e6);
  }
  if (failures.size > 0) {
    throw new ClusterError("CLUSTER_SETTINGS", [...failures.values()].join("; "));
  }
}

/**
 * Returns the nodes of the folder that respond at their addresses. After `stopAll`, these are
 * processes without a matching pid file: they were started manually, or the folder was moved or
 * copied.
 */
export async function findRespondingNodes(dir: string): Promise<readonly NodeEntry[]> {
  const nodes = readNodeList(dir);
  const taken = await findPortsInUse(nodes.map(({ address }) => parsePort(address)));
  const candidates = nodes.filter(({ address }) => taken.includes(parsePort(address)));
  const found = await Promise.all(
    candidates.map(async ({ id, address }) => {
      const { cluster = "ringbench" } = readSharedSettings(dir);
      using admin = new AdminClient(`${cluster}@${address}`, wallClockMs);
      const status = await admin.status().catch(() => undefined);
      return status?.node === id;
    }),
  );
  return candidates.filter((_, i) => found[i]);
}

/** Throws ClusterError CLUSTER_SETTINGS when the node belongs to another user. */
function signalNode(dir: string, id: string, signal: NodeJS.Signals): void {
  const pid = findNodePid(dir, id);
  if (pid === undefined) return;
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EPERM") return;
    const what = `${id} (process ${pid}) belongs to another user`;
    throw new ClusterError("CLUSTER_SETTINGS", `${what}: stop it as that user`);
  }
}

/** Returns the name that `addNodes` gives to a new node; `index` counts the new nodes from 0. */
export function getNewNodeName(nodes: readonly NodeEntry[], index = 0): string {
  return `n${Math.max(...nodes.map(({ id }) => Number(id.slice(1)))) + 1 + index}`;
}

/**
 * Starts new nodes with the existing nodes as seeds, without adding them to the ring. The `Wish`
 * specifies their data centre and racks. Returns the nodes that started. If none did, rejects with
 * the error of `startNodeProcess`.
 */
export async function addNodes(
  dir: string,
  count: number,
  { dc, racks }: Wish,
  parent: NodeStartOptions,
): Promise<readonly RingNode[]> {
  const nodes = readNodeList(dir);
  for (let i = 0; i < count; i++) checkNewNodeFolder(dir, getNewNodeName(nodes, i));
  const highest = Math.max(
    ...nodes.map(({ address, behind }) => behind?.port ?? parsePort(address)),
  );
  const ports = await findFreePorts(highest + 1, count);
  const added = ports.map((port, i) => ({
    id: getNewNodeName(nodes, i),
    address: `${HOST}:${port}`,
    dc,
  }));
  // Record the nodes first, so that their IDs are never reused, even if they fail to start.
  writeNodes(dir, [...nodes, ...added]);
  const { nodes: _, http: __, readiness: ___, ...settings } = readSharedSettings(dir);
  const seeds = nodes.map(({ address }) => address);
  const started = added.map(async ({ id, address }, i) => {
    const rack = racks[i] ?? id;
    fs.mkdirSync(path.join(dir, id), { recursive: true });
    const location = { listen: address, advertise: address, dc, rack, seeds };
    const own = { id, ...location, dir: formatDataSetting(id) };
    saveFile(getSettingsPath(dir, id), stringify({ ...settings, ...own }));
    await startNodeProcess(dir, id, parent);
    return { id, dc, rack, capacity: 1 };
  });
  const all = await Promise.allSettled(started);
  const failed = all.filter((each) => each.status === "rejected");
  if (failed.length === count && count > 0) throw failed[0]!.reason;
  return all.filter((each) => each.status === "fulfilled").map(({ value }) => value);
}

/** Deletes the data of a stopped node, as if its disk had been replaced. */
export function wipeNodeData(dir: string, id: string): void {
  fs.rmSync(path.join(dir, id, "data"), { recursive: true, force: true });
}

/** Kills a node and removes its folder. */
export async function removeNode(dir: string, id: string): Promise<void> {
  signalNode(dir, id, "SIGKILL");
  writeNodes(
    dir,
    readNodeList(dir).filter((node) => node.id !== id),
  );
  fs.rmSync(path.join(dir, id), { recursive: true, force: true });
}
