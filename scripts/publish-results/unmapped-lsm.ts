// The engine `lsm` without its memory-mapped log, which shows what that log gains. Node's flag
// `--no-experimental-ffi` would also turn off the drivers that run in the same experiment.

import type { EngineModule } from "../../engines/engine.ts";
import { lsmModule } from "../../engines/lsm/lsm.ts";
import { MappedTail } from "../../engines/storage/mapped-tail.ts";

// Each trial has its own process, so this affects no other engine.
MappedTail.prototype.write = () => false;

export const engine: EngineModule = { ...lsmModule, name: "lsm-unmapped" };
