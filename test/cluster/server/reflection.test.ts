// Tools such as grpcurl learn the services of a node from its reflection service.

import { once } from "node:events";
import { Client, credentials, type ServiceDefinition } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { expect, onTestFinished, test } from "vitest";
import { newDir } from "../../bench/cli/new-dir.ts";
import { startSingleNode } from "./single-node.ts";

const PROTO_DIR = "node_modules/@grpc/reflection/build/proto/grpc/reflection";

test.each(["v1", "v1alpha"])("reflection %s lists and describes the services", async (version) => {
  const node = await startSingleNode(newDir(), {});
  onTestFinished(() => node.stop());
  const client = new Client(node.address, credentials.createInsecure());
  onTestFinished(() => client.close());
  const file = `${PROTO_DIR}/${version}/reflection.proto`;
  const service = loadSync(file)[`grpc.reflection.${version}.ServerReflection`];
  const { path, requestSerialize, responseDeserialize } = (service as ServiceDefinition)
    .ServerReflectionInfo!;
  const ask = async (request: object) => {
    const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    const [response] = await once(stream.end(request), "data");
    await once(stream, "end");
    return response;
  };

  const { listServicesResponse } = await ask({ listServices: "" });
  const names = listServicesResponse.service.map(({ name }: { name: string }) => name);
  expect(names.sort()).toEqual(["Admin", "KeyValue", "Peer"].map((it) => `ringbench.v1.${it}`));
  for (const symbol of [...names, "ringbench.v1.StatusResponse"]) {
    const { fileDescriptorResponse } = await ask({ fileContainingSymbol: symbol });
    expect(fileDescriptorResponse.fileDescriptorProto, symbol).toHaveLength(1);
  }
});
