// Copies many partitions at once, in key order, before a join or a rebuild pulls them one by one.
// Engines sort by key, so the keys of one partition are scattered, and each takes a random read. A
// source that scans its store and skips the other partitions does a small part of that work.
//
// Steps:
//  1. Choose the source that holds most of the remaining partitions. Only sources in this data
//     centre qualify, because there is one request in flight.
//  2. Request pages of keys alone, as long as this node has their last key. That skips what an
//     interrupted copy has stored, so no progress has to be saved. Give up at the first page if too
//     few keys are missing to justify a scan.
//  3. Request pages of versions, and merge each while the next one is on its way.
//
// Invariants:
//  I1. Nothing relies on this copy: the pulls that follow compare every partition.

import { EngineError } from "../../engines/errors.ts";
import { positionOf } from "../ring/position.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { NO_HASH } from "../versioning/codec.ts";
import { VersioningError } from "../versioning/errors.ts";
import type { ComparisonCounts } from "./events.ts";
import type { Partition } from "./index/key-index.ts";
import { type KeyVersions, type LocalReplica, mergeAll } from "./local-replica.ts";
import { STEP_BYTES, STEP_KEYS, waitForTurn } from "./pacing.ts";
import { ComparisonEndedError, type RemoteReplica } from "./remote-replica.ts";
import { PARTITIONS_MAX, type RepairRequest, type RepairResponse } from "./repair-messages.ts";

/** A random read costs at least as much as scanning this many records. */
const SCANNED_PER_MISSING_MAX = 16;
/** Fewer keys are pulled within moments. */
const MISSING_KEYS_MIN = 1000;
/** The records that a source scans for one page. */
const PAGE_KEYS = 2 * STEP_KEYS;
/** A long copy is reported in parts of this many pages. */
const REPORT_PAGES = 256;

export interface BulkProgress {
  readonly source: NodeId;
  readonly partitions: readonly Partition[];
  /** The part of the source's keys in these partitions that this node has, from 0 to 1. */
  readonly fraction: number;
}

export interface BulkCopyOptions {
  /** Returns the other replicas in this data centre that are up. */
  readonly listSources: (partition: Partition) => readonly NodeId[];
  readonly isCancelled: () => boolean;
  /** Called after each page that was merged. */
  readonly onProgress: (progress: BulkProgress) => Promise<void> | void;
  readonly onCopied?: (counts: ComparisonCounts) => void;
}

interface BulkCopyDeps extends BulkCopyOptions {
  readonly openRemote: (source: NodeId, partition: Partition) => RemoteReplica;
  /** Receives the counts of a part of the copy. */
  readonly report: (remote: RemoteReplica) => void;
}

type Page = RepairResponse<"scan">;

/** Whether an estimate of the missing keys justifies asking the sources for their counts. */
export function isWorthAsking({ probes }: Runtime, missingKeys: number): boolean {
  return missingKeys >= MISSING_KEYS_MIN || probes.buggify("a few keys are copied in bulk");
}

export async function copyInBulk(wanted: readonly Partition[], deps: BulkCopyDeps): Promise<void> {
  let remaining = wanted.map((partition) => ({ partition, sources: deps.listSources(partition) }));
  while (!deps.isCancelled()) {
    const offers = remaining.flatMap(({ partition, sources }) =>
      sources.map((source) => ({ source, partition })),
    );
    const groups = [...Map.groupBy(offers, ({ source }) => source)];
    const [source, held] = groups.sort(([, a], [, b]) => b.length - a.length)[0] ?? [];
    if (source === undefined || held === undefined) return;
    const partitions = held.slice(0, PARTITIONS_MAX).map(({ partition }) => partition);
    const isDone = await copyFromSource(source, partitions, deps);
    remaining = isDone
      ? remaining.filter(({ partition }) => !partitions.includes(partition))
      : remaining.map((it) => ({ ...it, sources: it.sources.filter((node) => node !== source) }));
  }
}

/** Runs steps 2 and 3. Returns false if another source should be tried. */
async function copyFromSource(
  source: NodeId,
  partitions: readonly Partition[],
  { openRemote, report, isCancelled, onProgress }: BulkCopyDeps,
): Promise<boolean> {
  const remote = openRemote(source, partitions[0]!);
  const { local, counts } = remote;
  const requestPage = (after: Uint8Array | undefined, keysOnly: boolean): Promise<Page> =>
    remote.request("scan", { partitions, after, keysOnly });
  let next: Promise<Page> | undefined;
  try {
    const first = await requestPage(undefined, true);
    if (!isScanWorthwhile(local, partitions, first)) return false;
    let after: Uint8Array | undefined;
    for (let page = first; await hasLastKey(local, page); page = await requestPage(after, true)) {
      after = page.last;
      if (after === undefined || isCancelled()) return true;
    }
    next = requestPage(after, false);
    for (let pages = 1; next !== undefined && !isCancelled(); pages++) {
      const page: Page = await next;
      next = page.last === undefined ? undefined : requestPage(page.last, false);
      // A failure of the next request may precede its `await`.
      next?.catch(() => {});
      if (!(await mergePage(remote, page.entries))) return true;
      const fraction = Math.min(1, countKeys(local, partitions) / Math.max(1, page.keys));
      await onProgress({ source, partitions, fraction });
      if (pages % REPORT_PAGES === 0) report(remote);
    }
    return true;
  } catch (error) {
    if (error instanceof ComparisonEndedError || error instanceof EngineError) return false;
    throw error;
  } finally {
    if (counts.keysFetched + counts.keysFailed > 0) report(remote);
  }
}

function isScanWorthwhile(local: LocalReplica, partitions: readonly Partition[], page: Page) {
  const missing = page.keys - countKeys(local, partitions);
  return missing > 0 && missing * SCANNED_PER_MISSING_MAX >= page.storeKeys;
}

async function hasLastKey({ index }: LocalReplica, { entries }: Page): Promise<boolean> {
  const key = entries.at(-1)?.key;
  return key === undefined || (await index.hashOf(key)) !== NO_HASH;
}

/** Returns false if this node cannot store the versions, as on a full disk. */
async function mergePage({ local, counts }: RemoteReplica, entries: readonly KeyVersions[]) {
  // The steps do not wait for each other's commits, so that they can share an fsync.
  const merges: Promise<number>[] = [];
  for (let first = 0; first < entries.length; first += STEP_KEYS) {
    if (first > 0) await waitForTurn(local.runtime);
    merges.push(mergeAll(local, entries.slice(first, first + STEP_KEYS)));
  }
  const failed = (await Promise.all(merges)).reduce((sum, count) => sum + count, 0);
  counts.keysFetched += entries.length - failed;
  counts.keysFailed += failed;
  local.runtime.probes.mark("keys were copied in bulk");
  return failed === 0 || failed < entries.length;
}

function countKeys({ index }: LocalReplica, partitions: readonly Partition[]): number {
  return partitions.reduce((sum, partition) => sum + (index.treeOf(partition)?.keys ?? 0), 0);
}

/** Scans the next page for a node that copies in bulk. Throws EngineError. */
export async function scanPage(
  local: LocalReplica,
  { number, partitions, after, keysOnly }: RepairRequest<"scan">,
): Promise<Page> {
  const { store, index } = local;
  const wantedEnds = new Set(partitions.map(({ to }) => to));
  const entries: KeyVersions[] = [];
  let last: Uint8Array | undefined;
  let scanned = 0;
  let bytes = 0;
  const cursor = store.scan({ ...(after && { gt: after }), keysOnly, limit: PAGE_KEYS });
  try {
    for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
      for (let i = 0; i < chunk.count && bytes < STEP_BYTES; i++, scanned++) {
        last = Buffer.from(chunk.key(i));
        bytes += last.length + (keysOnly ? 0 : chunk.value(i).length);
        if (!wantedEnds.has(index.partitionOf(positionOf(last)).to)) continue;
        const versions = keysOnly ? NO_VERSIONS : tryCopyVersions(local, chunk.value(i));
        if (versions !== undefined) entries.push({ key: last, versions });
      }
      if (bytes >= STEP_BYTES) break;
    }
  } finally {
    await cursor.close();
  }
  return {
    kind: "scanAnswer",
    number,
    keys: countKeys(local, partitions),
    storeKeys: index.keys,
    last: scanned < PAGE_KEYS && bytes < STEP_BYTES ? undefined : last,
    entries: keysOnly ? entries.slice(-1) : entries,
  };
}

const NO_VERSIONS = new Uint8Array(0);

/** Returns undefined for a malformed record, which the pull then reports. */
function tryCopyVersions({ store }: LocalReplica, record: Uint8Array): Uint8Array | undefined {
  try {
    // `Buffer.from` takes short copies from a pool.
    return Buffer.from(store.extractVersions(record));
  } catch (error) {
    if (!(error instanceof VersioningError)) throw error;
    return undefined;
  }
}
