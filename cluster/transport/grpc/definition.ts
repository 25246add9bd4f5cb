// The services of `ringbench.proto` for gRPC, and the types of their messages as protobuf decodes
// them: a missing field has its default, and a missing `optional` field is undefined.

import path from "node:path";
import type { MethodDefinition, ServiceDefinition } from "@grpc/grpc-js";
import { loadSync, type Options } from "@grpc/proto-loader";
import { createMessageError } from "../../errors.ts";
import type { Level } from "../../replication/consistency.ts";
import type { NodeId } from "../../runtime.ts";

const PROTO_FILE = path.join(import.meta.dirname, "ringbench.proto");
const OPTIONS: Options = { enums: String, defaults: true, oneofs: true };

/**
 * 64-bit integers are decoded as numbers, because the values that nodes generate stay far below
 * 2^53. The exception is the operation id, which the client chooses: above 2^53 - 1 it is decoded
 * as a string of decimal digits.
 */
export const PROTO = loadSync(PROTO_FILE, { ...OPTIONS, longs: Number });

/** A 64-bit integer as protobuf decodes it by default. */
interface Long {
  readonly low: number;
  readonly high: number;
}

type BatchMethod = MethodDefinition<BatchRequest, BatchResponse>;

let exactService: ServiceDefinition | undefined;

/**
 * Returns the method definition with exact 64-bit integers. It is loaded on demand: parsing the
 * file again takes a tenth of a process's startup time, and most processes never receive a batch
 * from a third-party client.
 */
function getExactMethod(name: string): BatchMethod {
  exactService ??= loadSync(PROTO_FILE, OPTIONS)["ringbench.v1.KeyValue"] as ServiceDefinition;
  return exactService[name] as BatchMethod;
}

for (const name of ["Batch", "Session"]) {
  const method = (PROTO["ringbench.v1.KeyValue"] as ServiceDefinition)[name] as BatchMethod;
  method.requestDeserialize = (bytes) => {
    const request = getExactMethod(name).requestDeserialize(bytes);
    normalizeIds(request.operations);
    return request;
  };
  method.responseDeserialize = (bytes) => {
    const response = getExactMethod(name).responseDeserialize(bytes);
    normalizeIds(response.results);
    return response;
  };
}

function normalizeIds(items: readonly { id: unknown }[]): void {
  for (const item of items) {
    const id = item.id as Long;
    const high = id.high >>> 0;
    item.id = high < 2 ** 21 ? high * 2 ** 32 + (id.low >>> 0) : id.toString();
  }
}
type FrameMethod = MethodDefinition<Partial<FrameFields>, FrameFields>;

const service = PROTO["ringbench.v1.Peer"] as ServiceDefinition;
const linkMethod = service.Link as FrameMethod;

export interface NodeAddress {
  readonly id: NodeId;
  /** `host:port`. */
  readonly address: string;
  /** When the process started, in ms since 1970. The address with the latest start time wins. */
  readonly sinceMs: number;
}

/** The fields of a frame other than datagrams and credit. */
export interface FrameFields {
  readonly addresses: readonly NodeAddress[];
  /** A node's first message to a client: the ring and the keyspaces, as JSON. */
  readonly welcome: string;
}

export function encodeFields(fields: Partial<FrameFields>): Buffer {
  return linkMethod.requestSerialize(fields);
}

/** @throws ClusterError CLUSTER_MESSAGE */
export function decodeFields(frame: Uint8Array): FrameFields {
  try {
    return linkMethod.responseDeserialize(frame as Buffer);
  } catch (error) {
    throw createMessageError(0, `a frame that protobuf cannot decode: ${(error as Error).message}`);
  }
}

/** The service `Peer`, with frames as bytes, which link.ts encodes and decodes. */
export const PEER_SERVICE = {
  Link: withRawFrames(linkMethod),
  // A single replica request as a unary call (unary-network.ts).
  Ask: withRawFrames(service.Ask as FrameMethod),
} as const;

function identity(frame: Buffer): Buffer {
  return frame;
}

function withRawFrames(method: FrameMethod): MethodDefinition<Buffer, Buffer> {
  return {
    ...method,
    requestSerialize: identity,
    requestDeserialize: identity,
    responseSerialize: identity,
    responseDeserialize: identity,
  };
}

export interface ConsistencyProto {
  readonly level: Level | "UNSPECIFIED";
  readonly count: number;
  readonly primaries: number;
}

export interface AnsweredByProto {
  readonly primaries: readonly string[];
  readonly fallbacks: readonly string[];
  readonly dataCentres: readonly string[];
}

interface RequestBase {
  /** Empty for the only keyspace of the cluster. */
  readonly keyspace: string;
  readonly consistency: ConsistencyProto | null;
}

export interface GetRequest extends RequestBase {
  readonly key: Buffer;
}

export interface GetResponse {
  readonly values: readonly Uint8Array[];
  readonly context: Uint8Array | undefined;
  readonly answeredBy: AnsweredByProto;
}

export interface PutRequest extends RequestBase {
  readonly key: Buffer;
  readonly value: Buffer;
  /** Empty if the write has no context. */
  readonly context: Buffer;
}

export type DeleteRequest = Omit<PutRequest, "value">;

export interface WriteResponse {
  readonly answeredBy: AnsweredByProto;
}

export interface CompareAndSetRequest {
  readonly keyspace: string;
  readonly key: Buffer;
  readonly expected?: Buffer;
  readonly value?: Buffer;
}

export interface CompareAndSetResponse {
  readonly isSwapped: boolean;
  readonly found: Uint8Array | undefined;
  readonly answeredBy: AnsweredByProto;
}

export interface ScanRequest extends RequestBase {
  readonly from: Buffer;
  readonly to?: Buffer;
  /** 0 for the default. */
  readonly limit: number;
}

export interface ScanResponse {
  readonly entries: readonly {
    readonly key: Uint8Array;
    readonly values: readonly Uint8Array[];
    readonly context: Uint8Array | undefined;
  }[];
  readonly next: Uint8Array | undefined;
  readonly answeredBy: AnsweredByProto;
}

/** 0 to 2^64 - 1, as a string of decimal digits above 2^53 - 1. */
type OperationId = number | string;

/** Exactly one of the requests is set. */
export interface OperationProto {
  readonly id: OperationId;
  readonly get?: GetRequest;
  readonly put?: PutRequest;
  readonly delete?: DeleteRequest;
  readonly compareAndSet?: CompareAndSetRequest;
}

export interface OperationResultProto {
  readonly id: OperationId;
  readonly failure?: {
    readonly code: string;
    readonly message: string;
    /** Whether a failed write may have taken effect. */
    readonly mayBeDone: boolean;
  };
  readonly get?: GetResponse;
  readonly write?: WriteResponse;
  readonly compareAndSet?: CompareAndSetResponse;
}

export interface BatchRequest {
  readonly operations: readonly OperationProto[];
}

export interface BatchResponse {
  readonly results: readonly OperationResultProto[];
}
