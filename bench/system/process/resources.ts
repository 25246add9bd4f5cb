// The kinds of resources that a benchmark must clean up, and how to remove each kind.

import fs from "node:fs";

export type Resource =
  /** A negative id names a process group, as in kill(2). */
  | { readonly kind: "process"; readonly pid: number }
  /**
   * `parents` are the directories created for this one, outermost first. They are removed only if
   * empty.
   */
  | { readonly kind: "folder"; readonly path: string; readonly parents: readonly string[] }
  | { readonly kind: "controlGroup"; readonly path: string };

/**
 * Removes a resource. Returns false if it still exists, for example because a killed process is
 * still using it.
 */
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
    // A process that cannot be signalled has exited. Do not retry, because its PID may be reused.
    return resource.kind === "process" || (error as NodeJS.ErrnoException).code === "ENOENT";
  }
}

/** Removes the folders created by `makeFolders`, if they are empty. */
export function removeFolders(created: readonly string[]): void {
  for (const dir of created.toReversed()) {
    try {
      fs.rmdirSync(dir);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") return;
    }
  }
}
