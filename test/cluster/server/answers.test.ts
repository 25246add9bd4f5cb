// Responses to gRPC clients in other languages. Such clients accept messages of up to 4 MiB unless
// configured otherwise, and may choose any operation ids.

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
import { startAlone } from "./alone.ts";

const KEY_VALUE = PROTO["ringbench.v1.KeyValue"] as ServiceDefinition;
/** Together the values exceed one message, and do not fill a whole number of messages. */
const VALUES = 100;
const VALUE_BYTES = 60_000;
const HUGE_BYTES = 5 * 1024 * 1024;
const HUGE = Buffer.from("huge");

let dir = "";
let node: NodeProcess;
/** A client with the default gRPC options. */
let plain: Client;
/** A client that accepts messages of any size. */
let raised: Client;

const keyOf = (i: number): Buffer => Buffer.from(`key${String(i).padStart(3, "0")}`);

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-answers-"));
  node = await startAlone(path.join(dir, "data"), {});
  plain = new Client(node.address, credentials.createInsecure());
  raised = new Client(node.address, credentials.createInsecure(), {
    "grpc.max_receive_message_length": -1,
  });
  for (let i = 0; i < VALUES; i++) {
    await call(plain, "Put", { key: keyOf(i), value: Buffer.alloc(VALUE_BYTES, i) });
  }
  await call(plain, "Put", { key: HUGE, value: Buffer.alloc(HUGE_BYTES) });
});

afterAll(async () => {
  plain.close();
  raised.close();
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
  const { path: at, requestSerialize, responseDeserialize } = method;
  return new Promise((resolve, reject) => {
    const done = (error: ServiceError | null, response?: T): void => {
      if (error === null) resolve(response!);
      else reject(error);
    };
    client.makeUnaryRequest(
      ...([at, requestSerialize, responseDeserialize, request, metadata] as const),
      done,
    );
  });
}

/** Sends each operation in its own message, and resolves when all results have arrived. */
function session(
  client: Client,
  operations: BatchRequest["operations"],
  metadata = new Metadata(),
): Promise<OperationResultProto[]> {
  const method = KEY_VALUE.Session as MethodDefinition<BatchRequest, BatchResponse>;
  const { path: at, requestSerialize, responseDeserialize } = method;
  const stream = client.makeBidiStreamRequest(at, requestSerialize, responseDeserialize, metadata);
  const results: OperationResultProto[] = [];
  stream.on("data", (response: BatchResponse) => results.push(...response.results));
  for (const operation of operations) stream.write({ operations: [operation] });
  stream.end();
  return new Promise((resolve, reject) => {
    stream.on("error", reject);
    stream.on("end", () => resolve(results));
  });
}

const getOf = (id: number | string, key: Buffer) => {
  return { id, get: { key } } as unknown as BatchRequest["operations"][number];
};
const gets = Array.from({ length: VALUES }, (_, i) => getOf(i, keyOf(i)));

describe("a client with default options", () => {
  test("can scan all keys, page by page", async () => {
    const keys: string[] = [];
    let from: Uint8Array | undefined = Buffer.from("key");
    let pages = 0;
    while (from !== undefined) {
      const request = { from, to: Buffer.from("l"), limit: VALUES };
      const page: ScanResponse = await call<ScanResponse>(plain, "Scan", request);
      keys.push(...page.entries.map(({ key }) => String(key)));
      from = page.next;
      pages++;
    }
    expect(keys).toEqual(gets.map((_, i) => String(keyOf(i))));
    expect(pages).toBe(2);
  });

  test("receives every result of a session", async () => {
    const results = await session(plain, [...gets, getOf("18446744073709551615", keyOf(1))]);
    const byId = new Map(results.map((result) => [result.id, result]));
    expect(byId.size).toBe(VALUES + 1);
    for (let i = 0; i < VALUES; i++) expect(byId.get(i)!.get!.values[0]!.length).toBe(VALUE_BYTES);
    expect(byId.get("18446744073709551615")!.get!.values[0]!.length).toBe(VALUE_BYTES);
  });

  test("receives the error for an invalid request, even if it would be very long", async () => {
    const request = { keyspace: "x".repeat(200_000), key: keyOf(1) };
    const message = expect.stringContaining("unknown keyspace");
    await expect(call(plain, "Get", request)).rejects.toMatchObject({ message });
  });
});

describe("a client with a raised message limit that it does not declare", () => {
  test("receives a large value", async () => {
    const { values } = await call<GetResponse>(raised, "Get", { key: HUGE });
    expect(values[0]!.length).toBe(HUGE_BYTES);
  });

  test("receives a large batch response", async () => {
    const request = { operations: [...gets, getOf(VALUES, HUGE)] };
    const { results } = await call<BatchResponse>(raised, "Batch", request);
    expect(results.every(({ get }) => get?.values.length === 1)).toBe(true);
  });

  test("receives a large result in a session", async () => {
    const results = await session(raised, [...gets, getOf(VALUES, HUGE)]);
    expect(results.every(({ get }) => get?.values.length === 1)).toBe(true);
  });
});

describe("a client that declares its message size limit", () => {
  const saying = (size: string): Metadata => {
    const metadata = new Metadata();
    metadata.set("ringbench-message-bytes-max", size);
    return metadata;
  };

  test("receives as many batch results as fit, and the result of every write", async () => {
    const write = { id: VALUES, put: { key: Buffer.from("w"), value: Buffer.from("v") } };
    const request = { operations: [getOf("huge", HUGE), ...gets, write].map(numbered) };
    const metadata = saying(String(4 * 1024 * 1024));
    const { results } = await call<BatchResponse>(plain, "Batch", request, metadata);
    expect(results.map(({ id }) => id)).toEqual(request.operations.map(({ id }) => id));
    const fitting = Math.floor((4 * 1024 * 1024) / VALUE_BYTES) - 1;
    const read = results.slice(1, -1);
    expect(read.slice(0, fitting).every(({ get }) => get?.values.length === 1)).toBe(true);
    expect(results[0]!.failure?.code).toBe("CLUSTER_LIMIT");
    expect(read.at(-1)!.failure?.code).toBe("CLUSTER_LIMIT");
    expect(results.at(-1)!.write).toBeDefined();
  });

  test("receives an error for a session result that cannot fit, and all the rest", async () => {
    const results = await session(plain, [...gets, getOf(VALUES, HUGE)], saying("4194304"));
    const failed = results.filter(({ failure }) => failure !== undefined);
    expect(failed).toMatchObject([
      {
        id: VALUES,
        failure: {
          code: "CLUSTER_LIMIT",
          message: expect.stringContaining("grpc.max_receive_message_length"),
        },
      },
    ]);
    expect(results).toHaveLength(VALUES + 1);
  });

  test("receives an error if the declared limit is not a number of bytes", async () => {
    const metadata = saying("4 MiB");
    const asked = call<BatchResponse>(raised, "Batch", { operations: gets }, metadata);
    await expect(asked).rejects.toThrow(
      'invalid value "4 MiB" for metadata ringbench-message-bytes-max',
    );
  });
});

/** Sets the id of an operation to its index. */
function numbered<T>(operation: T, id: number): T & { readonly id: number } {
  return { ...operation, id };
}

test("a delete without a context in a session removes every sibling", async () => {
  const key = Buffer.from("siblings");
  const read = async () => (await call<GetResponse>(plain, "Get", { key })).values.map(String);
  for (const value of ["a", "b"]) await call(plain, "Put", { key, value: Buffer.from(value) });
  expect((await read()).sort()).toEqual(["a", "b"]);
  const remove = { id: 1, delete: { key } } as unknown as BatchRequest["operations"][number];
  expect(await session(plain, [remove])).toMatchObject([{ id: 1, write: expect.any(Object) }]);
  expect(await read()).toEqual([]);
});
