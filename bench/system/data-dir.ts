// Temporary directories for the data of runs. They are removed no matter how the process exits.
// Directories left behind by a power loss are recognised by the process ID in their name.

import fs from "node:fs";
import path from "node:path";
import { ioError } from "../../engines/errors.ts";
import { isDirectory, listEntries } from "./files.ts";
import { removeOnExit } from "./process/reaper.ts";
import { removeFolders } from "./process/resources.ts";

const DATA_DIR_NAME = /^ringbench-data-(?:(\d+)-)?\w{6}$/;

const openDirs = new Set<DataDir>();

export class DataDir {
  readonly path: string;
  /** The parent directories that had to be created, outermost first. */
  readonly #parents: readonly string[];
  readonly #release: () => void;

  /**
   * Throws ENGINE_IO if the directory cannot be created.
   *
   * @param parent is created if it is missing, in which case it is removed at the end if it is
   *        empty
   */
  constructor(parent: string) {
    const absolute = path.resolve(parent);
    // When concurrent runs share a parent directory, the first run creates it and the last must
    // remove it.
    const shared = [...openDirs]
      .flatMap((other) => other.#parents)
      .filter((dir) => `${absolute}${path.sep}`.startsWith(`${dir}${path.sep}`));
    this.#parents = [...new Set([...shared, ...makeFolders(absolute)])];
    const prefix = path.join(absolute, `ringbench-data-${process.pid}-`);
    try {
      this.path = fs.mkdtempSync(prefix);
    } catch (cause) {
      throw ioError(cause, `cannot create a data directory in ${absolute}`);
    }
    this.#release = removeOnExit({ kind: "folder", path: this.path, parents: this.#parents });
    openDirs.add(this);
  }

  /**
   * Returns the path of a subdirectory with the given name, after removing anything that exists
   * there. The caller creates the subdirectory.
   */
  emptyDir(name: string): string {
    const dir = path.join(this.path, name);
    fs.rmSync(dir, { recursive: true, force: true });
    return dir;
  }

  /**
   * Lets other users traverse the directory but not list it, for servers that run as another user.
   */
  allowTraversal(): void {
    fs.chmodSync(this.path, 0o711);
  }

  close(): void {
    openDirs.delete(this);
    fs.rmSync(this.path, { recursive: true, force: true });
    removeFolders(this.#parents);
    this.#release();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/**
 * Creates a directory and its missing parents one at a time, because a recursive `mkdirSync` hangs
 * if a parent exists but does not allow new directories, as in /proc. Returns the created
 * directories, outermost first. On failure, removes them and throws ENGINE_IO or ENGINE_NO_SPACE.
 */
export function makeFolders(dir: string): string[] {
  const missing: string[] = [];
  for (
    let ancestor = path.resolve(dir);
    !fs.existsSync(ancestor);
    ancestor = path.dirname(ancestor)
  ) {
    missing.unshift(ancestor);
  }
  const created: string[] = [];
  try {
    for (const ancestor of missing) if (tryMakeFolder(ancestor)) created.push(ancestor);
  } catch (cause) {
    removeFolders(created);
    throw ioError(cause, `cannot create the directory ${dir}`);
  }
  return created;
}

/** Creates one directory. Returns false if another process has just created it. */
function tryMakeFolder(dir: string): boolean {
  try {
    fs.mkdirSync(dir);
    return true;
  } catch (error) {
    if (isDirectory(dir)) return false;
    throw error;
  }
}

/**
 * Finds the data directories of killed runs in `parent`. Also searches its immediate
 * subdirectories, because a run's data may be stored next to its report.
 */
export function findLeftoverDataDirs(parent: string): string[] {
  const leftovers: string[] = [];
  for (const name of listFolderNames(parent)) {
    const dir = path.join(parent, name);
    if (isLeftover(name)) leftovers.push(dir);
    else if (!DATA_DIR_NAME.test(name)) {
      const inside = listFolderNames(dir).filter(isLeftover);
      leftovers.push(...inside.map((child) => path.join(dir, child)));
    }
  }
  return leftovers;
}

function listFolderNames(dir: string): string[] {
  return listEntries(dir).flatMap((entry) => (entry.isDirectory() ? entry.name : []));
}

function isLeftover(name: string): boolean {
  const match = DATA_DIR_NAME.exec(name);
  return match !== null && (match[1] === undefined || !isRunning(Number(match[1])));
}

/** Whether a process with this id exists. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // The process exists but belongs to another user.
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

export function findExistingAncestor(dir: string): string {
  return fs.existsSync(dir) ? dir : findExistingAncestor(path.dirname(path.resolve(dir)));
}
