// A file that keeps a node from starting while a restore has replaced only some of the stores.

import path from "node:path";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { ClusterError } from "../errors.ts";

/** The file is in the node's folder, and holds the command that completes the restore. */
export const RESTORING_FILE = "RESTORING";

/** @throws ClusterError CLUSTER_SETTINGS */
export function checkNotRestoring(files: FileSystem, dir: string): void {
  const file = path.join(dir, RESTORING_FILE);
  if (!files.existsSync(file)) return;
  const command = new TextDecoder().decode(files.readFileSync(file)).trim();
  const message = `a restore of ${dir} was interrupted: complete it with ${command}`;
  throw new ClusterError("CLUSTER_SETTINGS", message);
}
