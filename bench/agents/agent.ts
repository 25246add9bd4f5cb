// `ringbench agent`: a load generator that runs on a separate machine. It serves one runner (the
// process that coordinates the benchmark) at a time. It accepts cluster addresses and named
// workloads from the runner, but never a file path.

import { promisify } from "node:util";
import {
  logVerbosity,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  setLogVerbosity,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import { z } from "zod";
import { ClusterError } from "../../cluster/errors.ts";
import { isLoopback } from "../../cluster/server/security.ts";
import { Access, type Identity } from "../../cluster/transport/grpc/access.ts";
import { CHANNEL_OPTIONS } from "../../cluster/transport/grpc/dial.ts";
import { splitAddress } from "../../cluster/transport/grpc/network.ts";
import { completeOptions } from "../../engines/options.ts";
import { systemClock, wallClockMs } from "../../engines/storage/machine.ts";
import { isFailedOperationName } from "../../reports/analysis/metrics/latencies.ts";
import { encodeBase64 } from "../../reports/hdr/codec.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import { requireHook } from "../addon-hooks.ts";
import type { MeasuredStore, StoreModule } from "../measure/store.ts";
import { systemTimer } from "../measure/time/timer.ts";
import { type Credentials, connectClients } from "../stores/cluster/cluster-clients.ts";
import { ClusterSpace } from "../stores/cluster/cluster-space.ts";
import { createFineWallClock } from "../stores/cluster/fine-wall-clock.ts";
import { createRemoteClusterModule } from "../stores/cluster/remote-cluster.ts";
import { getRingbenchVersion } from "../system/package-info.ts";
import { PartRunner } from "./load-part.ts";
import {
  AGENT_SERVICE,
  type AgentLoad,
  type AgentRequest,
  type AgentResponse,
  agentLoadSchema,
  type ClusterDestination,
} from "./protocol.ts";

// Failures are reported as errors, so grpc-js need not log them as well.
setLogVerbosity(logVerbosity.NONE);

const REPORT_INTERVAL_NS = 1e9;
const KEYS_PER_MESSAGE = 1000;
const nowMs = createFineWallClock(wallClockMs, systemClock);

interface AgentOptions {
  /** `HOST:PORT`; port 0 selects a free port. */
  readonly listen: string;
  /** The agent's TLS certificate and key. Required unless it listens on a loopback address. */
  readonly identity?: Identity;
  /** Credentials for the clusters to which the agent sends load. */
  readonly credentials: Credentials;
  /** Whether `credentials` includes TLS certificates. */
  readonly hasClusterTls?: boolean;
  /** The version reported to runners, which require it to match their own. */
  readonly version?: string;
}

type Call = ServerDuplexStream<AgentRequest, AgentResponse>;

export class Agent {
  readonly address: string;
  readonly #server: Server;

  private constructor(server: Server, address: string) {
    this.#server = server;
    this.address = address;
  }

  /** Starts listening. Rejects with ClusterError CLUSTER_SETTINGS if the address cannot be used. */
  static async start(options: AgentOptions): Promise<Agent> {
    const { listen, identity } = options;
    if (identity === undefined && !isLoopback(listen)) {
      const advice = "use --tls with the files from `ringbench certs node`, or listen on 127.0.0.1";
      const message =
        `${listen} is reachable from other machines, but TLS ` + `is not enabled: ${advice}`;
      throw new ClusterError("CLUSTER_SETTINGS", message);
    }
    const access = new Access(undefined, identity !== undefined);
    const server = new Server(CHANNEL_OPTIONS);
    let isBusy = false;
    const Run = (call: Call): void => {
      const refusal = access.checkRole(call, "write");
      if (refusal !== undefined) {
        call.emit("error", refusal);
        return;
      }
      if (isBusy) {
        call.write({
          kind: "failed",
          message:
            "busy with a benchmark from another runner: wait until that benchmark has finished",
        });
        call.end();
        return;
      }
      isBusy = true;
      new RunnerSession(call, options).ended.finally(() => {
        isBusy = false;
      });
    };
    server.addService(AGENT_SERVICE, { Run } as UntypedServiceImplementation);
    const bind = promisify(server.bindAsync.bind(server));
    const port = await bind(listen, createServerCredentials(identity)).catch(() => {
      const advice = "check whether the address is already in use, or choose another address";
      throw new ClusterError("CLUSTER_SETTINGS", `cannot listen on ${listen}: ${advice}`);
    });
    return new Agent(server, listen.replace(/:\d+$/, `:${port}`));
  }

  close(): void {
    this.#server.forceShutdown();
  }
}

function createServerCredentials(identity: Identity | undefined): ServerCredentials {
  if (identity === undefined) return ServerCredentials.createInsecure();
  const [ca, cert, key] = [identity.ca, identity.cert, identity.key].map((pem) => Buffer.from(pem));
  return ServerCredentials.createSsl(ca!, [{ cert_chain: cert!, private_key: key! }], true);
}

/** Serves one runner until it disconnects. */
class RunnerSession {
  readonly ended: Promise<void>;
  readonly #call: Call;
  readonly #options: AgentOptions;
  #partRunner = new PartRunner();
  readonly #disconnected = new AbortController();
  readonly #unreportedKeys: string[] = [];
  #runAbort = new AbortController();
  #allAreWarm = Promise.withResolvers<void>();
  #prepared: { readonly load: AgentLoad; readonly store: MeasuredStore } | undefined;

  constructor(call: Call, options: AgentOptions) {
    this.#options = options;
    this.#call = call;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.ended = promise;
    const end = () => {
      this.#disconnected.abort();
      this.#runAbort.abort();
      this.#allAreWarm.resolve();
      this.#release().then(resolve, resolve);
    };
    call.on("cancelled", end);
    call.on("end", () => {
      call.end();
      end();
    });
    call.on("error", end);
    call.on("data", (request: AgentRequest) => {
      this.#serve(request).catch((error: Error) => {
        this.#reportKeys();
        this.#reply({ kind: "failed", message: error.message });
      });
    });
  }

  #reply(response: AgentResponse): void {
    if (!this.#disconnected.signal.aborted) this.#call.write(response);
  }

  async #serve(request: AgentRequest): Promise<void> {
    const { kind } = request;
    if (kind === "hello")
      this.#reply({ kind: "hello", version: this.#options.version ?? getRingbenchVersion() });
    else if (kind === "clock") this.#reply({ kind: "clock", nowMs: nowMs() });
    else if (kind === "measure") this.#allAreWarm.resolve();
    else if (kind === "stop") {
      this.#runAbort.abort();
      this.#allAreWarm.resolve();
    } else if (kind === "prepare") await this.#prepare(request.load);
    else await this.#begin(request.atMs);
  }

  async #prepare(received: AgentLoad): Promise<void> {
    const checked = agentLoadSchema.safeParse(received);
    if (!checked.success) {
      throw new ClusterError(
        "CLUSTER_MESSAGE",
        `invalid load description: ${z.prettifyError(checked.error)}`,
      );
    }
    await this.#release();
    const { part } = received;
    const module = await ("store" in received
      ? (await requireHook("agentConnector", "`store`"))(received, part.clients.count)
      : this.#connectToCluster(received));
    this.#partRunner = new PartRunner();
    await this.#partRunner.prepare(part);
    const store = await module.open(completeOptions({ dir: "." }));
    if (this.#disconnected.signal.aborted) {
      await store.close();
      return;
    }
    this.#runAbort = new AbortController();
    this.#allAreWarm = Promise.withResolvers<void>();
    this.#prepared = { load: received, store };
    this.#reply({ kind: "ready" });
  }

  async #connectToCluster({
    addresses,
    cluster,
    space: name,
  }: ClusterDestination): Promise<StoreModule> {
    const real = { clock: systemClock, timer: systemTimer };
    const credentials = this.#selectCredentials(addresses);
    const connected = await connectClients(real, addresses, credentials, cluster.clientCentres);
    const { connections, keyspace, peers } = connected;
    const onNewKey = (key: string) => {
      this.#unreportedKeys.push(key);
      if (this.#unreportedKeys.length === KEYS_PER_MESSAGE) this.#reportKeys();
    };
    const space = name === undefined ? undefined : new ClusterSpace(name, keyspace, onNewKey);
    return createRemoteClusterModule(connections, keyspace, cluster, peers, { space });
  }

  #reportKeys(): void {
    const keys = this.#unreportedKeys.splice(0);
    if (keys.length > 0) this.#reply({ kind: "written", keys });
  }

  /** Without TLS a token could be intercepted, so it is then sent only to loopback addresses. */
  #selectCredentials(addresses: readonly string[]): Credentials {
    const { token, ...rest } = this.#options.credentials;
    const isLocal = addresses.every((address) => isLoopback(splitAddress(address).address));
    const isSafe = this.#options.hasClusterTls === true || isLocal;
    return isSafe && token !== undefined ? { ...rest, token } : rest;
  }

  async #begin(atMs: number): Promise<void> {
    const { load, store } = this.#prepared!;
    await new Promise<void>((resolve) => {
      systemTimer.after(Math.max(0, atMs - nowMs()) * 1e6, resolve);
    });
    const part = await this.#partRunner.run(load.part, {
      engine: store,
      signal: this.#runAbort.signal,
      warmupFinished: () => {
        this.#reply({ kind: "warm" });
        return this.#allAreWarm.promise;
      },
      status: {
        intervalNs: REPORT_INTERVAL_NS,
        print: (progress, operations) => {
          const latencies = new Histogram();
          const succeeded = operations.filter(({ operation }) => !isFailedOperationName(operation));
          for (const { histogram } of succeeded) latencies.add(histogram);
          this.#reply({ kind: "progress", progress, latencies: encodeBase64(latencies) });
        },
      },
    });
    await this.#release();
    this.#reportKeys();
    this.#reply({ kind: "done", part });
  }

  async #release(): Promise<void> {
    const prepared = this.#prepared;
    this.#prepared = undefined;
    await prepared?.store.close();
  }
}
