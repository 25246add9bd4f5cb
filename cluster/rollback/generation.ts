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
//  I2. A generation is durable before the node tells others of it.

import path from "node:path";
import { ioError } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { makeFolder, readReplaced, replaceFile } from "../../engines/storage/folder.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { PEERS_FOLDER } from "./peer-stamps.ts";
import { decodeChecked, encodeChecked } from "./slot-file.ts";
import type { Generation } from "./stamp.ts";

/** It is in the folder `peers`, because the restore of an earlier release deletes that folder. */
const FILE = "GENERATION";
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
}

/** Returns undefined if the file is missing or damaged. Throws EngineError. */
export function readGeneration(files: FileSystem, nodeDir: string): NodeGeneration | undefined {
  const dir = path.join(nodeDir, PEERS_FOLDER);
  try {
    const bytes = readReplaced(files, dir, FILE);
    return bytes && (decodeChecked(bytes) as NodeGeneration | undefined);
  } catch (error) {
    throw ioError(error, "cannot read the generation of the node", path.join(dir, FILE));
  }
}

/** Throws EngineError. */
export function writeGeneration(files: FileSystem, nodeDir: string, content: NodeGeneration): void {
  const dir = path.join(nodeDir, PEERS_FOLDER);
  try {
    makeFolder(files, dir);
    replaceFile(files, dir, FILE, encodeChecked(content));
  } catch (error) {
    throw ioError(error, "cannot save the generation of the node", path.join(dir, FILE));
  }
}

/** Returns a time for a restore that is later than all earlier ones, even if the clock is wrong. */
export function chooseRestoreMs(wallMs: number, known: readonly NodeGeneration[]): number {
  const times = known.flatMap(({ generation = ORIGINAL, era }) => [era, getLatestMs(generation)]);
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
  /** Whether the node's records have another store of that node, and know nothing of this one. */
  readonly knowsOnlyOtherStore: (node: NodeId, store: number) => boolean;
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
  readonly #undecided = new Set<NodeId>();
  #content: NodeGeneration;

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

  /** Compares the generation that a node has reported. Throws EngineError. */
  observe(node: NodeId, theirs: Generation | undefined): void {
    if (theirs === undefined) {
      this.foreign.delete(node);
      this.#undecided.add(node);
      this.foundIfUndecided();
      return;
    }
    this.#undecided.delete(node);
    if (this.current === undefined) this.#adopt(theirs);
    const own = this.current!;
    if (isSameGeneration(own, theirs)) {
      this.foreign.delete(node);
      const merged = mergeGenerations(own, theirs);
      if (merged !== own) this.#save(merged);
      return;
    }
    const isEarlier = getLatestMs(theirs) < getLatestMs(own);
    this.foreign.set(node, { isEarlier });
    const { runtime, isMember } = this.#parts;
    const wasPartOfIt = findRestore(theirs, runtime.nodeId) !== undefined;
    if (!isEarlier && (wasPartOfIt || !isMember())) this.#goBack(node, theirs);
  }

  /** Lets the first member begin a generation if no member has one. Throws EngineError. */
  foundIfUndecided(): void {
    if (this.current !== undefined) return;
    const { runtime, listMembers, onChange } = this.#parts;
    const { nodeId, clock } = runtime;
    if (!listMembers().every((node) => node > nodeId && this.#undecided.has(node))) return;
    // All nodes have gone back together, so a copy from any earlier time must count as older.
    const restores = [{ node: nodeId, atMs: chooseRestoreMs(clock.wallMs(), [this.#content]) }];
    this.#save(this.wasReset || this.era > 0 ? { round: NO_SNAPSHOT, restores } : ORIGINAL);
    onChange();
  }

  #adopt(theirs: Generation): void {
    const { knowsOnlyOtherStore, forgetPeers, onChange } = this.#parts;
    // The time of a restore is also the id of the restored stores.
    const hasMissedIt =
      theirs.round !== NO_SNAPSHOT &&
      theirs.restores.some(({ node, atMs }) => atMs > 0 && knowsOnlyOtherStore(node, atMs));
    // Such a folder is of an earlier release, unless the node has been restored alone since.
    if (hasMissedIt && this.era === 0) this.#save(ORIGINAL);
    else {
      this.#save(this.#addSelf(theirs));
      if (hasMissedIt) forgetPeers();
    }
    onChange();
  }

  #goBack(peer: NodeId, theirs: Generation): void {
    const { runtime, forgetPeers, onGoneBack, onChange } = this.#parts;
    this.#save(this.#addSelf(theirs), chooseRestoreMs(runtime.clock.wallMs(), [this.#content]));
    runtime.probes.mark("a node returned from before a restore of the cluster");
    this.hasGoneBack = true;
    this.foreign.delete(peer);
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

  #save(generation: Generation, era = this.era): void {
    writeGeneration(this.#parts.runtime.files, this.#parts.dir, { generation, era });
    this.#content = { generation, era };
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
