// A range scan returns one page of keys in order, each merged from R of its replicas. It is not a
// snapshot across keys, and does no read repair.
//
// Steps:
//  1. Compute a coverage plan: for each vnode, choose as many replicas as the level requires, using
//     few nodes overall. Send each chosen node one request for all its vnodes.
//  2. If a node fails, or is slow and can be replaced, choose other replicas for its vnodes.
//  3. When all nodes have responded, merge their versions key by key. The page ends where the
//     earliest truncated response ends, because versions are missing beyond that key.
//  4. Return the keys that have a value, up to the limit, and the start of the next page.
//
// Invariants:
//  I1. Every returned key was merged from as many replicas as the level requires.
//  I2. The next page begins after the last key examined, whether or not that key had a value.
//  I3. The nodes' responses count against the memory limit until the page is complete.

import assert from "node:assert";
import { ClusterError, type ClusterErrorCode } from "../errors.ts";
import type { NodeContext } from "../node-context.ts";
import type { NodeId, NodeProbes } from "../runtime.ts";
import { extractValuesAndContext } from "../versioning/found-values.ts";
import { copyView } from "../wire/bytes.ts";
import {
  type AnsweredBy,
  Kind,
  type ManyEntry,
  type ScanMessage,
  type ScanPartMessage,
  Status,
} from "../wire/message.ts";
import type { Contact, QuorumRequirement } from "./consistency.ts";
import { NO_MEMORY_MESSAGE, ReadAccount } from "./memory-limit.ts";
import { describeRebuildingReplicas, QuorumCount, selectMinimalContacts } from "./quorum-count.ts";
import type { LocalKeyspace } from "./replica.ts";
import { REQUEST_END_MESSAGES } from "./request-table.ts";
import { moveSuspectsLast, type Topology } from "./topology.ts";

interface ScanPage {
  readonly entries: readonly ManyEntry[];
  /** The start of the next page, or undefined at the end of the range. */
  readonly next: Uint8Array | undefined;
  readonly answeredBy: AnsweredBy;
}

interface ScanParams {
  readonly message: Pick<ScanMessage, "from" | "to" | "limit">;
  readonly requirement: QuorumRequirement;
  /** Returns the replicas of a vnode, nearest first. */
  readonly getContacts: (vnode: number) => readonly Contact[];
  readonly deadlineMs: number;
}

/** One node's response for some vnodes. */
interface Part extends ScanPartResult {
  readonly node: NodeId;
  /** Whether the node is a primary for at least one of those vnodes. */
  readonly isPrimary: boolean;
}

/**
 * Reads one page.
 * @throws ClusterError CLUSTER_UNAVAILABLE, _QUORUM, _EPOCH, _TIMEOUT, _OVERLOADED
 */
export async function scanPage(
  self: NodeContext,
  local: LocalKeyspace,
  params: ScanParams,
): Promise<ScanPage> {
  using account = new ReadAccount(self.requests.memory);
  const failed = new Map<NodeId, Status>();
  const found: Part[] = [];
  const { topology } = local;
  assert(topology.n > 0, "a keyspace must have replicas");
  let plan = [...getFullCoverage(self, local, params)];
  while (plan.length > 0) {
    const responses = await Promise.all(
      plan.map(([node, vnodes]) => {
        const tryReplace = (): boolean => {
          if (!hasEnoughReplicas(vnodes, params, new Map(failed).set(node, Status.failed)))
            return false;
          failed.set(node, Status.failed);
          return true;
        };
        return requestPart(self, local, params, { node, vnodes, tryReplace, account });
      }),
    );
    const retryVnodes: number[] = [];
    responses.forEach((response, i) => {
      const [node, nodeVnodes] = plan[i]!;
      if (response.status === Status.ok) {
        const isPrimary = nodeVnodes.some((vnode) => isPrimaryForVnode(topology, vnode, node));
        found.push({ ...response, node, isPrimary });
        return;
      }
      // Counts the nodes whose vnodes had to be scanned on other replicas.
      self.runtime.probes.mark("a scan went around a node");
      failed.set(node, response.status);
      retryVnodes.push(...nodeVnodes);
    });
    // After a ring change, the same vnode numbers refer to different ranges.
    if (retryVnodes.length > 0 && local.topology !== topology) {
      throw new ClusterError("CLUSTER_EPOCH", "the ring changed during the scan; retry it");
    }
    plan = [...planCoverage(self, [...new Set(retryVnodes)], params, failed)];
  }
  const answeredBy = summariseResponders(found, self);
  return { ...mergeParts(local, found, params.message, self.runtime.probes), answeredBy };
}

/** The vnodes of each chosen node, in ascending order. */
type Coverage = ReadonlyMap<NodeId, readonly number[]>;

interface CachedCoverage {
  readonly requirement: QuorumRequirement;
  /** The contacts of each vnode from which the coverage was computed. */
  readonly contacts: readonly (readonly Contact[])[];
  readonly coverage: Coverage;
}

/**
 * Caches the last coverage of the entire ring, which is the same for all scans until a node goes up
 * or down.
 */
const coverageCache = new WeakMap<Topology, CachedCoverage>();

/** Returns the coverage plan for all vnodes (step 1). */
function getFullCoverage(self: NodeContext, local: LocalKeyspace, params: ScanParams): Coverage {
  const { topology } = local;
  const { requirement, getContacts } = params;
  const last = coverageCache.get(topology);
  if (
    last?.requirement === requirement &&
    last.contacts.every((list, vnode) => list === getContacts(vnode))
  ) {
    return last.coverage;
  }
  const vnodes = [...topology.ring.tokens.keys()];
  const contacts = vnodes.map(getContacts);
  // Each node starts at one of its own vnodes, so that different coordinators prefer different
  // nodes.
  const { nodeId } = self.runtime;
  const firstOwnVnode = vnodes.findIndex((vnode) => topology.contactsOf(vnode)[0]?.node === nodeId);
  const order = [...vnodes.slice(firstOwnVnode), ...vnodes.slice(0, firstOwnVnode)];
  const planned = planCoverage(self, order, params, new Map());
  coverageCache.set(topology, { requirement, contacts, coverage: planned });
  return planned;
}

/** Computes a coverage plan for the given vnodes that avoids the failed nodes (step 1). */
function planCoverage(
  { requests }: NodeContext,
  vnodes: readonly number[],
  { requirement, getContacts }: ScanParams,
  failed: ReadonlyMap<NodeId, Status>,
): Coverage {
  const plan = new Map<NodeId, number[]>();
  for (const vnode of vnodes) {
    const preferred = preferPlannedNodes(getContacts(vnode), plan);
    const candidates = moveSuspectsLast(preferred, requests.peers).filter(
      ({ node }) => !failed.has(node),
    );
    const count = new QuorumCount(requirement, candidates);
    if (count.state === "impossible") {
      const nodes = getContacts(vnode).map(({ node }) => node);
      if (nodes.some((node) => failed.get(node) === Status.overloaded)) {
        throw new ClusterError("CLUSTER_OVERLOADED", NO_MEMORY_MESSAGE);
      }
      const rebuilding = nodes.filter((node) => failed.get(node) === Status.rebuilding);
      const advice = describeRebuildingReplicas(rebuilding) ?? "; wait for them to recover";
      const message =
        "too few replicas are available for part of the range, " +
        `${count.describeBestCaseShortfall()}${advice}`;
      throw new ClusterError(chooseErrorCode([...failed.values()]), message);
    }
    for (const { node } of selectMinimalContacts(candidates, requirement)) {
      const nodeVnodes = plan.get(node);
      if (nodeVnodes === undefined) plan.set(node, [vnode]);
      else nodeVnodes.push(vnode);
    }
  }
  for (const nodeVnodes of plan.values()) nodeVnodes.sort((a, b) => a - b);
  return plan;
}

/**
 * Moves primaries that are already in the plan ahead of the others in their data centre, because
 * each additional node reads up to a full page. Fallbacks stay last, because they hold only the
 * writes that primaries missed.
 */
function preferPlannedNodes(contacts: readonly Contact[], plan: Coverage): readonly Contact[] {
  const primaries = contacts.filter(({ role }) => role === "primary");
  const centres = [...new Set(primaries.map(({ dc }) => dc))];
  const ordered = centres.flatMap((centre) => {
    const inCentre = primaries.filter(({ dc }) => dc === centre);
    const isPlanned = ({ node }: Contact): boolean => plan.has(node);
    return [...inCentre.filter(isPlanned), ...inCentre.filter((contact) => !isPlanned(contact))];
  });
  return [...ordered, ...contacts.filter(({ role }) => role !== "primary")];
}

/** Whether the vnodes have enough replicas without the failed nodes. */
function hasEnoughReplicas(
  vnodes: readonly number[],
  { requirement, getContacts }: ScanParams,
  failed: ReadonlyMap<NodeId, Status>,
): boolean {
  return vnodes.every((vnode) => {
    const candidates = getContacts(vnode).filter(({ node }) => !failed.has(node));
    return new QuorumCount(requirement, candidates).state !== "impossible";
  });
}

/** Returns the error code for too few available replicas. */
function chooseErrorCode(failures: readonly Status[]): ClusterErrorCode {
  if (failures.includes(Status.epoch)) return "CLUSTER_EPOCH";
  return failures.length === 0 ? "CLUSTER_UNAVAILABLE" : "CLUSTER_QUORUM";
}

async function requestPart(
  self: NodeContext,
  local: LocalKeyspace,
  { message, deadlineMs }: ScanParams,
  part: Pick<PartRequestOptions, "node" | "vnodes" | "tryReplace" | "account">,
): Promise<ScanPartResult> {
  const { node, vnodes: all, account } = part;
  const vnodes = self.runtime.probes.isPlanted("scan-part-short") ? all.slice(1) : all;
  if (node !== self.runtime.nodeId) {
    return requestRemotePart(self, local, { ...message, ...part, vnodes, deadlineMs });
  }
  try {
    return await scanLocal(local, { ...message, vnodes }, account);
  } catch {
    return FAILED_SCAN_PART;
  }
}

interface PartRequestOptions extends Pick<ScanMessage, "from" | "to" | "limit"> {
  readonly node: NodeId;
  readonly vnodes: readonly number[];
  readonly deadlineMs: number;
  /** Called once if the response is late. Returns whether other replicas will take over. */
  readonly tryReplace: () => boolean;
  readonly account: ReadAccount;
}

/**
 * The fraction of the remaining time after which a response is late. By default a client gives up
 * on a coordinator after a fifth of that time.
 */
const LATE_FRACTION = 0.1;

/** Asks another node for its part of a scan. */
function requestRemotePart(
  self: NodeContext,
  local: LocalKeyspace,
  options: PartRequestOptions,
): Promise<ScanPartResult> {
  const { node, deadlineMs, tryReplace, account, from, to, limit, vnodes } = options;
  const { runtime, requests, epoch } = self;
  const { promise, resolve, reject } = Promise.withResolvers<ScanPartResult>();
  const startMs = runtime.clock.nowMs();
  let lateAfterMs = startMs + LATE_FRACTION * (deadlineMs - startMs);
  const number = requests.open({
    onResponse(_from, message) {
      if (message.kind !== Kind.scanPartAnswer) return;
      requests.close(number);
      const bytes = message.versions.reduce((sum, { length }) => sum + length, 0);
      if (account.tryHold(bytes)) resolve(message);
      else reject(new ClusterError("CLUSTER_OVERLOADED", NO_MEMORY_MESSAGE));
    },
    onTick(nowMs) {
      if (nowMs >= deadlineMs) {
        requests.close(number);
        const text = "timed out waiting for part of the range; request fewer keys, or retry later";
        reject(new ClusterError("CLUSTER_TIMEOUT", text));
      } else if (nowMs >= lateAfterMs) {
        lateAfterMs = Number.POSITIVE_INFINITY;
        if (!tryReplace()) return;
        requests.close(number);
        resolve(FAILED_SCAN_PART);
      }
    },
    onEnd: (code) => reject(new ClusterError(code, REQUEST_END_MESSAGES[code])),
  });
  requests.peers.expectResponse(node);
  const keyspace = local.keyspace.name;
  self.send(node, { kind: Kind.scanPart, number, epoch, keyspace, from, to, limit, vnodes });
  return promise;
}

/** Merges the nodes' responses into one page (steps 3 and 4). */
function mergeParts(
  { policy }: LocalKeyspace,
  parts: readonly Part[],
  { limit }: Pick<ScanMessage, "limit">,
  probes: NodeProbes,
): Omit<ScanPage, "answeredBy"> {
  // The planted bug lets the page continue past the end of a truncated response.
  const end = parts
    .filter(({ hasMore }) => hasMore && !probes.isPlanted("scan-beyond-parts"))
    .map(({ keys }) => keys.at(-1)!)
    .reduce<Uint8Array | undefined>(
      (first, key) => (first === undefined || Buffer.compare(key, first) < 0 ? key : first),
      undefined,
    );
  const positions = parts.map(() => 0);
  const entries: ManyEntry[] = [];
  for (;;) {
    const key = findSmallestKey(parts, positions);
    if (key === undefined) break;
    if (end !== undefined && Buffer.compare(key, end) > 0) break;
    if (entries.length === limit) {
      const isSkipped = probes.isPlanted("scan-skips-a-key");
      const isRepeated = probes.isPlanted("scan-repeats-a-key");
      const next = isRepeated ? entries.at(-1)!.key : isSkipped ? computeSuccessorKey(key) : key;
      return { entries, next };
    }
    const { values, context } = extractValuesAndContext(
      policy,
      mergeKey(parts, positions, key, policy, probes),
    );
    if (values.length > 0) entries.push({ key, values, context });
  }
  return { entries, next: end === undefined ? undefined : computeSuccessorKey(end) };
}

function isPrimaryForVnode(topology: Topology, vnode: number, node: NodeId): boolean {
  return topology.contactsOf(vnode).some((item) => item.node === node && item.role === "primary");
}

function summariseResponders(parts: readonly Part[], self: NodeContext): AnsweredBy {
  const primaries = new Set(parts.filter((item) => item.isPrimary).map(({ node }) => node));
  const fallbacks = new Set(parts.map(({ node }) => node).filter((node) => !primaries.has(node)));
  const dcs = self.listDataCentres(parts.map(({ node }) => node));
  return { primaries: [...primaries], fallbacks: [...fallbacks], dcs };
}

function findSmallestKey(
  parts: readonly Part[],
  positions: readonly number[],
): Uint8Array | undefined {
  let found: Uint8Array | undefined;
  parts.forEach(({ keys }, part) => {
    const key = keys[positions[part]!];
    if (key === undefined) return;
    if (found === undefined || Buffer.compare(key, found) < 0) found = key;
  });
  return found;
}

/** Merges the key's versions from all parts, and advances each part's position past the key. */
function mergeKey(
  parts: readonly Part[],
  positions: number[],
  key: Uint8Array,
  policy: LocalKeyspace["policy"],
  probes: NodeProbes,
): Uint8Array {
  let merged: Uint8Array | undefined;
  parts.forEach(({ keys, versions }, part) => {
    const position = positions[part]!;
    const current = keys[position];
    if (current === undefined || Buffer.compare(current, key) !== 0) return;
    positions[part] = position + 1;
    const encoded = versions[position]!;
    if (merged === undefined) merged = encoded;
    // The planted bug uses the first replica's versions without merging the others.
    else if (probes.isPlanted("scan-first-set")) return;
    else if (Buffer.compare(merged, encoded) !== 0) {
      merged = policy.encode(policy.merge(policy.decode(merged), policy.decode(encoded)));
    }
  });
  assert(merged !== undefined, "at least one node's scan response must have the key");
  return merged;
}

/** Returns the next possible key in bytewise order. */
function computeSuccessorKey(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** The approximate size limit of one node's part, in bytes. */
const BYTES_MAX = 4 * 1024 * 1024;

export interface ScanPartResult {
  readonly status: Status;
  readonly keys: readonly Uint8Array[];
  readonly versions: readonly Uint8Array[];
  /** Whether there may be more keys after the last one. */
  readonly hasMore: boolean;
}

export const FAILED_SCAN_PART: ScanPartResult = {
  status: Status.failed,
  keys: [],
  versions: [],
  hasMore: false,
};

export const OVERLOADED_SCAN_PART: ScanPartResult = {
  ...FAILED_SCAN_PART,
  status: Status.overloaded,
};

/**
 * Returns this node's part of a scan: its keys in some vnodes, in order, up to the limits. If the
 * account refuses more memory, the part ends early.
 * @throws EngineError when the engine cannot read, or is not ordered
 */
export async function scanLocal(
  local: LocalKeyspace,
  { from, to, limit, vnodes }: Pick<ScanPartMessage, "from" | "to" | "limit" | "vnodes">,
  account: ReadAccount,
): Promise<ScanPartResult> {
  const { replica, topology, completeness } = local;
  if (!completeness.isComplete) {
    completeness.readsRefused++;
    return { ...FAILED_SCAN_PART, status: Status.rebuilding };
  }
  if (!account.tryHold(0)) return OVERLOADED_SCAN_PART;
  const requested = new Set(vnodes);
  const keys: Uint8Array[] = [];
  const versions: Uint8Array[] = [];
  let bytes = 0;
  // If all vnodes are requested, no key is skipped, so the engine can stop at the limit.
  const isAll = requested.size === topology.ring.tokens.length;
  const cursor = replica.scan({
    gte: from,
    ...(to === undefined ? {} : { lt: to }),
    ...(isAll ? { limit: limit + 1 } : {}),
  });
  try {
    for (;;) {
      // A chunk is counted before another scan can read one, unless the engine has to wait for it.
      const next = cursor.next();
      const chunk = next instanceof Promise ? await next : next;
      if (chunk === undefined) return { status: Status.ok, keys, versions, hasMore: false };
      for (let i = 0; i < chunk.count; i++) {
        const key = chunk.key(i);
        if (!isAll && !requested.has(topology.vnodeOf(key))) continue;
        if (keys.length === limit || bytes > BYTES_MAX) {
          return { status: Status.ok, keys, versions, hasMore: true };
        }
        const stored = replica.extractVersions(chunk.value(i));
        if (!account.tryHold(key.length + stored.length)) {
          if (keys.length === 0) return OVERLOADED_SCAN_PART;
          return { status: Status.ok, keys, versions, hasMore: true };
        }
        const encoded = copyView(stored);
        keys.push(copyView(key));
        versions.push(encoded);
        bytes += key.length + encoded.length;
      }
    }
  } finally {
    await cursor.close();
  }
}
