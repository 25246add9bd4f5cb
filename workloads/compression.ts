// Measures how well the values of a workload compress.

import { deflateRawSync } from "node:zlib";
import { type Operation, OperationKind, type Workload } from "./workload.ts";

/**
 * Undefined if optional dependencies were not installed, because the native binary is in one of
 * them.
 */
const lz4 = await import("lz4-napi").catch(() => undefined);

/** Large enough for a stable ratio, and small enough to compress in a few milliseconds. */
const SAMPLE_BYTES = 256 * 1024;
const SAMPLE_RECORDS_MAX = 10_000;

/** lz4-napi prefixes each block with its original length as four bytes. */
const LZ4_PREFIX_BYTES = 4;

export interface CompressionRatios {
  /** Size of the sample in bytes: values without keys. */
  readonly sampleBytes: number;
  /** Compressed size / original size with lz4; 1 for an empty sample, undefined without lz4. */
  readonly lz4: number | undefined;
  /** Compressed size / original size with raw deflate at its default level, 6. */
  readonly deflate: number;
}

/**
 * Compresses the first 256 KiB of values from the load phase, or all values if there is less data.
 */
export function measureCompression(workload: Workload): CompressionRatios {
  const client = workload.loadClient(0, 1);
  const records = Math.min(workload.loadCount(0, 1), SAMPLE_RECORDS_MAX);
  const operation: Operation = {
    kind: OperationKind.insert,
    keyNumber: 0,
    key: new Uint8Array(0),
    value: new Uint8Array(0),
    field: -1,
    scanLength: 0,
  };
  const values: Buffer[] = [];
  let sampleBytes = 0;
  for (let i = 0; i < records && sampleBytes < SAMPLE_BYTES; i++) {
    client.next(operation);
    const value = Buffer.from(operation.value.subarray(0, SAMPLE_BYTES));
    values.push(value);
    sampleBytes += value.length;
  }
  if (sampleBytes === 0) return { sampleBytes, lz4: 1, deflate: 1 };
  const sample = Buffer.concat(values);
  return {
    sampleBytes,
    lz4: lz4 && (lz4.compressSync(sample).length - LZ4_PREFIX_BYTES) / sampleBytes,
    deflate: deflateRawSync(sample).length / sampleBytes,
  };
}
