// A child process that writes to each store in sequence, under strace. Whenever an operation and
// all earlier ones are durable, it appends the operation's number to a file named DURABLE next to
// the store.

import fs from "node:fs";
import path from "node:path";
import { applyToEngine } from "../../../engines/conformance/cases/crash-plan.ts";
import type { EngineOptions } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/registry.ts";

export interface WriterTask {
  readonly engine: string;
  /** An empty folder. */
  readonly dir: string;
  readonly options: Pick<EngineOptions, "durability" | "cacheBytes" | "settings">;
  /** The number of operations in each open-close cycle of the store. */
  readonly operationsPerCycle: readonly number[];
  /**
   * Below durability `group`, the number of operations between flushes in the first half of each
   * cycle.
   */
  readonly flushEvery: number;
}

async function write({
  engine: name,
  dir,
  options,
  operationsPerCycle,
  flushEvery,
}: WriterTask): Promise<void> {
  const durableFile = fs.openSync(path.join(dir, "DURABLE"), "w");
  const markDurable = (operation: number) => fs.writeSync(durableFile, `${operation}\n`);
  const isSynced = ["group", "sync"].includes(options.durability);
  let next = 0;
  for (const operations of operationsPerCycle) {
    const engine = await openEngine(name, { dir: path.join(dir, "store"), ...options });
    for (let i = 1; i <= operations; i++) {
      await applyToEngine(engine, next++);
      if (isSynced) markDurable(next - 1);
      else if (i % flushEvery === 0 && i * 2 <= operations) {
        await engine.flush();
        markDurable(next - 1);
      }
    }
    await engine.close();
    markDurable(next - 1);
  }
}

for (const task of JSON.parse(process.argv[2]!) as WriterTask[]) await write(task);
