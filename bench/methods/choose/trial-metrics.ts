// The throughput metric by which `choose` ranks both engines and servers.

import type { Row } from "../../../reports/model/result.ts";

/**
 * Returns the throughput including the time for pending compactions. A server's compactions cannot
 * be awaited, so its plain throughput is used.
 */
export function getSettledRate({ settled, opsPerSec }: Row): number {
  return settled?.opsPerSec ?? opsPerSec;
}
