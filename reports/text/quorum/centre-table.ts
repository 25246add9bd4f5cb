// Shows the latencies of the clients in each data centre, where the data centres are not alike.

import { computeSpread } from "../../analysis/groups.ts";
import { splitByCentre } from "../../analysis/metrics/centres.ts";
import { READ_MODIFY_WRITE } from "../../analysis/metrics/latencies.ts";
import { hasSteps } from "../../analysis/metrics/steps.ts";
import { OPERATIONS_BY_SIDE } from "../../analysis/quorum/latency.ts";
import { findDominantLatency } from "../../analysis/quorum/quorums.ts";
import { formatNanoseconds } from "../../format.ts";
import type { Row } from "../../model/result.ts";

type Percentiles = Readonly<Record<"p50" | "p99", number | undefined>>;

export interface CentreLatencies {
  /** The name of the setting. */
  readonly name: string;
  readonly centre: string;
  /** By the title of their columns: `read` and `write`, or `step`. */
  readonly requests: Readonly<Record<string, Percentiles>>;
}

/** Whether the clients of one data centre may see other latencies than those of another. */
export function hasUnlikeCentres({ cluster, perCentre = {}, faults = [] }: Row): boolean {
  const centres = Object.keys(perCentre);
  if (centres.length < 2 || cluster === undefined) return false;
  const shapes = centres.map((dc) => `${cluster.centres?.[dc]} ${cluster.replicas?.[dc]}`);
  const isDisturbed = cluster.slow !== undefined || faults.length > 0;
  return new Set(shapes).size > 1 || cluster.wanPairsMs !== undefined || isDisturbed;
}

/** Returns the medians over the repeats of one setting. */
export function listCentreLatencies(name: string, rows: readonly Row[]): CentreLatencies[] {
  const byCentre = new Map<string, Row[]>();
  for (const { centre, row } of rows.flatMap((each) => splitByCentre(each)))
    byCentre.set(centre, [...(byCentre.get(centre) ?? []), row]);
  return [...byCentre].map(([centre, own]) => {
    const summarize = (read: (row: Row) => Row["latencyNs"]): Percentiles => {
      const findMedian = (name: keyof Percentiles) => {
        return computeSpread(own.map((row) => read(row)?.[name]))?.median;
      };
      return { p50: findMedian("p50"), p99: findMedian("p99") };
    };
    const writes = [...OPERATIONS_BY_SIDE.writes, READ_MODIFY_WRITE];
    const requests: CentreLatencies["requests"] = hasSteps(own[0]!)
      ? { step: summarize((row) => row.latencyNs) }
      : {
          read: summarize((row) => findDominantLatency(row, OPERATIONS_BY_SIDE.reads)),
          write: summarize((row) => findDominantLatency(row, writes)),
        };
    return { name, centre, requests };
  });
}

export function buildCentreTable(entries: readonly CentreLatencies[]) {
  const kinds = [...new Set(entries.flatMap(({ requests }) => Object.keys(requests)))];
  const columns = kinds.flatMap((kind) => [[kind, "p50"] as const, [kind, "p99"] as const]);
  const rows = entries.map(({ name, centre, requests }, i): [string, ...string[]] => [
    name === entries[i - 1]?.name ? "" : name,
    centre,
    // A workload without such requests has latencies of 0.
    ...columns.map(([kind, at]) => formatNanoseconds(requests[kind]?.[at] || undefined)),
  ]);
  const head = ["setting", "clients in", ...columns.map((words) => words.join(" "))];
  return { head, rows, textColumns: [0, 1] };
}
