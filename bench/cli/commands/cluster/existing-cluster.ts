// Reconciles the flags of `cluster up` with a cluster that already exists. A flag that differs from
// the folder is saved in the settings of every node, or refused if the stored data or the ring
// depends on it. A flag that is not given changes nothing.

import fs from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";
import { type Document, parseDocument } from "yaml";
import { createKeyspace } from "../../../../cluster/keyspace.ts";
import { CLUSTER_DEFAULTS } from "../../../../cluster/node-defaults.ts";
import { checkNodeEngine } from "../../../../cluster/node-engine.ts";
import { createAutoscale } from "../../../../cluster/ownership/autoscale-settings.ts";
import { divideCacheBytes } from "../../../../cluster/server/cache-budget.ts";
import { type NodeConfig, parseNodeConfig } from "../../../../cluster/server/node-config.ts";
import type { Durability, EngineModule } from "../../../../engines/engine.ts";
import { loadEngine, normaliseEngineName, toAbsoluteEngine } from "../../../../engines/registry.ts";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import {
  type ProcessClusterLayout,
  readNodeList,
  readSettings,
  SETTINGS_NAME,
  withAbsoluteModules,
} from "../../../stores/cluster/process-cluster.ts";
import { fitSettingsToCache } from "../../../stores/measured-engine.ts";
import { UsageError } from "../../../system/usage.ts";
import { listFolderMembers, readNewestOwnership } from "./folder.ts";

/** The keyspace that `cluster up` creates. */
export const KEYSPACE_NAME = "data";

/**
 * Without this file, `durability: os` may be the default of an earlier release, which nobody chose.
 */
const CHOSEN_NAME = "durability-chosen";

type Layout = ProcessClusterLayout;

/** The flags that were given, parsed. */
export interface ClusterRequest {
  readonly nodeCount?: number;
  readonly centres?: Layout["nodes"];
  readonly n?: number;
  readonly engine?: Pick<Layout, "engine" | "engineSettings">;
  readonly conflicts?: string;
  readonly delayMs?: number;
  readonly durability?: Durability;
  readonly cacheBytes?: number;
  readonly nodeCacheBytes?: number;
  readonly replicaCalls?: Layout["replicaCalls"];
  readonly wanMs?: number;
  readonly autoscale?: Layout["autoscale"];
  readonly nodeRequests?: number;
}

interface NodeFile {
  readonly file: string;
  readonly config: NodeConfig;
  /** The text of the file, with its comments. */
  readonly document: Document;
}

/** All replicas share one power supply, so a write is safe only if it is synced. */
export function chooseDurability({ supports }: EngineModule): Durability {
  const { durability } = CLUSTER_DEFAULTS;
  return supports.durability.includes("sync") && !supports.durability.includes(durability)
    ? "sync"
    : durability;
}

export function markDurabilityChosen(dir: string): void {
  const text = "With this file, `cluster up` keeps the durability in the nodes' settings.\n";
  saveFile(path.join(dir, CHOSEN_NAME), text);
}

/**
 * Saves the request in the settings of the stopped nodes, and returns notices for the user.
 * Rejects with UsageError, ClusterError or EngineError, and then has changed nothing.
 */
export async function updateCluster(dir: string, request: ClusterRequest): Promise<string[]> {
  const isChosen = fs.existsSync(path.join(dir, CHOSEN_NAME));
  if (isChosen && Object.keys(request).length === 0) return [];
  const nodes = readNodeFiles(dir);
  checkFixedSettings(dir, request, nodes);
  const changed: NodeFile[] = [];
  const notices = new Set<string>();
  for (const node of nodes) {
    const before = node.document.toString();
    const engine = await loadEngine(node.config.engine);
    if (!isChosen && request.durability === undefined && raiseOldDefault(node, engine)) {
      notices.add(describeRaisedDurability(dir, engine));
    }
    applyRequest(node, request);
    if (node.document.toString() === before) continue;
    checkSettings(node, engine);
    changed.push(node);
  }
  if (changed.length > 0 && notices.size === 0) {
    notices.add(`saved the flags that differ in the ${SETTINGS_NAME} of each node`);
  }
  const remote = changed.length > 0 ? listRemoteMembers(dir) : [];
  if (remote.length > 0) {
    notices.add(`make the same change for ${remote.join(", ")}, which ${dir} does not start`);
  }
  for (const { file, document } of changed) saveFile(file, document.toString());
  if (!isChosen) markDurabilityChosen(dir);
  return [...notices];
}

/** Includes the nodes that have left the ring, because `cluster add` may copy their file. */
function readNodeFiles(dir: string): NodeFile[] {
  const files = readNodeList(dir).map(({ id }) => path.join(dir, id, SETTINGS_NAME));
  return files
    .filter((file) => readSettings(file) !== undefined)
    .map((file) => {
      const text = fs.readFileSync(file, "utf8");
      return {
        file,
        config: parseNodeConfig(text, process.env, file),
        document: parseDocument(text),
      };
    });
}

function listRemoteMembers(dir: string): string[] {
  const local = readNodeList(dir).map(({ id }) => id);
  const members = readNewestOwnership(dir)?.ring.nodes ?? [];
  return members.map(({ id }) => id).filter((id) => !local.includes(id));
}

function countByCentre(nodes: readonly { readonly dc: string }[]): Record<string, number> {
  const centres = [...Map.groupBy(nodes, ({ dc }) => dc)];
  return Object.fromEntries(centres.map(([dc, { length }]) => [dc, length]));
}

function formatCounts(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .map(([dc, count]) => `${dc}:${count}`)
    .join(",");
}

/** Throws a UsageError that names every flag that cannot be applied. */
function checkFixedSettings(dir: string, request: ClusterRequest, nodes: readonly NodeFile[]) {
  const members = listFolderMembers(dir);
  const configs = nodes
    .map(({ config }) => config)
    .filter(({ id }) => members.some((member) => member.id === id));
  const differences = new Set([
    ...compareNodes(request, members, configs),
    ...configs.flatMap((config) => compareStores(request, config, countByCentre(members))),
  ]);
  if (differences.size === 0) return;
  const problem = `the cluster in ${dir} has ${[...differences].join(", and ")}`;
  throw new UsageError(`${problem}: omit what differs, or choose another folder`);
}

function compareNodes(
  { nodeCount, centres, delayMs, wanMs = 0, autoscale, nodeRequests }: ClusterRequest,
  members: ReturnType<typeof listFolderMembers>,
  configs: readonly NodeConfig[],
): string[] {
  const differences: string[] = [];
  const isScaled = configs.some((config) => config.autoscale !== undefined);
  // The command that created a cluster must start it again, whatever its autoscaler has done since.
  const founders = isScaled ? configs.map(({ nodes }) => nodes) : [];
  const shapes = [members, ...founders];
  const present = countByCentre(members);
  const resize = "(`cluster add` and `cluster leave` change that)";
  if (nodeCount !== undefined && !shapes.some(({ length }) => length === nodeCount)) {
    differences.push(`--nodes ${members.length}, not ${nodeCount} ${resize}`);
  }
  if (centres && !shapes.some((nodes) => isDeepStrictEqual(countByCentre(nodes), { ...centres }))) {
    differences.push(`--dc ${formatCounts(present)}, not ${formatCounts(centres)} ${resize}`);
  }
  // Nodes that were added later have no proxy that delays them.
  const presentDelayMs = Math.max(...members.map(({ behind }) => behind?.delayMs ?? 0));
  if (delayMs !== undefined && delayMs !== presentDelayMs) {
    differences.push(`--delay-ms ${presentDelayMs}, not ${delayMs}`);
  }
  if (wanMs > 0 && Object.keys(present).length === 1) {
    differences.push("one data centre, but --wan requires several");
  }
  if (nodeRequests !== undefined && autoscale === undefined && !isScaled) {
    differences.push("no --autoscale, which --node-requests requires");
  }
  return differences;
}

function compareStores(
  { n, conflicts, engine }: ClusterRequest,
  config: NodeConfig,
  nodeCounts: Layout["nodes"],
): string[] {
  const differences: string[] = [];
  const { keyspaces } = config;
  const keyspace = createKeyspace(
    keyspaces.find(({ name }) => name === KEYSPACE_NAME) ?? keyspaces[0]!,
  );
  if (conflicts !== undefined && conflicts !== keyspace.conflicts) {
    differences.push(`--conflicts ${keyspace.conflicts}, not ${conflicts}`);
  }
  for (const [dc, count] of Object.entries(keyspace.replicas)) {
    // A new cluster lowers N to the number of nodes in the data centre.
    if (n === undefined || count === n || count === Math.min(n, nodeCounts[dc] ?? 0)) continue;
    differences.push(`--n ${count}, not ${n}`);
  }
  return engine === undefined ? differences : [...differences, ...compareEngines(engine, config)];
}

function compareEngines(
  { engine, engineSettings = {} }: NonNullable<ClusterRequest["engine"]>,
  config: NodeConfig,
): string[] {
  if (toAbsoluteEngine(engine) !== toAbsoluteEngine(normaliseEngineName(config.engine))) {
    return [`--engine ${config.engine}, not ${engine}`];
  }
  // Only the engine knows which settings an existing store allows to change.
  return Object.entries(withAbsoluteModules(engine, engineSettings)).flatMap(([name, value]) => {
    const present = config.engineSettings[name];
    if (String(present) === String(value)) return [];
    const setting = present === undefined ? `the default of ${name}` : `${name}=${present}`;
    return `${setting}, not ${value} (see engineSettings in each ${SETTINGS_NAME})`;
  });
}

/** Returns whether the keyspace had the default of earlier releases, and now syncs. */
function raiseOldDefault({ config, document }: NodeFile, engine: EngineModule): boolean {
  const index = config.keyspaces.findIndex(({ name }) => name === KEYSPACE_NAME);
  const durability = chooseDurability(engine);
  if (config.keyspaces[index]?.durability !== "os") return false;
  if (!engine.supports.durability.includes(durability)) return false;
  document.setIn(["keyspaces", index, "durability"], durability);
  return true;
}

function describeRaisedDurability(dir: string, engine: EngineModule): string {
  return (
    `changed the durability in ${dir} from os, the default of earlier releases, to ` +
    `${chooseDurability(engine)}, so that a power loss loses no write; --durability os goes back`
  );
}

function applyRequest({ config, document }: NodeFile, request: ClusterRequest): void {
  const { durability, cacheBytes, nodeCacheBytes, replicaCalls, wanMs } = request;
  for (const [i, keyspace] of config.keyspaces.entries()) {
    if (durability === undefined || durability === createKeyspace(keyspace).durability) continue;
    document.setIn(["keyspaces", i, "durability"], durability);
  }
  for (const [name, value] of Object.entries({ cacheBytes, nodeCacheBytes, replicaCalls, wanMs })) {
    if (value !== undefined && value !== config[name as keyof NodeConfig])
      document.set(name, value);
  }
  // It would override `cacheBytes`.
  if (cacheBytes !== undefined) document.delete("nodeCacheBytes");
  refitEngineSettings(config, document);
  const { autoscale, nodeRequests } = request;
  if (autoscale === undefined && nodeRequests === undefined) return;
  const scaling = {
    ...(config.autoscale ?? autoscale),
    ...(autoscale && { min: autoscale.min, max: autoscale.max }),
    ...(nodeRequests !== undefined && { requestsPerSecond: nodeRequests }),
  };
  if (!isDeepStrictEqual(scaling, config.autoscale)) document.set("autoscale", scaling);
}

/** The settings that were derived from the size of the cache follow its new size. */
function refitEngineSettings(config: NodeConfig, document: Document): void {
  const derive = (it: NodeConfig) => fitSettingsToCache(it.engine, divideCacheBytes(it).dataBytes);
  const before = derive(config);
  const after = derive(parseNodeConfig(document.toString(), process.env));
  for (const [name, value] of Object.entries(after)) {
    if (config.engineSettings[name] === before[name])
      document.setIn(["engineSettings", name], value);
  }
}

/** A folder must not keep settings with which its nodes cannot start. */
function checkSettings({ file, document }: NodeFile, engine: EngineModule): void {
  const { keyspaces, autoscale } = parseNodeConfig(document.toString(), process.env, file);
  checkNodeEngine(engine, keyspaces);
  if (autoscale !== undefined) createAutoscale(autoscale);
}
