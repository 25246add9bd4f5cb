// The folder of servers that run on this machine: one folder for each, by its name.
//
// Invariants:
//  I1. A folder that holds anything else is refused, and stays as it is.
//  I2. Only what this run made is removed: data that was there before stays.

import fs from "node:fs";
import path from "node:path";
import { type FolderLock, LOCK_NAME } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { atExit } from "../../system/at-exit.ts";
import { makeFolders } from "../../system/data-dir.ts";
import { removeFolders } from "../../system/resources.ts";
import { StoreError } from "../../system/store-error.ts";

/** Lists the servers, and marks the folder as made by ringbench. */
const MARK = "ringbench-servers";
const PORTS = "ports";
/** Where commands for the servers arrive. */
export const CONTROL = "control";

export class ServerFolder {
  readonly path: string;
  readonly #names: readonly string[];
  readonly #layout: string | undefined;
  readonly #lock: FolderLock;
  /** Folders that were created, the outermost first. */
  readonly #made: readonly string[];
  readonly #isToRemove: boolean;
  readonly #forget: () => void;

  /**
   * Throws STORE_FOREIGN for a folder with other files, ENGINE_LOCKED if its servers run, and
   * ENGINE_IO.
   *
   * @param keeps whether the data stays after `close`
   * @param layout tells servers from others with the same names, whose data they cannot serve
   */
  constructor(dir: string, names: readonly string[], keeps: boolean, layout?: string) {
    this.path = path.resolve(dir);
    this.#names = names;
    this.#layout = layout;
    this.#made = makeFolders(this.path);
    const isNew = this.#isNew();
    this.#lock = nodeFileSystem.lockSync(this.path);
    this.#isToRemove = isNew && !keeps;
    if (isNew) saveFile(path.join(this.path, MARK), this.#markText());
    for (const name of names) fs.mkdirSync(path.join(this.path, name), { recursive: true });
    this.#forget = atExit(() => this.#remove());
  }

  /** The ports of data that was kept; undefined for new data. */
  readPorts(): readonly number[] | undefined {
    const file = path.join(this.path, PORTS);
    if (!fs.existsSync(file)) return undefined;
    return fs.readFileSync(file, "utf8").trim().split("\n").map(Number);
  }

  writePorts(ports: readonly number[]): void {
    saveFile(path.join(this.path, PORTS), `${ports.join("\n")}\n`);
  }

  close(): void {
    this.#forget();
    this.#remove();
    this.#lock.release();
  }

  #markText(): string {
    const lines = [...this.#names, ...(this.#layout === undefined ? [] : [this.#layout])];
    return `${lines.join("\n")}\n`;
  }

  #isNew(): boolean {
    const there = fs.readdirSync(this.path).filter((name) => name !== LOCK_NAME);
    if (there.length === 0) return true;
    const cure = "name a new folder";
    if (!there.includes(MARK)) {
      const what = `${this.path} holds files that ringbench did not make`;
      throw new StoreError("STORE_FOREIGN", `${what}: ${cure}`);
    }
    const marked = fs.readFileSync(path.join(this.path, MARK), "utf8");
    if (marked === this.#markText()) return false;
    const others = marked.trim().split("\n").join(", ");
    throw new StoreError(
      "STORE_FOREIGN",
      `${this.path} holds the data of ${others}: start the same, or ${cure}`,
    );
  }

  #remove(): void {
    if (!this.#isToRemove) return;
    for (const name of [...this.#names, CONTROL, PORTS, MARK, LOCK_NAME]) {
      // A server that was killed just now may still make a file.
      const how = { recursive: true, force: true, maxRetries: 5 };
      fs.rmSync(path.join(this.path, name), how);
    }
    removeFolders(this.#made);
  }
}
