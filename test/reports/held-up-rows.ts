import type { Row } from "../../reports/model/result.ts";
import { makeRow } from "./fixture.ts";

/** Returns six runs at about this rate. The load generator has held up the first ones. */
export function makeHeldUpRows(opsPerSec: number, heldUpRuns: number, engine = "hashlog"): Row[] {
  return Array.from({ length: 6 }, (_, i) => ({
    ...makeRow({ engine, run: i + 1, opsPerSec: opsPerSec * (1 + i / 1000) }),
    ...(i < heldUpRuns && { isHeldUp: true as const }),
  }));
}
