// The encoding of messages: the kind, then the fields in the order of message.ts. Numbers, names
// and byte strings are encoded as in wire/bytes.ts; an optional field stores its length plus one,
// or 0 if it is absent.
//
//   message     := kind field*
//   bytes       := length byte*                 bytes?  := 0 | (length + 1) byte*
//   name        := length ASCII                 name?   := 0 | name
//   list        := count bytes*                 flag    := 0 | 1
//   text        := length UTF-8
//   id          := client number
//   consistency := level count primaries        each is its value plus one, or 0 if absent;
//                                               level: its index in LEVELS
//   mode        := bits: 1 fan-out r, 2 no digests, 4 blocking repair, 8 no repair, 16 hedge
//   error       := 0 | code text flag           code: its index in CLUSTER_ERROR_CODES plus one;
//                                               flag: the write may have taken effect
//   answered by := count name* count name*      primaries, fallbacks
//                  count name*                  data centres
//   entry       := bytes list bytes? error      in a manyAnswer message
//
// For example, `24 ac 02 03 01 75 02 68 69 03 01 00 ff 00` in hexadecimal is: merge, number 300,
// epoch 3, keyspace "u", key "hi", the set 01 00 ff, and no hint (`standsInFor`).
//
// Downsides: lengths precede their data, so space for a message is reserved at an upper bound of
// its size; and a field cannot be added to a kind without defining a new kind.

import { type ByteReader, resetMessageReader, writer } from "./bytes.ts";
import {
  readAnswer,
  readCompareAndSet,
  readFinishedWrites,
  readGet,
  readGetMany,
  readManyAnswer,
  readPut,
  readScan,
  writeAnswer,
  writeCompareAndSet,
  writeFinishedWrites,
  writeGet,
  writeGetMany,
  writeManyAnswer,
  writePut,
  writeScan,
} from "./client-messages.ts";
import { Kind, type Message } from "./message.ts";
import {
  readCoordinate,
  readCoordinateAnswer,
  readMerge,
  readMergeAnswer,
  readPayload,
  readRead,
  readReadAnswer,
  readScanPart,
  readScanPartAnswer,
  writeCoordinate,
  writeCoordinateAnswer,
  writeMerge,
  writeMergeAnswer,
  writePayload,
  writeRead,
  writeReadAnswer,
  writeScanPart,
  writeScanPartAnswer,
} from "./node-messages.ts";

/** Encodes a message. Small messages share a buffer, which is never overwritten. */
export function encodeMessage(message: Message): Uint8Array {
  switch (message.kind) {
    case Kind.get:
      writeGet(message);
      break;
    case Kind.put:
      writePut(message);
      break;
    case Kind.compareAndSet:
      writeCompareAndSet(message);
      break;
    case Kind.getMany:
      writeGetMany(message);
      break;
    case Kind.scan:
      writeScan(message);
      break;
    case Kind.finishedWrites:
      writeFinishedWrites(message);
      break;
    case Kind.answer:
      writeAnswer(message);
      break;
    case Kind.manyAnswer:
      writeManyAnswer(message);
      break;
    case Kind.read:
      writeRead(message);
      break;
    case Kind.readAnswer:
      writeReadAnswer(message);
      break;
    case Kind.coordinate:
      writeCoordinate(message);
      break;
    case Kind.coordinateAnswer:
      writeCoordinateAnswer(message);
      break;
    case Kind.merge:
      writeMerge(message);
      break;
    case Kind.mergeAnswer:
      writeMergeAnswer(message);
      break;
    case Kind.scanPart:
      writeScanPart(message);
      break;
    case Kind.scanPartAnswer:
      writeScanPartAnswer(message);
      break;
    case Kind.consensus:
    case Kind.entropy:
    case Kind.plan:
    case Kind.membership:
    case Kind.scaling:
    case Kind.stamp:
    case Kind.clock:
    case Kind.rebuilding:
      writePayload(message);
      break;
  }
  return writer.take();
}

/**
 * Decodes a message. Its byte strings are views into `bytes`, which must not change while they are
 * used.
 * @throws ClusterError CLUSTER_MESSAGE for any input that `encodeMessage` cannot have produced
 */
export function decodeMessage(bytes: Uint8Array): Message {
  const reader = resetMessageReader(bytes);
  const message = read(reader);
  if (reader.at !== bytes.length) reader.fail("unexpected trailing data");
  return message;
}

function read(reader: ByteReader): Message {
  const kind = reader.number();
  switch (kind) {
    case Kind.get:
      return readGet(reader);
    case Kind.put:
      return readPut(reader);
    case Kind.compareAndSet:
      return readCompareAndSet(reader);
    case Kind.getMany:
      return readGetMany(reader);
    case Kind.scan:
      return readScan(reader);
    case Kind.finishedWrites:
      return readFinishedWrites(reader);
    case Kind.answer:
      return readAnswer(reader);
    case Kind.manyAnswer:
      return readManyAnswer(reader);
    case Kind.read:
      return readRead(reader);
    case Kind.readAnswer:
      return readReadAnswer(reader);
    case Kind.coordinate:
      return readCoordinate(reader);
    case Kind.coordinateAnswer:
      return readCoordinateAnswer(reader);
    case Kind.merge:
      return readMerge(reader);
    case Kind.mergeAnswer:
      return readMergeAnswer(reader);
    case Kind.scanPart:
      return readScanPart(reader);
    case Kind.scanPartAnswer:
      return readScanPartAnswer(reader);
    case Kind.consensus:
    case Kind.entropy:
    case Kind.plan:
    case Kind.membership:
    case Kind.scaling:
    case Kind.stamp:
    case Kind.clock:
    case Kind.rebuilding:
      return readPayload(kind, reader);
    default:
      reader.at = 0;
      return reader.fail(`unknown message kind ${kind}`);
  }
}
