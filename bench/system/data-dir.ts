// Temporary folders for the data of runs. They are removed when the process ends, except after kill
// -9. Leftovers are recognized by the process id in their name.

import fs from "node:fs";
import path from "node:path";
import { ioError } from "../../engines/errors.ts";
import { atExit } from "./at-exit.ts";

const NAME = /^ringbench-data-(?:(\d+)-)?\w{6}$/;

export class DataDir {
  readonly path: string;
  readonly #parent: string;
  /** Parent folders that were created, the outermost first. */
  readonly #made: readonly string[];
  readonly #forget: () => void;

  /**
   * Throws ENGINE_IO when the folder cannot be created.
   *
   * @param parent created if necessary, and then removed at the end if it is empty.
   */
  constructor(parent: string) {
    this.#parent = path.resolve(parent);
    this.#made = makeFolders(this.#parent);
    const prefix = path.join(this.#parent, `ringbench-data-${process.pid}-`);
    try {
      this.path = fs.mkdtempSync(prefix);
    } catch (cause) {
      throw ioError(cause, `cannot make a folder for data in ${this.#parent}`);
    }
    this.#forget = atExit(() => this.#remove());
  }

  /** Creates an empty folder within this one, replacing an existing one, and returns its path. */
  emptyDir(name: string): string {
    const dir = path.join(this.path, name);
    fs.rmSync(dir, { recursive: true, force: true });
    return dir;
  }

  /** Lets other users reach what is in it by name, as servers that run as somebody else. */
  letThrough(): void {
    fs.chmodSync(this.path, 0o711);
  }

  close(): void {
    this.#forget();
    this.#remove();
  }

  #remove(): void {
    fs.rmSync(this.path, { recursive: true, force: true });
    removeFolders(this.#made);
  }
}

/**
 * Creates a folder and its missing parents one by one, since `mkdirSync` with `recursive` hangs if
 * a parent exists but does not allow new folders, as in /proc. Returns the created folders, the
 * outermost first. Throws ENGINE_IO or ENGINE_NO_SPACE without leaving any of them.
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
    throw ioError(cause, `cannot make the folder ${dir}`);
  }
  return made;
}

/** Returns false when another process has just created it. */
function makeOne(dir: string): boolean {
  try {
    fs.mkdirSync(dir);
    return true;
  } catch (error) {
    if (fs.statSync(dir, { throwIfNoEntry: false })?.isDirectory()) return false;
    throw error;
  }
}

/** Removes the folders created by `makeFolders`, if they are empty. */
export function removeFolders(made: readonly string[]): void {
  for (const each of [...made].reverse()) {
    try {
      fs.rmdirSync(each);
    } catch {
      return;
    }
  }
}

/**
 * Finds data folders of killed runs in `parent` and its immediate subfolders, since the data of a
 * run may be next to its report.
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
