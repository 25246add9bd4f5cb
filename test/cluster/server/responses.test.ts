// Responses to gRPC clients in other languages. Such clients accept messages of up to 4 MiB unless
// configured otherwise, and may choose any operation ids. A session is a call of the streaming
// method `Session`.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import {
  Client,
  credentials,
  Metadata,
  type MethodDefinition,
  type ServiceDefinition,
  type ServiceError,
} from "@grpc/grpc-js";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { NodeProcess } from "../../../cluster/server/node-process.ts";
import {
  type BatchRequest,
  type BatchResponse,
  type GetResponse,
  type OperationResultProto,
  PROTO,
  type ScanResponse,
} from "../../../cluster/transport/grpc/definition.ts";
import { startSingleNode } from "./single-node.ts";

const KEY_VALUE = PROTO["ringbench.v1.KeyValue"] as ServiceDefinition;
/** Together the values exceed one message, and do not fill a whole number of messages. */
const VALUE_COUNT = 100;
const VALUE_BYTES = 60_000;
const HUGE_BYTES = 5 * 1024 * 1024;
const HUGE_KEY = Buffer.from("huge");

let dir = "";
let node: NodeProcess;
/** A client with the default gRPC options. */
let defaultClient: Client;
/** A client that accepts messages of any size. */
let unlimitedClient: Client;

const createKey = (i: number): Buffer => Buffer.from(`key${String(i).padStart(3, "0")}`);

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-answers-"));
  node = await startSingleNode(path.join(dir, "data"), {});
  defaultClient = new Client(node.address, credentials.createInsecure());
  unlimitedClient = new Client(node.address, credentials.createInsecure(), {
    "grpc.max_receive_message_length": -1,
  });
  for (let i = 0; i < VALUE_COUNT; i++) {
    await call(defaultClient, "Put", { key: createKey(i), value: Buffer.alloc(VALUE_BYTES, i) });
  }
  await call(defaultClient, "Put", { key: HUGE_KEY, value: Buffer.alloc(HUGE_BYTES) });
});

afterAll(async () => {
  defaultClient.close();
  unlimitedClient.close();
  await node.stop();
  fs.rmSync(dir, { recursive: true, force: true });
});

function call<T>(
  client: Client,
  name: string,
  request: object,
  metadata = new Metadata(),
): Promise<T> {
  const method = KEY_VALUE[name] as MethodDefinition<object, T>;
  const { path: methodPath, requestSerialize, responseDeserialize } = method;
  return new Promise((resolve, reject) => {
    const done = (error: ServiceError | null, response?: T): void => {
      if (error === null) resolve(response!);
      else reject(error);
    };
    client.makeUnaryRequest(
      ...([methodPath, requestSerialize, responseDeserialize, request, metadata] as const),
      done,
    );
  });
}

/** Sends each operation in its own message, and resolves when all results have arrived. */
function runSession(
  client: Client,
  operations: BatchRequest["operations"],
  metadata = new Metadata(),
): Promise<OperationResultProto[]> {
  const method = KEY_VALUE.Session as MethodDefinition<BatchRequest, BatchResponse>;
  const { path: methodPath, requestSerialize, responseDeserialize } = method;
  const stream = client.makeBidiStreamRequest(
    methodPath,
    requestSerialize,
    responseDeserialize,
    metadata,
  );
  const results: OperationResultProto[] = [];
  stream.on("data", (response: BatchResponse) => results.push(...response.results));
  for (const operation of operations) stream.write({ operations: [operation] });
  stream.end();
  return new Promise((resolve, reject) => {
    stream.on("error", reject);
    stream.on("end", () => resolve(results));
  });
}

const createGet = (id: number | string, key: Buffer) => {
  return { id, get: { key } } as unknown as BatchRequest["operations"][number];
};
const gets = Array.from({ length: VALUE_COUNT }, (_, i) => createGet(i, createKey(i)));

describe("a client with default options", () => {
  test("can scan all keys, page by page", async () => {
    const keys: string[] = [];
    let from: Uint8Array | undefined = Buffer.from("key");
    let pages = 0;
    while (from !== undefined) {
      const request = { from, to: Buffer.from("l"), limit: VALUE_COUNT };
      const page: ScanResponse = await call<ScanResponse>(defaultClient, "Scan", request);
      keys.push(...page.entries.map(({ key }) => String(key)));
      from = page.next;
      pages++;
    }
    expect(keys).toEqual(gets.map((_, i) => String(createKey(i))));
    expect(pages).toBe(2);
  });

  test("receives every result of a session", async () => {
    const results = await runSession(defaultClient, [
      ...gets,
      createGet("18446744073709551615", createKey(1)),
    ]);
    const byId = new Map(results.map((result) => [result.id, result]));
    expect(byId.size).toBe(VALUE_COUNT + 1);
    for (let i = 0; i < VALUE_COUNT; i++)
      expect(byId.get(i)!.get!.values[0]!.length).toBe(VALUE_BYTES);
    expect(byId.get("18446744073709551615")!.get!.values[0]!.length).toBe(VALUE_BYTES);
  });

  test("receives the error for an invalid request, even if it would be very long", async () => {
    const request = { keyspace: "x".repeat(200_000), key: createKey(1) };
    const message = expect.stringContaining("unknown keyspace");
    await expect(call(defaultClient, "Get", request)).rejects.toMatchObject({ message });
  });
});

describe("a client with a raised message limit that it does not declare", () => {
  test("receives a large value", async () => {
    const { values } = await call<GetResponse>(unlimitedClient, "Get", { key: HUGE_KEY });
    expect(values[0]!.length).toBe(HUGE_BYTES);
  });

  test("receives a large batch response", async () => {
    const request = { operations: [...gets, createGet(VALUE_COUNT, HUGE_KEY)] };
    const { results } = await call<BatchResponse>(unlimitedClient, "Batch", request);
    expect(results.every(({ get }) => get?.values.length === 1)).toBe(true);
  });

  test("receives a large result in a session", async () => {
    const results = await runSession(unlimitedClient, [...gets, createGet(VALUE_COUNT, HUGE_KEY)]);
    expect(results.every(({ get }) => get?.values.length === 1)).toBe(true);
  });
});

describe("a client that declares its message size limit", () => {
  const createSizeMetadata = (size: string): Metadata => {
    const metadata = new Metadata();
    metadata.set("ringbench-message-bytes-max", size);
    return metadata;
  };

  test("receives as many batch results as fit, and the result of every write", async () => {
    const write = { id: VALUE_COUNT, put: { key: Buffer.from("w"), value: Buffer.from("v") } };
    const request = { operations: [createGet("huge", HUGE_KEY), ...gets, write].map(withId) };
    const metadata = createSizeMetadata(String(4 * 1024 * 1024));
    const { results } = await call<BatchResponse>(defaultClient, "Batch", request, metadata);
    expect(results.map(({ id }) => id)).toEqual(request.operations.map(({ id }) => id));
    const fitting = Math.floor((4 * 1024 * 1024) / VALUE_BYTES) - 1;
    const read = results.slice(1, -1);
    expect(read.slice(0, fitting).every(({ get }) => get?.values.length === 1)).toBe(true);
    expect(results[0]!.failure?.code).toBe("CLUSTER_LIMIT");
    expect(read.at(-1)!.failure?.code).toBe("CLUSTER_LIMIT");
    expect(results.at(-1)!.write).toBeDefined();
  });

  test("receives an error for a session result that cannot fit, and all the rest", async () => {
    const results = await runSession(
      defaultClient,
      [...gets, createGet(VALUE_COUNT, HUGE_KEY)],
      createSizeMetadata("4194304"),
    );
    const failed = results.filter(({ failure }) => failure !== undefined);
    expect(failed).toMatchObject([
      {
        id: VALUE_COUNT,
        failure: {
          code: "CLUSTER_LIMIT",
          message: expect.stringContaining("grpc.max_receive_message_length"),
        },
      },
    ]);
    expect(results).toHaveLength(VALUE_COUNT + 1);
  });

  test("receives an error if the declared limit is not a number of bytes", async () => {
    const metadata = createSizeMetadata("4 MiB");
    const response = call<BatchResponse>(unlimitedClient, "Batch", { operations: gets }, metadata);
    await expect(response).rejects.toThrow(
      'invalid value "4 MiB" for metadata ringbench-message-bytes-max',
    );
  });
});

/** Sets the id of an operation to its index. */
function withId<T>(operation: T, id: number): T & { readonly id: number } {
  return { ...operation, id };
}

test("a delete without a context in a session removes every sibling", async () => {
  const key = Buffer.from("siblings");
  const read = async () =>
    (await call<GetResponse>(defaultClient, "Get", { key })).values.map(String);
  for (const value of ["a", "b"])
    await call(defaultClient, "Put", { key, value: Buffer.from(value) });
  expect((await read()).sort()).toEqual(["a", "b"]);
  const remove = { id: 1, delete: { key } } as unknown as BatchRequest["operations"][number];
  expect(await runSession(defaultClient, [remove])).toMatchObject([
    { id: 1, write: expect.any(Object) },
  ]);
  expect(await read()).toEqual([]);
});
