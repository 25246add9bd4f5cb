// Turns the preallocation of space on and off for the file that a log appends to (log-writer.ts).

import type { Durability } from "../../engine.ts";
import { ioError } from "../../errors.ts";
import type { File } from "../filesystem.ts";

/**
 * Notifies the file whether appends will follow. If not, its preallocated space is truncated.
 * Throws EngineError if that fails.
 */
export function setPreallocation(
  file: File | undefined,
  durability: Durability,
  expectsAppends: boolean,
): void {
  // At `memory`, writes to the file are too rare to benefit from preallocation.
  if (durability === "memory" || file === undefined) return;
  try {
    file.expectAppends?.(expectsAppends, durability !== "os");
  } catch (cause) {
    throw ioError(cause, `cannot truncate the preallocated space of ${file.path}`, file.path);
  }
}
