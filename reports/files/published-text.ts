// Serialises a result in the compact form that a results site stores (model/published.ts).

import { NOT_FOUND } from "../analysis/latencies.ts";
import { SPACE_AMPLIFICATION } from "../analysis/metrics.ts";
import type { Choice } from "../model/choice.ts";
import { digestOf, rounded } from "../model/digest.ts";
import { columnsOf, type Publisher } from "../model/published.ts";
import type { Result, Row } from "../model/result.ts";

export const PUBLISHED_BYTES_WANTED = 50_000;

/** Returns the file's contents. If they would be too large, fewer metrics are kept for each row. */
export function publishedText(result: Result, publisher: Publisher): string {
  const whole = textOf(slimResult(result, true), publisher);
  const isSmall = Buffer.byteLength(whole) < PUBLISHED_BYTES_WANTED;
  return isSmall ? whole : textOf(slimResult(result, false), publisher);
}

function textOf({ schemaVersion, rows, ...others }: Result, published: Publisher): string {
  const columns = columnsOf(rows);
  const head = { schemaVersion, published, ...others, rowCount: rows.length };
  const sha256 = digestOf({ ...head, columns });
  // Write each field and column on its own line, so that a reviewer can comment on it.
  const linesOf = (fields: object) => {
    const given = Object.entries(fields).filter(([, value]) => value !== undefined);
    return given.map((field) => field.map((part) => JSON.stringify(part)).join(":")).join(",\n");
  };
  return `{\n${linesOf({ ...head, sha256 })},\n"columns":{\n${linesOf(columns)}\n}}\n`;
}

function slimResult(result: Result, hasDetails: boolean): Result {
  const { gitChanges: _, ...environment } = result.environment;
  const { rows, choices, modules, claims = [] } = result;
  const named = claims.flatMap(({ claim }) => [...claim.matchAll(/\bstats\.(\w+)/g)]);
  const stats = [...STATS, ...(hasDetails ? MORE_STATS : []), ...named.map(([, name]) => name!)];
  const slim = Object.entries(choices ?? {}).map(([name, choice]) => [name, slimChoice(choice)]);
  return {
    ...result,
    environment,
    rows: rows.map((row) => slimRow(row, stats, hasDetails)),
    ...(choices && { choices: Object.fromEntries(slim) }),
    ...(modules && { modules: modules.map(({ code: _, ...module }) => module) }),
  };
}

/** The engine statistics used to evaluate a reproduction. MORE_STATS are kept if space permits. */
const STATS = ["durability", "writeAmplification", "diskBytes"];
const MORE_STATS = ["readAmplification", "bytesWritten", "filterNegatives", "filterFalsePositives"];

function slimRow(row: Row, names: readonly string[], hasDetails: boolean): Row {
  const { samples = [], events, eventsDropped, samplingMs, generators, ...others } = row;
  const { latencyHistogram, latencyBuckets, dataBytes, costs, ...kept } = others;
  const debts = [row, ...samples].flatMap(({ stats }) => stats.compactionDebtBytes ?? []);
  const stats = {
    ...Object.fromEntries(names.map((name) => [name, row.stats[name]])),
    // These two values replace the samples: the mean space amplification and the peak debt.
    spaceAmplification: SPACE_AMPLIFICATION.read(row),
    compactionDebtBytes: debts.length === 0 ? undefined : Math.max(...debts.map(Number)),
  };
  const perOperation = row.perOperation.map(({ operation, count, returns, service, response }) => {
    return {
      operation,
      count,
      returns,
      ...(service && { service }),
      ...(response && { response }),
    };
  });
  // Reads that found no record can make a row unusable, so their counts are always kept.
  const missed = perOperation
    .filter(({ returns }) => returns[NOT_FOUND])
    .map(({ operation, count, returns }) => ({ operation, count, returns }));
  const slim = { ...kept, stats, intervals: [], perOperation: hasDetails ? perOperation : missed };
  if (costs === undefined) return slim;
  const { cpuNs, peakAnonymousBytes } = costs;
  const least = { cpuNs, ...(peakAnonymousBytes !== undefined && { peakAnonymousBytes }) };
  return { ...slim, costs: hasDetails ? costs : least };
}

/** Drops the measured values of a choice, which can be recomputed from the result's rows. */
function slimChoice({ harness: _, ...choice }: Choice): Choice {
  const rows = choice.rows.map(({ engine, opsPerSec, durability, misses, wishes, failure }) => {
    return { engine, opsPerSec, durability, misses, wishes, failure };
  });
  return JSON.parse(JSON.stringify({ ...choice, rows }, (_name, value) => rounded(value)));
}
