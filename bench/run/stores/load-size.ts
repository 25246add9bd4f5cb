// Estimates the size of the records that a run is certain to write, from a sample of its workload.

import { DEFAULT_COMPRESSION_RATIO } from "../../../workloads/buffers.ts";
import { measureCompression } from "../../../workloads/compression.ts";
import { makeWorkload, type SharedWorkload } from "../../measure/shared-workload.ts";
import { measureMeanSizes } from "../../plan/call-limits.ts";
import type { PlannedRun, RunWorkload } from "../../plan/planned-run.ts";
import { findTraceSize } from "../../system/input/trace-source.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import { toSharedWorkload } from "../../targets/run-target.ts";
import { probeWorkloadFile } from "../worker/probe.ts";

export interface LoadSize {
  readonly records: number;
  /** The size of their keys and values. */
  readonly plainBytes: number;
  /** The least size to which an engine could compress them. */
  readonly compressedBytes: number;
}

/** The same for a mean record. */
type RecordSize = Omit<LoadSize, "records">;
type NamedWorkload = Extract<SharedWorkload, { readonly name: string }>;

/** Creating a workload takes up to 100 ms, which is not worth it for a store this small. */
const SMALL_STORE_BYTES = 16 * 2 ** 20;
/** A workload file is sampled on a thread, which takes longer than loading fewer records does. */
const PROBED_RECORDS_MIN = 10_000;
const SAMPLED_RECORDS = 1000;
/** The share of the keys that as many random writes reach: 1 - 1/e. */
const RANDOM_FILL_SHARE = 0.63;
/** Even keys that compress well differ from their neighbours. */
const COMPRESSED_KEY_BYTES = 1;

export class LoadSizes {
  readonly #sampled = new Map<string, RecordSize>();
  readonly #signal: AbortSignal;

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  /** Resolves to undefined if the size is negligible. */
  async estimate(run: PlannedRun): Promise<LoadSize | undefined> {
    const { name, valueBytes, compressionRatio, properties, trace, keyShape } = run.workload;
    if (trace !== undefined) return estimateTrace(trace, run.workload);
    const records = countRecords(run);
    const hasOwnSizes = Object.keys(properties).length > 0;
    const isSmall = hasWorkloadFile(run)
      ? records < PROBED_RECORDS_MIN
      : !hasOwnSizes && records * (valueBytes + 100) < SMALL_STORE_BYTES;
    if (records === 0 || isSmall) return undefined;
    const key = JSON.stringify([name, valueBytes, compressionRatio, properties, keyShape]);
    const record =
      this.#sampled.get(key) ??
      (hasWorkloadFile(run) ? await probeRecords(run, this.#signal) : sampleRecords(run));
    this.#sampled.set(key, record);
    return {
      records,
      plainBytes: records * record.plainBytes,
      compressedBytes: records * record.compressedBytes,
    };
  }
}

function estimateTrace(file: string, workload: RunWorkload): LoadSize | undefined {
  const { records, operations, seconds, valueBytes, draw } = workload;
  const size = findTraceSize(file, draw);
  if (size === undefined) return undefined;
  const isComplete = seconds === undefined && operations >= size.operations;
  const knownBytes = isComplete ? size.replayedBytes : size.loadedBytes;
  const plainBytes = knownBytes + size.unsizedRecords * valueBytes;
  const ratio = workload.compressionRatio ?? DEFAULT_COMPRESSION_RATIO;
  return { records, plainBytes, compressedBytes: plainBytes * ratio };
}

function countRecords({ workload, finds, isLoad, sequence }: PlannedRun): number {
  const { name, records, operations, seconds, dbBench, core } = workload;
  // A time limit ends a load that is measured, but not one that precedes a measurement.
  if (isLoad) return seconds === undefined ? (core?.core.core.insertCount ?? records) : 0;
  if (finds === "empty") {
    const written = seconds === undefined ? Math.min(records, operations) : 0;
    return Math.floor(written * (name === "fillseq" ? 1 : RANDOM_FILL_SHARE));
  }
  // `ycsb run` loads nothing. A later run of a sequence loads only if a fill was cut short.
  if (core !== undefined) return 0;
  if (finds === "as-left" && (sequence?.position ?? 0) > 0 && seconds === undefined) return 0;
  return Math.floor(records * (dbBench?.isSparse ? RANDOM_FILL_SHARE : 1));
}

/** Only the code of a workload file knows what a record is, so this runs its `load`. */
async function probeRecords(run: PlannedRun, signal: AbortSignal): Promise<RecordSize> {
  const { name: file, options } = toSharedWorkload(run) as NamedWorkload;
  const probed = await probeWorkloadFile({ file, options, isLoadOnly: true }, signal);
  return { plainBytes: probed.recordBytes, compressedBytes: probed.compressedRecordBytes };
}

function sampleRecords(run: PlannedRun): RecordSize {
  // Some key distributions take longer to set up for more records.
  const records = Math.min(run.workload.records, Math.max(SAMPLED_RECORDS, run.clients));
  const workload = makeWorkload(
    toSharedWorkload({ ...run, workload: { ...run.workload, records } }),
  );
  if (workload.loadCount(0, 1) === 0) return { plainBytes: 0, compressedBytes: 0 };
  const { keyBytes, valueBytes } = measureMeanSizes(workload);
  const ratio = Math.min(1, measureCompression(workload).deflate);
  return {
    plainBytes: keyBytes + valueBytes,
    compressedBytes: COMPRESSED_KEY_BYTES + valueBytes * ratio,
  };
}
