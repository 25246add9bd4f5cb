// Tests what the KeyValue service adds on top of the coordinator: request ids, deadlines, and
// retries when the ring has changed or the node is overloaded.

import { EventEmitter } from "node:events";
import { Metadata, type ServerUnaryCall, type StatusObject, status } from "@grpc/grpc-js";
import { expect, test, vi } from "vitest";
import type { ClusterErrorCode, WriteFate } from "../../../../cluster/errors.ts";
import { createNodeLimits } from "../../../../cluster/replication/request-table.ts";
import type { PutRequest } from "../../../../cluster/transport/grpc/definition.ts";
import { KeyValueService } from "../../../../cluster/transport/grpc/key-value-service.ts";
import { UnsentResponses } from "../../../../cluster/transport/grpc/unsent-responses.ts";
import {
  type AnswerMessage,
  type ClientAnswer,
  type ClientMessage,
  Kind,
  type PutMessage,
} from "../../../../cluster/wire/message.ts";
import { Random } from "../../../../workloads/random.ts";
import { ManualTimers } from "../../server/manual-timers.ts";

const SUCCESS: AnswerMessage = {
  kind: Kind.answer,
  attempt: 0,
  error: undefined,
  isSwapped: true,
  answeredBy: { primaries: ["a"], fallbacks: [], dcs: ["dc1"] },
  values: [],
  context: undefined,
};
/** `fate` is "not-done" if the write certainly had no effect, and "unknown" otherwise. */
const createErrorResponse = (code: ClusterErrorCode, fate: WriteFate): AnswerMessage => {
  return { ...SUCCESS, error: { code, text: "why", fate } };
};

/**
 * Creates a service whose node returns the given responses, one per attempt. Its clock advances
 * only when the service waits.
 */
function createService(responses: readonly ClientAnswer[]) {
  const requests: ClientMessage[] = [];
  let nowMs = 1000;
  const limits = createNodeLimits({});
  const service = new KeyValueService({
    keyspaces: [{ name: "data", conflicts: "dvv" }],
    limits,
    responses: new UnsentResponses(limits.memory, new ManualTimers()),
    disconnect: () => {},
    runtime: {
      clock: { nowMs: () => nowMs, wallMs: () => nowMs },
      timers: {
        after: (delayMs, callback) => {
          nowMs += delayMs;
          queueMicrotask(callback);
          return () => {};
        },
      },
      random: new Random(1),
    },
  });
  service.coordinator = {
    receive(done, message) {
      if (typeof done !== "string") done(responses[requests.push(message) - 1]!);
    },
    recordFinished() {},
  };
  const put = (deadline = Number.POSITIVE_INFINITY) => {
    const bytes = Buffer.from("x");
    const request = {
      keyspace: "",
      key: bytes,
      value: bytes,
      context: Buffer.alloc(0),
      consistency: null,
    };
    const fakeCall = Object.assign(new EventEmitter(), {
      request,
      metadata: new Metadata(),
      getDeadline: () => deadline,
      getPeer: () => "client",
    });
    const call = fakeCall as unknown as ServerUnaryCall<PutRequest, never>;
    return new Promise<void>((resolve, reject) => {
      service.handlers().put(call, (error) => (error ? reject(error) : resolve()));
    });
  };
  return { requests: requests as PutMessage[], put, limits };
}

test("after a ring change, a write is retried with its id and a shorter timeout", async () => {
  const { requests, put } = createService([
    createErrorResponse("CLUSTER_EPOCH", "unknown"),
    SUCCESS,
  ]);
  await put(1000 + 300);
  expect(requests).toHaveLength(2);
  expect(requests[1]!.id).toEqual(requests[0]!.id);
  expect(requests[0]!.timeoutMs).toBe(300);
  expect(requests[1]!.timeoutMs).toBeLessThan(300);
  // `aloneMs` is the time for which the sender promises not to retry. It is 0 in a retry.
  expect(requests[1]!.aloneMs).toBe(0);
});

test("a write that waits for its turn takes no id, so it holds back no other write", async () => {
  const { requests, put, limits } = createService([SUCCESS]);
  // The first write finds no memory, and is refused when half of its time has passed.
  const admitsWrite = vi.spyOn(limits.memory, "admitsWrite");
  admitsWrite.mockReturnValueOnce(false).mockReturnValueOnce(false);
  await expect(put(1000 + 10)).rejects.toBeDefined();
  admitsWrite.mockRestore();
  await put();
  expect(requests).toMatchObject([{ id: { number: 0 }, openFrom: 0 }]);
});

test("a write keeps an unknown outcome if any attempt may have applied it", async () => {
  const last = createErrorResponse("CLUSTER_EPOCH", "not-done");
  const { requests, put } = createService([
    createErrorResponse("CLUSTER_EPOCH", "unknown"),
    last,
    last,
    last,
  ]);
  const error = await put().catch((reason: StatusObject) => reason);
  expect(requests).toHaveLength(4);
  expect(error).toMatchObject({ code: status.ABORTED });
  expect((error as StatusObject).metadata.get("ringbench-fate")).toEqual(["unknown"]);
});

test("a write to an overloaded node is retried, and fails after four attempts", async () => {
  const overloaded = createErrorResponse("CLUSTER_OVERLOADED", "not-done");
  const recovering = createService([overloaded, overloaded, SUCCESS]);
  await recovering.put();
  expect(recovering.requests).toHaveLength(3);
  const alwaysOverloaded = createService([overloaded, overloaded, overloaded, overloaded]);
  await expect(alwaysOverloaded.put()).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
  expect(alwaysOverloaded.requests).toHaveLength(4);
});

test("other errors are not retried", async () => {
  const { requests, put } = createService([createErrorResponse("CLUSTER_TIMEOUT", "unknown")]);
  await expect(put()).rejects.toMatchObject({ code: status.DEADLINE_EXCEEDED });
  expect(requests).toHaveLength(1);
});

test("each write carries the number of the oldest write that is still in flight", async () => {
  const { requests, put } = createService([SUCCESS, SUCCESS, SUCCESS]);
  await Promise.all([put(), put()]);
  await put();
  // `openFrom` is the lowest request number that is still in flight.
  expect(requests.map(({ id, openFrom }) => [id.number, openFrom])).toEqual([
    [0, 0],
    [1, 0],
    [2, 2],
  ]);
});
