// A run in which compactions failed has no valid result: an engine that does not compact performs
// differently from the engine that was to be measured.

import type { EngineStats } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";

/**
 * Throws ENGINE_UNAVAILABLE if a compaction failed in an engine, standalone or on a cluster node.
 */
export function checkCompactions({ recovery }: Pick<EngineStats, "recovery">): void {
  const failure = recovery?.backgroundFailure;
  if (failure === undefined) return;
  throw new EngineError("ENGINE_UNAVAILABLE", `compactions failed: ${failure}`);
}
