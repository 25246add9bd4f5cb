// Rebuilds a replica whose disk was lost, or whose damaged store was set aside.
//
// Steps:
//  1. Pull each partition that this node holds from every other replica that is up, several
//     partitions at a time. The first pull copies everything, the others what it lacked.
//  2. A partition is done when enough other replicas were pulled from (`isEnough`). The others are
//     tried again after a pause.
//  3. If others lack data too, a write may be left only on a damaged disk of this node. So its
//     damaged stores are read as far as possible (`salvage`) before any partition counts as done.
//  4. When all partitions are done, mark the store as complete. From then on it answers reads.
//
// A coordinator may still count a write that this replica acknowledged just before its disk was
// lost, and bring it to the others after they were pulled from. No write takes longer than
// LONGEST_WRITE_MS. So only pulls count that began that long after the loss; in a large store, the
// first one does.
//
// In a new cluster nobody has lost anything, and nobody waits. A node recognizes it by the others
// reporting `founding`, in an answer or in a question of their own, and remembers these reports. So
// a slow node does not take itself for one that lost its disk when the others are long complete.
// A node stops reporting `founding` when it learns that the cluster is not new (`#noteHistory`).
//
// The time that has passed and the pulls that count are saved, and a restart continues from there.
//
// Invariants:
//  I1. There is one run at a time for a keyspace. Another ring begins a new run, which finds what
//      was copied so far.
//  I2. Data is durable before the progress or the mark that vouches for it.

import { EngineError } from "../../engines/errors.ts";
import { salvageRecords } from "../../engines/verify/salvage.ts";
import type { Replica } from "../replication/replica.ts";
import { LONGEST_WRITE_MS } from "../replication/write-request.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { VersioningError } from "../versioning/errors.ts";
import { areEnoughWhole, areFounders, isEnough } from "./completeness.ts";
import type { EndReason, RebuildEvent, SalvageEvent } from "./events.ts";
import type { HeldPartition, KeyspaceRepair } from "./keyspace-repair.ts";
import { type KeyVersions, mergeAll } from "./local-replica.ts";
import { Pauses, pause, someAtOnce } from "./pacing.ts";
import type { RebuildProgress } from "./rebuild-progress.ts";
import type { Wholeness } from "./repair-messages.ts";

/** The first pause is short, since a new cluster is complete within moments; later ones double. */
const RETRY_MIN_MS = 20;
const RETRY_MAX_MS = 500;
/** How long a node of a new cluster waits for nodes that do not answer. */
const FOUNDERS_WAIT_MS = 3000;
/** How late a coordinator may notice that a deadline has passed. */
const LATE_MS = 100;
/** The shortest time between two saves of the progress, each of which syncs the data. */
const SAVE_EVERY_MS = 1000;

interface RebuildParts {
  readonly runtime: Runtime;
  readonly repair: KeyspaceRepair;
  readonly isUp: (node: NodeId) => boolean;
  /** Merges the records of damaged stores. Resolves with false if it must be repeated. */
  readonly salvage: (isOver: () => boolean) => Promise<boolean>;
  readonly onEvent: (event: RebuildEvent) => void;
  /** Default: LONGEST_WRITE_MS. */
  readonly longestWriteMs?: number;
}

/** A partition, and the nodes that it was pulled from. */
interface Part extends HeldPartition {
  readonly met: Map<NodeId, Wholeness>;
  /** Those that have reported `founding` at some time, even if they are complete by now. */
  readonly founders: Set<NodeId>;
  /** Whether a replica answered that is no founder, so that the cluster is not new. */
  hasHistory: boolean;
  /** Whether `met` is from an earlier run, which may not have tried all replicas that are up. */
  isResumed: boolean;
}

export class Rebuild {
  readonly #parts: RebuildParts;
  readonly #pauses: Pauses;
  #copied = { keys: 0, bytes: 0 };
  #run = 0;
  #pauseMs = RETRY_MIN_MS;
  /** Whether a node was pulled from too early, and has to be again. */
  #awaitsWrites = false;
  #savedMs = 0;
  #unsavedChanges = 0;

  constructor(parts: RebuildParts) {
    this.#parts = parts;
    this.#pauses = new Pauses(parts.runtime);
  }

  /** After this time, no coordinator counts what this replica acknowledged before the loss. */
  get #settledMs(): number {
    const { repair, longestWriteMs = LONGEST_WRITE_MS } = this.#parts;
    return repair.completeness.lostMs + longestWriteMs + LATE_MS;
  }

  /** Ends an earlier run. Settles when the store is complete, or this run is ended. */
  async run(): Promise<void> {
    this.stop();
    const run = this.#run;
    this.#pauseMs = RETRY_MIN_MS;
    const { repair, runtime } = this.#parts;
    const { completeness } = repair;
    const { progress, hasHistory } = completeness;
    this.#savedMs = runtime.clock.nowMs();
    this.#tell("begin", true);
    const isOver = (): boolean => this.#run !== run || completeness.progress !== progress;
    progress.useRing(repair.ringEpoch);
    const parts = repair.heldPartitions().map((held) => resumePart(held, progress, hasHistory));
    for (let left = parts; left.length > 0; ) {
      // Without an index nothing can be compared; after a crash it is built again.
      if (repair.index.isReady) await this.#pullAll(left, isOver);
      left = left.filter((part) => !this.#isDone(part));
      if (isOver()) return;
      if (left.length > 0 && !(await this.#salvage(left, isOver))) await this.#pause(isOver);
      if (isOver()) return;
    }
    const areAllFounders = parts.every(hasOnlyFounders);
    const isCertain = this.#isCertain(parts);
    while (!(await this.#reach(areAllFounders, isOver))) {
      if (!isOver()) await this.#pause(isOver);
      if (isOver()) return;
    }
    this.#tell("done", isCertain);
    this.#copied = { keys: 0, bytes: 0 };
  }

  stop(): void {
    this.#run++;
    this.#pauses.end();
  }

  /** Does step 1. */
  async #pullAll(parts: readonly Part[], isOver: () => boolean): Promise<void> {
    const silent = new Set<NodeId>();
    await someAtOnce(parts, async (part) => {
      for (const { node } of part.others) {
        if (isOver()) return;
        if (silent.has(node) || part.met.get(node) === "whole") continue;
        if ((await this.#pull(node, part, isOver)) === "timeout") silent.add(node);
        if (this.#isSaveDue) await this.#save(isOver);
      }
      part.isResumed = false;
    });
  }

  async #pull(node: NodeId, part: Part, isOver: () => boolean): Promise<EndReason> {
    const { repair, isUp, runtime } = this.#parts;
    const { completeness } = repair;
    if (!isUp(node)) return "timeout";
    const isSettled = runtime.clock.nowMs() >= this.#settledMs;
    const { end, theirs, keysFetched, dataBytes } = await repair.antiEntropy.compare(
      "pull",
      node,
      part.partition,
    );
    this.#copied.keys += keysFetched;
    this.#copied.bytes += dataBytes;
    if (theirs === undefined || isOver()) return end;
    if (theirs === "founding") completeness.noteFounder(node);
    const wasFounding = theirs === "whole" && completeness.progress.founders.has(node);
    const isFounder = theirs === "founding" || wasFounding;
    if (!isFounder) this.#noteHistory(part, theirs);
    if (end !== "equal" && end !== "repaired") return end;
    if (isFounder) part.founders.add(node);
    // In a new cluster no write can have been acknowledged before.
    if (isSettled || theirs === "founding") part.met.set(node, theirs);
    else if (!isFounder) this.#awaitsWrites = true;
    if (isSettled && theirs === "whole") {
      completeness.progress.addPull(part.partition, node);
      this.#unsavedChanges++;
    }
    return end;
  }

  /** Records the answer of a replica that is no founder. */
  #noteHistory(part: Part, theirs: Wholeness): void {
    const { repair } = this.#parts;
    part.hasHistory = true;
    if (repair.completeness.progress.hasHistory) return;
    // A node that starts late in a new cluster meets complete replicas too. Unless there are keys,
    // it must not report a loss.
    if (theirs === "whole" && repair.isEmpty) return;
    repair.completeness.noteHistory();
    this.#unsavedChanges++;
  }

  /** Returns whether the partition is done (step 2). */
  #isDone(part: Part): boolean {
    const { dc, others, met } = part;
    if (part.isResumed) return false;
    if (areEnoughWhole(dc, others, met)) return true;
    if (met.size > 0 && this.#parts.runtime.probes.isPlanted("rebuilt-from-one")) return true;
    const { repair, runtime } = this.#parts;
    if (repair.completeness.hasRemains) return false;
    if (isEnough(dc, others, met) || hasMetAllFounders(part)) return true;
    const waitedMs = runtime.clock.nowMs() - repair.completeness.lackingSinceMs;
    return waitedMs >= FOUNDERS_WAIT_MS && hasOnlyFounders(part);
  }

  /** Returns false if acknowledged writes may be lost, given that all partitions are done. */
  #isCertain(parts: readonly Part[]): boolean {
    const { repair } = this.#parts;
    // All partitions must be new. If only some look so, all their replicas may have lost disks.
    if (parts.every((part) => hasOnlyFounders(part) || hasMetAllFounders(part))) return true;
    if (parts.every(({ dc, others, met }) => areEnoughWhole(dc, others, met))) return true;
    // Nodes that start late in a new cluster find no key, and nobody who knows of a loss.
    const states = parts.flatMap(({ met }) => [...met.values()]);
    const isLossKnown = states.some((it) => it === "rebuilding" || it === "salvaged");
    return repair.completeness.mayFound && repair.isEmpty && !isLossKnown;
  }

  get #isSaveDue(): boolean {
    const hasChanged = this.#unsavedChanges > 0 || this.#savedMs < this.#settledMs;
    return hasChanged && this.#parts.runtime.clock.nowMs() >= this.#savedMs + SAVE_EVERY_MS;
  }

  async #save(isOver: () => boolean): Promise<void> {
    const { repair, runtime } = this.#parts;
    if (isOver()) return;
    const changes = this.#unsavedChanges;
    this.#savedMs = runtime.clock.nowMs();
    this.#unsavedChanges = 0;
    const flush = async (): Promise<boolean> => (await repair.flush()) && !isOver();
    if (!(await repair.completeness.saveProgress(flush))) this.#unsavedChanges += changes;
  }

  /** Does step 3. Returns true if this added data. */
  async #salvage(left: readonly Part[], isOver: () => boolean): Promise<boolean> {
    const { repair, salvage } = this.#parts;
    const { completeness } = repair;
    const lacks = (it: Wholeness): boolean => it !== "whole";
    if (!completeness.hasRemains || !left.some(({ met }) => [...met.values()].some(lacks))) {
      return false;
    }
    if (!(await salvage(isOver))) return false;
    completeness.salvaged();
    return true;
  }

  /** Does step 4. Returns false if the disk cannot store the data or the mark now. */
  async #reach(asFounder: boolean, isOver: () => boolean): Promise<boolean> {
    const { repair } = this.#parts;
    // A founder has lost nothing, so there is nothing that the mark must not overtake (I2).
    const needsFlush = !asFounder && repair.completeness.survivesCrash;
    if (needsFlush && (!(await repair.flush()) || isOver())) return false;
    try {
      repair.completeness.reach(asFounder);
      return true;
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      return false;
    }
  }

  #tell(phase: RebuildEvent["phase"], isCertain: boolean): void {
    const { runtime, repair, onEvent } = this.#parts;
    const { readsRefused } = repair.completeness;
    onEvent({
      kind: "rebuild",
      atMs: runtime.clock.nowMs(),
      keyspace: repair.name,
      phase,
      ...this.#copied,
      readsRefused,
      isCertain,
    });
  }

  /** Pauses in steps, since the time that has passed is progress too. */
  async #pause(isOver: () => boolean): Promise<void> {
    const writesMs = this.#awaitsWrites ? this.#settledMs - this.#parts.runtime.clock.nowMs() : 0;
    let leftMs = Math.max(this.#pauseMs, Math.ceil(writesMs));
    this.#pauseMs = Math.min(2 * this.#pauseMs, RETRY_MAX_MS);
    for (; leftMs > 0 && !isOver(); leftMs -= SAVE_EVERY_MS) {
      await this.#pauses.pause(Math.min(leftMs, SAVE_EVERY_MS));
      if (this.#isSaveDue) await this.#save(isOver);
    }
  }
}

function resumePart(held: HeldPartition, progress: RebuildProgress, hasHistory: boolean): Part {
  const nodes = held.others.map(({ node }) => node);
  const pulled = nodes.filter((node) => progress.hasPull(held.partition, node));
  const founders = new Set(pulled.filter((node) => progress.founders.has(node)));
  const met = new Map<NodeId, Wholeness>(pulled.map((node) => [node, "whole"]));
  return { ...held, met, founders, hasHistory, isResumed: pulled.length > 0 };
}

/** Whether a majority of the replicas reports `founding`, and none contradicts it. */
function hasOnlyFounders({ others, met, hasHistory }: Part): boolean {
  return !hasHistory && areFounders(others, met);
}

/** Whether all other replicas were pulled from as founders, however long that took. */
function hasMetAllFounders({ others, founders, hasHistory }: Part): boolean {
  return !hasHistory && others.every(({ node }) => founders.has(node));
}

/** Records that are merged at the same time, since they may share a sync. */
const RECORDS_MAX = 256;
const BYTES_MAX = 256 * 1024;

interface SalvageParts {
  readonly runtime: Runtime;
  readonly keyspace: string;
  readonly replica: Pick<Replica, "read" | "merge" | "shared">;
  /** Folders of damaged stores, the newest first. */
  readonly remains: readonly string[];
  readonly onEvent: (event: SalvageEvent) => void;
}

/**
 * Merges every readable record of damaged stores, as if another replica had sent it. Older versions
 * than the last ones do no harm, and the other replicas have what is damaged. Returns false when
 * some of it could not be stored, or `isOver` ended it.
 *
 * This is only done when other replicas lack data too. Otherwise they have every acknowledged
 * write, and a damaged store could bring back a key that was deleted and forgotten, if only the
 * records of the delete are damaged.
 */
export async function salvage(parts: SalvageParts, isOver: () => boolean): Promise<boolean> {
  const { runtime, remains } = parts;
  if (runtime.probes.isPlanted("sound-keys-given-up")) return true;
  try {
    for (const dir of remains) if (!(await salvageStore(parts, dir, isOver))) return false;
    return true;
  } catch (error) {
    if (!(error instanceof EngineError)) throw error;
    return false;
  }
}

async function salvageStore(
  { runtime, keyspace, replica: store, onEvent }: SalvageParts,
  dir: string,
  isOver: () => boolean,
): Promise<boolean> {
  let keys = 0;
  let bytes = 0;
  let entries: KeyVersions[] = [];
  const mergeEntries = async (): Promise<boolean> => {
    const failed = await mergeAll({ runtime, store }, entries);
    keys += entries.length;
    [entries, bytes] = [[], 0];
    return failed === 0;
  };
  for (const record of salvageRecords(runtime.files, dir)) {
    if (record === undefined) {
      await pause(runtime);
      if (isOver()) return false;
      continue;
    }
    const versions = versionsIn(store, record.value);
    if (versions === undefined) continue;
    entries.push({ key: record.key, versions });
    bytes += record.key.length + versions.length;
    if (entries.length < RECORDS_MAX && bytes < BYTES_MAX) continue;
    if (!(await mergeEntries())) return false;
  }
  if (!(await mergeEntries())) return false;
  onEvent({ kind: "salvage", atMs: runtime.clock.nowMs(), keyspace, dir, keys });
  return true;
}

/** Returns undefined for a malformed record. */
function versionsIn(replica: Pick<Replica, "shared">, record: Uint8Array): Uint8Array | undefined {
  try {
    return replica.shared(record);
  } catch (error) {
    if (!(error instanceof VersioningError)) throw error;
    return undefined;
  }
}
