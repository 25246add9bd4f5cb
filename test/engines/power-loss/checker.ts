// A child process that opens each store left by a power loss, and prints the outcome. It is a
// separate process because a native engine may abort on damaged files.

import type { CrashedStore } from "../../../engines/conformance/cases/crash-plan.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { checkCrashedStore } from "./check-crashed-store.ts";

export interface CheckerTask {
  readonly engine: string;
  readonly stores: readonly CrashedStore[];
}

const { engine, stores } = JSON.parse(process.argv[2]!) as CheckerTask;
const module = await loadEngine(engine);
// `store.at` describes when the power was lost.
for (const store of stores) {
  process.stdout.write(`${store.at}: `);
  process.stdout.write(`${await checkCrashedStore(module, nodeFileSystem, store)}\n`);
}
process.exit(0);
