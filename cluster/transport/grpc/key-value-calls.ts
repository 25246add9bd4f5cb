// Turns the calls of the gRPC service `KeyValue` into operations for the scheduler
// (request-scheduler.ts), and sends their results.
//
// A session is read one message at a time, so a client that sends faster than the node works is
// slowed down by the flow control of its stream. Other calls cannot be slowed down once they have
// arrived, so they are refused if too many are waiting.

import type { ServerDuplexStream, ServerUnaryCall, sendUnaryData } from "@grpc/grpc-js";
import { TIMEOUT_MS_MAX } from "../../client/options.ts";
import { ClusterError } from "../../errors.ts";
import type { NodeLimits } from "../../replication/request-table.ts";
import type { Runtime } from "../../runtime.ts";
import type {
  BatchRequest,
  BatchResponse,
  OperationProto,
  OperationResultProto,
} from "./definition.ts";
import { findIncomingCall } from "./incoming-calls.ts";
import { PACED_MESSAGE_BYTES } from "./partial-messages.ts";
import { Flow, type Operation, RequestScheduler } from "./request-scheduler.ts";
import {
  estimateResultBytes,
  fitResult,
  fitResults,
  type ResponseLimit,
  readResponseLimit,
} from "./response-size.ts";
import { toGrpcStatus } from "./status.ts";
import type { UnsentResponses } from "./unsent-responses.ts";

/** Estimates of the memory that an open call and a decoded operation take. */
const CALL_BYTES = 8192;
const OPERATION_BYTES = 256;
const OPEN_CALL_BYTES_MIN = 16 * 1024 * 1024;
const NO_DEADLINE = { deadlineMs: Infinity, latestStartMs: Infinity };

const TOO_MANY_CALLS_ERROR = new ClusterError(
  "CLUSTER_OVERLOADED",
  "the node is overloaded (too many calls are waiting); retry later or on another node, or use a " +
    "`Session`",
);

export interface KeyValueCallsParts {
  readonly limits: NodeLimits;
  readonly responses: UnsentResponses;
  /** Closes the connection of a client. */
  readonly disconnect: (peer: string) => void;
  readonly runtime: Pick<Runtime, "clock" | "timers" | "random">;
}

type UnaryCall<Request = unknown> = ServerUnaryCall<Request, unknown>;
type SessionCall = ServerDuplexStream<BatchRequest, BatchResponse>;
/** Runs one operation of a batch or session, and never rejects. */
type RunOperation = (proto: OperationProto, operation: Operation) => Promise<OperationResultProto>;

export class KeyValueCalls {
  readonly scheduler: RequestScheduler;
  readonly #parts: KeyValueCallsParts;
  readonly #run: RunOperation;
  /** The flow of each connection's single calls, and how many of them are open. */
  readonly #connections = new Map<string, { readonly flow: Flow; calls: number }>();
  readonly #openBytesMax: number;
  #openBytes = 0;

  constructor(parts: KeyValueCallsParts, run: RunOperation) {
    this.#parts = parts;
    this.#run = run;
    this.scheduler = new RequestScheduler(parts.limits, parts.runtime);
    this.#openBytesMax = Math.max(OPEN_CALL_BYTES_MIN, parts.limits.memory.clientBytesMax);
    parts.responses.shortages.push(() => this.#openBytes > this.#openBytesMax / 2);
  }

  /** Returns the handler of a method with one operation. */
  handleSingle<Request, Response>(
    run: (request: Request, operation: Operation, call: UnaryCall) => Promise<Response>,
  ) {
    return (call: ServerUnaryCall<Request, Response>, done: sendUnaryData<Response>): void => {
      if (!this.#admit(call, 1, done)) return;
      const flow = this.#joinConnection(call);
      const deadlineMs = this.#computeDeadlineMs(call);
      // Under lasting overload, calls would otherwise all start too late to finish.
      const latestStartMs = (this.#parts.runtime.clock.nowMs() + deadlineMs) / 2;
      const operation = { flow, call, deadlineMs, latestStartMs, heldBytes: 0 };
      run(call.request, operation, call).then(
        (response) => {
          const bytes = operation.heldBytes;
          this.scheduler.setHeldBytes(operation, 0);
          if (call.cancelled) return;
          // gRPC emits `cancelled` at the end of every call, after the response has been sent.
          call.once("cancelled", this.scheduler.beginSending(flow, bytes));
          done(null, response);
        },
        (error: unknown) => {
          this.scheduler.setHeldBytes(operation, 0);
          done(toGrpcStatus(error));
        },
      );
    };
  }

  readonly handleBatch = (call: UnaryCall<BatchRequest>, done: sendUnaryData<BatchResponse>) => {
    if (!this.#admit(call, call.request.operations.length, done)) return;
    this.#runBatch(call).then(
      (results) => done(null, { results }),
      (error: unknown) => done(toGrpcStatus(error)),
    );
  };

  readonly handleSession = (stream: SessionCall): void => {
    stream.on("error", () => {});
    try {
      this.#runSession(stream);
    } catch (error) {
      stream.emit("error", toGrpcStatus(error));
    }
  };

  async #runBatch(call: UnaryCall<BatchRequest>): Promise<readonly OperationResultProto[]> {
    const limit = readResponseLimit(call.metadata);
    const flow = this.#openFlow(call, true);
    const template = { ...NO_DEADLINE, flow, call, deadlineMs: this.#computeDeadlineMs(call) };
    const { operations } = call.request;
    const results = new Array<OperationResultProto>(operations.length);
    const complete = Promise.withResolvers<void>();
    let open = operations.length;
    let bytes = 0;
    await this.#startAll(operations, template, (found, index) => {
      const result = fitResult(found, limit, limit.hardBytesMax - bytes);
      const size = estimateResultBytes(result);
      results[index] = result;
      bytes += size;
      this.scheduler.hold(flow, size);
      if (--open === 0) complete.resolve();
    });
    if (flow.isClosed) return [];
    if (open > 0) await complete.promise;
    this.scheduler.beginSending(flow, bytes);
    return fitResults(results, limit);
  }

  #runSession(stream: SessionCall): void {
    const limit = readResponseLimit(stream.metadata);
    const flow = this.#openFlow(stream, false);
    const template = { ...NO_DEADLINE, flow, call: stream };
    const writer = new SessionWriter(stream, limit, flow, this.scheduler);
    const incoming = findIncomingCall(stream.metadata);
    // gRPC would read 16 messages ahead, whatever their size.
    incoming?.readOnRequest((why) => writer.end(why));
    stream.on("data", async ({ operations }: BatchRequest) => {
      writer.expect(operations.length);
      await this.#startAll(operations, template, (result) => writer.add(result));
      incoming?.requestMessage();
    });
    stream.on("end", () => writer.end());
  }

  /** Resolves when all operations are queued, or the call has ended. */
  async #startAll(
    protos: readonly OperationProto[],
    template: Omit<Operation, "heldBytes">,
    onResult: (result: OperationResultProto, index: number) => void,
  ): Promise<void> {
    const { scheduler } = this;
    for (const [index, proto] of protos.entries()) {
      const waiting = scheduler.waitForCapacity(template.flow);
      if (waiting !== undefined) await waiting;
      if (template.flow.isClosed) return;
      const operation = { ...template, heldBytes: 0 };
      void this.#run(proto, operation).then((result) => {
        scheduler.setHeldBytes(operation, 0);
        onResult(result, index);
      });
    }
  }

  /** Counts a call until it ends, or refuses it. */
  #admit(call: UnaryCall, operations: number, done: sendUnaryData<never>): boolean {
    const messageBytes = findIncomingCall(call.metadata)?.countReadBytes() ?? 0;
    // Larger messages have a limit of their own (partial-messages.ts).
    const bytes =
      CALL_BYTES + operations * OPERATION_BYTES + Math.min(messageBytes, PACED_MESSAGE_BYTES);
    if (this.#openBytes > 0 && this.#openBytes + bytes > this.#openBytesMax) {
      this.#parts.limits.clients.countRefusal();
      done(toGrpcStatus(TOO_MANY_CALLS_ERROR));
      return false;
    }
    this.#openBytes += bytes;
    call.once("cancelled", () => {
      this.#openBytes -= bytes;
    });
    return true;
  }

  #createFlow(peer: string, isBatch: boolean): Flow {
    const { responses, disconnect } = this.#parts;
    const outbox = responses.open(() => disconnect(peer));
    return new Flow(outbox, isBatch);
  }

  #openFlow(call: UnaryCall | SessionCall, isBatch: boolean): Flow {
    const flow = this.#createFlow(call.getPeer(), isBatch);
    (call as UnaryCall).once("cancelled", () => this.scheduler.close(flow));
    return flow;
  }

  #joinConnection(call: UnaryCall): Flow {
    const peer = call.getPeer();
    const connection = this.#connections.getOrInsertComputed(peer, () => {
      return { flow: this.#createFlow(peer, false), calls: 0 };
    });
    connection.calls++;
    call.once("cancelled", () => {
      if (--connection.calls > 0) return;
      this.#connections.delete(peer);
      this.scheduler.close(connection.flow);
    });
    return connection.flow;
  }

  #computeDeadlineMs(call: UnaryCall): number {
    const { clock } = this.#parts.runtime;
    const atMs = Number(call.getDeadline());
    if (atMs === Infinity) return Infinity;
    // Some clients express "no deadline" as a deadline in the far future.
    return clock.nowMs() + Math.min(TIMEOUT_MS_MAX, Math.max(1, atMs - clock.wallMs()));
  }
}

/** Sends the results of a session. Results that are ready together share a message. */
class SessionWriter {
  readonly #stream: SessionCall;
  readonly #limit: ResponseLimit;
  readonly #flow: Flow;
  readonly #scheduler: RequestScheduler;
  #results: OperationResultProto[] = [];
  #bytes = 0;
  #open = 0;
  #endStream: (() => void) | undefined;

  constructor(stream: SessionCall, limit: ResponseLimit, flow: Flow, scheduler: RequestScheduler) {
    this.#stream = stream;
    this.#limit = limit;
    this.#flow = flow;
    this.#scheduler = scheduler;
  }

  expect(count: number): void {
    this.#open += count;
  }

  add(found: OperationResultProto): void {
    const result = fitResult(found, this.#limit, this.#limit.hardBytesMax);
    const size = estimateResultBytes(result);
    if (this.#bytes + size > this.#limit.bytesMax) this.#send();
    this.#open--;
    this.#bytes += size;
    this.#scheduler.hold(this.#flow, size);
    this.#results.push(result);
    // The next tick comes after all queued microtasks, which produce further results.
    if (this.#results.length === 1) process.nextTick(() => this.#flush());
  }

  /** Ends the session once all expected results are sent, with an error if one is given. */
  end(error?: object): void {
    this.#endStream ??= () => (error ? this.#stream.emit("error", error) : this.#stream.end());
    this.#flush();
  }

  #flush(): void {
    this.#send();
    if (this.#open === 0 && this.#stream.writable) this.#endStream?.();
  }

  #send(): void {
    const results = this.#results;
    const bytes = this.#bytes;
    this.#results = [];
    this.#bytes = 0;
    if (results.length === 0 || this.#flow.isClosed) return;
    this.#scheduler.hold(this.#flow, -bytes);
    this.#stream.write({ results }, this.#scheduler.beginSending(this.#flow, bytes));
  }
}
