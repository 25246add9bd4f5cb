// Calls every method of the public gRPC services with every role, on a node that requires tokens.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import {
  Client,
  credentials,
  Metadata,
  type MethodDefinition,
  type ServiceDefinition,
  status,
} from "@grpc/grpc-js";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { NodeProcess } from "../../../cluster/server/node-process.ts";
import { ROLES } from "../../../cluster/transport/grpc/access.ts";
import { connect } from "../../../cluster/transport/grpc/connect.ts";
import { PROTO } from "../../../cluster/transport/grpc/definition.ts";
import { createClientRuntime, startSingleNode } from "./single-node.ts";

const getToken = (role: string): string => `token-of-the-role-${role}`;

/** The minimum role for each method, listed independently of the production code. */
const REQUIRED_ROLES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  KeyValue: {
    Get: "read",
    Scan: "read",
    Put: "write",
    Delete: "write",
    CompareAndSet: "write",
    Batch: "write",
    Session: "write",
  },
  Admin: {
    Status: "read",
    Ring: "read",
    InspectKey: "read",
    Change: "admin",
    DeclareGone: "admin",
    Locate: "admin",
    Repair: "admin",
    CheckReplicas: "admin",
    PrepareSnapshot: "admin",
    Snapshot: "admin",
    Drain: "admin",
  },
};
const REQUESTS: Readonly<Record<string, object>> = {
  Get: { key: Buffer.from("k") },
  InspectKey: { keyspace: "data", key: Buffer.from("k") },
  Put: { key: Buffer.from("k"), value: Buffer.from("v") },
  Delete: { key: Buffer.from("k") },
};

let dir = "";
let node: NodeProcess;
let client: Client;

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-roles-"));
  const tokens = path.join(dir, "tokens");
  fs.writeFileSync(tokens, ROLES.map((role) => `${getToken(role)} ${role}\n`).join(""));
  node = await startSingleNode(path.join(dir, "data"), { tokens });
  client = new Client(node.address, credentials.createInsecure());
});

afterAll(async () => {
  client.close();
  await node.stop();
  fs.rmSync(dir, { recursive: true, force: true });
});

/** Makes one call, and returns its gRPC status. */
function callMethod(service: string, name: string, token: string | undefined): Promise<status> {
  const definition = PROTO[`ringbench.v1.${service}`] as ServiceDefinition;
  const method = definition[name] as MethodDefinition<object, object>;
  const { path: methodPath, requestSerialize, responseDeserialize } = method;
  const metadata = new Metadata();
  if (token !== undefined) metadata.set("authorization", `Bearer ${token}`);
  const request = { name: `of-${token}`, ...REQUESTS[name] };
  return new Promise((resolve) => {
    if (method.requestStream) {
      const stream = client.makeBidiStreamRequest(
        ...([methodPath, requestSerialize, responseDeserialize, metadata] as const),
      );
      stream.on("error", () => {});
      stream.on("status", ({ code }: { readonly code: status }) => resolve(code));
      stream.resume();
      stream.end();
      return;
    }
    client.makeUnaryRequest(
      ...([methodPath, requestSerialize, responseDeserialize, request, metadata] as const),
      (error) => resolve(error?.code ?? status.OK),
    );
  });
}

const METHODS = Object.entries(REQUIRED_ROLES).flatMap(([service, methods]) => {
  return Object.entries(methods).map(([name, needed]) => [service, name, needed] as const);
});
const REFUSALS: ReadonlySet<status> = new Set([status.UNAUTHENTICATED, status.PERMISSION_DENIED]);

test("the table of required roles covers every method", () => {
  const all = ["KeyValue", "Admin"].flatMap((service) => {
    const names = Object.keys(PROTO[`ringbench.v1.${service}`]!);
    return names.map((name) => `${service}/${name}`);
  });
  expect(METHODS.map(([service, name]) => `${service}/${name}`).sort()).toEqual(all.sort());
});

describe.each(METHODS)("%s/%s, which requires role %s,", (service, name, needed) => {
  test.each(ROLES)("allows or denies role %s accordingly", async (role) => {
    const code = await callMethod(service, name, getToken(role));
    const isAllowed = ROLES.indexOf(role) >= ROLES.indexOf(needed as (typeof ROLES)[number]);
    if (isAllowed) expect(REFUSALS.has(code)).toBe(false);
    else expect(code).toBe(status.PERMISSION_DENIED);
  });

  test("rejects a missing or unknown token", async () => {
    expect(await callMethod(service, name, undefined)).toBe(status.UNAUTHENTICATED);
    expect(await callMethod(service, name, `${getToken("admin")}x`)).toBe(status.UNAUTHENTICATED);
  });
});

test("ringbench's own client with role read has its writes rejected at once", async () => {
  const key = new TextEncoder().encode("k");
  const options = { addresses: [node.address], token: getToken("read") };
  const reader = await connect(createClientRuntime("reader"), options);
  await reader.client.get("data", key);
  await expect(reader.client.put("data", key, key)).rejects.toMatchObject({
    code: "CLUSTER_REFUSED",
    message: expect.stringContaining("this client has the read-only role"),
  });
  reader.close();
});
