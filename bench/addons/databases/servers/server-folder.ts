// The data directory of a group of local servers, with one subdirectory named after each server.
//
// Invariants:
//  I1. A directory that contains anything else is rejected and left untouched.
//  I2. Only data that this run created is removed; pre-existing data is kept.

import fs from "node:fs";
import path from "node:path";
import { type FolderLock, LOCK_NAME } from "../../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { makeFolders } from "../../../system/data-dir.ts";
import { atExit } from "../../../system/process/at-exit.ts";
import { removeFolders } from "../../../system/process/resources.ts";
import { StoreError } from "../../../system/store-error.ts";

/** The marker file, which lists the servers and shows that ringbench created the directory. */
const MARKER_FILE = "ringbench-servers";
const PORTS_FILE = "ports";
/** The subdirectory that contains the control socket (server-control.ts). */
export const CONTROL_DIR = "control";

export class ServerFolder {
  readonly path: string;
  readonly #names: readonly string[];
  readonly #layout: string | undefined;
  readonly #lock: FolderLock;
  /** The directories that had to be created, outermost first. */
  readonly #createdDirs: readonly string[];
  readonly #shouldRemove: boolean;
  readonly #cancelExitHook: () => void;

  /**
   * Throws STORE_FOREIGN if the directory contains other files, ENGINE_LOCKED if its servers are
   * already running, and ENGINE_IO on a file system error.
   *
   * @param keeps whether to keep the data after `close`
   * @param layout describes the topology, to distinguish this group from one with the same server
   *        names but incompatible data
   */
  constructor(dir: string, names: readonly string[], keeps: boolean, layout?: string) {
    this.path = path.resolve(dir);
    this.#names = names;
    this.#layout = layout;
    this.#createdDirs = makeFolders(this.path);
    const isNew = this.#isNew();
    this.#lock = nodeFileSystem.lockSync(this.path);
    this.#shouldRemove = isNew && !keeps;
    if (isNew) saveFile(path.join(this.path, MARKER_FILE), this.#formatMarker());
    for (const name of names) fs.mkdirSync(path.join(this.path, name), { recursive: true });
    this.#cancelExitHook = atExit(() => this.#remove());
  }

  /** Returns the ports recorded with kept data, or undefined if the data is new. */
  readPorts(): readonly number[] | undefined {
    const file = path.join(this.path, PORTS_FILE);
    if (!fs.existsSync(file)) return undefined;
    return fs.readFileSync(file, "utf8").trim().split("\n").map(Number);
  }

  writePorts(ports: readonly number[]): void {
    saveFile(path.join(this.path, PORTS_FILE), `${ports.join("\n")}\n`);
  }

  close(): void {
    this.#cancelExitHook();
    this.#remove();
    this.#lock.release();
  }

  #formatMarker(): string {
    const lines = [...this.#names, ...(this.#layout === undefined ? [] : [this.#layout])];
    return `${lines.join("\n")}\n`;
  }

  #isNew(): boolean {
    const entries = fs.readdirSync(this.path).filter((name) => name !== LOCK_NAME);
    if (entries.length === 0) return true;
    const advice = "specify a new directory";
    if (!entries.includes(MARKER_FILE)) {
      const problem = `${this.path} contains files that ringbench did not create`;
      throw new StoreError("STORE_FOREIGN", `${problem}; ${advice}`);
    }
    const marked = fs.readFileSync(path.join(this.path, MARKER_FILE), "utf8");
    if (marked === this.#formatMarker()) return false;
    const others = marked.trim().split("\n").join(", ");
    throw new StoreError(
      "STORE_FOREIGN",
      `${this.path} contains the data of other servers (${others}); ` +
        `start the same servers, or ${advice}`,
    );
  }

  #remove(): void {
    if (!this.#shouldRemove) return;
    for (const name of [...this.#names, CONTROL_DIR, PORTS_FILE, MARKER_FILE, LOCK_NAME]) {
      // Retry, because a server that has just been killed may still create a file.
      const options = { recursive: true, force: true, maxRetries: 5 };
      fs.rmSync(path.join(this.path, name), options);
    }
    removeFolders(this.#createdDirs);
  }
}
