// Writes this node's part of a snapshot (manifest.ts). A round has two steps:
//
//  1. Every node prepares: it checks that it can take part, and stops removing records.
//  2. Every node writes its checkpoints, and then removes records again.
//
// Without step 1, a hinted write could move from a node that has yet to write its checkpoint to one
// that has, and be in neither. A tombstone could vanish in the same way.
//
// Invariants:
//  I1. The manifest is written before the first checkpoint, and is complete after the last one.
//  I2. A complete snapshot is of one stable ring.

import path from "node:path";
import type { Engine } from "../../engines/engine.ts";
import { EngineError, ioError } from "../../engines/errors.ts";
import { measureFiles } from "../../engines/storage/file-tree.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { makeFolder, replaceFile } from "../../engines/storage/folder.ts";
import { ClusterError } from "../errors.ts";
import type { Ownership } from "../ownership/ownership.ts";
import { sealCheckpoint } from "../rollback/seal.ts";
import type { Runtime } from "../runtime.ts";
import {
  getSnapshotDir,
  hashRing,
  listSnapshots,
  MANIFEST_FILE,
  OWNERSHIP_PATH,
  RING_FILE,
  readManifest,
  type SnapshotManifest,
  type SnapshotRound,
  VOTER_SUFFIX,
} from "./manifest.ts";
import { describePart, type SnapshotPart } from "./parts.ts";

/** A round whose command has ended after step 1 is given up after this time. */
const PREPARED_MS = 60_000;

export interface SnapshotSource {
  readonly keyspace: string;
  readonly engine: Engine;
  readonly isLacking: boolean;
  /** The path of the voter file, if the keyspace is linearizable. */
  readonly voterFile?: string;
}

interface SnapshotsParts {
  readonly runtime: Runtime;
  /** The folder of the node. */
  readonly dir: string;
  readonly listSources: () => readonly SnapshotSource[];
  readonly getOwnership: () => Ownership;
}

export class Snapshots {
  readonly #parts: SnapshotsParts;
  /** The ownership epoch in which each open round was prepared, by the id of the round. */
  readonly #prepared = new Map<number, number>();
  #writingCount = 0;

  constructor(parts: SnapshotsParts) {
    this.#parts = parts;
  }

  /** Whether the node must not remove tombstones, or its copies of other nodes' keys. */
  get keepsRecords(): boolean {
    if (this.#parts.runtime.probes.isPlanted("snapshot-unprepared")) return false;
    return this.#prepared.size + this.#writingCount > 0;
  }

  listParts(): SnapshotPart[] {
    const { runtime, dir, getOwnership } = this.#parts;
    return listSnapshots(runtime.files, dir).map((name) => {
      const manifest = readManifest(runtime.files, getSnapshotDir(dir, name));
      return describePart(name, manifest, getOwnership());
    });
  }

  /** Performs step 1. Throws EngineError and ClusterError. */
  prepare(name: string, round: number): void {
    const { runtime, getOwnership } = this.#parts;
    this.#checkWritable(name);
    this.#prepared.set(round, getOwnership().epoch);
    runtime.timers.after(PREPARED_MS, () => this.#prepared.delete(round));
  }

  /** Performs step 2, or takes a snapshot without a round. Throws EngineError and ClusterError. */
  async write(name: string, round?: SnapshotRound): Promise<void> {
    const { runtime, getOwnership } = this.#parts;
    const epoch = round === undefined ? getOwnership().epoch : this.#prepared.get(round.id);
    if (round !== undefined) this.#prepared.delete(round.id);
    if (epoch === undefined) {
      const problem = `${runtime.nodeId} has restarted or waited too long since the snapshot began`;
      throw new ClusterError("CLUSTER_TIMEOUT", `${problem}: take it again`);
    }
    const dir = this.#checkWritable(name);
    this.#writingCount++;
    try {
      await this.#writePart(dir, epoch, round);
    } catch (error) {
      // The name can then be used again.
      runtime.files.removeTreeSync?.(dir);
      throw error;
    } finally {
      this.#writingCount--;
    }
  }

  /** Returns the folder of the snapshot. */
  #checkWritable(name: string): string {
    const { runtime, listSources, getOwnership } = this.#parts;
    const dir = getSnapshotDir(this.#parts.dir, name);
    const { name: engine, supports } = listSources()[0]!.engine;
    if (!supports.checkpoint) {
      const advice = "stop the node and copy its folder instead";
      const message = `engine ${engine} has no checkpoints, which a snapshot needs: ${advice}`;
      throw new ClusterError("CLUSTER_SETTINGS", message);
    }
    if (runtime.files.listSync(dir).length > 0) {
      const message = `${dir} is not empty: delete that snapshot, or choose another name`;
      throw new EngineError("ENGINE_WRONG_FOLDER", message);
    }
    if (getOwnership().step !== "stable") throw createRingChangeError();
    return dir;
  }

  async #writePart(dir: string, epoch: number, round: SnapshotRound | undefined): Promise<void> {
    const { runtime, listSources, getOwnership } = this.#parts;
    const { files, nodeId: node } = runtime;
    const ownership = getOwnership();
    const sources = listSources();
    const takenAt = new Date(runtime.clock.wallMs()).toISOString();
    const writeManifest = (isComplete: boolean): void => {
      if (getOwnership().epoch !== epoch) throw createRingChangeError();
      const { [MANIFEST_FILE]: _, ...sizes } = measureFiles(files, dir);
      const manifest: SnapshotManifest = {
        ...{ format: 1, cluster: ownership.cluster, node, takenAt, isComplete, round },
        ringVersion: ownership.ring.epoch,
        ringHash: hashRing(ownership),
        lacking: sources.filter(({ isLacking }) => isLacking).map(({ keyspace }) => keyspace),
        sizes,
      };
      const text = `${JSON.stringify(manifest, null, 2)}\n`;
      writeFile(files, dir, MANIFEST_FILE, () => new TextEncoder().encode(text));
    };
    writeManifest(false);
    for (const { keyspace, engine, voterFile } of sources) {
      // The voter file comes first, since it may state that certain records have been recovered.
      if (voterFile)
        writeFile(files, dir, keyspace + VOTER_SUFFIX, () => files.readFileSync(voterFile));
      await engine.checkpoint(path.join(dir, keyspace));
      await sealCheckpoint(files, path.join(dir, keyspace));
    }
    const known = path.join(this.#parts.dir, OWNERSHIP_PATH);
    if (files.existsSync(known)) writeFile(files, dir, RING_FILE, () => files.readFileSync(known));
    writeManifest(true);
  }
}

export function createRingChangeError(): ClusterError {
  const problem = "the ring is changing, so a snapshot could not be restored";
  const advice = "take it once `cluster status` shows no ring change";
  return new ClusterError("CLUSTER_CHANGE", `${problem}: ${advice}`);
}

function writeFile(files: FileSystem, dir: string, name: string, read: () => Uint8Array): void {
  try {
    makeFolder(files, dir);
    replaceFile(files, dir, name, read());
  } catch (error) {
    throw ioError(error, "cannot write a snapshot", path.join(dir, name));
  }
}
