// What the service KeyValue adds to the coordinator that it asks: ids, deadlines, and another try
// when the ring has changed or the node has no room.

import { Metadata, type ServerUnaryCall, type StatusObject, status } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import type { ClusterErrorCode, WriteFate } from "../../../../cluster/errors.ts";
import type { PutRequest } from "../../../../cluster/transport/grpc/definition.ts";
import { KeyValueService } from "../../../../cluster/transport/grpc/key-value-service.ts";
import {
  type AnswerMessage,
  type ClientAnswer,
  type ClientMessage,
  Kind,
  type PutMessage,
} from "../../../../cluster/wire/message.ts";
import { Random } from "../../../../workloads/random.ts";

const DONE: AnswerMessage = {
  kind: Kind.answer,
  attempt: 0,
  error: undefined,
  isSwapped: true,
  answeredBy: { primaries: ["a"], fallbacks: [], dcs: ["dc1"] },
  values: [],
  context: undefined,
};
const refused = (code: ClusterErrorCode, fate: WriteFate): AnswerMessage => {
  return { ...DONE, error: { code, text: "why", fate } };
};

/** A service whose node gives these answers, one a try, in a time that only pauses let pass. */
function serviceWith(answers: readonly ClientAnswer[]) {
  const asked: ClientMessage[] = [];
  let nowMs = 1000;
  const service = new KeyValueService({
    keyspaces: [{ name: "data", conflicts: "dvv" }],
    requestsMax: 10,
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
  service.node = { ask: (message, done) => done(answers[asked.push(message) - 1]!) };
  const put = (deadline = Number.POSITIVE_INFINITY) => {
    const bytes = Buffer.from("x");
    const request = {
      keyspace: "",
      key: bytes,
      value: bytes,
      context: Buffer.alloc(0),
      consistency: null,
    };
    const given = { request, getDeadline: () => deadline, metadata: new Metadata() };
    const call = given as unknown as ServerUnaryCall<PutRequest, never>;
    return new Promise<void>((resolve, reject) => {
      service.handlers().put(call, (error) => (error ? reject(error) : resolve()));
    });
  };
  return { asked: asked as PutMessage[], put };
}

test("a write is tried again when the ring has changed, with its id and less time", async () => {
  const { asked, put } = serviceWith([refused("CLUSTER_EPOCH", "unknown"), DONE]);
  await put(1000 + 300);
  expect(asked).toHaveLength(2);
  expect(asked[1]!.id).toEqual(asked[0]!.id);
  expect(asked[0]!.timeoutMs).toBe(300);
  expect(asked[1]!.timeoutMs).toBeLessThan(300);
  expect(asked[1]!.aloneMs).toBe(0);
});

test("a write that one try may have done is never said to be not done", async () => {
  const last = refused("CLUSTER_EPOCH", "not-done");
  const { asked, put } = serviceWith([refused("CLUSTER_EPOCH", "unknown"), last, last, last]);
  const error = await put().catch((reason: StatusObject) => reason);
  expect(asked).toHaveLength(4);
  expect(error).toMatchObject({ code: status.ABORTED });
  expect((error as StatusObject).metadata.get("ringbench-fate")).toEqual(["unknown"]);
});

test("a node without room is asked again, and refuses in the end", async () => {
  const full = refused("CLUSTER_OVERLOADED", "not-done");
  const soon = serviceWith([full, full, DONE]);
  await soon.put();
  expect(soon.asked).toHaveLength(3);
  const never = serviceWith([full, full, full, full]);
  await expect(never.put()).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
  expect(never.asked).toHaveLength(4);
});

test("another error is final", async () => {
  const { asked, put } = serviceWith([refused("CLUSTER_TIMEOUT", "unknown")]);
  await expect(put()).rejects.toMatchObject({ code: status.DEADLINE_EXCEEDED });
  expect(asked).toHaveLength(1);
});

test("a write says from which number on others are open", async () => {
  const { asked, put } = serviceWith([DONE, DONE, DONE]);
  await Promise.all([put(), put()]);
  await put();
  expect(asked.map(({ id, openFrom }) => [id.number, openFrom])).toEqual([
    [0, 0],
    [1, 0],
    [2, 2],
  ]);
});
