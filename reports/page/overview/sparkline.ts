// A word-sized chart of one store over time, which shows stalls and drift that a median hides.

import { countSucceeded } from "../../analysis/metrics/latencies.ts";
import type { Interval, Row } from "../../model/result.ts";
import { sum } from "../../sum.ts";
import { html, type Markup } from "../html/markup.ts";

const POINTS_MAX = 48;
const WIDTH = 200;
const HEIGHT = 30;

/**
 * Draws the throughput or the p99 latency of all runs in order, without warm-ups, on a scale from
 * zero to the store's own peak. Returns undefined if there are fewer than two points.
 *
 * @param slot the store's colour in the palette
 */
export function renderSparkline(
  rows: readonly Row[],
  metric: "rate" | "p99",
  slot: number,
): Markup | undefined {
  const intervals = rows.flatMap((row) => row.intervals).filter(({ warmup }) => !warmup);
  const values = mergeIntervals(intervals).map(metric === "rate" ? computeRate : findHighestP99);
  const peak = Math.max(0, ...values);
  if (values.length < 2 || peak === 0) return undefined;
  const points = values.map((value, i) => {
    const x = Math.round((i * WIDTH) / (values.length - 1));
    return `${x},${Math.round(HEIGHT - (value / peak) * (HEIGHT - 2))}`;
  });
  // The path starts and ends outside the view, so that its stroke shows only along the values.
  const path = `M-9,${HEIGHT + 9}V${points[0]!.split(",")[1]}L${points.join(" ")}h9V${HEIGHT + 9}`;
  return html`<svg class="sparkline s${slot}" viewBox="0 0 ${WIDTH} ${HEIGHT}"
preserveAspectRatio="none" aria-hidden="true"><path d="${path}"/></svg>`;
}

/**
 * Merges neighbours into at most `POINTS_MAX` spans of similar length. The last interval of a run
 * may be too short for a meaningful rate, so a span has at least half the mean length.
 */
function mergeIntervals(intervals: readonly Interval[]): Interval[][] {
  const totalMs = sum(intervals, ({ durationMs }) => durationMs);
  const spanMs = Math.max(totalMs / POINTS_MAX, totalMs / intervals.length / 2);
  const spans: Interval[][] = [];
  let span: Interval[] = [];
  let elapsedMs = 0;
  for (const interval of intervals) {
    span.push(interval);
    elapsedMs += interval.durationMs;
    if (elapsedMs < spanMs || elapsedMs === 0) continue;
    spans.push(span);
    span = [];
    elapsedMs = 0;
  }
  spans.at(-1)?.push(...span);
  return spans;
}

function computeRate(span: readonly Interval[]): number {
  return (
    sum(span, (interval) => countSucceeded(interval)) / sum(span, ({ durationMs }) => durationMs)
  );
}

function findHighestP99(span: readonly Interval[]): number {
  return span.reduce((highest, { latencyNs }) => Math.max(highest, latencyNs?.p99 ?? 0), 0);
}
