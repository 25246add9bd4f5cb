// Evicts the files of a closed store from the page cache, so that the next reads come from the
// device.
//
//  1. All files are synced, because the kernel does not evict dirty pages.
//  2. `dd` with `iflag=nocache count=0` copies nothing, and advises the kernel to drop all pages of
//     the file (posix_fadvise(2)). Unlike /proc/sys/vm/drop_caches, this does not require root.
//  3. The kernel may ignore the advice, so `fincore` counts the pages that are still cached.

import { type SpawnSyncReturns, spawnSync } from "node:child_process";
import fs from "node:fs";
import { EngineError } from "../../../engines/errors.ts";
import { createNote, type RowNote } from "../../../reports/model/row/row-notes.ts";
import { findExistingAncestor } from "../../system/data-dir.ts";
import { listFilesRecursively, syncFiles } from "../../system/data-files.ts";

/** The statfs(2) types of tmpfs and ramfs, whose files exist only in memory. */
const IN_MEMORY_FILE_SYSTEMS = new Set([0x0102_1994, 0x8584_58f6]);

type RunProgram = (program: string, args: readonly string[]) => SpawnSyncReturns<string>;

const runProgram: RunProgram = (program, args) => {
  return spawnSync(program, args, { encoding: "utf8", env: { ...process.env, LC_ALL: "C" } });
};

/**
 * Throws ENGINE_UNSUPPORTED if this system cannot evict files from the page cache, or if `dir` is
 * on an in-memory file system. Commands call this before they load any data.
 */
export function checkColdCacheSupport(dir: string): void {
  const obstacle = findEvictionObstacle();
  if (obstacle !== undefined) {
    throw new EngineError(
      "ENGINE_UNSUPPORTED",
      "--cold requires Linux and GNU coreutils dd to drop files from the page cache, but " +
        `${obstacle}; remove --cold (\`cold\` in an experiment), or run on such a system`,
    );
  }
  if (!IN_MEMORY_FILE_SYSTEMS.has(fs.statfsSync(findExistingAncestor(dir)).type)) return;
  throw new EngineError(
    "ENGINE_UNSUPPORTED",
    `cannot run with a cold cache: ${dir} is on an in-memory ` +
      "file system; use a directory on a disk",
  );
}

/** Returns why this system cannot drop files from the page cache; undefined if it can. */
function findEvictionObstacle(): string | undefined {
  // macOS has no posix_fadvise(2), so another dd would not help. The uutils dd even accepts the
  // flag there and ignores it (https://github.com/uutils/coreutils/pull/4432).
  if (process.platform === "darwin") return "this is macOS";
  const failure = evict("/dev/null", runProgram);
  return failure === undefined ? undefined : `dd failed here (${failure})`;
}

/** Evicts a file from the page cache. Returns the first line of the error if that fails. */
function evict(file: string, run: RunProgram): string | undefined {
  const { status, error, stderr } = run("dd", [`if=${file}`, "iflag=nocache", "count=0"]);
  if (status === 0) return undefined;
  // BusyBox prints its whole usage text.
  return error?.message ?? stderr.trim().split("\n")[0]!;
}

/**
 * Evicts a store from the page cache and returns a note on the outcome for the row. Throws
 * ENGINE_UNSUPPORTED if the system cannot evict files.
 *
 * @param dir the directory of a closed store
 */
export function evictFromPageCache(dir: string, run = runProgram, sync = syncFiles): RowNote {
  sync(dir);
  const files = listFilesRecursively(dir);
  for (const file of files) {
    const failure = evict(file, run);
    if (failure === undefined) continue;
    const advice = "install GNU coreutils dd, or remove the cold option";
    throw new EngineError(
      "ENGINE_UNSUPPORTED",
      `cannot drop the store from the page cache: ${failure}; ${advice}`,
    );
  }
  return describeEviction(files.length === 0 ? 0 : countCachedBytes(files, run));
}

/** Returns how many bytes of the files are in the page cache, or undefined if `fincore` fails. */
function countCachedBytes(files: readonly string[], run: RunProgram): number | undefined {
  const args = ["--bytes", "--noheadings", "--output", "RES", "--", ...files];
  const { status, stdout } = run("fincore", args);
  if (status !== 0) return undefined;
  return stdout.split("\n").reduce((sum, line) => sum + Number(line), 0);
}

function describeEviction(leftBytes: number | undefined): RowNote {
  if (leftBytes === 0)
    return "cold: none of the store's files were in the page cache when it was opened";
  const text =
    leftBytes === undefined
      ? "the store may not have been cold, because its eviction could not be checked; install " +
        "fincore (util-linux, or util-linux-extra on Debian)"
      : "the store was only partly cold, because some of its files stayed in the page cache; " +
        "close the programs that read them, or use another file system with --dir";
  return createNote(leftBytes === undefined ? "unchecked-cold" : "page-cache", text);
}
