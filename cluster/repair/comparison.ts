// Compares the replicas of a partition on this node and a peer, and copies missing versions. The
// direction determines which node receives them:
//
//   exchange  both nodes, in the regular comparisons
//   pull      this node, which is taking over the partition or has lost its store
//   give      the peer; this node is no longer a replica, and will remove its own copy
//
// This node sends all requests. The peer only responds (responder.ts).
//
// Steps:
//  1. Trees. Request the sums of the peer's hash tree, from the root down, descending only into
//     tree nodes that differ. The result is a list of spans of ring positions. If it is empty, the
//     replicas are equal. If the roots differ, `exchange` first claims the partition (claims.ts).
//  2. Entries. Request the peer's hashes in these spans, and compare them with the entries of the
//     local key index. Positions that differ are suspects. `give` sends no request here: all local
//     keys in the spans are suspects, so the number of keys on the peer does not matter.
//  3. `exchange` waits for `confirmMs`, since most differences are writes that are still in flight.
//  4. Versions. Request the keys and hashes at the suspect positions. For each key that still
//     differs, offer the outline of the local versions. `exchange` and `pull` receive the peer's
//     versions unless they are older, and merge them; `exchange` and `give` send the local versions
//     if the peer wants them.
//
// A `pull` into a partition that is nearly empty, despite bulk-copy.ts, copies everything page by
// page before step 1. If it is interrupted, the next pull continues with step 1, so no progress has
// to be stored.
//
// Differences that cannot be copied now are found again by the next comparison.
//
// Invariants:
//  I1. Versions are merged on both sides, and never removed.
//  I2. After a pull or a give that ends as `equal` or `repaired`, the receiver has everything that
//      the sender had at the beginning.

import { EngineError } from "../../engines/errors.ts";
import { positionOf } from "../ring/position.ts";
import { NO_HASH } from "../versioning/codec.ts";
import { VersioningError } from "../versioning/errors.ts";
import { createOutline } from "../versioning/outline.ts";
import { toMapKey } from "../wire/bytes.ts";
import type { PartitionClaims } from "./claims.ts";
import type { Direction, EndReason } from "./events.ts";
import type { Span } from "./index/key-index.ts";
import { findDifferingOffsets } from "./index/version-index.ts";
import { findVersions, type KeyVersions, mergeAll } from "./local-replica.ts";
import { pause, ReadStep, STEP_KEYS } from "./pacing.ts";
import { ComparisonEndedError, type RemoteReplica } from "./remote-replica.ts";
import {
  type CompletenessState,
  type FoundVersions,
  NODES_MAX,
  type RepairResponse,
} from "./repair-messages.ts";

/** The tree levels descended per request, which fetches 16 sums for each differing tree node. */
const STEP_LEVELS = 4;
/** Each span takes a scan of the index, which costs about as much as reading a key. */
const SPANS_PER_REQUEST = STEP_KEYS;
/** The maximum number of suspect positions of one exchange. */
const SUSPECTS_MAX = 65_536;
/** The total size of the keys per request. */
const REQUEST_KEY_BYTES = 64 * 1024;
/**
 * A pull copies whole pages if the peer has this many times as many keys. A new replica is rarely
 * empty, since it already receives writes.
 */
const COPY_ALL_RATIO = 8;
/** A claim outlasts the silence of step 3 by this time. */
const LEASE_SLACK_MS = 3000;
/** The mean time between two attempts to claim a partition, and their number. */
const CLAIM_RETRY_MS = 200;
const CLAIM_ATTEMPTS = 50;

/** Called once a pull has found that the peer has more keys, and awaited before they are copied. */
export type BeforeCopy = (missingKeys: number, peerState: CompletenessState) => Promise<void>;

interface ComparisonOptions {
  readonly confirmMs: number;
  readonly claims: PartitionClaims;
  readonly beforeCopy?: BeforeCopy | undefined;
}

/** Runs one comparison and returns its outcome. Timeouts and engine errors are outcomes too. */
export async function compareReplicas(
  remote: RemoteReplica,
  direction: Direction,
  options: ComparisonOptions,
): Promise<EndReason> {
  if (direction === "pull") options.claims.pulls++;
  try {
    // Throws if the local tree is not built yet, before any request is sent.
    remote.getLocalTree();
    if (direction === "pull") return await pull(remote, options);
    if (direction === "exchange") return await exchange(remote, options);
    return await copyDifferences(remote, await requestRoot(remote), direction, 0);
  } catch (error) {
    if (error instanceof ComparisonEndedError) return error.reason;
    if (error instanceof EngineError) return "failed";
    throw error;
  } finally {
    if (direction === "pull") options.claims.pulls--;
  }
}

/** Runs steps 1 to 4 once both nodes have granted the partition, unless it is equal by then. */
async function exchange(
  remote: RemoteReplica,
  { confirmMs, claims }: ComparisonOptions,
): Promise<EndReason> {
  const { partition, local } = remote;
  const { nodeId, random } = local.runtime;
  const leaseMs = Math.ceil(confirmMs) + LEASE_SLACK_MS;
  // The name differs from those of nodes, and from those of the exchanges with other peers.
  const holder = `${nodeId} with ${remote.node}`;
  const claimOnPeer = async (leaseMs: number): Promise<boolean> =>
    (await remote.request("claim", { leaseMs })).isGranted;
  for (let attempt = 0; attempt < CLAIM_ATTEMPTS; attempt++) {
    const root = await requestRoot(remote);
    if (isRootEqual(remote, root)) return "equal";
    try {
      if (claims.tryClaim(partition, holder, Infinity) && (await claimOnPeer(leaseMs))) {
        const end = await copyDifferences(remote, root, "exchange", confirmMs);
        // The replicas are repaired even if this fails, and the claim then expires.
        await claimOnPeer(0).catch(ignoreEnd);
        return end;
      }
    } finally {
      claims.release(partition, holder);
    }
    // The delay is random, because two nodes may each have denied the claim of the other.
    await pause(local.runtime, CLAIM_RETRY_MS * (0.5 + random.nextDouble()));
  }
  return "not-ready";
}

function ignoreEnd(error: unknown): void {
  if (!(error instanceof ComparisonEndedError)) throw error;
}

/** Copies everything if the local partition is nearly empty, and then the remaining differences. */
async function pull(remote: RemoteReplica, { beforeCopy }: ComparisonOptions): Promise<EndReason> {
  // Only the key count is needed. A node that is founding a new cluster (completeness.ts) signals
  // this by requesting no sums.
  const nodes = remote.local.getCompleteness?.() === "founding" ? [] : [0];
  const { keys, completeness } = await requestSums(remote, 0, nodes);
  if (keys === 0) return "equal";
  const missingKeys = keys - remote.getLocalTree().keys;
  if (missingKeys > 0) await beforeCopy?.(missingKeys, completeness);
  if (remote.getLocalTree().keys * COPY_ALL_RATIO < keys) await copyAll(remote);
  // Reset the count, because the keys that failed so far are compared again.
  remote.counts.keysFailed = 0;
  return copyDifferences(remote, await requestRoot(remote), "pull", 0);
}

/** Runs steps 1 to 4. */
async function copyDifferences(
  remote: RemoteReplica,
  root: RepairResponse<"sums">,
  direction: Direction,
  confirmMs: number,
): Promise<EndReason> {
  const { counts, local } = remote;
  const spans = await findDifferingSpans(remote, root);
  const suspects: number[] = [];
  switch (direction) {
    case "exchange":
      await findSuspects(remote, spans, async (offsets) => {
        for (const offset of offsets) suspects.push(offset);
        return suspects.length < SUSPECTS_MAX;
      });
      if (suspects.length === 0) return "equal";
      // The planted bug skips step 3.
      if (!isPlanted(remote, "entropy-unconfirmed")) await pause(local.runtime, confirmMs);
      await copyVersions(remote, suspects, direction);
      break;
    case "pull":
      await findSuspects(remote, spans, async (offsets) => {
        await copyVersions(remote, offsets, direction);
        return true;
      });
      break;
    case "give":
      await copyVersions(remote, await listLocalOffsets(remote, spans), direction);
  }
  if (counts.keysFailed > 0 || suspects.length >= SUSPECTS_MAX) return "partly";
  const { keysDiffering, keysFetched, keysPushed } = counts;
  const changed = { exchange: keysDiffering, pull: keysFetched, give: keysPushed }[direction];
  return changed === 0 ? "equal" : "repaired";
}

/**
 * Fetches the peer's versions of the keys that differ, at most about `batchKeys` at a time, and
 * passes them to `receive` instead of merging them. Throws ComparisonEndedError and EngineError.
 */
export async function inspectDifferences(
  remote: RemoteReplica,
  batchKeys: number,
  receive: VersionsReceiver,
): Promise<void> {
  remote.getLocalTree();
  const spans = await findDifferingSpans(remote, await requestRoot(remote));
  await findSuspects(remote, spans, async (offsets) => {
    for (let first = 0; first < offsets.length;) {
      const requested = offsets.slice(first, first + batchKeys);
      const { differences, end } = await findDifferingKeys(remote, requested);
      await fetchVersions(remote, differences, receive);
      while (first < offsets.length && offsets[first]! < end) first++;
    }
    return true;
  });
}

function isPlanted({ local }: RemoteReplica, bug: string): boolean {
  return local.runtime.probes.isPlanted(bug);
}

async function requestSums(
  remote: RemoteReplica,
  level: number,
  nodes: readonly number[],
): Promise<RepairResponse<"sums">> {
  const response = await remote.request("sums", { level, nodes });
  if (response.sums.length !== nodes.length) throw new ComparisonEndedError("failed");
  return response;
}

function requestRoot(remote: RemoteReplica): Promise<RepairResponse<"sums">> {
  return requestSums(remote, 0, [0]);
}

function isRootEqual(remote: RemoteReplica, root: RepairResponse<"sums">): boolean {
  const localTree = remote.getLocalTree();
  return root.sums[0] === localTree.sumOf(0, 0) && root.keys === localTree.keys;
}

/** Copies all of the peer's versions, in the order of their positions. */
async function copyAll(remote: RemoteReplica): Promise<void> {
  for (let start = 0; start < remote.partition.size;) {
    const { entries, end } = await remote.request("page", { start });
    if (end <= start) throw new ComparisonEndedError("failed");
    const versions = collectVersions(remote, entries);
    countFetched(remote, versions, await mergeAll(remote.local, versions));
    start = end;
  }
}

/** Runs step 1. For d differences among n keys, it requests at most 16 d log16(n / 16) sums. */
async function findDifferingSpans(
  remote: RemoteReplica,
  root: RepairResponse<"sums">,
): Promise<Span[]> {
  if (isRootEqual(remote, root)) return [];
  const leafLevel = Math.min(root.level, remote.getLocalTree().level);
  let nodes = [0];
  for (let level = 0; level < leafLevel && nodes.length > 0;) {
    const next = Math.min(level + STEP_LEVELS, leafLevel);
    nodes = await findDifferingChildren(remote, nodes, level, next);
    level = next;
  }
  return remote.partition.spansOf(nodes, leafLevel);
}

async function findDifferingChildren(
  remote: RemoteReplica,
  parents: readonly number[],
  level: number,
  next: number,
): Promise<number[]> {
  // The planted bug compares a local leaf where it should compare the sum of a subtree.
  const isBugPlanted = isPlanted(remote, "entropy-coarse-wrong");
  const width = 2 ** (next - level);
  const differing: number[] = [];
  const step = NODES_MAX / width;
  for (let first = 0; first < parents.length; first += step) {
    const children = parents
      .slice(first, first + step)
      .flatMap((parent) => Array.from({ length: width }, (_, i) => parent * width + i));
    const { sums } = await requestSums(remote, next, children);
    // The local tree may have been rebuilt in the meantime, with a different number of leaves.
    const localTree = remote.getLocalTree(next);
    children.forEach((child, i) => {
      const sum = isBugPlanted ? localTree.leaf(child) : localTree.sumOf(next, child);
      if (sums[i] !== sum) differing.push(child);
    });
  }
  return differing;
}

/**
 * Runs step 2. After each response, calls `onSuspects` with the suspect offsets in ascending order,
 * until it returns false.
 */
async function findSuspects(
  remote: RemoteReplica,
  spans: readonly Span[],
  onSuspects: (offsets: readonly number[]) => Promise<boolean>,
): Promise<void> {
  const { local, partition, counts } = remote;
  let remaining = spans;
  while (remaining.length > 0) {
    const requested = remaining.slice(0, SPANS_PER_REQUEST);
    const theirs = await remote.request("list", { spans: requested });
    if (theirs.end <= requested[0]!.start) throw new ComparisonEndedError("failed");
    const covered = requested.flatMap((span) => clipSpan(span, 0, theirs.end));
    const ours = await local.index.list(partition, covered);
    counts.keysCompared += theirs.entries.length;
    if (!(await onSuspects(findDifferingOffsets(theirs.entries, ours.entries)))) return;
    remaining = [
      ...requested.flatMap((span) => clipSpan(span, theirs.end)),
      ...remaining.slice(SPANS_PER_REQUEST),
    ];
  }
}

/** Returns the part of a span from `from` to before `to`: one span, or none. */
function clipSpan({ start, end }: Span, from: number, to = Number.POSITIVE_INFINITY): Span[] {
  const part = { start: Math.max(start, from), end: Math.min(end, to) };
  return part.start < part.end ? [part] : [];
}

/** Runs step 2 of a `give`: returns the offsets of all local keys in the given spans. */
async function listLocalOffsets(
  { local, partition }: RemoteReplica,
  spans: readonly Span[],
): Promise<number[]> {
  const offsets: number[] = [];
  if (spans.length === 0) return offsets;
  await local.index.visit(partition, spans, ({ offset }) => {
    if (offset !== offsets.at(-1)) offsets.push(offset);
    return true;
  });
  return offsets;
}

/** A key that differs, and its hash on the peer; NO_HASH if the peer does not have the key. */
interface Difference {
  readonly key: Uint8Array;
  readonly peerHash: number;
}

/** Runs step 4, in batches of as many offsets as fit into a request. */
async function copyVersions(
  remote: RemoteReplica,
  offsets: readonly number[],
  direction: Direction,
): Promise<void> {
  for (let first = 0; first < offsets.length;) {
    const requested = offsets.slice(first, first + STEP_KEYS);
    const { differences, end } = await findDifferingKeys(remote, requested);
    remote.counts.keysDiffering += differences.length;
    const wanted = await receiveVersions(remote, differences, direction !== "give");
    if (direction !== "pull") await sendVersions(remote, wanted);
    while (first < offsets.length && offsets[first]! < end) first++;
  }
}

/**
 * Returns the keys that differ at the given offsets. The peer's response covers offsets below
 * `end`.
 */
async function findDifferingKeys(
  remote: RemoteReplica,
  offsets: readonly number[],
): Promise<{ readonly differences: Difference[]; readonly end: number }> {
  const { local, partition } = remote;
  // A "look" request returns the peer's keys and hashes at the offsets.
  const { entries, end } = await remote.request("look", { offsets });
  if (end <= offsets[0]!) throw new ComparisonEndedError("failed");
  const differing = new Map<string, Difference>();
  for (const { key, hash } of entries) {
    if (!partition.has(positionOf(key))) throw new ComparisonEndedError("failed");
    differing.set(toMapKey(key), { key, peerHash: hash });
  }
  const spans = offsets
    .filter((offset) => offset < end)
    .map((offset) => ({ start: offset, end: offset + 1 }));
  for (const { key, hash } of (await local.index.list(partition, spans)).entries) {
    const keyString = toMapKey(key);
    const theirs = differing.get(keyString)?.peerHash;
    if (theirs === undefined) differing.set(keyString, { key, peerHash: NO_HASH });
    else if (theirs === hash) differing.delete(keyString);
  }
  return { differences: [...differing.values()], end };
}

/**
 * Returns the differences of which the peer may lack versions. If `fetches`, it also merges the
 * versions that this node lacks.
 */
async function receiveVersions(
  remote: RemoteReplica,
  differences: readonly Difference[],
  fetches: boolean,
): Promise<readonly Difference[]> {
  const wanted = differences.filter(({ peerHash }) => peerHash === NO_HASH);
  const offered = differences.filter(({ peerHash }) => peerHash !== NO_HASH);
  const keys = offered.map(({ key }) => key);
  const outlines: FoundVersions[] = [];
  for (let first = 0; first < keys.length;) {
    const batch = takeKeyBatch(keys, first);
    // Outlines that an earlier response did not cover are offered again.
    const step = new ReadStep(remote.local.runtime);
    while (outlines.length < first + batch.length && !step.isOver) {
      const versions = await findVersions(remote.local.store, keys[outlines.length]!);
      outlines.push(tryCreateOutline(versions));
      step.countKey(versions.length);
    }
    const entries = outlines.slice(first).map((outline, i) => ({ key: batch[i]!, outline }));
    const answers = (await remote.request("offer", { fetches, entries })).entries;
    if (answers.length === 0 || answers.length > entries.length) {
      throw new ComparisonEndedError("failed");
    }
    wanted.push(...offered.slice(first).filter((_, i) => answers[i]?.isWanted));
    const found = answers.map((answer, i) => ({ key: batch[i]!, found: answer.found }));
    const versions = collectVersions(remote, found);
    countFetched(remote, versions, await mergeAll(remote.local, versions));
    first += answers.length;
  }
  return wanted;
}

function tryCreateOutline(versions: FoundVersions): FoundVersions {
  try {
    return typeof versions === "string" ? versions : createOutline(versions);
  } catch (error) {
    if (!(error instanceof VersioningError)) throw error;
    return "unreadable";
  }
}

/** Resolves to the number of keys that failed. */
type VersionsReceiver = (versions: readonly KeyVersions[]) => Promise<number>;

/** Fetches the peer's versions of the keys. */
async function fetchVersions(
  remote: RemoteReplica,
  differences: readonly Difference[],
  receive: VersionsReceiver,
): Promise<void> {
  const wanted = differences.filter(({ peerHash }) => peerHash !== NO_HASH).map(({ key }) => key);
  for (let first = 0; first < wanted.length;) {
    const keys = takeKeyBatch(wanted, first);
    const { found } = await remote.request("fetch", { keys });
    if (found.length === 0 || found.length > keys.length) throw new ComparisonEndedError("failed");
    const entries = found.map((it, i) => ({ key: keys[i]!, found: it }));
    const versions = collectVersions(remote, entries);
    countFetched(remote, versions, await receive(versions));
    first += found.length;
  }
}

/** Returns as many keys as fit into a request, at least one. */
function takeKeyBatch(keys: readonly Uint8Array[], first: number): Uint8Array[] {
  let bytes = 0;
  let end = first;
  while (end < keys.length && end < first + STEP_KEYS && bytes < REQUEST_KEY_BYTES) {
    bytes += keys[end++]!.length;
  }
  return keys.slice(first, end);
}

function collectVersions(
  { counts }: RemoteReplica,
  entries: RepairResponse<"page">["entries"],
): KeyVersions[] {
  const versions: KeyVersions[] = [];
  for (const { key, found } of entries) {
    if (found === "unreadable") counts.keysFailed++;
    if (typeof found !== "string") versions.push({ key, versions: found });
  }
  return versions;
}

function countFetched(
  { counts }: RemoteReplica,
  versions: readonly KeyVersions[],
  failed: number,
): void {
  counts.keysFetched += versions.length - failed;
  counts.keysFailed += failed;
}

/** Sends the local versions of the keys, unless the peer has the same versions. */
async function sendVersions(
  remote: RemoteReplica,
  differences: readonly Difference[],
): Promise<void> {
  // The planted bug fetches versions, but never sends any.
  if (isPlanted(remote, "entropy-one-way")) return;
  const { counts, local } = remote;
  let entries: KeyVersions[] = [];
  let step = new ReadStep(local.runtime);
  for (const [i, { key, peerHash }] of differences.entries()) {
    const ours = await local.index.hashOf(key);
    if (ours !== NO_HASH && ours !== peerHash) {
      try {
        // Versions are read just before they are sent (remote-replica.ts, I2).
        const versions = await local.store.read(key);
        if (versions !== undefined) {
          entries.push({ key, versions });
          step.countKey(key.length + versions.length);
        }
      } catch (error) {
        if (!(error instanceof EngineError) && !(error instanceof VersioningError)) throw error;
        counts.keysFailed++;
      }
    }
    if (entries.length === 0 || (!step.isOver && i < differences.length - 1)) continue;
    const { failed } = await remote.request("push", { entries });
    counts.keysPushed += entries.length - Math.min(failed, entries.length);
    counts.keysFailed += failed;
    [entries, step] = [[], new ReadStep(local.runtime)];
  }
}
