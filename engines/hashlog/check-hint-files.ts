// Checks the optional files of a hash log: the Bitcask-style hint files, and live.hint, a bitmap of
// the records that were live at the last clean close. The engine silently ignores them if they are
// damaged; only this check, which is part of verifying a folder, reports the damage.
//
// Unlike recovery, it reads the files in chunks, because a hint may be half as large as its
// segment, and live.hint grows with the store.

import path from "node:path";
import type { VerifyProblem } from "../engine.ts";
import { type FileSystem, withFile } from "../storage/filesystem.ts";
import { formatLogName } from "../storage/log/log-file.ts";
import type { ManifestEntry } from "../storage/manifest.ts";
import { computeSegmentFingerprint, readHintCoveredBytes } from "./hint.ts";
import { describeOtherVersion, isLiveFileIntact, LIVE_NAME, readLiveLayout } from "./live-file.ts";
import { parseSegmentId } from "./segments.ts";

interface HintFilesReport {
  readonly problems: readonly VerifyProblem[];
  /** The number of keys according to live.hint; undefined if there is no valid live.hint. */
  readonly keys: number | undefined;
}

/**
 * Checks the optional files of a hash log. `listed` holds the segments in the manifest, and is
 * undefined when the segments are damaged.
 */
export function checkHintFiles(
  fileSystem: FileSystem,
  dir: string,
  listed: readonly ManifestEntry[] | undefined,
): HintFilesReport {
  const problems: VerifyProblem[] = [];
  const add = (name: string, message: string): void => {
    problems.push({ file: path.join(dir, name), offset: 0, message });
  };
  for (const name of fileSystem.listSync(dir)) {
    const id = name.endsWith(".hint") ? parseSegmentId(name.replace(/\.hint$/, ".log")) : undefined;
    if (id === undefined || readHintCoveredBytes(fileSystem, dir, id) !== undefined) continue;
    add(
      name,
      "the hint file failed verification; opening the store scans its " +
        "segment instead, and no data is lost",
    );
  }
  const { keys, problem } = checkLiveFile(fileSystem, dir, listed);
  if (problem !== undefined) add(LIVE_NAME, problem);
  return { problems, keys };
}

interface LiveFileCheck {
  /** Describes the damage. */
  readonly problem?: string;
  /** The number of keys in the file; undefined when it is missing or not valid. */
  readonly keys?: number;
}

/**
 * Checks that live.hint is intact and, if `listed` is given, that it belongs to these segments. Its
 * content is ignored if the store was not closed cleanly.
 */
function checkLiveFile(
  fileSystem: FileSystem,
  dir: string,
  listed: readonly ManifestEntry[] | undefined,
): LiveFileCheck {
  const filePath = path.join(dir, LIVE_NAME);
  if (!fileSystem.existsSync(filePath)) return {};
  return withFile(fileSystem, filePath, "read", (file) => {
    if (!isLiveFileIntact(file)) {
      return {
        problem:
          "the file failed verification; opening the store compares all records instead to " +
          "find the newest of each key, and no data is lost",
      };
    }
    if (listed?.every(({ sizeBytes }) => sizeBytes !== undefined) !== true) return {};
    const layout = readLiveLayout(file, listed);
    if ("problem" in layout) return layout;
    for (const [id, { sizeBytes, fingerprint }] of layout.segments) {
      const name = formatLogName(id);
      if (fingerprint !== readSegmentFingerprint(fileSystem, dir, name, sizeBytes)) {
        return { problem: describeOtherVersion(name) };
      }
    }
    return { keys: layout.keys };
  });
}

function readSegmentFingerprint(
  fileSystem: FileSystem,
  dir: string,
  name: string,
  sizeBytes: number,
) {
  const filePath = path.join(dir, name);
  // A missing or truncated segment is reported separately.
  if (!fileSystem.existsSync(filePath)) return undefined;
  return withFile(fileSystem, filePath, "read", (file) =>
    computeSegmentFingerprint(file, sizeBytes),
  );
}
