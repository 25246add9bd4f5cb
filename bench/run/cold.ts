// Makes the files of a closed store cold: no page of them is in memory, so that the next reads come
// from the device.
//
//  1. All files are synced, since the system keeps pages that the device does not have.
//  2. `dd` with `iflag=nocache count=0` copies nothing, and advises the system to forget the pages
//     of the whole file (posix_fadvise(2)). Unlike /proc/sys/vm/drop_caches it needs no root.
//  3. The system may do otherwise, so `fincore` counts the pages that are left.

import { type SpawnSyncReturns, spawnSync } from "node:child_process";
import fs from "node:fs";
import { EngineError } from "../../engines/errors.ts";
import { formatBytes } from "../../reports/text/format.ts";
import { existingFolder } from "./capacity.ts";
import { filesBelow, syncFiles } from "./data-files.ts";

/** tmpfs and ramfs, as statfs(2) calls them: their files are nowhere but in memory. */
const IN_MEMORY = new Set([0x0102_1994, 0x8584_58f6]);

type RunProgram = (program: string, words: readonly string[]) => SpawnSyncReturns<string>;

const runProgram: RunProgram = (program, words) => {
  return spawnSync(program, words, { encoding: "utf8", env: { ...process.env, LC_ALL: "C" } });
};

/**
 * Throws ENGINE_UNSUPPORTED if this system cannot drop files from the page cache, or if the files
 * of this folder are always in memory. Commands call it before they load anything.
 */
export function checkCanBeCold(dir: string): void {
  const obstacle = findEvictionObstacle();
  if (obstacle !== undefined) {
    throw new EngineError(
      "ENGINE_UNSUPPORTED",
      "--cold needs Linux and the dd of GNU coreutils to drop files from the page cache, " +
        `but ${obstacle}; leave --cold out (\`cold\` in an experiment), or use such a system`,
    );
  }
  if (!IN_MEMORY.has(fs.statfsSync(existingFolder(dir)).type)) return;
  throw new EngineError(
    "ENGINE_UNSUPPORTED",
    `a store in ${dir} cannot be cold, since this folder is in memory; name one on a disk`,
  );
}

/** Returns why this system cannot drop files from the page cache; undefined if it can. */
function findEvictionObstacle(): string | undefined {
  // macOS has no posix_fadvise(2), so another dd would not help. That of uutils even accepts the
  // flag there and does nothing (https://github.com/uutils/coreutils/pull/4432).
  if (process.platform === "darwin") return "this is macOS";
  const failure = evict("/dev/null", runProgram);
  return failure === undefined ? undefined : `dd failed here (${failure})`;
}

/** Drops the pages of a file. Returns the first line of the error if that fails. */
function evict(file: string, run: RunProgram): string | undefined {
  const { status, error, stderr } = run("dd", [`if=${file}`, "iflag=nocache", "count=0"]);
  if (status === 0) return undefined;
  // BusyBox prints its whole usage text.
  return error?.message ?? stderr.trim().split("\n")[0]!;
}

/**
 * Returns what a row says of it. Throws ENGINE_UNSUPPORTED where the system cannot do it.
 *
 * @param dir folder of a store that is closed
 */
export function makeCold(dir: string, run = runProgram, sync = syncFiles): string {
  sync(dir);
  const files = filesBelow(dir);
  for (const file of files) {
    const why = evict(file, run);
    if (why === undefined) continue;
    const cure = "install dd of GNU coreutils, or leave cold out";
    throw new EngineError("ENGINE_UNSUPPORTED", `the store does not get cold: ${why}; ${cure}`);
  }
  return coldText(files.length === 0 ? 0 : cachedBytes(files, run));
}

/** Bytes of these files in memory; undefined where nothing tells. */
function cachedBytes(files: readonly string[], run: RunProgram): number | undefined {
  const words = ["--bytes", "--noheadings", "--output", "RES", "--", ...files];
  const { status, stdout } = run("fincore", words);
  if (status !== 0) return undefined;
  return stdout.split("\n").reduce((sum, line) => sum + Number(line), 0);
}

function coldText(leftBytes: number | undefined): string {
  if (leftBytes === 0) return "cold: no page of its files was in memory before it was opened";
  if (leftBytes !== undefined) {
    return `not quite cold: ${formatBytes(leftBytes)} of its files stayed in memory`;
  }
  return "cold, if the system took the advice: only fincore of util-linux could tell";
}
