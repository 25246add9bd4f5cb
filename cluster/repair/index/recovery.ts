// Brings a key index and its trees up to date after a kill, from their journal (journal.ts).
// It runs before the store serves, and reads only the keys that the journal names.
//
// Steps:
//  1. Find the hash that the saved trees include for each noted key.
//  2. Read the record and the index entry of each such key. The index engine may have lost its
//     latest entries, or kept some whose records were lost.
//  3. Give up if a record has a hash that its notes rule out. The data is then not what the killed
//     process left, so other keys may differ too.
//  4. Give up unless the data is proven to be no older than the checkpoint: a record has the hash
//     that a noted put gave it, or the files have the fingerprint that was noted last.
//  5. Correct the index and the trees.
//
// The journal stays valid throughout, so a second kill only repeats the recovery.

import type { Engine } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { findPartitionPoint } from "../../../engines/partition-point.ts";
import { positionOf } from "../../ring/position.ts";
import type { NodeProbes } from "../../runtime.ts";
import { NO_HASH, tryComputeRecordHash } from "../../versioning/codec.ts";
import { toMapKey } from "../../wire/bytes.ts";
import { type ClosedIndex, decodeTrees, type IndexFolder } from "./folder.ts";
import type { HashTree } from "./hash-trees.ts";
import {
  decodeChange,
  type IndexJournal,
  type JournalContent,
  JournalKind,
  type Write,
} from "./journal.ts";
import type { KeyHashIndex } from "./key-index.ts";

/** An engine that reads on other threads gets this many keys at a time. */
const READ_BATCH_KEYS = 256;

/** The reason for a rebuild that also proves that the data was replaced. */
export const RULED_OUT = "a record is not one that the journal allows";

interface RecoveryParts {
  readonly data: Engine;
  readonly index: KeyHashIndex;
  readonly journal: IndexJournal;
  readonly folder: IndexFolder;
  readonly probes: NodeProbes;
}

interface NotedKey {
  readonly key: Uint8Array;
  readonly position: number;
  /** The hashes that the record may have, oldest first; empty if it may have any. */
  readonly possible: number[];
  /** The hash that the saved tree includes; undefined if that is the one in the index. */
  inTree: number | undefined;
  inIndex: number;
  /** Undefined for a malformed record. */
  inData: number | undefined;
}

interface Notes {
  readonly trees: HashTree[];
  readonly keys: NotedKey[];
  /** In the order in which the data engine got them. */
  readonly writes: { readonly noted: NotedKey; readonly hash: number }[];
  readonly fingerprint: string | undefined;
}

/**
 * Returns the corrected trees, or the reason why the index must be rebuilt. Partitions that had no
 * tree at the checkpoint have none. Throws EngineError.
 */
export async function recoverIndex(
  { data, index, journal, folder, probes }: RecoveryParts,
  content: JournalContent,
): Promise<{ trees: HashTree[]; keysRead: number } | string> {
  const { trees, keys, writes, fingerprint } = collectNotes(content);
  const read = async (noted: NotedKey): Promise<void> => {
    noted.inData = await readHash(data, noted.key);
    noted.inIndex = await index.get(noted.position, noted.key);
  };
  for (let start = 0; start < keys.length; start += READ_BATCH_KEYS) {
    await Promise.all(keys.slice(start, start + READ_BATCH_KEYS).map(read));
  }
  if (keys.some(({ inData }) => inData === undefined)) return "a record is malformed";
  const isRuledOut = ({ inData, possible }: NotedKey): boolean =>
    possible.length > 0 && !possible.includes(inData!);
  if (keys.some(isRuledOut)) return RULED_OUT;
  const hasPut = writes.some(({ noted, hash }) => hash !== NO_HASH && hash === noted.inData);
  if (!hasPut && !folder.hadFingerprint(fingerprint)) {
    return "the files of the data have changed, and no write shows that they are current";
  }
  journal.resume(content.endOffset);
  const kept = 1 + writes.findLastIndex(({ noted, hash }) => hash === noted.inData);
  for (const { noted, hash } of writes.slice(0, kept)) journal.recordWrite(noted.key, hash);
  for (const { key, position, possible, inTree, inIndex, inData = NO_HASH } of keys) {
    // The planted bug takes the first noted change of a key for its last.
    const hash = probes.isPlanted("journal-keys-unread") ? (possible[1] ?? inData) : inData;
    if (hash !== inIndex) {
      if (inTree === undefined) journal.noteCorrection(key, inIndex, hash);
      index.put(position, key, hash);
    }
    findTree(trees, position)?.change(position, inTree ?? inIndex, hash);
  }
  return { trees, keysRead: keys.length };
}

/** Like `recoverIndex`, after a clean stop, whose last flush of the data may have failed. */
export async function reopenIndex(
  { data, journal }: RecoveryParts,
  closed: ClosedIndex,
): Promise<ClosedIndex | string> {
  for (const { key, hash } of closed.latestWrites ?? []) {
    if ((await readHash(data, key)) !== hash) return "the data lacks its latest write";
    journal.recordWrite(key, hash);
  }
  return closed;
}

/** Whether the data lacks one of these writes. A record that cannot be read proves nothing. */
export async function hasLostWrites(data: Engine, writes: readonly Write[]): Promise<boolean> {
  try {
    for (const { key, hash } of writes) {
      if (((await readHash(data, key)) ?? hash) !== hash) return true;
    }
  } catch (error) {
    if (!(error instanceof EngineError)) throw error;
  }
  return false;
}

/** Returns undefined for a malformed record. */
async function readHash(data: Engine, key: Uint8Array): Promise<number | undefined> {
  const record = await data.get(key);
  return record === undefined ? NO_HASH : tryComputeRecordHash(key, record);
}

/** Performs step 1. */
function collectNotes({ records }: JournalContent): Notes {
  const trees: HashTree[] = [];
  const keys = new Map<string, NotedKey>();
  const writes: Notes["writes"] = [];
  let fingerprint: string | undefined;
  for (const { kind, payload } of records.slice(1)) {
    if (kind === JournalKind.tree) trees.push(...decodeTrees(payload)!);
    if (kind === JournalKind.files) fingerprint = toMapKey(payload);
    if (kind === JournalKind.tree || kind === JournalKind.files) continue;
    const { key, before, after } = decodeChange(payload);
    const text = toMapKey(key);
    const noted = keys.get(text) ?? {
      key,
      position: positionOf(key),
      possible: [],
      inTree: undefined,
      inIndex: NO_HASH,
      inData: undefined,
    };
    keys.set(text, noted);
    const isDoubt = kind === JournalKind.doubt;
    if (isDoubt && before === after) continue;
    const isWrite = kind !== JournalKind.correction;
    if (isWrite) writes.push({ noted, hash: after });
    if (isWrite && noted.possible.length === 0) noted.possible.push(before);
    // The correction that follows a write in doubt says nothing about what a kill leaves of it.
    if (noted.possible.length > 0) noted.possible.push(after);
    // A change that precedes its tree in the journal is already part of that tree.
    if (!isDoubt && findTree(trees, noted.position) !== undefined) noted.inTree ??= before;
  }
  return { trees, keys: [...keys.values()], writes, fingerprint };
}

/** The trees must be in the order of their ends, so only the first can wrap around the ring. */
function findTree(trees: readonly HashTree[], position: number): HashTree | undefined {
  const index = findPartitionPoint(trees, (tree) => tree.partition.to < position);
  const tree = trees[index] ?? trees[0];
  return tree?.partition.has(position) === true ? tree : undefined;
}
