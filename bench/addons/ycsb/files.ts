// The output of `ycsb` in YCSB's own formats: measurements, histogram files and status lines.

import fs from "node:fs";
import path from "node:path";
import { saveFile } from "../../../engines/storage/save-file.ts";
import {
  formatYcsbJsonArray,
  formatYcsbText,
  listYcsbMeasurements,
} from "../../../reports/addons/ycsb/ycsb-text.ts";
import { decodeBase64 } from "../../../reports/hdr/codec.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import { formatLogHeader, formatLogInterval } from "../../../reports/hdr/interval-log.ts";
import type { Interval, Result, Row } from "../../../reports/model/result.ts";
import type { ClientProperties } from "../../../workloads/ycsb/core-settings.ts";
import type { CliContext } from "../../cli/context.ts";
import type { Progress } from "../../measure/progress.ts";
import type { OperationStatus } from "../../measure/record/series.ts";
import { FILE_KINDS } from "../../system/output/file-kinds.ts";
import type { Output } from "../../system/output/outputs.ts";

/** Lists the files that the properties name. */
export function listYcsbOutputs(client: ClientProperties): Output[] {
  const { exportFile, histogramOutputPath: prefix } = client;
  const outputs: Output[] = [];
  if (exportFile !== undefined)
    outputs.push({ label: "exportfile", file: exportFile, kind: FILE_KINDS.ycsbExport });
  if (!client.histogramFileOutput) return outputs;
  // The prefix is followed by the name of an operation. READ also shows that the folder exists.
  const label = "hdrhistogram.output.path";
  const file = `${prefix}READ.hdr`;
  const kind = FILE_KINDS.intervalLog;
  const start = path.basename(file).slice(0, -"READ.hdr".length).replaceAll(/\W/g, "\\$&");
  const pattern = new RegExp(`^${start}(?!READ\\.)(?:Intended-)?[A-Z_-]+\\.hdr$`);
  const others = { label, dir: path.dirname(file), entries: [{ name: ".", pattern, kind }] };
  return [...outputs, { label, file, kind }, ...(fs.existsSync(others.dir) ? [others] : [])];
}

/** Prints the result, and writes the files that the properties name. */
export function writeYcsbOutput(
  { out }: Pick<CliContext, "out">,
  result: Result,
  client: ClientProperties,
  isJson: boolean,
): void {
  const formatText = () =>
    result.rows.map((row) => formatFactors(row) + formatMeasurements(row, client)).join("");
  if (isJson) out(`${JSON.stringify(result)}\n`);
  else if (client.exportFile === undefined) out(formatText());
  const [first] = result.rows;
  // An interrupt before the first run must not overwrite the files of an earlier invocation.
  if (first === undefined) return;
  if (client.exportFile !== undefined) saveFile(client.exportFile, formatText());
  if (client.histogramFileOutput) writeYcsbHistograms(first, client, Date.parse(result.startedAt));
}

/** Formats the settings that distinguish a run. YCSB has no such lines; they imitate its style. */
function formatFactors({ factors = {} }: Row): string {
  const lines = Object.entries(factors).map(([name, value]) => {
    return `[OVERALL], ${name[0]!.toUpperCase()}${name.slice(1)}, ${value}\n`;
  });
  return lines.join("");
}

/** The measurements of a run in the format of the selected exporter. */
function formatMeasurements(row: Row, client: ClientProperties): string {
  const options = { percentiles: client.percentiles, interval: client.measurementInterval };
  switch (client.exporter) {
    case "text":
      return formatYcsbText(row, options);
    case "json-array":
      return `${formatYcsbJsonArray(row, options)}\n`;
    case "json":
      return listYcsbMeasurements(row, options)
        .map(({ metric, measurement, value }) => JSON.stringify({ metric, measurement, value }))
        .map((line) => `${line}\n`)
        .join("");
  }
}

/**
 * Writes `<path><operation>.hdr` for each operation, with latencies in microseconds.
 * `measurementInterval` selects service time, response time (from the intended start), or both. The
 * log's intervals are those of the recorder, whereas YCSB uses its status interval.
 */
function writeYcsbHistograms(row: Row, client: ClientProperties, startedAtMs: number): void {
  const { measurementInterval: latencyKind, histogramOutputPath: pathPrefix } = client;
  const names = new Set(row.intervals.flatMap((each) => Object.keys(each.serviceHistograms ?? {})));
  for (const name of names) {
    const service = (interval: Interval) => interval.serviceHistograms?.[name];
    // In a closed loop, the intended start is the send time, so response and service time are
    // equal.
    const response = (interval: Interval) =>
      interval.responseHistograms?.[name] ?? service(interval);
    const files: [string, (interval: Interval) => string | undefined][] = [];
    if (latencyKind !== "intended") files.push([name, service]);
    if (latencyKind === "intended") files.push([name, response]);
    if (latencyKind === "both") files.push([`Intended-${name}`, response]);
    for (const [label, encoded] of files) {
      const text = formatHistogramLog(row, label, startedAtMs, encoded);
      saveFile(`${pathPrefix}${label}.hdr`, text);
    }
  }
}

function formatHistogramLog(
  row: Row,
  label: string,
  startTimeMs: number,
  getEncoded: (interval: Interval) => string | undefined,
): string {
  const comments = [`[Logging for: ${label}]`];
  const lines = [formatLogHeader({ comments, startTimeMs, baseTimeMs: startTimeMs })];
  for (const interval of row.intervals) {
    const encoded = getEncoded(interval);
    if (encoded === undefined || interval.warmup) continue;
    const startSeconds = interval.startMs / 1000;
    const endSeconds = startSeconds + interval.durationMs / 1000;
    const histogram = toMicroseconds(decodeBase64(encoded));
    lines.push(formatLogInterval({ startSeconds, endSeconds, histogram }));
  }
  return lines.join("");
}

function toMicroseconds(histogram: Histogram): Histogram {
  const scaled = new Histogram();
  for (const { lowestValue, highestValue, count } of histogram.recordedCells()) {
    scaled.recordCount(Math.floor((lowestValue + highestValue) / 2000), count);
  }
  return scaled;
}

// YCSB's status line shows latencies since the previous line, in microseconds.

const PERCENTILES = [50, 90, 99, 99.9, 99.99] as const;

/** @param nowMs milliseconds since the epoch, printed in local time like YCSB. */
export function formatYcsbStatusLine(
  label: string,
  nowMs: number,
  progress: Progress,
  operations: readonly OperationStatus[],
): string {
  const seconds = Math.trunc(progress.elapsedNs / 1e9);
  const rate = formatRate(progress.opsPerSec);
  const parts = [
    `${label}${formatTimestamp(nowMs)} ${seconds} sec: ${progress.finished} operations; `,
    `${rate} current ops/sec; `,
    formatRemainingTime(progress),
    ...operations.map(formatOperationStatus),
  ];
  return parts.join("").trimEnd();
}

/** Formats like Java's DecimalFormat("#.##"). */
function formatRate(opsPerSec: number): string {
  return String(Number(opsPerSec.toFixed(2)));
}

function formatTimestamp(ms: number): string {
  const date = new Date(ms);
  const padTwoDigits = (value: number) => String(value).padStart(2, "0");
  const month = padTwoDigits(date.getMonth() + 1);
  const day = `${date.getFullYear()}-${month}-${padTwoDigits(date.getDate())}`;
  const time = [date.getHours(), date.getMinutes(), date.getSeconds()].map(padTwoDigits).join(":");
  return `${day} ${time}:${String(date.getMilliseconds()).padStart(3, "0")}`;
}

function formatRemainingTime(progress: Progress): string {
  const { finished, total, elapsedNs } = progress;
  if (total === 0 || finished === 0) return "";
  const seconds = Math.ceil(((total - finished) * elapsedNs) / finished / 1e9);
  const units = [
    [86_400, "day"],
    [3600, "hour"],
    [60, "minute"],
  ] as const;
  const parts: string[] = [];
  let rest = seconds;
  for (const [size, unit] of units) {
    const count = Math.floor(rest / size);
    rest -= count * size;
    if (count > 0) parts.push(`${count} ${unit}${count === 1 ? "" : "s"}`);
  }
  if (parts.length === 0 || rest > 0) parts.push(`${rest} second${rest === 1 ? "" : "s"}`);
  return `est completion in ${parts.join(" ")} `;
}

function formatOperationStatus({ operation, histogram }: OperationStatus): string {
  const us = (ns: number) => Math.trunc(ns / 1000);
  const values = histogram.valuesAtPercentiles(PERCENTILES);
  const percentiles = PERCENTILES.map((percentile, i) => `${percentile}=${us(values[i]!)}`);
  const mean = Number((histogram.mean / 1000).toFixed(2));
  const fields = [
    `Count=${histogram.totalCount}`,
    `Max=${us(histogram.max)}`,
    `Min=${us(histogram.min)}`,
    `Avg=${mean}`,
    ...percentiles,
  ];
  return `[${operation}: ${fields.join(", ")}] `;
}
