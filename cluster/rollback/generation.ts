// A restore of the whole cluster begins a new generation. Nodes of different generations exchange
// no data, since that would redo the writes that the restore has undone.
//
// Nodes are restored one by one, and cannot agree on a number meanwhile. So a generation is like a
// version vector: it has the time of each node's restore. A restored node knows only its own entry,
// and merges those of the nodes that do not contradict it.
//
//   {n1: 5}           and {n2: 6}           were restored together
//   {n1: 5, n2: 6}    and {n1: 9}           n1 was restored again, and n2 was left out
//   {n1: 9, n2: 10}   and {n1: 5, n2: 6}    the second is an old copy of a node
//
// Invariants:
//  I1. A node gives up its data only for a later generation that it has already been part of, or
//      while it is not in the ring. A restore that misses a node is for the operator to complete.
//  I2. Nor does it if it has met its own generation since that restore. Both have then gone on, as
//      after a restore of a copy of the cluster, and only the operator knows which is right.
//  I3. A generation is durable before the node tells others of it.

import path from "node:path";
import { ignoreIoErrors } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { readStateFile, writeStateFile } from "../state-file.ts";
import { PEERS_FOLDER } from "./peer-stamps.ts";
import { decodeChecked, encodeChecked } from "./slot-file.ts";
import type { Generation } from "./stamp.ts";

/** It is in the folder `peers`, because the restore of an earlier release deletes that folder. */
const FILE = "GENERATION";
const SUBJECT = "the generation of the node";
/** Limits the syncs that `metAtMs` costs. */
const MET_INTERVAL_MS = 60_000;
/** For this long, a node gives up a generation that it has merely adopted. */
const TENTATIVE_MS = 10_000;
/** The round of a generation that no snapshot began. */
const NO_SNAPSHOT = 0;
/** The round of a snapshot that does not record one. It matches every other snapshot. */
export const ANY_ROUND = 1;
/** The generation of a cluster that has never been restored. */
const ORIGINAL: Generation = { round: NO_SNAPSHOT, restores: [] };

interface NodeGeneration {
  /** Undefined until a node with a new disk, or of an earlier release, has asked the others. */
  readonly generation: Generation | undefined;
  /** The time at which the node last gave up its data, or 0. Stores from before are outdated. */
  readonly era: number;
  /** A recent time at which the node was in contact with another of its generation. */
  readonly metAtMs?: number;
}

/**
 * What a node without a generation can tell about the restore that another node reports: that its
 * own folder has `missed` it, that nothing speaks against having `shared` it, or nothing yet.
 */
export type RestoreEvidence = "missed" | "shared" | "unknown";

/** Returns undefined if the file is missing or damaged. Throws EngineError. */
export function readGeneration(files: FileSystem, nodeDir: string): NodeGeneration | undefined {
  const bytes = readStateFile(files, path.join(nodeDir, PEERS_FOLDER, FILE), SUBJECT);
  return bytes && (decodeChecked(bytes) as NodeGeneration | undefined);
}

/** Throws EngineError. */
export function writeGeneration(files: FileSystem, nodeDir: string, content: NodeGeneration): void {
  writeStateFile(files, path.join(nodeDir, PEERS_FOLDER, FILE), SUBJECT, encodeChecked(content));
}

/** Returns a time for a restore that is later than all earlier ones, even if the clock is wrong. */
export function chooseRestoreMs(wallMs: number, known: readonly NodeGeneration[]): number {
  const times = known.flatMap(({ generation = ORIGINAL, era, metAtMs = 0 }) => {
    return [era, metAtMs, getLatestMs(generation)];
  });
  return Math.max(Math.floor(wallMs), ...times.map((timeMs) => timeMs + 1));
}

interface GenerationsParts {
  readonly runtime: Runtime;
  /** The folder of the node. */
  readonly dir: string;
  /** Returns the other members of the ring. */
  readonly listMembers: () => readonly NodeId[];
  /** Whether this node is in the ring, and not merely joining it. */
  readonly isMember: () => boolean;
  /** Called when the node's records of other nodes have turned out to be from before a restore. */
  readonly forgetPeers: () => void;
  /** Called when this node has given up its generation, so that all its stores are outdated. */
  readonly onGoneBack: (peer: NodeId) => void;
  /** Called when the other nodes must be told of a new generation. */
  readonly onChange: () => void;
}

export class Generations {
  /** The nodes of other generations, and whether theirs is earlier than that of this node. */
  readonly foreign = new Map<NodeId, { readonly isEarlier: boolean }>();
  /** Whether this process has given up the generation that it started with. */
  hasGoneBack = false;
  /** Whether an operator has deleted the node's records, to put back copies on all nodes. */
  wasReset = false;
  readonly #parts: GenerationsParts;
  /** The generation that each node has last reported. */
  readonly #reported = new Map<NodeId, Generation | undefined>();
  #content: NodeGeneration;
  /** Whether this process has been in contact with another node of its generation. */
  #hasMet = false;
  /** Contacts before this time are not recorded. */
  #nextContactMs = Number.NEGATIVE_INFINITY;

  /** Throws EngineError. */
  constructor(parts: GenerationsParts) {
    this.#parts = parts;
    const saved = readGeneration(parts.runtime.files, parts.dir);
    this.#content = saved ?? { generation: undefined, era: 0 };
  }

  get current(): Generation | undefined {
    return this.#content.generation;
  }

  get era(): number {
    return this.#content.era;
  }

  /**
   * Compares the generation that a node has reported. Returns false if this node cannot tell yet
   * whether it is its own. Throws EngineError.
   */
  observe(node: NodeId, theirs: Generation | undefined, evaluate: () => RestoreEvidence): boolean {
    this.#reported.set(node, theirs);
    if (theirs === undefined) {
      this.foreign.delete(node);
      this.foundIfUndecided();
      return true;
    }
    if (this.current === undefined) {
      const evidence = theirs.round === NO_SNAPSHOT ? "shared" : evaluate();
      if (evidence === "unknown") return false;
      this.#adopt(theirs, evidence === "missed");
    }
    const own = this.current!;
    if (isSameGeneration(own, theirs)) {
      this.foreign.delete(node);
      const merged = mergeGenerations(own, theirs);
      if (merged !== own) this.#save({ generation: merged });
      this.#recordContact();
      return true;
    }
    const isEarlier = getLatestMs(theirs) < getLatestMs(own);
    this.foreign.set(node, { isEarlier });
    if (!isEarlier && this.#isSupersededBy(theirs)) this.#goBack(node, theirs);
    return true;
  }

  /** Saves the time of the latest contact, if the disk allows it. */
  close(): void {
    if (this.#hasMet) this.#trySaveContact();
  }

  #recordContact(): void {
    const nowMs = this.#parts.runtime.clock.nowMs();
    if (nowMs < this.#nextContactMs) return;
    this.#nextContactMs = nowMs + MET_INTERVAL_MS;
    this.#trySaveContact();
    this.#hasMet = true;
  }

  #trySaveContact(): void {
    const metAtMs = Math.floor(this.#parts.runtime.clock.wallMs());
    // After a failure the next attempt waits too.
    this.#content = { ...this.#content, metAtMs };
    ignoreIoErrors(() => this.#save({}));
  }

  /** Applies I1 and I2 to a later generation. */
  #isSupersededBy(theirs: Generation): boolean {
    const { runtime, isMember } = this.#parts;
    if (!isMember()) return true;
    const ownMs = findRestore(theirs, runtime.nodeId);
    if (ownMs === undefined || this.#hasMet) return false;
    // The node's own entry is by its own clock.
    return (this.#content.metAtMs ?? 0) < (ownMs || getLatestMs(theirs));
  }

  /** Lets the first member begin a generation if no member has one. Throws EngineError. */
  foundIfUndecided(): void {
    if (this.current !== undefined) return;
    const { runtime, listMembers, onChange } = this.#parts;
    const { nodeId, clock } = runtime;
    const isUndecided = (node: NodeId) => this.#reported.has(node) && !this.#reported.get(node);
    if (!listMembers().every((node) => node > nodeId && isUndecided(node))) return;
    // All nodes have gone back together, so a copy from any earlier time must count as older.
    const restores = [{ node: nodeId, atMs: chooseRestoreMs(clock.wallMs(), [this.#content]) }];
    const isNew = this.wasReset || this.era > 0;
    this.#save({ generation: isNew ? { round: NO_SNAPSHOT, restores } : ORIGINAL });
    onChange();
  }

  #adopt(theirs: Generation, hasMissedIt: boolean): void {
    const { runtime, forgetPeers, onChange } = this.#parts;
    // An empty node may have heard of a node that a restore has missed before it hears the others.
    this.#nextContactMs = runtime.clock.nowMs() + TENTATIVE_MS;
    // Such a folder is of an earlier release, unless the node has been restored alone since.
    if (hasMissedIt && this.era === 0) this.#save({ generation: ORIGINAL });
    else {
      this.#save({ generation: this.#addSelf(theirs) });
      if (hasMissedIt) forgetPeers();
    }
    onChange();
  }

  #goBack(peer: NodeId, theirs: Generation): void {
    const { runtime, forgetPeers, onGoneBack, onChange } = this.#parts;
    const era = chooseRestoreMs(runtime.clock.wallMs(), [this.#content]);
    this.#save({ generation: this.#addSelf(theirs), era });
    runtime.probes.mark("a node returned from before a restore of the cluster");
    this.hasGoneBack = true;
    for (const [node, reported = theirs] of this.#reported) {
      if (isSameGeneration(reported, theirs)) this.foreign.delete(node);
      else this.foreign.set(node, { isEarlier: getLatestMs(reported) < getLatestMs(theirs) });
    }
    forgetPeers();
    onGoneBack(peer);
    onChange();
  }

  /** A node that enters a generation without a restore gets the time 0. */
  #addSelf(generation: Generation): Generation {
    if (generation.restores.length === 0) return generation;
    const restores = [{ node: this.#parts.runtime.nodeId, atMs: 0 }];
    return mergeGenerations(generation, { ...generation, restores });
  }

  #save(change: Partial<NodeGeneration>): void {
    const content = { ...this.#content, ...change };
    writeGeneration(this.#parts.runtime.files, this.#parts.dir, content);
    this.#content = content;
  }
}

function findRestore({ restores }: Generation, node: NodeId): number | undefined {
  return restores.find((restore) => restore.node === node)?.atMs;
}

function getLatestMs({ restores }: Generation): number {
  return Math.max(0, ...restores.map(({ atMs }) => atMs));
}

function isSameGeneration(a: Generation, b: Generation): boolean {
  if ((a.restores.length === 0) !== (b.restores.length === 0)) return false;
  const isSameRound = a.round === b.round || Math.min(a.round, b.round) === ANY_ROUND;
  return (
    isSameRound && a.restores.every(({ node, atMs }) => (findRestore(b, node) ?? atMs) === atMs)
  );
}

/** Returns `own` itself if it has all entries. */
function mergeGenerations(own: Generation, theirs: Generation): Generation {
  const added = theirs.restores.filter(({ node }) => findRestore(own, node) === undefined);
  const round = Math.max(own.round, theirs.round);
  if (added.length === 0 && round === own.round) return own;
  return { round, restores: [...own.restores, ...added] };
}
