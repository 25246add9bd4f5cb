// Small files with the state of a node, such as its ring. Each is replaced as a whole, so a crash
// leaves either the old or the new content. `subject` names a file in errors: "the voter file".

import path from "node:path";
import { ioError } from "../engines/errors.ts";
import type { FileSystem } from "../engines/storage/filesystem.ts";
import { makeFolder, readReplaced, replaceFile } from "../engines/storage/folder.ts";

/** Returns the content, which is durable by then; undefined if it is absent. Throws EngineError. */
export function readStateFile(files: FileSystem, file: string, subject: string) {
  try {
    return readReplaced(files, path.dirname(file), path.basename(file));
  } catch (error) {
    throw ioError(error, `cannot read ${subject}`, file);
  }
}

/** Writes the file durably, and creates its folder if that is missing. Throws EngineError. */
export function writeStateFile(
  files: FileSystem,
  file: string,
  subject: string,
  bytes: Uint8Array,
) {
  try {
    makeFolder(files, path.dirname(file));
    replaceFile(files, path.dirname(file), path.basename(file), bytes);
  } catch (error) {
    throw ioError(error, `cannot write ${subject}`, file);
  }
}
