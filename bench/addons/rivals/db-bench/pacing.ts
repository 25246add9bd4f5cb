// `--rate` for external programs: an extension of db_bench's interface (docs/extend/own-driver.md).
//
// A program that ignored the rate, or timed operations from their actual start, would appear to
// have far lower latencies than our engines. So it must confirm the pacing twice:
// 1. Its `--version` lists the flag, so that an unsuitable program is refused before any fill.
// 2. Each paced benchmark prints the rate and its histograms, which must agree with the schedule.

import { EngineError } from "../../../../engines/errors.ts";
import { encodeBase64 } from "../../../../reports/hdr/codec.ts";
import { Histogram } from "../../../../reports/hdr/histogram.ts";
import type { Row } from "../../../../reports/model/result.ts";
import type { DbBenchmark } from "../../../../workloads/db-bench/benchmarks.ts";
import { evaluateLateness } from "../../../measure/loops/lateness.ts";

export const RATE_FLAG = "--ops_per_sec";

export const PACING_ADVICE =
  "rebuild an included rival with `npm run rivals:build`, add the flag to your own program " +
  "(docs/guides/rivals.md), or remove either the program or --rate";

const CONFIRMATION = /^Paced: (\d+(?:\.\d+)?) ops\/sec, timed from the intended start$/;
const HISTOGRAM = /^Nanoseconds of (response|service|lateness):(.*)$/;
/** With at most 15 digits, a number is a safe integer. */
const CELL = /^(\d{1,15}):(\d{1,15})$/;

/** The pacing that a program has reported for one benchmark. Times are in nanoseconds. */
export interface NativePacing {
  ratePerSec?: number;
  response?: Histogram;
  service?: Histogram;
  lateness?: Histogram;
}

/** Scans, batches, compactions and the untimed fill run at full speed, as in our engines. */
export function isPaced(benchmark: DbBenchmark | undefined): boolean {
  return benchmark?.shape === "operations";
}

/** Returns whether the line is about pacing. A malformed histogram is treated as missing. */
export function readPacing(pacing: NativePacing, text: string): boolean {
  const confirmation = CONFIRMATION.exec(text);
  if (confirmation !== null) pacing.ratePerSec = Number(confirmation[1]);
  const line = HISTOGRAM.exec(text);
  if (line === null) return confirmation !== null;
  const histogram = new Histogram();
  for (const word of line[2]!.trim().split(/ +/)) {
    const cell = CELL.exec(word);
    if (cell === null || !Number.isSafeInteger(histogram.totalCount + Number(cell[2]))) return true;
    histogram.recordCount(Number(cell[1]), Number(cell[2]));
  }
  pacing[line[1] as "response" | "service" | "lateness"] = histogram;
  return true;
}

/**
 * Turns the row of a paced benchmark into an open-loop row like those of our engines. Throws
 * ENGINE_IO unless the program has confirmed the pacing.
 *
 * @param hasLatency whether the row gets latencies; they are checked in any case
 */
export function toPacedRow(
  row: Row,
  pacing: NativePacing,
  ratePerSec: number,
  hasLatency: boolean,
): Row {
  const problem = findPacingProblem(row, pacing, ratePerSec);
  if (problem !== undefined) {
    const summary = `${row.engine} did not confirm that it ran ${row.benchmark} at a fixed rate`;
    throw new EngineError("ENGINE_IO", `${summary}: ${problem}; ${PACING_ADVICE}`);
  }
  const { response, service, lateness } = pacing as Required<NativePacing>;
  const latencyNs = hasLatency ? response.summary() : undefined;
  const { note, ...verdict } = evaluateLateness(
    { lateness, workLateness: lateness },
    { ...row, latencyNs },
  );
  const times = latencyNs && {
    service: service.summary(),
    serviceHistogram: encodeBase64(service),
    response: latencyNs,
    responseHistogram: encodeBase64(response),
  };
  return {
    ...row,
    loop: { kind: "open", arrivals: "constant", ratePerSec, clients: row.concurrency, ...verdict },
    ...(latencyNs && { latencyNs }),
    perOperation: row.perOperation.map((operation) => ({ ...operation, ...times })),
    notes: note === undefined ? row.notes : [...row.notes, note],
  };
}

/** The result line and the histograms are rounded, by less than these two together. */
const ROUNDING_FRACTION = 0.002;
const ROUNDING_NS = 1e6;

function findPacingProblem(row: Row, pacing: NativePacing, ratePerSec: number): string | undefined {
  if (pacing.ratePerSec === undefined) return 'it printed no "Paced:" line';
  if (pacing.ratePerSec !== ratePerSec) {
    return `it printed a rate of ${pacing.ratePerSec} instead of ${ratePerSec} ops/sec`;
  }
  const { operations, elapsedNs } = row;
  for (const name of ["response", "service", "lateness"] as const) {
    const count = pacing[name]?.totalCount;
    if (count === undefined) return `it printed no valid "Nanoseconds of ${name}:" line`;
    if (count !== operations) return `it printed ${count} ${name} times instead of ${operations}`;
  }
  // The time from the intended start of the last operation to its end is a response time.
  const lastResponseNs = elapsedNs - ((operations - 1) * 1e9) / ratePerSec;
  const toleranceNs = ROUNDING_FRACTION * elapsedNs + ROUNDING_NS;
  if (lastResponseNs < -toleranceNs) return "it finished before its last operation was due";
  if (lastResponseNs <= pacing.response!.max + toleranceNs) return undefined;
  return "it fell further behind the schedule than its response times show";
}
