// The address of a result on a site.
//
// Invariant: the address of a result follows from when and where it was measured, and from nothing
// that anybody chooses afterwards.

import { digestOf } from "../model/digest.ts";
import { resumeTimes } from "../model/published.ts";
import type { Result } from "../model/result.ts";
import { machineKey } from "./groups.ts";

/** `2026-01-31-5f3a9c1e07`: the same for a run under any title. */
export function addressOf(result: Result): string {
  const { startedAt, seed, environment } = result;
  const day = /^\d{4}-\d\d-\d\d/.exec(startedAt)?.[0] ?? "undated";
  // A resumed result has other rows than the one that it continues, which may be published too.
  const key = [startedAt, seed, machineKey(environment), ...resumeTimes(result).slice(-1)];
  return `${day}-${digestOf(key).slice(0, 10)}`;
}
