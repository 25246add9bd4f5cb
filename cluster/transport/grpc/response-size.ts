// Keeps the responses of the gRPC service `KeyValue` within the size that their client accepts.

import type { Metadata } from "@grpc/grpc-js";
import { KEY_BYTES_MAX } from "../../../engines/engine.ts";
import { ClusterError } from "../../errors.ts";
import type { GetResponse, OperationResultProto, ScanResponse } from "./definition.ts";
import { CHANNEL_OPTIONS } from "./dial.ts";

/** The metadata key for the largest message that the client accepts, in bytes; -1 for any size. */
const SIZE_KEY = "ringbench-message-bytes-max";
const DEFAULT_BYTES_MAX = 4 * 1024 * 1024;
const SENT_BYTES_MAX = CHANNEL_OPTIONS["grpc.max_send_message_length"];
/** An upper bound for a field's tag plus its length as a varint. */
const FIELD_BYTES = 6;
/** An upper bound for an operation's id plus the nested messages that wrap its result. */
const RESULT_BYTES = 11 + 4 * FIELD_BYTES;
/** An upper bound for the result of a failed operation. */
const FAILURE_BYTES = 512;

/**
 * The response size that a third-party client accepts. By default gRPC clients accept messages of
 * up to 4 MiB, and a larger one fails the call: an entire session, or all results of a batch. So
 * scan pages and session responses are split. A larger value or batch is sent anyway, because the
 * client may have raised its limit. If the client has declared its limit, only the read that does
 * not fit fails. Size estimates are slightly above the real protobuf sizes.
 */
export interface ResponseLimit {
  /** The maximum size of one message, in bytes. */
  readonly bytesMax: number;
  /** The size above which a message is certain to be rejected, by the client or by this node. */
  readonly hardBytesMax: number;
}

/** Returns the caller's size limit. @throws ClusterError CLUSTER_SETTINGS */
export function readResponseLimit(metadata: Metadata): ResponseLimit {
  const [given] = metadata.get(SIZE_KEY);
  if (given === undefined) return { bytesMax: DEFAULT_BYTES_MAX, hardBytesMax: SENT_BYTES_MAX };
  if (given === "-1") return { bytesMax: SENT_BYTES_MAX, hardBytesMax: SENT_BYTES_MAX };
  if (/^\d+$/.test(String(given))) {
    const bytesMax = Math.min(Number(given), SENT_BYTES_MAX);
    return { bytesMax, hardBytesMax: bytesMax };
  }
  const advice =
    "use the size in bytes of the largest message that the client accepts, or -1 for any size";
  throw new ClusterError(
    "CLUSTER_SETTINGS",
    `invalid value "${given}" for metadata ${SIZE_KEY}: ${advice}`,
  );
}

/**
 * Truncates the page to the limit, but keeps at least one key. The next page begins after the cut.
 */
export function fitPage(page: ScanResponse, bytesMax: number): ScanResponse {
  const { entries } = page;
  let bytes = estimateAnsweredByBytes(page) + KEY_BYTES_MAX + FIELD_BYTES;
  for (let i = 0; i < entries.length; i++) {
    bytes += FIELD_BYTES + estimateFieldBytes(entries[i]!.key) + estimateValuesBytes(entries[i]!);
    if (bytes > bytesMax && i > 0) {
      return { ...page, entries: entries.slice(0, i), next: entries[i]!.key };
    }
  }
  return page;
}

/** Returns a failure in place of a read's result that exceeds `freeBytes`. */
export function fitResult(
  result: OperationResultProto,
  { hardBytesMax }: ResponseLimit,
  freeBytes: number,
): OperationResultProto {
  const fits = estimateResultBytes(result) <= freeBytes || !isLarge(result);
  return fits ? result : createTooLargeFailure(result, hardBytesMax);
}

/**
 * Returns the results in order. The result of a read that exceeds the hard limit is replaced by a
 * failure; the result of a write never is.
 */
export function fitResults(
  results: readonly OperationResultProto[],
  { hardBytesMax: bytesMax }: ResponseLimit,
): readonly OperationResultProto[] {
  let remainingBytes = bytesMax;
  for (const result of results)
    remainingBytes -= isLarge(result) ? FAILURE_BYTES : estimateResultBytes(result);
  return results.map((result) => {
    if (!isLarge(result)) return result;
    const extraBytes = estimateResultBytes(result) - FAILURE_BYTES;
    if (extraBytes > remainingBytes) return createTooLargeFailure(result, bytesMax);
    remainingBytes -= extraBytes;
    return result;
  });
}

export function estimateResultBytes({
  get,
  write,
  compareAndSet,
  failure,
}: OperationResultProto): number {
  if (get) return RESULT_BYTES + estimateAnsweredByBytes(get) + estimateValuesBytes(get);
  if (write) return RESULT_BYTES + estimateAnsweredByBytes(write);
  if (failure) return RESULT_BYTES + failure.code.length + Buffer.byteLength(failure.message);
  return (
    RESULT_BYTES +
    estimateAnsweredByBytes(compareAndSet!) +
    estimateFieldBytes(compareAndSet!.found)
  );
}

function isLarge(result: OperationResultProto): boolean {
  const { get, compareAndSet } = result;
  // A compare-and-set that swapped has no value, so its result is always returned.
  return (get ?? compareAndSet?.found) !== undefined && estimateResultBytes(result) > FAILURE_BYTES;
}

function createTooLargeFailure(
  result: OperationResultProto,
  bytesMax: number,
): OperationResultProto {
  const problem =
    `the result has ${estimateResultBytes(result)} bytes, and does not fit in ` +
    `a response of at most ${bytesMax} bytes`;
  const alternative =
    bytesMax === SENT_BYTES_MAX
      ? "use a `Session`"
      : "raise the client's option grpc.max_receive_message_length and declare the new limit in " +
        `the metadata ${SIZE_KEY}`;
  const advice = `request fewer keys at once, or ${alternative}`;
  const failure = { code: "CLUSTER_LIMIT", message: `${problem}: ${advice}`, mayBeDone: false };
  return { id: result.id, failure };
}

function estimateValuesBytes({ values, context }: Pick<GetResponse, "values" | "context">): number {
  let bytes = estimateFieldBytes(context);
  for (const value of values) bytes += estimateFieldBytes(value);
  return bytes;
}

function estimateFieldBytes(part: Uint8Array | undefined): number {
  return part === undefined ? 0 : FIELD_BYTES + part.length;
}

function estimateAnsweredByBytes({ answeredBy }: Pick<GetResponse, "answeredBy">): number {
  const { primaries, fallbacks, dataCentres } = answeredBy;
  return (
    FIELD_BYTES +
    estimateNameListBytes(primaries) +
    estimateNameListBytes(fallbacks) +
    estimateNameListBytes(dataCentres)
  );
}

/** Names of nodes and data centres are ASCII. */
function estimateNameListBytes(names: readonly string[]): number {
  let bytes = 0;
  for (const name of names) bytes += FIELD_BYTES + name.length;
  return bytes;
}
