// A child process that locks the given folder, prints the outcome, and holds the lock until its
// stdin closes. Mode `release-0.1` locks through an exclusive SQLite transaction, as ringbench 0.1
// did; `no-binary` simulates a platform for which fs-native-extensions has no binary.

import fs from "node:fs";
import Module from "node:module";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";

const [mode, dir = ""] = process.argv.slice(2);

async function lock(): Promise<void> {
  if (mode === "release-0.1") {
    const database = new DatabaseSync(path.join(dir, "LOCK"));
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
    process.once("exit", () => database.close());
    return;
  }
  if (mode === "no-binary") {
    const loader = Module as unknown as { _load: (name: string, ...more: unknown[]) => unknown };
    const load = loader._load;
    loader._load = (name, ...more) => {
      if (name === "fs-native-extensions") throw new Error("no binary for this machine");
      return load(name, ...more);
    };
  }
  const { nodeFileSystem } = await import("../../../engines/storage/machine.ts");
  nodeFileSystem.lockSync(dir);
}

try {
  await lock();
  fs.writeSync(1, "locked\n");
  process.stdin.resume();
} catch (error) {
  const { code, errcode } = error as { code?: string; errcode?: number };
  fs.writeSync(1, `refused: ${errcode ?? code}\n`);
}
