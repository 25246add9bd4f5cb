// The notes on rows that an earlier release measured differently, and that no upgrade can repair.

import { findUnlikeFormerRows } from "../analysis/groups.ts";
import { formatNames } from "../format.ts";
import type { Result, Row } from "../model/result.ts";
import { createNote, type Note } from "../model/row/row-notes.ts";
import { getEngineLabel } from "../stored/rows.ts";

function nameEngines(rows: readonly Row[]): string {
  return formatNames([...new Set(rows.map(getEngineLabel))]);
}

export function warnOfFormerClients(results: readonly Result[]): Note[] {
  const rows = [...findUnlikeFormerRows(results)];
  if (rows.length === 0) return [];
  const cause = `An earlier release ran the clients of ${nameEngines(rows)} differently`;
  const effect = "so those runs are not compared with the newer ones; measure them again.";
  return [createNote("not-comparable", `${cause}, ${effect}`)];
}

export function describeFormerCosts(rows: readonly Row[]): Note[] {
  if (!rows.some(({ costsRevision }) => costsRevision)) return [];
  const former = rows.filter(({ costsRevision, cluster, target = "engine", stats }) => {
    return !costsRevision && !cluster && target === "engine" && stats.diskBytes !== undefined;
  });
  former.push(...rows.filter(({ formerMetrics }) => formerMetrics));
  if (former.length === 0) return [];
  const effect = former.some(({ formerMetrics }) => formerMetrics)
    ? "medians leave those values out where there are newer ones"
    : "do not compare them with the newer ones";
  const cause = `An earlier release defined some metrics of ${nameEngines(former)} differently`;
  return [createNote("scope", `${cause}; ${effect}.`)];
}

/** @param rows rows with failed operations */
export function warnOfCountedFailures(
  rows: readonly Row[],
  nameRow: (row: Row) => string,
): string[] {
  const names = rows.filter(({ succeeded }) => succeeded === undefined).map(nameRow);
  if (names.length === 0) return [];
  const effect = "their throughput and latencies include failed operations";
  return [`Measured by an older release: ${names.join(", ")}; ${effect}.`];
}
