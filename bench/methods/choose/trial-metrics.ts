// The rate by which `choose` ranks engines and servers together.

import type { Row } from "../../../reports/model/result.ts";

/** The rate with compactions. Those of a server cannot be waited for, so its plain rate counts. */
export function rateOf({ settled, opsPerSec }: Row): number {
  return settled?.opsPerSec ?? opsPerSec;
}
