// Temporary directories for the data of runs. They are removed no matter how the process exits.
// Directories left behind by a power loss are recognised by the process ID in their name.

import fs from "node:fs";
import path from "node:path";
import { ioError } from "../../engines/errors.ts";
import { removeAtEnd } from "./reaper.ts";
import { removeFolders } from "./resources.ts";

const NAME = /^ringbench-data-(?:(\d+)-)?\w{6}$/;

const open = new Set<DataDir>();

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
    const shared = [...open]
      .flatMap((other) => other.#parents)
      .filter((dir) => `${absolute}${path.sep}`.startsWith(`${dir}${path.sep}`));
    this.#parents = [...new Set([...shared, ...makeFolders(absolute)])];
    const prefix = path.join(absolute, `ringbench-data-${process.pid}-`);
    try {
      this.path = fs.mkdtempSync(prefix);
    } catch (cause) {
      throw ioError(cause, `cannot create a data directory in ${absolute}`);
    }
    this.#release = removeAtEnd({ kind: "folder", path: this.path, parents: this.#parents });
    open.add(this);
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
  letThrough(): void {
    fs.chmodSync(this.path, 0o711);
  }

  close(): void {
    open.delete(this);
    fs.rmSync(this.path, { recursive: true, force: true });
    removeFolders(this.#parents);
    this.#release();
  }
}

/**
 * Creates a directory and its missing parents one at a time, because a recursive `mkdirSync` hangs
 * if a parent exists but does not allow new directories, as in /proc. Returns the created
 * directories, outermost first. On failure, removes them and throws ENGINE_IO or ENGINE_NO_SPACE.
 */
export function makeFolders(dir: string): string[] {
  const missing: string[] = [];
  for (let each = path.resolve(dir); !fs.existsSync(each); each = path.dirname(each)) {
    missing.unshift(each);
  }
  const made: string[] = [];
  try {
    for (const each of missing) if (makeOne(each)) made.push(each);
  } catch (cause) {
    removeFolders(made);
    throw ioError(cause, `cannot create the directory ${dir}`);
  }
  return made;
}

/** Creates one directory. Returns false if another process has just created it. */
function makeOne(dir: string): boolean {
  try {
    fs.mkdirSync(dir);
    return true;
  } catch (error) {
    if (fs.statSync(dir, { throwIfNoEntry: false })?.isDirectory()) return false;
    throw error;
  }
}

/**
 * Finds the data directories of killed runs in `parent`. Also searches its immediate
 * subdirectories, because a run's data may be stored next to its report.
 */
export function leftoverDataDirs(parent: string): string[] {
  const left: string[] = [];
  for (const name of folderNames(parent)) {
    const dir = path.join(parent, name);
    if (isLeftover(name)) left.push(dir);
    else if (!NAME.test(name)) {
      const inside = folderNames(dir).filter(isLeftover);
      left.push(...inside.map((each) => path.join(dir, each)));
    }
  }
  return left;
}

function folderNames(dir: string): string[] {
  try {
    const entries = fs.readdirSync(dir, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  } catch {
    return [];
  }
}

function isLeftover(name: string): boolean {
  const match = NAME.exec(name);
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
