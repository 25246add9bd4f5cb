// Writes user-facing files: reports, settings and certificates.
//
//  1. A file that already has the new content is not touched.
//  2. Otherwise the content is written to a temporary file in the same folder, which is then
//     renamed. After a full disk or a crash, the file has either the old content or the new one.
//  3. If the folder is not writable, or the file is a mount point (as in a container), renaming is
//     impossible, and the file is overwritten in place.
//  4. Symbolic links, permissions and ownership are preserved.

import fs from "node:fs";
import path from "node:path";
import { ignoreIoErrors, ioError } from "../errors.ts";
import type { FileSystem } from "./filesystem.ts";
import { replaceFile } from "./folder.ts";
import { nodeFileSystem } from "./machine.ts";

/** The errors of rename(2) and open(2) that trigger the in-place write (rule 3 above). */
const IN_PLACE_ERROR_CODES = ["EACCES", "EPERM", "EROFS", "EBUSY"];

/** /dev/stdout resolves to such a path. The descriptor's reader would not see a replacement. */
const DESCRIPTOR_FOLDER = /^\/(?:proc|dev\/fd)\//;

/** Truncating names to this length keeps a temporary name and its suffix within 255 bytes. */
const TEMP_NAME_LENGTH_MAX = 50;

/**
 * Writes a file (text as UTF-8), or replaces it durably. A target that is not a regular file, such
 * as a pipe or a terminal, is written to directly.
 *
 * @param mode the file's permissions. By default an existing file keeps its permissions, and a new
 *        file gets the usual ones.
 * @throws EngineError ENGINE_NO_SPACE or ENGINE_IO; the file then has its old content.
 */
export function saveFile(file: string, text: string | Buffer, mode?: number): void {
  save(file, text, mode, true);
}

/**
 * Writes a file that can be regenerated from other files, without syncing it. An existing file is
 * replaced atomically, even if the process dies. A new file has no content to lose, so it is
 * written in place, which is much faster.
 *
 * For power failures we rely on ext4's `auto_da_alloc`, which is on by default: it flushes the
 * content before a rename that replaces a file, so either the old or the new content survives. A
 * new file may be empty after a power failure.
 *
 * @throws EngineError like `saveFile`.
 */
export function saveDerivedFile(file: string, text: string | Buffer): void {
  save(file, text, undefined, false);
}

function save(
  file: string,
  text: string | Buffer,
  mode: number | undefined,
  shouldSync: boolean,
): void {
  try {
    const existing = fs.statSync(file, { throwIfNoEntry: false });
    if (existing === undefined && !shouldSync) {
      writeNew(file, text);
      return;
    }
    if (existing !== undefined && !existing.isFile()) {
      fs.writeFileSync(file, text);
      return;
    }
    const target = resolveTarget(file);
    if (DESCRIPTOR_FOLDER.test(target)) {
      // Opening the path again would empty the file to which the shell has redirected the stream.
      fs.writeFileSync(findOpenDescriptor(file) ?? file, text);
      return;
    }
    const bytes = typeof text === "string" ? Buffer.from(text) : text;
    if (existing !== undefined) {
      if (existing.size === bytes.length && fs.readFileSync(target).equals(bytes)) return;
      // Check write permission first, because a rename would replace even a read-only file.
      fs.closeSync(fs.openSync(target, "r+"));
    }
    try {
      replace(target, bytes, shouldSync, existing, mode ?? existing?.mode);
    } catch (error) {
      if (existing === undefined || !IN_PLACE_ERROR_CODES.includes(getErrorCode(error)))
        throw error;
      fs.writeFileSync(target, bytes);
    }
  } catch (error) {
    throw ioError(error, `cannot write ${file}`, file);
  }
}

/** Writes a new file, and removes the partial file on failure. */
function writeNew(file: string, text: string | Buffer): void {
  try {
    fs.writeFileSync(file, text);
  } catch (error) {
    ignoreIoErrors(() => fs.rmSync(fs.realpathSync(file)));
    throw error;
  }
}

/** Returns the system error code, unwrapping nested causes. */
function getErrorCode(error: unknown): string {
  const { code = "", cause } = error as NodeJS.ErrnoException;
  return cause === undefined ? code : getErrorCode(cause);
}

/**
 * Resolves symbolic links to the file, which may not exist yet. It stops at the path of an open
 * file descriptor. Throws the error of node:fs if the file's folder does not exist.
 */
export function resolveTarget(file: string): string {
  // Unlike the kernel, `realpathSync` itself would remove "link/.." before it follows the link.
  const dir = fs.realpathSync.native(path.dirname(file));
  const resolved = path.join(dir, path.basename(file));
  if (DESCRIPTOR_FOLDER.test(resolved)) return resolved;
  if (!fs.lstatSync(resolved, { throwIfNoEntry: false })?.isSymbolicLink()) return resolved;
  const link = fs.readlinkSync(resolved);
  return resolveTarget(path.isAbsolute(link) ? link : `${dir}/${link}`);
}

/** Returns the descriptor of this process that a path such as /dev/stdout names, if any. */
export function findOpenDescriptor(file: string): number | undefined {
  const target = resolveTarget(file);
  const isOwn = ["/dev/fd", `/proc/${process.pid}/fd`].includes(path.dirname(target));
  return isOwn ? Number(path.basename(target)) : undefined;
}

function replace(
  target: string,
  bytes: Buffer,
  shouldSync: boolean,
  existing?: fs.Stats,
  mode?: number,
): void {
  const dir = path.dirname(target);
  const name = path.basename(target);
  const temporary = `${name.slice(0, TEMP_NAME_LENGTH_MAX)}.${process.pid}.tmp`;
  const fileSystem: FileSystem = {
    ...nodeFileSystem,
    openSync(filePath, openMode) {
      const open = (as: typeof openMode) => {
        const opened = nodeFileSystem.openSync(filePath, as);
        if (!shouldSync) opened.syncSync = () => {};
        return opened;
      };
      if (mode === undefined) return open(openMode);
      // Create the file as private, so that no other user can open it before its mode is set.
      fs.closeSync(fs.openSync(filePath, "wx", 0o600));
      const opened = open("write");
      // Some file systems support neither owners nor modes, and only root may change the owner.
      if (existing !== undefined)
        ignoreIoErrors(() => fs.chownSync(filePath, existing.uid, existing.gid));
      ignoreIoErrors(() => fs.chmodSync(filePath, mode));
      return opened;
    },
    // Some file systems cannot sync a folder. The file is complete under either name.
    syncDirSync: (folder) => {
      if (shouldSync) ignoreIoErrors(() => nodeFileSystem.syncDirSync(folder));
    },
  };
  try {
    replaceFile(fileSystem, dir, name, bytes, temporary);
  } finally {
    fileSystem.removeSync(path.join(dir, temporary));
  }
}
