// What a benchmark must not leave behind, and how each kind is removed.

import fs from "node:fs";

export type Resource =
  /** A negative id names a process group, as in kill(2). */
  | { readonly kind: "process"; readonly pid: number }
  /** `parents` were created for the folder, the outermost first; they go only if they are empty. */
  | { readonly kind: "folder"; readonly path: string; readonly parents: readonly string[] }
  | { readonly kind: "controlGroup"; readonly path: string };

/** Returns false if it is still there, as when a killed process has yet to leave it. */
export function tryRemove(resource: Resource): boolean {
  try {
    if (resource.kind === "process") process.kill(resource.pid, "SIGKILL");
    else if (resource.kind === "controlGroup") fs.rmdirSync(resource.path);
    else {
      fs.rmSync(resource.path, { recursive: true, force: true });
      removeFolders(resource.parents);
    }
    return true;
  } catch (error) {
    // A process that cannot be signalled has ended, and its id must not be used again.
    return resource.kind === "process" || (error as NodeJS.ErrnoException).code === "ENOENT";
  }
}

/** Removes the folders created by `makeFolders`, if they are empty. */
export function removeFolders(made: readonly string[]): void {
  for (const each of made.toReversed()) {
    try {
      fs.rmdirSync(each);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") return;
    }
  }
}
