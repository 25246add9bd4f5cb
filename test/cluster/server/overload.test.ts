// A node paces gRPC clients that send more than it can run at once, and protects its memory from
// clients that do not read their results.

import { once } from "node:events";
import fs from "node:fs";
import http2 from "node:http2";
import os from "node:os";
import path from "node:path";
import { Client, credentials, type ServiceDefinition, status } from "@grpc/grpc-js";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ClusterError } from "../../../cluster/errors.ts";
import type { NodeProcess } from "../../../cluster/server/node-process.ts";
import {
  type BatchResponse,
  type OperationResultProto,
  PROTO,
} from "../../../cluster/transport/grpc/definition.ts";
import { toGrpcStatus } from "../../../cluster/transport/grpc/status.ts";
import { fakeCli } from "../../bench/cli/run-cli.ts";
import { startSingleNode } from "./single-node.ts";

const REQUESTS_MAX = 50;
const REQUEST_BYTES_MAX = 1024 * 1024;
const LARGE_BYTES = 200_000;
const KEY_VALUE = PROTO["ringbench.v1.KeyValue"] as ServiceDefinition;

let dir = "";
let node: NodeProcess;
let client: Client;

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-overload-"));
  const limits = { requestsMax: REQUESTS_MAX, requestBytesMax: REQUEST_BYTES_MAX };
  node = await startSingleNode(path.join(dir, "data"), limits);
  client = new Client(node.address, credentials.createInsecure());
  await call("Put", { key: Buffer.from("large"), value: Buffer.alloc(LARGE_BYTES) });
});

afterAll(async () => {
  client.close();
  await node.stop();
  fs.rmSync(dir, { recursive: true, force: true });
});

function call<T>(name: string, request: object): Promise<T> {
  const { path: method, requestSerialize, responseDeserialize } = KEY_VALUE[name]!;
  return new Promise((resolve, reject) => {
    const done = (error: unknown, response?: T) => (error ? reject(error) : resolve(response!));
    client.makeUnaryRequest(method, requestSerialize, responseDeserialize, request, done);
  });
}

function openSession(operations: readonly object[], perMessage: number) {
  const { path: method, requestSerialize, responseDeserialize } = KEY_VALUE.Session!;
  const stream = client.makeBidiStreamRequest(method, requestSerialize, responseDeserialize);
  for (let at = 0; at < operations.length; at += perMessage) {
    stream.write({ operations: operations.slice(at, at + perMessage) });
  }
  return stream.end();
}

async function readResults(stream: AsyncIterable<BatchResponse>): Promise<OperationResultProto[]> {
  const results: OperationResultProto[] = [];
  for await (const response of stream) results.push(...response.results);
  return results;
}

const RUNNERS = {
  batch: async (operations: object[]) =>
    (await call<BatchResponse>("Batch", { operations })).results,
  session: (operations: object[]) => readResults(openSession(operations, operations.length / 2)),
};

const createPuts = (prefix: string, count: number, bytes: number) =>
  Array.from({ length: count }, (_, id) => {
    return { id, put: { key: Buffer.from(`${prefix}${id}`), value: Buffer.alloc(bytes) } };
  });

test.each([
  ["batch", 4 * REQUESTS_MAX, 10],
  ["session", 4 * REQUESTS_MAX, 10],
  ["batch", 8, LARGE_BYTES],
  ["session", 8, LARGE_BYTES],
] as const)(
  "three clients each write and read a %s of %i x %i bytes",
  async (kind, count, bytes) => {
    const writeAndRead = async (name: string): Promise<void> => {
      const puts = createPuts(`${kind}-${bytes}-${name}`, count, bytes);
      const written = await RUNNERS[kind](puts);
      expect(written.map(({ failure }) => failure?.message)).toEqual(puts.map(() => undefined));
      const read = await RUNNERS[kind](puts.map(({ id, put }) => ({ id, get: { key: put.key } })));
      expect(read.map(({ get }) => get?.values[0]?.length)).toEqual(puts.map(() => bytes));
    };
    await Promise.all(["a", "b", "c"].map(writeAndRead));
    expect(node.node.stats().openRequests).toBe(0);
  },
);

test("a session whose client does not read is paused, and others are served", async () => {
  const countRequests = () => node.node.getActivity()!.clientRequests;
  const before = countRequests();
  const gets = Array.from({ length: 150 }, (_, id) => ({ id, get: { key: Buffer.from("large") } }));
  const stream = openSession(gets, gets.length);
  await once(stream, "readable");
  const otherCalls = 20;
  for (let i = 0; i < otherCalls; i++) await call("Get", { key: Buffer.from("absent") });
  expect(countRequests() - before - otherCalls).toBeLessThan(gets.length / 2);
  expect((await readResults(stream)).filter(({ get }) => get)).toHaveLength(gets.length);
});

test.each(Object.keys(KEY_VALUE))("%s refuses an oversized message with a status", async (name) => {
  const connection = http2.connect(`http://${node.address}`);
  const headers = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };
  const stream = connection.request({ ...headers, ":path": KEY_VALUE[name]!.path });
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(140 * 2 ** 20, 1);
  stream.write(prefix);
  const [response] = await once(stream, "response");
  connection.destroy();
  expect(Number(response["grpc-status"])).toBe(status.RESOURCE_EXHAUSTED);
  expect(decodeURI(response["grpc-message"])).toContain("the limit is 134217728");
});

test("CLUSTER_OVERLOADED maps to the gRPC status RESOURCE_EXHAUSTED", () => {
  const error = new ClusterError("CLUSTER_OVERLOADED", "later");
  expect(toGrpcStatus(error)).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
});

test("`scan` prints all keys, and says when --limit has left some out", async () => {
  await RUNNERS.batch(createPuts("scanned", 250, 1));
  const scan = async (...flags: string[]) => {
    const range = ["--from", "scanned", "--to", "scannee"];
    const { out, err } = await fakeCli("scan", "--cluster", node.address, ...range, ...flags);
    return { lines: out.trimEnd().split("\n").length, err };
  };
  expect(await scan()).toEqual({ lines: 250, err: "" });
  expect(await scan("--json", "--limit", "250")).toEqual({ lines: 250, err: "" });
  const err = expect.stringContaining('the next key is "scanned99"');
  expect(await scan("--json", "--limit", "249")).toEqual({ lines: 249, err });
});

test("a session sends the results that it owes before it refuses a message", async () => {
  const { path: method, requestSerialize, responseDeserialize } = KEY_VALUE.Session!;
  const serialize = (it: object) => (it instanceof Buffer ? it : requestSerialize(it));
  const stream = client.makeBidiStreamRequest(method, serialize, responseDeserialize);
  const results: OperationResultProto[] = [];
  stream.on("data", (response: BatchResponse) => results.push(...response.results));
  const puts = createPuts("owed", 4 * REQUESTS_MAX, 1000);
  stream.write({ operations: puts });
  stream.write(Buffer.alloc(2 ** 27 + 1));
  expect(await once(stream, "error")).toMatchObject([{ code: status.RESOURCE_EXHAUSTED }]);
  expect(results.filter(({ write }) => write)).toHaveLength(puts.length);
});
