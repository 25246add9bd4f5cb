// Computes the address (URL segment) of a result on a published site.
//
// Invariant: the address depends only on when, where and with which seed the result was measured,
// never on anything that is chosen afterwards.

import { hashJsonValue } from "../model/digest.ts";
import { listResumeTimes } from "../model/published.ts";
import type { Result } from "../model/result.ts";
import { getMachineKey } from "../stored/conditions.ts";

/** Returns an address such as `2026-01-31-5f3a9c1e07`. It does not depend on the title. */
export function getResultAddress(result: Result): string {
  const { startedAt, seed, environment } = result;
  const day = /^\d{4}-\d\d-\d\d/.exec(startedAt)?.[0] ?? "undated";
  // A resumed result has different rows from the interrupted one, and both may be published.
  const key = [startedAt, seed, getMachineKey(environment), ...listResumeTimes(result).slice(-1)];
  return `${day}-${hashJsonValue(key).slice(0, 10)}`;
}
