// The layout of one node's part of a snapshot, in `snapshots/NAME` of its folder:
//
//   KEYSPACE/         a checkpoint of the keyspace's engine
//   KEYSPACE~VOTER    the voter file of a linearizable keyspace
//   ~plan/            the votes on the ring, with `~plan~VOTER`
//   ~OWNERSHIP        the ring; it and its votes are restored if all nodes have lost them
//   ~SNAPSHOT         the manifest; "~" keeps these names apart from those of keyspaces
//
// Earlier releases wrote only the checkpoints, or a manifest without a round.

import path from "node:path";
import { z } from "zod";
import { ignoreIoErrors } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { checksumBytes } from "../../engines/storage/record.ts";
import { ClusterError } from "../errors.ts";
import type { Ownership } from "../ownership/ownership.ts";
import { OWNERSHIP_FILE_NAME } from "../ownership/ownership-file.ts";
import { encodeRing } from "../ring/encoding.ts";
import type { NodeId } from "../runtime.ts";
import { NODE_NAME } from "../wire/bytes.ts";

export const MANIFEST_FILE = "~SNAPSHOT";
/** The file with the ring, from the folder of a node. */
export const OWNERSHIP_PATH = path.join("plan", "known", OWNERSHIP_FILE_NAME);
export const PLAN_NAME = "~plan";
export const RING_FILE = "~OWNERSHIP";
export const VOTER_SUFFIX = "~VOTER";

/** One command that takes a snapshot on several nodes. */
export interface SnapshotRound {
  /** A number above 1 that no other round has, such as its time in ms. */
  readonly id: number;
  /** The nodes that take part. */
  readonly nodes: readonly NodeId[];
}

const manifestSchema = z.object({
  format: z.literal(1),
  cluster: z.string(),
  node: z.string(),
  ringVersion: z.int(),
  /** The result of `hashRing`; null if the ring was changing. */
  ringHash: z.int().nullable(),
  /** The keyspaces that the node was rebuilding. */
  lacking: z.array(z.string()).readonly(),
  /** The time on the node's clock, in ISO 8601. */
  takenAt: z.string(),
  isComplete: z.boolean(),
  /** The size of each other file. Engines notice damage, but not that a log has lost its end. */
  sizes: z.record(z.string(), z.int()),
  /** Absent if the node took the snapshot on its own. */
  round: z.object({ id: z.int(), nodes: z.array(z.string()).readonly() }).optional(),
});

export type SnapshotManifest = z.infer<typeof manifestSchema>;

/** Returns undefined if an earlier release wrote no manifest. */
export function readManifest(
  files: FileSystem,
  dir: string,
): SnapshotManifest | "damaged" | undefined {
  const file = path.join(dir, MANIFEST_FILE);
  try {
    if (!files.existsSync(file)) return undefined;
    return manifestSchema.parse(JSON.parse(new TextDecoder().decode(files.readFileSync(file))));
  } catch {
    return "damaged";
  }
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
