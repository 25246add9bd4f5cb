// More concurrent requests than a node accepts: the excess is rejected at once as overloaded, and
// afterwards the node serves requests normally.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { Client, credentials, type ServiceDefinition, status } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import { ClusterError } from "../../../cluster/errors.ts";
import { type BatchResponse, PROTO } from "../../../cluster/transport/grpc/definition.ts";
import { toGrpcStatus } from "../../../cluster/transport/grpc/status.ts";
import { startSingleNode } from "./single-node.ts";

const REQUESTS_MAX = 50;

test("requests beyond requestsMax are rejected, and none stays open", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-overload-"));
  const node = await startSingleNode(path.join(dir, "data"), { requestsMax: REQUESTS_MAX });
  const client = new Client(node.address, credentials.createInsecure());
  const { Batch } = PROTO["ringbench.v1.KeyValue"] as ServiceDefinition;
  const { path: methodPath, requestSerialize, responseDeserialize } = Batch!;
  const putAll = (count: number): Promise<(string | undefined)[]> => {
    const operations = Array.from({ length: count }, (_, i) => {
      return { id: i, put: { key: Buffer.from(`k${i}`), value: Buffer.alloc(1000) } };
    });
    return new Promise((resolve, reject) => {
      const request = { operations };
      client.makeUnaryRequest(
        methodPath,
        requestSerialize,
        responseDeserialize,
        request,
        (error, response) => {
          if (error !== null) reject(error);
          else resolve((response as BatchResponse).results.map(({ failure }) => failure?.code));
        },
      );
    });
  };
  try {
    const codes = await putAll(10 * REQUESTS_MAX);
    expect(codes.slice(0, REQUESTS_MAX)).toEqual(Array(REQUESTS_MAX).fill(undefined));
    expect(new Set(codes.slice(REQUESTS_MAX))).toEqual(new Set(["CLUSTER_OVERLOADED"]));
    expect(node.node.stats().openRequests).toBe(0);
    expect(await putAll(1)).toEqual([undefined]);
  } finally {
    client.close();
    await node.stop();
    fs.rmSync(dir, { recursive: true, force: true });
  }
});

test("CLUSTER_OVERLOADED maps to the gRPC status RESOURCE_EXHAUSTED", () => {
  const error = new ClusterError("CLUSTER_OVERLOADED", "later");
  expect(toGrpcStatus(error)).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
});
