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

import assert from "node:assert";
import { ClusterError, type ClusterErrorCode } from "../errors.ts";
import type { NodeContext } from "../node-context.ts";
import type { NodeId, NodeProbes } from "../runtime.ts";
import { foundIn } from "../versioning/found-values.ts";
import {
  type AnsweredBy,
  Kind,
  type ManyEntry,
  type ScanMessage,
  type ScanPartMessage,
  Status,
} from "../wire/message.ts";
import type { Contact, QuorumNeed } from "./consistency.ts";
import { adviseOnRebuilds, fewest, QuorumCount } from "./quorum-count.ts";
import type { LocalKeyspace } from "./replica.ts";
import { END_TEXTS, type EndCode, type OpenRequest, type ReplicaAnswer } from "./request-table.ts";
import type { Topology } from "./topology.ts";

interface ScanFound {
  readonly entries: readonly ManyEntry[];
  /** The start of the next page, or undefined at the end of the range. */
  readonly next: Uint8Array | undefined;
  readonly answeredBy: AnsweredBy;
}

interface ScanParts {
  readonly message: Pick<ScanMessage, "from" | "to" | "limit">;
  readonly need: QuorumNeed;
  /** Returns the replicas of a vnode, nearest first. */
  readonly contactsOf: (vnode: number) => readonly Contact[];
  readonly deadlineMs: number;
}

/** One node's response for some vnodes. */
interface Part extends PartFound {
  readonly node: NodeId;
  /** Whether the node is a primary for at least one of those vnodes. */
  readonly isPrimary: boolean;
}

/** Reads one page. @throws ClusterError CLUSTER_UNAVAILABLE, _QUORUM, _EPOCH, _TIMEOUT */
export async function scanPage(
  self: NodeContext,
  local: LocalKeyspace,
  parts: ScanParts,
): Promise<ScanFound> {
  const failed = new Map<NodeId, Status>();
  const found: Part[] = [];
  const { topology } = local;
  assert(topology.n > 0, "a keyspace must have replicas");
  let asked = [...wholeCoverage(self, local, parts)];
  while (asked.length > 0) {
    const answers = await Promise.all(
      asked.map(([node, vnodes]) => {
        const trySpare = (): boolean => {
          if (!isSpare(vnodes, parts, new Map(failed).set(node, Status.failed))) return false;
          failed.set(node, Status.failed);
          return true;
        };
        return askPart(self, local, parts, { node, vnodes, trySpare });
      }),
    );
    const again: number[] = [];
    answers.forEach((answer, i) => {
      const [node, own] = asked[i]!;
      if (answer.status === Status.ok) {
        const isPrimary = own.some((vnode) => isPrimaryOf(topology, vnode, node));
        found.push({ ...answer, node, isPrimary });
        return;
      }
      self.runtime.probes.mark("a scan went around a node");
      failed.set(node, answer.status);
      again.push(...own);
    });
    // After a ring change, the same vnode numbers refer to different ranges.
    if (again.length > 0 && local.topology !== topology) {
      throw new ClusterError("CLUSTER_EPOCH", "the ring changed during the scan; retry it");
    }
    asked = [...coverage([...new Set(again)], parts, failed)];
  }
  const answeredBy = rolesOf(found, self);
  return { ...mergeParts(local, found, parts.message, self.runtime.probes), answeredBy };
}

/** The vnodes of each chosen node, in ascending order. */
type Coverage = ReadonlyMap<NodeId, readonly number[]>;

interface KnownCoverage {
  readonly need: QuorumNeed;
  /** The contacts of each vnode from which the coverage was computed. */
  readonly contacts: readonly (readonly Contact[])[];
  readonly coverage: Coverage;
}

/**
 * Caches the last coverage of the entire ring, which is the same for all scans until a node goes up
 * or down.
 */
const known = new WeakMap<Topology, KnownCoverage>();

/** Returns the coverage plan for all vnodes (step 1). */
function wholeCoverage(self: NodeContext, local: LocalKeyspace, parts: ScanParts): Coverage {
  const { topology } = local;
  const { need, contactsOf } = parts;
  const last = known.get(topology);
  if (last?.need === need && last.contacts.every((list, vnode) => list === contactsOf(vnode))) {
    return last.coverage;
  }
  const vnodes = [...topology.ring.tokens.keys()];
  const contacts = vnodes.map(contactsOf);
  // Each node starts at one of its own vnodes, so that different coordinators prefer different
  // nodes.
  const { nodeId } = self.runtime;
  const own = vnodes.findIndex((vnode) => topology.contactsOf(vnode)[0]?.node === nodeId);
  const order = [...vnodes.slice(own), ...vnodes.slice(0, own)];
  const made = coverage(order, parts, new Map());
  known.set(topology, { need, contacts, coverage: made });
  return made;
}

/** Computes a coverage plan for the given vnodes that avoids the failed nodes (step 1). */
function coverage(
  vnodes: readonly number[],
  { need, contactsOf }: ScanParts,
  failed: ReadonlyMap<NodeId, Status>,
): Coverage {
  const asked = new Map<NodeId, number[]>();
  for (const vnode of vnodes) {
    const left = askedFirst(contactsOf(vnode), asked).filter(({ node }) => !failed.has(node));
    const count = new QuorumCount(need, left);
    if (count.state === "impossible") {
      const nodes = contactsOf(vnode).map(({ node }) => node);
      const rebuilding = nodes.filter((node) => failed.get(node) === Status.rebuilding);
      const advice = adviseOnRebuilds(rebuilding) ?? "; wait for them to recover";
      const message =
        "too few replicas are available for part of the range, " +
        `${count.bestShortfall()}${advice}`;
      throw new ClusterError(codeOf([...failed.values()]), message);
    }
    for (const { node } of fewest(left, need)) {
      const own = asked.get(node);
      if (own === undefined) asked.set(node, [vnode]);
      else own.push(vnode);
    }
  }
  for (const own of asked.values()) own.sort((a, b) => a - b);
  return asked;
}

/**
 * Moves primaries that are already in the plan ahead of the others in their data centre, because
 * each additional node reads up to a full page. Fallbacks stay last, because they hold only the
 * writes that primaries missed.
 */
function askedFirst(contacts: readonly Contact[], asked: Coverage): readonly Contact[] {
  const primaries = contacts.filter(({ role }) => role === "primary");
  const centres = [...new Set(primaries.map(({ dc }) => dc))];
  const ordered = centres.flatMap((centre) => {
    const near = primaries.filter(({ dc }) => dc === centre);
    const isAsked = ({ node }: Contact): boolean => asked.has(node);
    return [...near.filter(isAsked), ...near.filter((contact) => !isAsked(contact))];
  });
  return [...ordered, ...contacts.filter(({ role }) => role !== "primary")];
}

/** Whether the vnodes have enough replicas without the failed nodes. */
function isSpare(
  vnodes: readonly number[],
  { need, contactsOf }: ScanParts,
  failed: ReadonlyMap<NodeId, Status>,
): boolean {
  return vnodes.every((vnode) => {
    const left = contactsOf(vnode).filter(({ node }) => !failed.has(node));
    return new QuorumCount(need, left).state !== "impossible";
  });
}

/** Returns the error code for too few available replicas. */
function codeOf(failures: readonly Status[]): ClusterErrorCode {
  if (failures.includes(Status.epoch)) return "CLUSTER_EPOCH";
  return failures.length === 0 ? "CLUSTER_UNAVAILABLE" : "CLUSTER_QUORUM";
}

async function askPart(
  self: NodeContext,
  local: LocalKeyspace,
  { message, deadlineMs }: ScanParts,
  { node, vnodes: all, trySpare }: Pick<PartAsked, "node" | "vnodes" | "trySpare">,
): Promise<PartFound> {
  const vnodes = self.runtime.probes.isPlanted("scan-part-short") ? all.slice(1) : all;
  if (node !== self.runtime.nodeId) {
    return new PartRequest(self, local, { ...message, node, vnodes, deadlineMs, trySpare }).answer;
  }
  try {
    return await scanHere(local, { ...message, vnodes });
  } catch {
    return NO_PART;
  }
}

interface PartAsked extends Pick<ScanMessage, "from" | "to" | "limit"> {
  readonly node: NodeId;
  readonly vnodes: readonly number[];
  readonly deadlineMs: number;
  /** Called once if the response is late. Returns whether other replicas will take over. */
  readonly trySpare: () => boolean;
}

/**
 * The fraction of the remaining time after which a response is late. By default a client gives up
 * on a coordinator after a fifth of that time.
 */
const PATIENCE_SHARE = 0.1;

/** A request to another node for its part of a scan. */
class PartRequest implements OpenRequest {
  readonly answer: Promise<PartFound>;
  readonly #node: NodeContext;
  readonly #deadlineMs: number;
  readonly #trySpare: () => boolean;
  #patienceEndMs: number;
  readonly #number: number;
  #resolve: (found: PartFound) => void = () => {};
  #reject: (error: ClusterError) => void = () => {};

  constructor(self: NodeContext, local: LocalKeyspace, asked: PartAsked) {
    const { node, deadlineMs, trySpare, from, to, limit, vnodes } = asked;
    const nowMs = self.runtime.clock.nowMs();
    this.#node = self;
    this.#deadlineMs = deadlineMs;
    this.#trySpare = trySpare;
    this.#patienceEndMs = nowMs + PATIENCE_SHARE * (deadlineMs - nowMs);
    this.answer = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#number = self.requests.open(this);
    const { epoch } = self;
    self.send(node, {
      kind: Kind.scanPart,
      number: this.#number,
      epoch,
      keyspace: local.keyspace.name,
      from,
      to,
      limit,
      vnodes,
    });
  }

  onAnswer(_from: NodeId, message: ReplicaAnswer): void {
    if (message.kind !== Kind.scanPartAnswer) return;
    this.#node.requests.close(this.#number);
    this.#resolve(message);
  }

  onTick(nowMs: number): void {
    if (nowMs < this.#deadlineMs) {
      if (nowMs < this.#patienceEndMs) return;
      this.#patienceEndMs = Number.POSITIVE_INFINITY;
      if (!this.#trySpare()) return;
      this.#node.requests.close(this.#number);
      this.#resolve(NO_PART);
      return;
    }
    this.#node.requests.close(this.#number);
    const message = "timed out waiting for part of the range; request fewer keys, or retry later";
    this.#reject(new ClusterError("CLUSTER_TIMEOUT", message));
  }

  onEnd(code: EndCode): void {
    this.#reject(new ClusterError(code, END_TEXTS[code]));
  }
}

/** Merges the nodes' responses into one page (steps 3 and 4). */
function mergeParts(
  { policy }: LocalKeyspace,
  parts: readonly Part[],
  { limit }: Pick<ScanMessage, "limit">,
  probes: NodeProbes,
): Omit<ScanFound, "answeredBy"> {
  const end = parts
    .filter(({ hasMore }) => hasMore && !probes.isPlanted("scan-beyond-parts"))
    .map(({ keys }) => keys.at(-1)!)
    .reduce<Uint8Array | undefined>(
      (first, key) => (first === undefined || Buffer.compare(key, first) < 0 ? key : first),
      undefined,
    );
  const places = parts.map(() => 0);
  const entries: ManyEntry[] = [];
  for (;;) {
    const key = smallest(parts, places);
    if (key === undefined) break;
    if (end !== undefined && Buffer.compare(key, end) > 0) break;
    if (entries.length === limit) {
      const isSkipped = probes.isPlanted("scan-skips-a-key");
      const isRepeated = probes.isPlanted("scan-repeats-a-key");
      const next = isRepeated ? entries.at(-1)!.key : isSkipped ? after(key) : key;
      return { entries, next };
    }
    const { values, context } = foundIn(policy, mergeKey(parts, places, key, policy, probes));
    if (values.length > 0) entries.push({ key, values, context });
  }
  return { entries, next: end === undefined ? undefined : after(end) };
}

function isPrimaryOf(topology: Topology, vnode: number, node: NodeId): boolean {
  return topology.contactsOf(vnode).some((it) => it.node === node && it.role === "primary");
}

function rolesOf(parts: readonly Part[], self: NodeContext): AnsweredBy {
  const primaries = new Set(parts.filter((it) => it.isPrimary).map(({ node }) => node));
  const fallbacks = new Set(parts.map(({ node }) => node).filter((node) => !primaries.has(node)));
  const dcs = self.dcsOf(parts.map(({ node }) => node));
  return { primaries: [...primaries], fallbacks: [...fallbacks], dcs };
}

function smallest(parts: readonly Part[], places: readonly number[]): Uint8Array | undefined {
  let found: Uint8Array | undefined;
  parts.forEach(({ keys }, part) => {
    const key = keys[places[part]!];
    if (key === undefined) return;
    if (found === undefined || Buffer.compare(key, found) < 0) found = key;
  });
  return found;
}

/** Merges the key's versions from all parts, and advances each part's position past the key. */
function mergeKey(
  parts: readonly Part[],
  places: number[],
  key: Uint8Array,
  policy: LocalKeyspace["policy"],
  probes: NodeProbes,
): Uint8Array {
  let merged: Uint8Array | undefined;
  parts.forEach(({ keys, versions }, part) => {
    const place = places[part]!;
    const here = keys[place];
    if (here === undefined || Buffer.compare(here, key) !== 0) return;
    places[part] = place + 1;
    const held = versions[place]!;
    if (merged === undefined) merged = held;
    else if (probes.isPlanted("scan-first-set")) return;
    else if (Buffer.compare(merged, held) !== 0) {
      merged = policy.encode(policy.merge(policy.decode(merged), policy.decode(held)));
    }
  });
  assert(merged !== undefined, "at least one part must have the key");
  return merged;
}

/** Returns the next possible key in bytewise order. */
function after(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** The approximate size limit of one node's part, in bytes. */
const BYTES_MAX = 4 * 1024 * 1024;

export interface PartFound {
  readonly status: Status;
  readonly keys: readonly Uint8Array[];
  readonly versions: readonly Uint8Array[];
  /** Whether there may be more keys after the last one. */
  readonly hasMore: boolean;
}

export const NO_PART: PartFound = { status: Status.failed, keys: [], versions: [], hasMore: false };

/**
 * Returns this node's part of a scan: its keys in some vnodes, in order, up to the limits.
 * @throws EngineError when the engine cannot read, or is not ordered
 */
export async function scanHere(
  local: LocalKeyspace,
  { from, to, limit, vnodes }: Pick<ScanPartMessage, "from" | "to" | "limit" | "vnodes">,
): Promise<PartFound> {
  const { replica, topology, completeness } = local;
  if (!completeness.isWhole) {
    completeness.readsRefused++;
    return { ...NO_PART, status: Status.rebuilding };
  }
  const wanted = new Set(vnodes);
  const keys: Uint8Array[] = [];
  const versions: Uint8Array[] = [];
  let bytes = 0;
  // If all vnodes are requested, no key is skipped, so the engine can stop at the limit.
  const isAll = wanted.size === topology.ring.tokens.length;
  const cursor = replica.scan({
    gte: from,
    ...(to === undefined ? {} : { lt: to }),
    ...(isAll ? { limit: limit + 1 } : {}),
  });
  try {
    for (;;) {
      const chunk = await cursor.next();
      if (chunk === undefined) return { status: Status.ok, keys, versions, hasMore: false };
      for (let i = 0; i < chunk.count; i++) {
        const key = chunk.key(i);
        if (!isAll && !wanted.has(topology.vnodeOf(key))) continue;
        if (keys.length === limit || bytes > BYTES_MAX) {
          return { status: Status.ok, keys, versions, hasMore: true };
        }
        const held = replica.shared(chunk.value(i)).slice();
        keys.push(key.slice());
        versions.push(held);
        bytes += key.length + held.length;
      }
    }
  } finally {
    await cursor.close();
  }
}
