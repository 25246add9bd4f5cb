// Writes the snapshot of one node, in `snapshots/NAME` of its folder:
//
//   KEYSPACE/         a checkpoint of the keyspace's engine
//   KEYSPACE~VOTER    the voter file of a linearizable keyspace
//   ~plan/            the votes on the ring, with `~plan~VOTER`
//   ~OWNERSHIP        the ring; it and its votes are restored if all nodes have lost them
//   ~SNAPSHOT         the manifest; "~" keeps these names apart from those of keyspaces
//
// Earlier releases wrote only the checkpoints.
//
// Invariants:
//  I1. The manifest is written before the first checkpoint, and is complete after the last one.

import path from "node:path";
import type { Engine } from "../../engines/engine.ts";
import { EngineError, ignoreIoErrors, ioError } from "../../engines/errors.ts";
import { measureFiles } from "../../engines/storage/file-tree.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { makeFolder, replaceFile } from "../../engines/storage/folder.ts";
import { checksumBytes } from "../../engines/storage/record.ts";
import { ClusterError } from "../errors.ts";
import type { Ownership } from "../ownership/ownership.ts";
import { OWNERSHIP_FILE_NAME } from "../ownership/ownership-file.ts";
import { encodeRing } from "../ring/ring.ts";
import type { Runtime } from "../runtime.ts";
import { NODE_NAME } from "../wire/bytes.ts";

export const MANIFEST_FILE = "~SNAPSHOT";
/** The file with the ring, from the folder of a node. */
export const OWNERSHIP_PATH = path.join("plan", "known", OWNERSHIP_FILE_NAME);
export const PLAN_NAME = "~plan";
export const RING_FILE = "~OWNERSHIP";
export const VOTER_SUFFIX = "~VOTER";

export interface SnapshotManifest {
  readonly format: 1;
  readonly cluster: string;
  readonly node: string;
  readonly ringVersion: number;
  /** The result of `hashRing`; null if the ring was changing. */
  readonly ringHash: number | null;
  /** The keyspaces that the node was rebuilding. */
  readonly lacking: readonly string[];
  /** The time on the node's clock, in ISO 8601. */
  readonly takenAt: string;
  readonly isComplete: boolean;
  /** The size of each other file. Engines notice damage, but not that a log has lost its end. */
  readonly sizes: Readonly<Record<string, number>>;
}

export interface SnapshotSource {
  readonly keyspace: string;
  readonly engine: Engine;
  readonly isLacking: boolean;
  /** The path of the voter file, if the keyspace is linearizable. */
  readonly voterFile?: string;
}

interface SnapshotOptions {
  readonly runtime: Runtime;
  /** The folder of the node. */
  readonly dir: string;
  readonly name: string;
  readonly sources: readonly SnapshotSource[];
  readonly getOwnership: () => Ownership;
}

export function isSnapshotName(name: string): boolean {
  return NODE_NAME.test(name) && name !== "." && name !== "..";
}

/** @throws ClusterError CLUSTER_SETTINGS for an invalid name */
export function getSnapshotDir(dir: string, name: string): string {
  if (isSnapshotName(name)) return path.join(dir, "snapshots", name);
  const advice = 'use 1 to 64 letters, digits or "._-"';
  const message = `invalid snapshot name ${JSON.stringify(name)}: ${advice}`;
  throw new ClusterError("CLUSTER_SETTINGS", message);
}

/** Returns the names of a node's snapshots; none if they cannot be listed. */
export function listSnapshots(files: FileSystem, dir: string): string[] {
  let names: string[] = [];
  ignoreIoErrors(() => {
    names = files.listSync(path.join(dir, "snapshots")).filter(isSnapshotName);
  });
  return names;
}

export function hashRing({ ring }: Ownership): number {
  return checksumBytes(new TextEncoder().encode(encodeRing(ring)), 0);
}

/** Throws EngineError and ClusterError. */
export async function writeSnapshot(options: SnapshotOptions): Promise<void> {
  const { runtime, name, sources, getOwnership } = options;
  const { files, nodeId: node } = runtime;
  const dir = getSnapshotDir(options.dir, name);
  const { name: engine, supports } = sources[0]!.engine;
  if (!supports.checkpoint) {
    const advice = "stop the node and copy its folder instead";
    const message = `engine ${engine} has no checkpoints, which a snapshot needs: ${advice}`;
    throw new ClusterError("CLUSTER_SETTINGS", message);
  }
  if (files.listSync(dir).length > 0) {
    const message = `${dir} is not empty: delete that snapshot, or choose another name`;
    throw new EngineError("ENGINE_WRONG_FOLDER", message);
  }
  const ownership = getOwnership();
  const takenAt = new Date(runtime.clock.wallMs()).toISOString();
  const writeManifest = (isComplete: boolean): void => {
    const { [MANIFEST_FILE]: _, ...sizes } = measureFiles(files, dir);
    const isStable = ownership.step === "stable" && getOwnership().epoch === ownership.epoch;
    const manifest: SnapshotManifest = {
      ...{ format: 1, cluster: ownership.cluster, node, takenAt, isComplete },
      ringVersion: ownership.ring.epoch,
      ringHash: isStable ? hashRing(ownership) : null,
      lacking: sources.filter(({ isLacking }) => isLacking).map(({ keyspace }) => keyspace),
      sizes,
    };
    const text = `${JSON.stringify(manifest, null, 2)}\n`;
    writeFile(files, dir, MANIFEST_FILE, () => new TextEncoder().encode(text));
  };
  try {
    writeManifest(false);
    for (const { keyspace, engine: source, voterFile } of sources) {
      // The voter file comes first, since it may state that certain records have been recovered.
      if (voterFile)
        writeFile(files, dir, keyspace + VOTER_SUFFIX, () => files.readFileSync(voterFile));
      await source.checkpoint(path.join(dir, keyspace));
    }
    const known = path.join(options.dir, OWNERSHIP_PATH);
    if (files.existsSync(known)) writeFile(files, dir, RING_FILE, () => files.readFileSync(known));
    writeManifest(true);
  } catch (error) {
    // The name can then be used again.
    files.removeTreeSync?.(dir);
    throw error;
  }
}

function writeFile(files: FileSystem, dir: string, name: string, read: () => Uint8Array): void {
  try {
    makeFolder(files, dir);
    replaceFile(files, dir, name, read());
  } catch (error) {
    throw ioError(error, "cannot write a snapshot", path.join(dir, name));
  }
}
