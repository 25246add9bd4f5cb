// A client of the gRPC service `Admin` of a node.

import {
  type ChannelCredentials,
  type ChannelOptions,
  Client,
  credentials as grpcCredentials,
  Metadata,
  type MethodDefinition,
  type ServiceDefinition,
  type ServiceError,
  status,
} from "@grpc/grpc-js";
import { CLUSTER_ERROR_CODES, ClusterError, type ClusterErrorCode } from "../../errors.ts";
import type { KeyCopy, KeyCopyRequest } from "../../inspection/key-copy.ts";
import type { ReplicaCheck } from "../../repair/replica-check.ts";
import type { SnapshotRound } from "../../snapshot/manifest.ts";
import { CLUSTER_KEY } from "./access.ts";
import type {
  ChangeProto,
  ChangeResponse,
  ReplicaCheckProto,
  StartedRepair,
  StatusResponse,
} from "./admin-service.ts";
import { PROTO } from "./definition.ts";
import { CHANNEL_OPTIONS, createTokenSecrets, explainFailure } from "./dial.ts";
import { splitAddress } from "./network.ts";
import { describeUnreachable } from "./status.ts";

const SERVICE = PROTO["ringbench.v1.Admin"] as ServiceDefinition;
const TIMEOUT_MS = 30_000;
/** A checkpoint may copy the whole store. */
const SNAPSHOT_TIMEOUT_MS = 3_600_000;

export class AdminClient {
  readonly #client: Client;
  readonly #address: string;
  readonly #credentials: ChannelCredentials;
  readonly #wallMs: () => number;
  readonly #metadata = new Metadata();

  /**
   * @param target `HOST:PORT`, or `CLUSTER@HOST:PORT` to have nodes of other clusters refuse calls
   */
  constructor(
    target: string,
    wallMs: () => number,
    credentials: ChannelCredentials = grpcCredentials.createInsecure(),
    token?: string,
    options: ChannelOptions = {},
  ) {
    const { cluster, address } = splitAddress(target);
    if (cluster !== "") this.#metadata.set(CLUSTER_KEY, cluster);
    for (const [name, secret] of Object.entries(createTokenSecrets(token))) {
      this.#metadata.set(name, secret);
    }
    this.#address = address;
    this.#credentials = credentials;
    this.#wallMs = wallMs;
    this.#client = new Client(address, credentials, { ...CHANNEL_OPTIONS, ...options });
  }

  /** @param timeoutMs the time limit of the call; the default is 30 s */
  status(timeoutMs?: number): Promise<StatusResponse> {
    return this.#call("Status", {}, timeoutMs);
  }

  ring(timeoutMs?: number): Promise<{ readonly ring: string; readonly voters: readonly string[] }> {
    return this.#call("Ring", {}, timeoutMs);
  }

  change(request: Partial<ChangeProto>): Promise<ChangeResponse> {
    return this.#call("Change", request);
  }

  declareGone(nodes: readonly string[], force: boolean): Promise<object> {
    return this.#call("DeclareGone", { nodes, force });
  }

  locate(): Promise<{ readonly dir: string }> {
    return this.#call("Locate", {});
  }

  repair(): Promise<StartedRepair> {
    return this.#call("Repair", {});
  }

  /** The call has no time limit. It rejects when the signal is aborted. */
  checkReplicas(request: ReplicaCheckProto, signal: AbortSignal): Promise<ReplicaCheck> {
    return this.#call("CheckReplicas", request, Number.POSITIVE_INFINITY, signal);
  }

  inspectKey(request: KeyCopyRequest, timeoutMs?: number): Promise<KeyCopy> {
    return this.#call("InspectKey", request, timeoutMs);
  }

  async prepareSnapshot(name: string, round: number): Promise<void> {
    await this.#call("PrepareSnapshot", { name, round });
  }

  snapshot(name: string, round?: SnapshotRound): Promise<object> {
    const request = { name, round: round?.id, nodes: round?.nodes };
    return this.#call("Snapshot", request, SNAPSHOT_TIMEOUT_MS);
  }

  close(): void {
    this.#client.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /**
   * Rejects with the node's ClusterError, or with CLUSTER_UNAVAILABLE if the node does not respond.
   * Its `cause` is the gRPC error.
   */
  #call<Response>(
    name: string,
    request: object,
    timeoutMs = TIMEOUT_MS,
    signal?: AbortSignal,
  ): Promise<Response> {
    const method = SERVICE[name] as MethodDefinition<object, Response>;
    const { path, requestSerialize, responseDeserialize } = method;
    const deadline = this.#wallMs() + timeoutMs;
    return new Promise((resolve, reject) => {
      const cancel = (): void => call.cancel();
      const call = this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        this.#metadata,
        { deadline },
        (error, response) => {
          signal?.removeEventListener("abort", cancel);
          if (error === null) resolve(response!);
          else {
            const rejectWith = (why: ClusterError) => reject(Object.assign(why, { cause: error }));
            void this.#toClusterError(error).then(rejectWith);
          }
        },
      );
      if (signal?.aborted) cancel();
      else signal?.addEventListener("abort", cancel);
    });
  }

  async #toClusterError(error: ServiceError): Promise<ClusterError> {
    const remoteCode = String(error.metadata.get("ringbench-code")[0] ?? "");
    const isKnown = (CLUSTER_ERROR_CODES as readonly string[]).includes(remoteCode);
    if (isKnown) return new ClusterError(remoteCode as ClusterErrorCode, error.details);
    const { code, details } = await explainFailure(this.#address, this.#credentials, error);
    if (code === status.UNIMPLEMENTED) {
      const advice = "wait if the node is starting, or else restart it with this release";
      return new ClusterError("CLUSTER_UNAVAILABLE", `${this.#address}: ${details}; ${advice}`);
    }
    const reason = remoteCode === "" ? details : `${remoteCode}: ${details}`;
    const isUnreachable = code === status.UNAVAILABLE;
    const message = `${this.#address}: ${isUnreachable ? describeUnreachable(reason) : reason}`;
    const isRefused = [status.UNAUTHENTICATED, status.PERMISSION_DENIED].includes(code);
    return new ClusterError(isRefused ? "CLUSTER_REFUSED" : "CLUSTER_UNAVAILABLE", message);
  }
}
