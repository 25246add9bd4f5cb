// Restores a snapshot (manifest.ts) into the folders of stopped nodes.
//
// Steps:
//  1. Check every node and its snapshot, and change nothing if one is unfit (restore-plan.ts).
//  2. Mark every node, so that it does not start.
//  3. For each keyspace, copy the checkpoint to a new store, which replaces the current one. That
//     one stays in its folder. When the whole cluster is restored, the hints are replaced too, and
//     a new generation begins.
//  4. Remove the marks.
//
// After an interruption, the same steps complete the restore.

import path from "node:path";
import { listDataFiles } from "../../engines/storage/file-tree.ts";
import { makeFolder, replaceFile } from "../../engines/storage/folder.ts";
import type { Keyspace } from "../keyspace.ts";
import { createIntroduction } from "../ownership/admission.ts";
import type { Ownership } from "../ownership/ownership.ts";
import { OwnershipFile } from "../ownership/ownership-file.ts";
import { RESTORE_MARKS, StoreFolder, VOTER_PATH } from "../repair/store-folder.ts";
import { chooseRestoreMs, readGeneration, writeGeneration } from "../rollback/generation.ts";
import { PEERS_FOLDER } from "../rollback/peer-stamps.ts";
import { OWNERSHIP_PATH, PLAN_NAME, RING_FILE, VOTER_SUFFIX } from "./manifest.ts";
import { RESTORING_FILE } from "./restore-mark.ts";
import {
  type FoundSnapshot,
  type NodeToRestore,
  planRestore,
  type RestoreRequest,
  readOwnership,
} from "./restore-plan.ts";

/** The operations that a `FileSystem` lacks. They throw the errors of the operating system. */
export interface TreeOperations {
  /** Copies a file durably, and creates its folder. An empty folder may be listed like a file. */
  readonly copy: (source: string, target: string) => void;
  readonly renameFolder: (from: string, to: string) => void;
  /** Does nothing if the folder is absent. */
  readonly removeFolder: (dir: string) => void;
}

export interface RestoreTask extends RestoreRequest {
  readonly tree: TreeOperations;
  readonly wallMs: number;
  /** The command that a node names if it finds the restore interrupted. */
  readonly command: string;
  readonly onProgress: (node: string, keyspace: string) => void;
}

export interface RestoredNode {
  readonly id: string;
  /** False if the node has no such snapshot, and copies its data from the others instead. */
  readonly hasSnapshot: boolean;
  /** Undefined if an earlier release took the snapshot. */
  readonly takenAt: string | undefined;
  /** The folders that hold the data from before the restore. */
  readonly setAside: readonly string[];
}

export interface RestoreOutcome {
  readonly nodes: readonly RestoredNode[];
  readonly warning: string | undefined;
}

/** Throws ClusterError, EngineError, and the errors of the operating system. */
export function restoreNodes(task: RestoreTask): RestoreOutcome {
  const { files, command, extent } = task;
  const { steps, round, newOwnership, warning } = planRestore(task);
  const known = steps.flatMap(({ node }) => readGeneration(files, node.dir) ?? []);
  const restore = new Restore(task, chooseRestoreMs(task.wallMs, known));
  for (const { node } of steps) {
    makeFolder(files, node.dir);
    replaceFile(files, node.dir, RESTORING_FILE, new TextEncoder().encode(`${command}\n`));
  }
  const nodes = steps.map(({ node, snapshot }) => restore.restoreNode(node, snapshot, round));
  for (const { node, snapshot } of extent === "cluster" ? steps : []) {
    if (newOwnership !== undefined) restore.replaceRing(node, newOwnership);
    else if (snapshot !== undefined) restore.restoreLostRing(node, snapshot);
  }
  for (const { node } of steps) {
    files.removeSync(path.join(node.dir, RESTORING_FILE));
    files.syncDirSync(node.dir);
  }
  return { nodes, warning };
}

class Restore {
  readonly #task: RestoreTask;
  /** The time of the restore, which is also the id of the new stores. */
  readonly #atMs: number;

  constructor(task: RestoreTask, atMs: number) {
    this.#task = task;
    this.#atMs = atMs;
  }

  restoreNode(node: NodeToRestore, snapshot: FoundSnapshot | undefined, round: number) {
    const { files, tree, name, extent, onProgress } = this.#task;
    const reason = `the snapshot ${name} was restored`;
    const setAside = node.keyspaces.flatMap((keyspace) => {
      onProgress(node.id, keyspace.name);
      return this.#replaceStore(path.join(node.dir, "keyspaces", keyspace.name), reason, (dir) => {
        if (snapshot !== undefined) this.#fillStore(dir, keyspace, snapshot);
      });
    });
    if (extent === "cluster") {
      setAside.push(...this.#replaceStore(path.join(node.dir, "hints"), reason));
      tree.removeFolder(path.join(node.dir, PEERS_FOLDER));
    }
    // A node that is restored alone takes the generation of the others.
    const restores = [{ node: node.id, atMs: this.#atMs }];
    const generation = extent === "cluster" ? { round, restores } : undefined;
    writeGeneration(files, node.dir, { generation, era: this.#atMs });
    const takenAt = snapshot?.manifest?.takenAt;
    return { id: node.id, hasSnapshot: snapshot !== undefined, takenAt, setAside };
  }

  /** The ring comes last, since it tells a repeated restore that this step is done. */
  restoreLostRing(node: NodeToRestore, snapshot: FoundSnapshot): void {
    const { files } = this.#task;
    const ringFile = path.join(snapshot.dir, RING_FILE);
    const file = path.join(node.dir, OWNERSHIP_PATH);
    if (readOwnership(files, file) !== undefined || !files.existsSync(ringFile)) return;
    const keyspace = { name: PLAN_NAME, conflicts: "linearizable" } as const;
    this.#replaceStore(getRegisterDir(node), "the ring was lost", (dir) =>
      this.#fillStore(dir, keyspace, snapshot),
    );
    const { dir, base } = path.parse(file);
    makeFolder(files, dir);
    replaceFile(files, dir, base, files.readFileSync(ringFile));
  }

  /** The first ring of a cluster is not voted on, so its register is empty. */
  replaceRing(node: NodeToRestore, ownership: Ownership): void {
    this.#replaceStore(getRegisterDir(node), "the ring of a snapshot was taken over");
    const dir = path.dirname(path.join(node.dir, OWNERSHIP_PATH));
    const introduction = createIntroduction(node.id, undefined, node.keyspaces);
    new OwnershipFile(this.#task.files, dir, introduction).write(ownership);
  }

  /** Returns the folder of the replaced store, if there was one. */
  #replaceStore(firstDir: string, reason: string, fill?: (dir: string) => void): string[] {
    const { files, tree } = this.#task;
    const folder = new StoreFolder(files, firstDir);
    const staged = `${firstDir}~restore.tmp`;
    tree.removeFolder(staged);
    makeFolder(files, staged);
    fill?.(staged);
    const exists = files.existsSync(folder.dir);
    if (exists) {
      folder.markOutdated(reason);
      folder.markIncomplete();
    }
    tree.renameFolder(staged, folder.nextDir);
    files.syncDirSync(path.dirname(firstDir));
    return exists ? [folder.dir] : [];
  }

  #fillStore(
    dir: string,
    { name, conflicts }: Pick<Keyspace, "name" | "conflicts">,
    snapshot: FoundSnapshot,
  ): void {
    const { files, tree, extent } = this.#task;
    const store = new StoreFolder(files, dir);
    const checkpoint = path.join(snapshot.dir, name);
    for (const source of listDataFiles(files, checkpoint)) {
      tree.copy(source, path.join(store.dataDir, path.relative(checkpoint, source)));
    }
    const voterFile = checkpoint + VOTER_SUFFIX;
    if (files.existsSync(voterFile)) tree.copy(voterFile, path.join(dir, VOTER_PATH));
    const isLacking = snapshot.manifest?.lacking.includes(name) === true;
    if (conflicts !== "linearizable" && !isLacking) store.markComplete();
    replaceFile(files, dir, RESTORE_MARKS[extent], new TextEncoder().encode(`${this.#atMs}\n`));
  }
}

function getRegisterDir({ dir }: NodeToRestore): string {
  return path.join(dir, "plan", "register");
}
