// Allows for rates that are only lower bounds (reports/analysis/metrics/held-up.ts).
//
// A regression is certain only if head was not held up, and it is ruled out only if base was not.

import { HELD_UP } from "../../../../reports/analysis/metrics/held-up.ts";
import type { MetricVerdict } from "./comparison.ts";

export function allowForHeldUpClients(metric: MetricVerdict): MetricVerdict {
  const { base, head, verdict, isLimitOnly, isNew, gap } = metric;
  const hasBase = !isLimitOnly && !isNew && gap === undefined;
  const isOpen = verdict === "regressed" ? head.isHeldUp : hasBase && base.isHeldUp;
  // More runs may still show a regression.
  if (!isOpen || (verdict === "insufficient" && !head.isHeldUp)) return metric;
  const { violation: _, runsNeeded: __, isTooNoisy: ___, ...rest } = metric;
  const reason = `${HELD_UP}; use fewer --clients, or add generators with --cores`;
  const isFinal = head.isHeldUp && { isIncomparable: true as const };
  return { ...rest, verdict: "insufficient", reason, gap: reason, ...isFinal };
}
