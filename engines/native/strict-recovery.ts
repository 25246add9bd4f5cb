// The option `strictRecovery` for native stores with a log. LevelDB, RocksDB and SQLite silently
// drop commits after an invalid record, and their bindings have no option against that. The adapter
// therefore checks the logs after it has locked the folder, and before the store recovers them.
//
// An invalid record is corruption if a later commit follows it and the commits reached the file in
// order. They did if each was synced, or if the machine has not rebooted, because a killed process
// leaves a prefix of its writes. Otherwise a power loss may have left a gap anywhere. The native
// formats record neither fact, so the file LAST-OPEN does.

import path from "node:path";
import type { EngineOptions } from "../engine.ts";
import { corruption } from "../errors.ts";
import { withFile } from "../storage/filesystem.ts";
import { readReplaced, replaceFile } from "../storage/folder.ts";

/** Its first line is `synced` or the boot id. Each further line names a log of an earlier open. */
const LAST_OPEN_NAME = "LAST-OPEN";
const SYNCED = "synced";

/** Returns up to `length` bytes of a file; fewer only at its end. */
export type ReadRange = (position: number, length: number) => Buffer;
/** Returns the offset of the first damage in a file, or undefined if there is none. */
export type FindDamage = (read: ReadRange) => number | undefined;

/** Throws ENGINE_CORRUPTION if recovery would drop commits that no crash can have torn. */
export function checkNativeLogs(options: EngineOptions, logs: string[], find: FindDamage): void {
  const saved = readReplaced(options.fileSystem, options.dir, LAST_OPEN_NAME);
  const [order, ...oldLogs] = new TextDecoder().decode(saved).split("\n");
  const bootId = options.fileSystem.bootId?.() ?? 0;
  const wasSynced = saved === undefined ? options.durability !== "os" : order === SYNCED;
  const isSameBoot = bootId !== 0 && order === String(bootId);
  if (!wasSynced && !isSameBoot) return;
  for (const log of logs) {
    if (oldLogs.includes(path.basename(log))) continue;
    checkNativeFile(options, log, find, "a record is invalid although a later commit follows");
  }
}

/** Checks the logs of a store that starts a new one at each open, and records this open. */
export function checkNumberedLogs(options: EngineOptions, dataDir: string, find: FindDamage): void {
  const names = options.fileSystem.listSync(dataDir).filter((name) => /^\d+\.log$/.test(name));
  const logs = names.map((name) => path.join(dataDir, name));
  checkNativeLogs(options, logs, find);
  recordNativeOpen(options, logs);
}

/** Records how new logs are written. `oldLogs` have been checked, and are never appended to. */
export function recordNativeOpen(options: EngineOptions, oldLogs: string[] = []): void {
  const { fileSystem, dir, durability } = options;
  const order = durability === "os" ? (fileSystem.bootId?.() ?? 0) : SYNCED;
  const lines = [order, ...oldLogs.map((log) => path.basename(log))];
  replaceFile(fileSystem, dir, LAST_OPEN_NAME, Buffer.from(lines.join("\n")));
}

/** Throws ENGINE_CORRUPTION with the text `problem` if the file exists and is damaged. */
export function checkNativeFile(
  { fileSystem }: EngineOptions,
  filePath: string,
  find: FindDamage,
  problem: string,
): void {
  if (!fileSystem.existsSync(filePath)) return;
  withFile(fileSystem, filePath, "read", (file) => {
    const sizeBytes = file.sizeSync();
    const offset = find((position, length) => {
      if (position >= sizeBytes) return Buffer.alloc(0);
      const buffer = Buffer.allocUnsafe(length);
      return buffer.subarray(0, file.readSync(buffer, 0, length, position));
    });
    if (offset !== undefined) throw corruption(filePath, offset, problem);
  });
}
