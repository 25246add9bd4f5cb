// Checks whether our engines can write their logs through a memory mapping. They silently fall back
// to write(2), so the same code can look half as fast on another machine.

import path from "node:path";
import { type FileSystem, withFile } from "../../engines/storage/filesystem.ts";
import { findMappingObstacle } from "../../engines/storage/mapped-tail.ts";
import { createGoodCheck, createPoorCheck, createUnknownCheck, type DoctorCheck } from "./check.ts";

const EFFECT = "lsm, memory and hashlog use write(2), so their small puts are about half as fast";

const OBSTACLES = {
  platform: { cause: "requires Linux on x64 or arm64", fix: "" },
  ffi: { cause: "node:ffi is not available", fix: "use Node 26, without --no-experimental-ffi" },
  "file system": {
    cause: "requires ext4 or tmpfs",
    fix: "use --dir to select a directory on ext4",
  },
} as const;

/**
 * Makes one small write in the way that a write-ahead log does, and checks whether it was mapped.
 *
 * @param dir an empty directory; the check leaves a file in it
 */
export function checkLogMapping(files: Pick<FileSystem, "openSync">, dir: string): DoctorCheck {
  let isMapped: boolean | undefined;
  try {
    withFile(files, path.join(dir, "log"), "create", (file) => {
      file.expectAppends?.(true);
      file.writeSync(new Uint8Array(64), 0, 64, 0);
      isMapped = file.wasWriteMapped;
    });
  } catch {
    // The "disk sync" check already reports that the directory is not writable.
  }
  if (isMapped === undefined) return createUnknownCheck("mapped log", "could not be tested");
  if (isMapped)
    return createGoodCheck("mapped log", "on: small writes at durability os make no system call");
  // ext2 and ext3 have the same magic number as ext4, so they are detected only when the mapping
  // fails.
  const { cause, fix } = OBSTACLES[findMappingObstacle(dir) ?? "file system"];
  return createPoorCheck("mapped log", `off (${cause}): ${EFFECT}`, fix);
}
