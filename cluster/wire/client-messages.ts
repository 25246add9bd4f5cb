// Encodes and decodes the messages between a client and its coordinator, field by field as in
// message.ts. In a request, `epoch` is the version of the client's copy of the ring. A write also
// has two fields for deduplicating retries: `openFrom`, the lowest number among the client's
// unfinished requests, and `aloneMs`, how long the client promises not to send a retry.

import type { RetryInfo } from "../consensus/request.ts";
import { CLUSTER_ERROR_CODES } from "../errors.ts";
import { type Consistency, LEVELS } from "../replication/consistency.ts";
import type { RequestId } from "../versioning/dvv-set.ts";
import {
  type ByteReader,
  beginMessage,
  computeListBytesMax,
  computeTextBytesMax,
  NO_DCS,
  NODE_BYTES_MAX,
  readBytes,
  readCount,
  readFlag,
  readId,
  readList,
  readNames,
  readOptional,
  readUtf8,
  withDc,
  writeBytes,
  writeFlag,
  writeId,
  writeList,
  writeNames,
  writeOptional,
  writer,
  writeUtf8,
} from "./bytes.ts";
import {
  type AnsweredBy,
  type AnswerMessage,
  type ClientMessage,
  type CompareAndSetMessage,
  type FinishedWritesMessage,
  type GetManyMessage,
  type GetMessage,
  Kind,
  type ManyAnswerMessage,
  type ManyEntry,
  type PutMessage,
  type ReadMode,
  type ScanMessage,
} from "./message.ts";

export function writeGet(message: GetMessage): void {
  beginMessage(message.kind, message.key.length);
  writeHeader(message);
  writeBytes(message.key);
  writeConsistency(message.consistency);
  writeMode(message.mode);
}

export function readGet(reader: ByteReader): GetMessage {
  const { attempt, epoch, keyspace, timeoutMs } = readHeader(reader);
  const key = readBytes(reader);
  const consistency = readConsistency(reader);
  const mode = readMode(reader);
  return { kind: Kind.get, attempt, epoch, keyspace, timeoutMs, key, consistency, mode };
}

export function writePut(message: PutMessage): void {
  const { kind, key, value, context } = message;
  beginMessage(kind, key.length + (value?.length ?? 0) + (context?.length ?? 0));
  writeHeader(message);
  writeBytes(key);
  writeOptional(value);
  writeOptional(context);
  writeId(message.id);
  writeRetryInfo(message);
  writeConsistency(message.consistency);
  writeFlag(message.wantsValues);
}

export function readPut(reader: ByteReader): PutMessage {
  const { attempt, epoch, keyspace, timeoutMs } = readHeader(reader);
  const key = readBytes(reader);
  const value = readOptional(reader);
  const context = readOptional(reader);
  const id = readId(reader);
  const openFrom = readOpenFrom(reader, id);
  const aloneMs = reader.number();
  const consistency = readConsistency(reader);
  const wantsValues = readFlag(reader);
  return {
    kind: Kind.put,
    attempt,
    epoch,
    keyspace,
    timeoutMs,
    key,
    value,
    context,
    id,
    openFrom,
    aloneMs,
    consistency,
    wantsValues,
  };
}

export function writeCompareAndSet(message: CompareAndSetMessage): void {
  const { kind, key, expected, value } = message;
  beginMessage(kind, key.length + (expected?.length ?? 0) + (value?.length ?? 0));
  writeHeader(message);
  writeBytes(key);
  writeOptional(expected);
  writeOptional(value);
  writeId(message.id);
  writeRetryInfo(message);
}

export function readCompareAndSet(reader: ByteReader): CompareAndSetMessage {
  const { attempt, epoch, keyspace, timeoutMs } = readHeader(reader);
  const kind = Kind.compareAndSet;
  const key = readBytes(reader);
  const expected = readOptional(reader);
  const value = readOptional(reader);
  const id = readId(reader);
  const openFrom = readOpenFrom(reader, id);
  const aloneMs = reader.number();
  const header = { kind, attempt, epoch, keyspace, timeoutMs };
  return { ...header, key, expected, value, id, openFrom, aloneMs };
}

export function writeGetMany(message: GetManyMessage): void {
  beginMessage(message.kind, computeListBytesMax(message.keys));
  writeHeader(message);
  writeList(message.keys);
  writeConsistency(message.consistency);
  writeMode(message.mode);
}

export function readGetMany(reader: ByteReader): GetManyMessage {
  const { attempt, epoch, keyspace, timeoutMs } = readHeader(reader);
  const keys = readList(reader);
  const consistency = readConsistency(reader);
  const mode = readMode(reader);
  return { kind: Kind.getMany, attempt, epoch, keyspace, timeoutMs, keys, consistency, mode };
}

export function writeScan(message: ScanMessage): void {
  beginMessage(message.kind, message.from.length + (message.to?.length ?? 0));
  writeHeader(message);
  writeBytes(message.from);
  writeOptional(message.to);
  writer.number(message.limit);
  writeConsistency(message.consistency);
}

export function readScan(reader: ByteReader): ScanMessage {
  const { attempt, epoch, keyspace, timeoutMs } = readHeader(reader);
  const kind = Kind.scan;
  const from = readBytes(reader);
  const to = readOptional(reader);
  const limit = reader.number();
  if (limit === 0) reader.fail("a scan with a limit of 0");
  const consistency = readConsistency(reader);
  return { kind, attempt, epoch, keyspace, timeoutMs, from, to, limit, consistency };
}

export function writeFinishedWrites(message: FinishedWritesMessage): void {
  beginMessage(message.kind, 8 * message.retried.length);
  writeId({ client: message.client, number: message.below });
  writer.number(message.retried.length);
  for (const number of message.retried) writer.number(number);
  writeFlag(message.isLast);
}

export function readFinishedWrites(reader: ByteReader): FinishedWritesMessage {
  const { client, number: below } = readId(reader);
  const retried = Array.from({ length: readCount(reader) }, () => reader.number());
  return { kind: Kind.finishedWrites, client, below, retried, isLast: readFlag(reader) };
}

type RequestHeader = Pick<ClientMessage, "attempt" | "epoch" | "keyspace" | "timeoutMs">;

/** The timeout is rounded up to the next millisecond. */
function writeHeader(header: RequestHeader): void {
  writer.number(header.attempt);
  writer.number(header.epoch);
  writer.node(header.keyspace);
  writer.number(Math.ceil(header.timeoutMs));
}

function readOpenFrom(reader: ByteReader, { number }: RequestId): number {
  const distance = reader.number();
  if (distance > number) reader.fail("a write whose oldest open request number is negative");
  return number - distance;
}

function readHeader(reader: ByteReader): RequestHeader {
  const attempt = reader.number();
  const epoch = reader.number();
  const keyspace = reader.node();
  return { attempt, epoch, keyspace, timeoutMs: reader.number() };
}

/**
 * Writes the fields for deduplicating retries (`RetryInfo`). `aloneMs` is rounded down, so that the
 * time without a retry is not overestimated.
 */
function writeRetryInfo({ id, openFrom, aloneMs }: RetryInfo & { readonly id: RequestId }): void {
  writer.number(id.number - openFrom);
  writer.number(Math.floor(aloneMs));
}

/** Each number is written plus one, because 0 means absent. */
function writeConsistency({ level, count, primaries }: Consistency): void {
  writer.number(level === undefined ? 0 : LEVELS.indexOf(level) + 1);
  writer.number(count === undefined ? 0 : count + 1);
  writer.number(primaries === undefined ? 0 : primaries + 1);
}

/** Common values are preallocated, so that decoding a request allocates no object for them. */
const DEFAULT_CONSISTENCY: Consistency = {};
const levelOnlyValues = LEVELS.map((level): Consistency => ({ level }));
const countOnlyValues = Array.from({ length: 32 }, (_, count): Consistency => ({ count }));

function readConsistency(reader: ByteReader): Consistency {
  const level = reader.number();
  const count = reader.number();
  const primaries = reader.number();
  if (level > LEVELS.length) reader.fail(`unknown consistency level ${level}`);
  if (primaries === 0 && count === 0)
    return level === 0 ? DEFAULT_CONSISTENCY : levelOnlyValues[level - 1]!;
  if (primaries === 0 && level === 0 && count <= countOnlyValues.length)
    return countOnlyValues[count - 1]!;
  return {
    ...(level === 0 ? {} : { level: LEVELS[level - 1]! }),
    ...(count === 0 ? {} : { count: count - 1 }),
    ...(primaries === 0 ? {} : { primaries: primaries - 1 }),
  };
}

/**
 * Bits: 1 query only R replicas, 2 no digests, 4 blocking read repair, 8 no read repair, 16 hedged
 * reads.
 */
function writeMode({ fanOut, digests, repair, hedge }: ReadMode): void {
  writer.number(
    (fanOut === "r" ? 1 : 0) |
      (digests ? 0 : 2) |
      (repair === "blocking" ? 4 : repair === "off" ? 8 : 0) |
      (hedge ? 16 : 0),
  );
}

const modes: readonly ReadMode[] = Array.from({ length: 32 }, (_, bits) => ({
  fanOut: (bits & 1) > 0 ? "r" : "all",
  digests: (bits & 2) === 0,
  repair: (bits & 4) > 0 ? "blocking" : (bits & 8) > 0 ? "off" : "background",
  hedge: (bits & 16) > 0,
}));

function readMode(reader: ByteReader): ReadMode {
  const bits = reader.number();
  if (bits >= modes.length || (bits & 12) === 12) reader.fail(`invalid read mode ${bits}`);
  return modes[bits]!;
}

/** An upper bound for the numbers of an entry: three lengths, a count, a code and a flag. */
const ENTRY_NUMBERS_BYTES_MAX = 40;

export function writeAnswer(message: AnswerMessage): void {
  const { values, context } = message;
  beginMessage(
    message.kind,
    computeHeaderBytesMax(message) + computeListBytesMax(values) + (context?.length ?? 0),
  );
  writer.number(message.attempt);
  writeError(message.error);
  writeAnsweredBy(message.answeredBy);
  writeList(values);
  writeOptional(context);
  writeFlag(message.isSwapped);
}

export function readAnswer(reader: ByteReader): AnswerMessage {
  const attempt = reader.number();
  const error = readError(reader);
  const answeredBy = readAnsweredBy(reader);
  const values = readList(reader);
  const context = readOptional(reader);
  const isSwapped = readFlag(reader);
  return { kind: Kind.answer, attempt, error, answeredBy, values, context, isSwapped };
}

export function writeManyAnswer(message: ManyAnswerMessage): void {
  const { entries, next } = message;
  let bytesMax = computeHeaderBytesMax(message) + (next?.length ?? 0);
  for (let i = 0; i < entries.length; i++) bytesMax += computeEntryBytesMax(entries[i]!);
  beginMessage(message.kind, bytesMax);
  writer.number(message.attempt);
  writeError(message.error);
  writeAnsweredBy(message.answeredBy);
  writer.number(entries.length);
  for (let i = 0; i < entries.length; i++) writeEntry(entries[i]!);
  writeOptional(next);
}

export function readManyAnswer(reader: ByteReader): ManyAnswerMessage {
  const attempt = reader.number();
  const error = readError(reader);
  const answeredBy = readAnsweredBy(reader);
  const count = readCount(reader);
  const entries: ManyEntry[] = [];
  for (let i = 0; i < count; i++) entries.push(readEntry(reader));
  const next = readOptional(reader);
  return { kind: Kind.manyAnswer, attempt, error, answeredBy, entries, next };
}

type ResponseHeader = Pick<AnswerMessage, "error" | "answeredBy">;

function computeHeaderBytesMax({ error, answeredBy }: ResponseHeader): number {
  const { primaries, fallbacks, dcs } = answeredBy;
  const names = primaries.length + fallbacks.length + dcs.length;
  return computeTextBytesMax(error?.text) + names * (NODE_BYTES_MAX + 1);
}

function writeError(error: AnswerMessage["error"]): void {
  if (error === undefined) {
    writer.number(0);
    return;
  }
  writer.number(CLUSTER_ERROR_CODES.indexOf(error.code) + 1);
  writeUtf8(error.text);
  writeFlag(error.fate === "unknown");
}

function readError(reader: ByteReader): AnswerMessage["error"] {
  const code = reader.number();
  if (code === 0) return undefined;
  if (code > CLUSTER_ERROR_CODES.length) reader.fail(`unknown error code ${code}`);
  const text = readUtf8(reader);
  const fate = readFlag(reader) ? "unknown" : "not-done";
  return { code: CLUSTER_ERROR_CODES[code - 1]!, text, fate };
}

function writeAnsweredBy({ primaries, fallbacks, dcs }: AnsweredBy): void {
  writeNames(primaries);
  writeNames(fallbacks);
  writeNames(dcs);
}

function readAnsweredBy(reader: ByteReader): AnsweredBy {
  const primaries = readNames(reader);
  const fallbacks = readNames(reader);
  return { primaries, fallbacks, dcs: readDcs(reader) };
}

function readDcs(reader: ByteReader): readonly string[] {
  let dcs = NO_DCS;
  for (let left = readCount(reader); left > 0; left--) {
    const extended = withDc(dcs, reader.node());
    if (extended === dcs) reader.fail("a duplicate data centre");
    dcs = extended;
  }
  return dcs;
}

function computeEntryBytesMax({ key, values, context, error }: ManyEntry): number {
  const payloadBytes = key.length + computeListBytesMax(values) + (context?.length ?? 0);
  return ENTRY_NUMBERS_BYTES_MAX + payloadBytes + computeTextBytesMax(error?.text);
}

function writeEntry({ key, values, context, error }: ManyEntry): void {
  writeBytes(key);
  writeList(values);
  writeOptional(context);
  writeError(error === undefined ? undefined : { ...error, fate: "not-done" });
}

function readEntry(reader: ByteReader): ManyEntry {
  const key = readBytes(reader);
  const values = readList(reader);
  const context = readOptional(reader);
  const error = readError(reader);
  if (error === undefined) return { key, values, context };
  if (error.fate !== "not-done")
    reader.fail("a read error that is marked as a write of unknown outcome");
  return { key, values, context, error: { code: error.code, text: error.text } };
}
