// Charts the recovery of clusters from faults: hints and repairs, in a stack below the latency
// chart. Each mechanism has its own chart, since their counts differ by orders of magnitude.

import type { ComparisonSet, Group } from "../../analysis/groups.ts";
import { hasCounted, measuresCount, type RecoveryCount } from "../../analysis/quorum/recovery.ts";
import type { Row } from "../../model/result.ts";
import { describeSimulatedRecovery } from "../../text/quorum/outage-text.ts";
import type { LineChart } from "../chart-spec.ts";
import type { Markup } from "../html/markup.ts";
import { roundForChart } from "./charts.ts";
import { createTimeChart } from "./time-charts.ts";

type CaptionedChart = readonly [chart: LineChart | undefined, caption: string | Markup];

const SO_FAR = "on all nodes since the start of the run, counted once for each replica";
/** The counts are right, but look wrong without this. The timeout is the default of a request. */
const HINTS_CAPTION =
  "Keys that wait on other nodes for a replica. Until the failure is detected, a write leaves " +
  "its hint only when it times out, after 5 s on real nodes. So the line rises late, and hints " +
  "still arrive while others are delivered: the total can exceed the peak.";

/**
 * Returns the latency chart and the charts of the recovery on one time axis, or nothing if the set
 * had no outage, hint or repair.
 */
export function stackRecoveryCharts(set: ComparisonSet, latency: CaptionedChart): CaptionedChart[] {
  const rows = set.groups.flatMap((group) => group.rows);
  if (!rows.some(hasRecovered)) return [];
  const simulated = describeSimulatedRecovery(rows);
  const hints = createCountChart(set, "pendingHints", "hints", "Pending hints");
  const charts: CaptionedChart[] = [
    latency,
    [hints, `${HINTS_CAPTION} ${simulated ?? ""}`],
    [
      createCountChart(set, "readRepairs", "read-repairs", "Keys repaired by reads"),
      `Total ${SO_FAR}.`,
    ],
    [createAntiEntropyChart(set), `Total ${SO_FAR}. Rebuilds and ring changes are included.`],
  ];
  const drawn = charts.filter(([chart]) => chart !== undefined);
  const stack = {
    ids: drawn.map(([chart]) => chart!.id),
    xMax: roundForChart(Math.max(...rows.map(findEndMs)) / 1000),
  };
  return drawn.map(([chart, caption]) => [{ ...chart!, stack }, caption]);
}

function hasRecovered(row: Row): boolean {
  const counts = ["pendingHints", "readRepairs", "antiEntropyRepairs"] as const;
  return Boolean(row.recovery?.outages.length) || counts.some((name) => hasCounted(row, name));
}

/** The replicas may be compared after the last interval. */
function findEndMs({ intervals, recovery }: Row): number {
  const { startMs = 0, durationMs = 0 } = intervals.at(-1) ?? {};
  const outageEnds = recovery?.outages.map((each) => each.caughtUpMs ?? each.returnedMs ?? 0);
  return Math.max(startMs + durationMs, recovery?.samples.at(-1)?.atMs ?? 0, ...(outageEnds ?? []));
}

/** Without automatic anti-entropy, the count can only come from rebuilds and ring changes. */
function createAntiEntropyChart(set: ComparisonSet): LineChart | undefined {
  const name = "antiEntropyRepairs";
  const isOn = ({ rows }: Group) => rows.some(({ recovery }) => recovery?.schedulesAntiEntropy);
  const hasRepairs = ({ rows }: Group) => rows.some((row) => hasCounted(row, name));
  if (!set.groups.some(isOn)) {
    if (!set.groups.some(hasRepairs)) return undefined;
    return createCountChart(set, name, "rebuilds", "Keys repaired by rebuilds or ring changes");
  }
  const groups = set.groups.map((group) => {
    if (isOn(group) || !hasRepairs(group)) return group;
    const label = `${group.subject.name} (rebuilds or ring changes)`;
    return { ...group, subject: { ...group.subject, name: label } };
  });
  return createCountChart(
    { ...set, groups },
    name,
    "anti-entropy",
    "Keys repaired by anti-entropy",
  );
}

function createCountChart(set: ComparisonSet, name: RecoveryCount, id: string, title: string) {
  const points = (row: Row) => {
    const samples = measuresCount(row, name) ? row.recovery!.samples : [];
    const pairs = samples.map((sample) => [roundForChart(sample.atMs / 1000), sample[name]]);
    return { points: pairs.flat() };
  };
  // The latency chart has the events of the engines.
  const groups = set.groups.map((group) => {
    return { ...group, rows: group.rows.map((row) => ({ ...row, events: [] })) };
  });
  return createTimeChart(
    { ...set, groups },
    {
      id,
      title: `${title} over time`,
      y: "count",
      metrics: [{ name: title, dash: "solid", points }],
      hasOutages: name === "pendingHints",
    },
  );
}
