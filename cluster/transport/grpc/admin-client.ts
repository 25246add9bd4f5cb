// A client of the gRPC service `Admin` of a node.

import {
  type ChannelCredentials,
  Client,
  credentials as grpcCredentials,
  Metadata,
  type MethodDefinition,
  type ServiceDefinition,
  type ServiceError,
  status,
} from "@grpc/grpc-js";
import { CLUSTER_ERROR_CODES, ClusterError, type ClusterErrorCode } from "../../errors.ts";
import { CLUSTER_KEY } from "./access.ts";
import type { ChangeProto, ChangeResponse, StatusResponse } from "./admin-service.ts";
import { PROTO } from "./definition.ts";
import { CHANNEL_OPTIONS, secretsOf } from "./dial.ts";
import { splitAddress } from "./network.ts";
import { whyUnreached } from "./status.ts";

const SERVICE = PROTO["ringbench.v1.Admin"] as ServiceDefinition;
const TIMEOUT_MS = 30_000;

export class AdminClient {
  readonly #client: Client;
  readonly #address: string;
  readonly #wallMs: () => number;
  readonly #metadata = new Metadata();

  /**
   * @param target `HOST:PORT`, or `CLUSTER@HOST:PORT` to have nodes of other clusters refuse calls
   */
  constructor(
    place: string,
    wallMs: () => number,
    credentials: ChannelCredentials = grpcCredentials.createInsecure(),
    token?: string,
  ) {
    const { cluster, address } = splitAddress(place);
    if (cluster !== "") this.#metadata.set(CLUSTER_KEY, cluster);
    for (const [name, secret] of Object.entries(secretsOf(token))) {
      this.#metadata.set(name, secret);
    }
    this.#address = address;
    this.#wallMs = wallMs;
    this.#client = new Client(address, credentials, CHANNEL_OPTIONS);
  }

  status(): Promise<StatusResponse> {
    return this.#ask("Status", {});
  }

  ring(): Promise<{ readonly ring: string }> {
    return this.#ask("Ring", {});
  }

  change(request: Partial<ChangeProto>): Promise<ChangeResponse> {
    return this.#ask("Change", request);
  }

  repair(): Promise<object> {
    return this.#ask("Repair", {});
  }

  snapshot(name: string): Promise<object> {
    return this.#ask("Snapshot", { name });
  }

  close(): void {
    this.#client.close();
  }

  /**
   * Rejects with the node's ClusterError, or with CLUSTER_UNAVAILABLE if the node does not respond.
   */
  #ask<Response>(name: string, request: object): Promise<Response> {
    const method = SERVICE[name] as MethodDefinition<object, Response>;
    const { path, requestSerialize, responseDeserialize } = method;
    const deadline = this.#wallMs() + TIMEOUT_MS;
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        this.#metadata,
        { deadline },
        (error, response) => {
          if (error === null) resolve(response!);
          else reject(this.#errorOf(error));
        },
      );
    });
  }

  #errorOf({ code, metadata, details }: ServiceError): ClusterError {
    const given = String(metadata.get("ringbench-code")[0] ?? "");
    const isKnown = (CLUSTER_ERROR_CODES as readonly string[]).includes(given);
    if (isKnown) return new ClusterError(given as ClusterErrorCode, details);
    const what = given === "" ? details : `${given}: ${details}`;
    const isUnreached = code === status.UNAVAILABLE;
    const message = `${this.#address}: ${isUnreached ? whyUnreached(what) : what}`;
    const isRefused = [status.UNAUTHENTICATED, status.PERMISSION_DENIED].includes(code);
    return new ClusterError(isRefused ? "CLUSTER_REFUSED" : "CLUSTER_UNAVAILABLE", message);
  }
}
