// Splits the latencies of a run by the data centre of its clients. If one data centre is near its
// replicas and another is far, a percentile of both is either's by chance.

import type { Row } from "../../model/result.ts";
import { sum } from "../../sum.ts";
import { getRowClock, isRequestName, mergeOperationHistograms } from "./latencies.ts";

export interface CentreRow {
  readonly centre: string;
  /** The run, with only the operations of this data centre's clients. */
  readonly row: Row;
}

/** Decoding the histograms takes much longer than reading a metric. */
const splitRows = new WeakMap<Row, CentreRow[]>();

/** Returns nothing if the run did not record its data centres separately. */
export function splitByCentre(whole: Row): readonly CentreRow[] {
  if (splitRows.has(whole)) return splitRows.get(whole)!;
  const { perCentre = {}, latencyHistogram: _, latencyNs: __, ...shared } = whole;
  const parts = Object.entries(perCentre).map(([centre, perOperation]) => {
    const requests = perOperation.filter(({ operation }) => isRequestName(operation));
    const operations = sum(requests.map(({ count }) => count));
    const row = { ...shared, perOperation, operations, errors: 0 };
    const latencyNs = mergeOperationHistograms([row], getRowClock(row), undefined)?.summary();
    return { centre, row: { ...row, ...(latencyNs && { latencyNs }) } };
  });
  splitRows.set(whole, parts);
  return parts;
}

/** A limit on a latency must hold in each data centre, so it applies to the slowest one. */
export function readInSlowestCentre(
  row: Row,
  metric: { readonly kind: string; read(row: Row): number | undefined },
): number | undefined {
  const overall = metric.read(row);
  const hasCentres = Object.keys(row.perCentre ?? {}).length > 1;
  if (metric.kind !== "latency" || overall === undefined || !hasCentres) return overall;
  return Math.max(overall, ...splitByCentre(row).flatMap((part) => metric.read(part.row) ?? []));
}
