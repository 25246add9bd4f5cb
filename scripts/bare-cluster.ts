// A minimal cluster of three replicas, as a baseline for ringbench's own: a `Map` on each replica,
// and quorum messages over gRPC streams, batched in frames as in ringbench. It has no ring,
// versions, deadlines, log or repair, so the difference from ringbench is their combined cost on
// the machine.
//
// Steps, with N=3, R=2, W=2:
//  1. A client sends a request to any node, which reads or writes its own map.
//  2. That node forwards the request to both peers, and replies after the first response.
//
// Wire format (a field has 1 byte unless its size follows the colon):
//
//   frame   := message*
//   message := kind requestId:4 keyLength valueLength:2 key value

import { type ChildProcessByStdio, spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { Client, credentials, Server, ServerCredentials } from "@grpc/grpc-js";
import { systemTimer } from "../bench/measure/timer.ts";
import { CHANNEL_OPTIONS } from "../cluster/transport/grpc/dial.ts";
import { systemClock } from "../engines/storage/machine.ts";
import { Random } from "../workloads/random.ts";

const SELF = fileURLToPath(import.meta.url);
const HOST = "127.0.0.1";
const PORTS = [23_850, 23_851, 23_852];
const PATH = "/bare.Cluster/Link";
const FRAME_BYTES = 256 * 1024;
const HEADER_BYTES = 8;
const EMPTY = Buffer.alloc(0);

/** Clients send `get` and `put`, nodes forward them as `read` and `write`, and `answer` replies. */
const Kind = { get: 1, put: 2, read: 3, write: 4, answer: 5 } as const;

type MessageHandler = (kind: number, requestId: number, key: Buffer, value: Buffer) => void;

/** Collects the messages of one event-loop tick and sends them in one frame. */
class Outbox {
  readonly #stream: { write(frame: Buffer): unknown };
  #bytes = Buffer.allocUnsafe(FRAME_BYTES);
  #end = 0;
  #isFlushScheduled = false;

  constructor(stream: { write(frame: Buffer): unknown }) {
    this.#stream = stream;
  }

  send(kind: number, requestId: number, key: Buffer, value: Buffer): void {
    const length = HEADER_BYTES + key.length + value.length;
    if (this.#end + length > this.#bytes.length) this.#flush();
    if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true;
      // Flush in the next event-loop tick.
      systemTimer.nextTurn(() => {
        this.#isFlushScheduled = false;
        this.#flush();
      });
    }
    const bytes = this.#bytes;
    const at = this.#end;
    bytes[at] = kind;
    bytes.writeUInt32LE(requestId, at + 1);
    bytes[at + 5] = key.length;
    bytes.writeUInt16LE(value.length, at + 6);
    bytes.set(key, at + HEADER_BYTES);
    bytes.set(value, at + HEADER_BYTES + key.length);
    this.#end = at + length;
  }

  /** Sent bytes are never overwritten, since gRPC may still hold them. */
  #flush(): void {
    if (this.#end > 0) this.#stream.write(this.#bytes.subarray(0, this.#end));
    this.#bytes = this.#bytes.subarray(this.#end);
    if (this.#bytes.length < FRAME_BYTES / 4) this.#bytes = Buffer.allocUnsafe(FRAME_BYTES);
    this.#end = 0;
  }
}

function decodeFrame(frame: Buffer, handler: MessageHandler): void {
  for (let at = 0; at < frame.length; ) {
    const key = at + HEADER_BYTES;
    const value = key + frame[at + 5]!;
    const end = value + frame.readUInt16LE(at + 6);
    handler(
      frame[at]!,
      frame.readUInt32LE(at + 1),
      frame.subarray(key, value),
      frame.subarray(value, end),
    );
    at = end;
  }
}

const identity = (bytes: Buffer): Buffer => bytes;

interface Stream {
  write(frame: Buffer): unknown;
  on(event: "data", handler: (frame: Buffer) => void): unknown;
  on(event: "error", handler: () => void): unknown;
}

function listen(stream: Stream, handler: MessageHandler): Outbox {
  stream.on("data", (frame) => decodeFrame(frame, handler));
  stream.on("error", () => {}); // The other process was stopped.
  return new Outbox(stream);
}

interface Connection {
  readonly outbox: Outbox;
  close(): void;
}

function dial(port: number, handler: MessageHandler): Connection {
  const client = new Client(`${HOST}:${port}`, credentials.createInsecure(), CHANNEL_OPTIONS);
  const outbox = listen(client.makeBidiStreamRequest(PATH, identity, identity), handler);
  return { outbox, close: () => client.close() };
}

interface PendingRequest {
  readonly client: Outbox;
  readonly clientRequestId: number;
  readonly value: Buffer;
}

class Replica {
  readonly #port: number;
  readonly #values = new Map<string, Buffer>();
  readonly #pending = new Map<number, PendingRequest>();
  #peerOutboxes: readonly Outbox[] | undefined;
  #lastRequestId = 0;

  constructor(port: number) {
    this.#port = port;
  }

  /** Serves a stream from a client or from another replica. */
  accept(stream: Stream): void {
    const from: Outbox = listen(stream, (kind, requestId, key, value) => {
      const isWrite = kind === Kind.put || kind === Kind.write;
      const found = isWrite ? this.#write(key, value) : this.#read(key);
      if (kind === Kind.read || kind === Kind.write)
        from.send(Kind.answer, requestId, EMPTY, found);
      else {
        this.#lastRequestId = (this.#lastRequestId + 1) >>> 0;
        this.#pending.set(this.#lastRequestId, {
          client: from,
          clientRequestId: requestId,
          value: found,
        });
        const peerKind = isWrite ? Kind.write : Kind.read;
        for (const peer of this.#getPeers()) peer.send(peerKind, this.#lastRequestId, key, value);
      }
    });
  }

  #read(key: Buffer): Buffer {
    return this.#values.get(key.toString("latin1")) ?? EMPTY;
  }

  #write(key: Buffer, value: Buffer): Buffer {
    this.#values.set(key.toString("latin1"), Buffer.from(value));
    return EMPTY;
  }

  #getPeers(): readonly Outbox[] {
    this.#peerOutboxes ??= PORTS.filter((port) => port !== this.#port).map((port) => {
      return dial(port, (_kind, requestId) => this.#handleResponse(requestId)).outbox;
    });
    return this.#peerOutboxes;
  }

  /** The first response completes the quorum of two; the second finds no pending request. */
  #handleResponse(requestId: number): void {
    const request = this.#pending.get(requestId);
    this.#pending.delete(requestId);
    request?.client.send(Kind.answer, request.clientRequestId, EMPTY, request.value);
  }
}

function serve(port: number): void {
  const replica = new Replica(port);
  const requestCodec = { requestSerialize: identity, requestDeserialize: identity };
  const responseCodec = { responseSerialize: identity, responseDeserialize: identity };
  const link = {
    path: PATH,
    requestStream: true,
    responseStream: true,
    ...requestCodec,
    ...responseCodec,
  };
  const server = new Server(CHANNEL_OPTIONS);
  server.addService({ link }, { link: (stream: Stream) => replica.accept(stream) });
  server.bindAsync(`${HOST}:${port}`, ServerCredentials.createInsecure(), (error) => {
    if (error !== null) throw error;
    console.log("listening");
  });
}

export interface BareSettings {
  readonly records: number;
  readonly valueBytes: number;
  readonly readFraction: number;
  readonly operations: number;
}

/** Returns the throughput in operations per second for each number of requests in flight. */
export async function measureBareCluster(
  settings: BareSettings,
  inFlight: readonly number[],
): Promise<readonly number[]> {
  const nodes = PORTS.map((port) => {
    return spawn(process.execPath, [SELF, String(port)], { stdio: ["ignore", "pipe", "inherit"] });
  });
  try {
    await Promise.all(nodes.map(waitUntilListening));
    const load = new LoadGenerator(settings);
    const rates: number[] = [];
    await load.run(256, { operations: settings.records, readFraction: 0 });
    for (const concurrency of inFlight) rates.push(await load.run(concurrency, settings));
    load.close();
    return rates;
  } finally {
    for (const node of nodes) node.kill("SIGKILL");
  }
}

async function waitUntilListening(node: ChildProcessByStdio<null, Readable, null>): Promise<void> {
  const ended = once(node, "exit").then(() => {
    throw new Error(`a node exited during startup; check that ports ${PORTS.join(", ")} are free`);
  });
  await Promise.race([once(node.stdout, "data"), ended]);
  ended.catch(() => {}); // The process is always killed at the end.
}

class LoadGenerator {
  readonly #nodes: readonly Connection[];
  readonly #keys: readonly Buffer[];
  readonly #value: Buffer;
  readonly #random = new Random(1);
  readonly #callbacks = new Map<number, () => void>();
  #lastRequestId = 0;

  constructor({ records, valueBytes }: BareSettings) {
    this.#keys = Array.from({ length: records }, (_, i) => Buffer.from(`user${i}`.padEnd(20, "-")));
    this.#value = Buffer.alloc(valueBytes, "v");
    this.#nodes = PORTS.map((port) => {
      return dial(port, (_kind, requestId) => {
        const done = this.#callbacks.get(requestId)!;
        this.#callbacks.delete(requestId);
        done();
      });
    });
  }

  /** Returns operations per second. */
  run(
    inFlight: number,
    { operations, readFraction }: Pick<BareSettings, "operations" | "readFraction">,
  ): Promise<number> {
    const startNs = systemClock.now();
    let sent = 0;
    let completed = 0;
    return new Promise((resolve) => {
      const next = (): void => {
        if (sent < operations) this.#sendRequest(sent++, readFraction, done);
      };
      const done = (): void => {
        next();
        if (++completed < operations) return;
        resolve(operations / ((systemClock.now() - startNs) / 1e9));
      };
      for (let i = 0; i < inFlight; i++) next();
    });
  }

  close(): void {
    for (const node of this.#nodes) node.close();
  }

  /** @param readFraction fraction of reads; with 0, every key is written once. */
  #sendRequest(i: number, readFraction: number, done: () => void): void {
    const key = this.#keys[readFraction === 0 ? i : this.#random.nextBelow(this.#keys.length)]!;
    const isRead = this.#random.nextDouble() < readFraction;
    this.#lastRequestId = (this.#lastRequestId + 1) >>> 0;
    this.#callbacks.set(this.#lastRequestId, done);
    const { outbox } = this.#nodes[this.#lastRequestId % this.#nodes.length]!;
    outbox.send(
      isRead ? Kind.get : Kind.put,
      this.#lastRequestId,
      key,
      isRead ? EMPTY : this.#value,
    );
  }
}

if (process.argv[1] === SELF) serve(Number(process.argv[2]));
