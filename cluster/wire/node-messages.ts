// Encodes and decodes the messages between nodes, field by field as in message.ts. In a request,
// `epoch` is the version of the sender's ring, and `standsInFor` is the primary replica for which a
// fallback node stores a hinted write. A "scan part" is one node's portion of a range scan.

import {
  type ByteReader,
  beginMessage,
  computeListBytesMax,
  readBytes,
  readCount,
  readFlag,
  readId,
  readList,
  readName,
  readOptional,
  writeBytes,
  writeFlag,
  writeId,
  writeList,
  writeName,
  writeOptional,
  writer,
} from "./bytes.ts";
import {
  type CoordinateAnswerMessage,
  type CoordinateMessage,
  Kind,
  type MergeAnswerMessage,
  type MergeMessage,
  type PayloadKind,
  type PayloadMessage,
  type ReadAnswerMessage,
  type ReadMessage,
  type ScanPartAnswerMessage,
  type ScanPartMessage,
  Status,
} from "./message.ts";

const STATUS_MAX = Math.max(...Object.values(Status));

export function writeRead(message: ReadMessage): void {
  beginMessage(message.kind, message.key.length);
  writeHeader(message);
  writeBytes(message.key);
  writeFlag(message.isDigest);
  writeFlag(message.isDurable);
}

export function readRead(reader: ByteReader): ReadMessage {
  const { number, epoch, keyspace } = readHeader(reader);
  const key = readBytes(reader);
  const isDigest = readFlag(reader);
  const isDurable = readFlag(reader);
  return { kind: Kind.read, number, epoch, keyspace, key, isDigest, isDurable };
}

export function writeReadAnswer(message: ReadAnswerMessage): void {
  beginMessage(message.kind, message.versions?.length ?? 0);
  writer.number(message.number);
  writer.number(message.status);
  writeFlag(message.isDigest);
  writer.number(message.digest);
  writeOptional(message.versions);
}

export function readReadAnswer(reader: ByteReader): ReadAnswerMessage {
  const number = reader.number();
  const status = readStatus(reader);
  const isDigest = readFlag(reader);
  const digest = reader.number();
  return {
    kind: Kind.readAnswer,
    number,
    status,
    isDigest,
    digest,
    versions: readOptional(reader),
  };
}

export function writeCoordinate(message: CoordinateMessage): void {
  const { kind, key, value, context } = message;
  beginMessage(kind, key.length + (value?.length ?? 0) + (context?.length ?? 0));
  writeHeader(message);
  writeBytes(key);
  writeOptional(value);
  writeOptional(context);
  writeId(message.id);
  writeName(message.standsInFor);
}

export function readCoordinate(reader: ByteReader): CoordinateMessage {
  const { number, epoch, keyspace } = readHeader(reader);
  const key = readBytes(reader);
  const value = readOptional(reader);
  const context = readOptional(reader);
  const id = readId(reader);
  const standsInFor = readName(reader);
  return { kind: Kind.coordinate, number, epoch, keyspace, key, value, context, id, standsInFor };
}

export function writeCoordinateAnswer(message: CoordinateAnswerMessage): void {
  beginMessage(message.kind, message.versions?.length ?? 0);
  writer.number(message.number);
  writer.number(message.status);
  writeOptional(message.versions);
}

export function readCoordinateAnswer(reader: ByteReader): CoordinateAnswerMessage {
  const number = reader.number();
  const status = readStatus(reader);
  const versions = readOptional(reader);
  if ((status === Status.ok) !== (versions !== undefined))
    reader.fail("a coordinate response must have versions if and only if its status is ok");
  return { kind: Kind.coordinateAnswer, number, status, versions };
}

export function writeMerge(message: MergeMessage): void {
  beginMessage(message.kind, message.key.length + message.versions.length);
  writeHeader(message);
  writeBytes(message.key);
  writeBytes(message.versions);
  writeName(message.standsInFor);
}

export function readMerge(reader: ByteReader): MergeMessage {
  const { number, epoch, keyspace } = readHeader(reader);
  const key = readBytes(reader);
  const versions = readBytes(reader);
  return {
    kind: Kind.merge,
    number,
    epoch,
    keyspace,
    key,
    versions,
    standsInFor: readName(reader),
  };
}

export function writeMergeAnswer(message: MergeAnswerMessage): void {
  beginMessage(message.kind, 0);
  writer.number(message.number);
  writer.number(message.status);
}

export function readMergeAnswer(reader: ByteReader): MergeAnswerMessage {
  const number = reader.number();
  return { kind: Kind.mergeAnswer, number, status: readStatus(reader) };
}

export function writeScanPart(message: ScanPartMessage): void {
  const { kind, from, to, vnodes } = message;
  beginMessage(kind, from.length + (to?.length ?? 0) + 8 * vnodes.length);
  writeHeader(message);
  writeBytes(from);
  writeOptional(to);
  writer.number(message.limit);
  writer.number(vnodes.length);
  for (let i = 0; i < vnodes.length; i++) writer.number(vnodes[i]!);
}

export function readScanPart(reader: ByteReader): ScanPartMessage {
  const { number, epoch, keyspace } = readHeader(reader);
  const from = readBytes(reader);
  const to = readOptional(reader);
  const limit = reader.number();
  if (limit === 0) reader.fail("a partial scan with a limit of 0");
  const count = readCount(reader);
  const vnodes: number[] = [];
  for (let i = 0; i < count; i++) vnodes.push(reader.number());
  return { kind: Kind.scanPart, number, epoch, keyspace, from, to, limit, vnodes };
}

export function writeScanPartAnswer(message: ScanPartAnswerMessage): void {
  beginMessage(
    message.kind,
    computeListBytesMax(message.keys) + computeListBytesMax(message.versions),
  );
  writer.number(message.number);
  writer.number(message.status);
  writeList(message.keys);
  writeList(message.versions);
  writeFlag(message.hasMore);
}

export function readScanPartAnswer(reader: ByteReader): ScanPartAnswerMessage {
  const number = reader.number();
  const status = readStatus(reader);
  const keys = readList(reader);
  const versions = readList(reader);
  if (keys.length !== versions.length)
    reader.fail("a scan response with different numbers of keys and versions");
  const hasMore = readFlag(reader);
  if (hasMore && keys.length === 0)
    reader.fail("an empty scan response that claims to have more keys");
  return { kind: Kind.scanPartAnswer, number, status, keys, versions, hasMore };
}

export function writePayload(message: PayloadMessage): void {
  beginMessage(message.kind, message.payload.length);
  writer.node(message.keyspace);
  writeBytes(message.payload);
}

export function readPayload(kind: PayloadKind, reader: ByteReader): PayloadMessage {
  const keyspace = reader.node();
  return { kind, keyspace, payload: readBytes(reader) };
}

type RequestHeader = Pick<ReadMessage, "number" | "epoch" | "keyspace">;

function writeHeader(header: RequestHeader): void {
  writer.number(header.number);
  writer.number(header.epoch);
  writer.node(header.keyspace);
}

function readHeader(reader: ByteReader): RequestHeader {
  const number = reader.number();
  const epoch = reader.number();
  return { number, epoch, keyspace: reader.node() };
}

function readStatus(reader: ByteReader): Status {
  const status = reader.number();
  if (status > STATUS_MAX) reader.fail(`unknown status ${status}`);
  return status as Status;
}
