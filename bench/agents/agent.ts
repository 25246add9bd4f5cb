// `ringbench agent`: a load generator that runs on a separate machine. It serves one runner (the
// process that coordinates the benchmark) at a time. It accepts cluster addresses and named
// workloads from the runner, but never a file path.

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
import { isOfFailed } from "../../reports/analysis/latencies.ts";
import { encodeBase64 } from "../../reports/hdr/codec.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import type { MeasuredStore, StoreModule } from "../measure/store.ts";
import { systemTimer } from "../measure/timer.ts";
import { type Credentials, connectClients } from "../stores/cluster-clients.ts";
import { fineWallClock } from "../stores/fine-wall-clock.ts";
import { remoteClusterModule } from "../stores/remote-cluster.ts";
import { servedModule } from "../stores/served/measured-store.ts";
import { parseStoreAddress } from "../stores/served/store-kinds.ts";
import { ringbenchVersion } from "../system/package-info.ts";
import { PartRunner } from "./load-part.ts";
import {
  AGENT_SERVICE,
  type AgentAnswer,
  type AgentLoad,
  type AgentRequest,
  agentLoadSchema,
  type ClusterPlace,
  type StorePlace,
} from "./protocol.ts";

// Failures are reported as errors, so grpc-js need not log them as well.
setLogVerbosity(logVerbosity.NONE);

const REPORT_NS = 1e9;
const nowMs = fineWallClock(wallClockMs, systemClock);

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

type Call = ServerDuplexStream<AgentRequest, AgentAnswer>;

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
      const cure = "use --tls with the files from `ringbench certs node`, or listen on 127.0.0.1";
      const message = `${listen} is reachable from other machines, but TLS is not enabled: ${cure}`;
      throw new ClusterError("CLUSTER_SETTINGS", message);
    }
    const access = new Access(undefined, identity !== undefined);
    const server = new Server(CHANNEL_OPTIONS);
    let isTaken = false;
    const Run = (call: Call): void => {
      const refusal = access.whyNot(call, "write");
      if (refusal !== undefined) {
        call.emit("error", refusal);
        return;
      }
      if (isTaken) {
        call.write({
          kind: "failed",
          message: "busy with another runner: wait until that run has finished",
        });
        call.end();
        return;
      }
      isTaken = true;
      new Service(call, options).ended.finally(() => {
        isTaken = false;
      });
    };
    server.addService(AGENT_SERVICE, { Run } as UntypedServiceImplementation);
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync(listen, credentialsOf(identity), (error, bound) => {
        if (error === null) resolve(bound);
        else {
          const cure = "check whether the address is already in use, or choose another address";
          reject(new ClusterError("CLUSTER_SETTINGS", `cannot listen on ${listen}: ${cure}`));
        }
      });
    });
    return new Agent(server, listen.replace(/:\d+$/, `:${port}`));
  }

  close(): void {
    this.#server.forceShutdown();
  }
}

function credentialsOf(identity: Identity | undefined): ServerCredentials {
  if (identity === undefined) return ServerCredentials.createInsecure();
  const [ca, cert, key] = [identity.ca, identity.cert, identity.key].map((pem) => Buffer.from(pem));
  return ServerCredentials.createSsl(ca!, [{ cert_chain: cert!, private_key: key! }], true);
}

async function storeModule({ store, part }: StorePlace & Pick<AgentLoad, "part">) {
  const { kind, url } = await parseStoreAddress(store.address);
  const { isLoaded = false, ...shared } = store;
  const use = { ...shared, clients: part.clients.count };
  const connected = await kind.connect(url, use);
  return servedModule(kind.name, connected, use, { clients: connected.clients, isLoaded });
}

/** Serves one runner until it disconnects. */
class Service {
  readonly ended: Promise<void>;
  readonly #call: Call;
  readonly #options: AgentOptions;
  #runner = new PartRunner();
  readonly #gone = new AbortController();
  #run = new AbortController();
  #allAreWarm = Promise.withResolvers<void>();
  #prepared: { readonly load: AgentLoad; readonly store: MeasuredStore } | undefined;

  constructor(call: Call, options: AgentOptions) {
    this.#options = options;
    this.#call = call;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.ended = promise;
    const end = () => {
      this.#gone.abort();
      this.#run.abort();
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
        this.#answer({ kind: "failed", message: error.message });
      });
    });
  }

  #answer(answer: AgentAnswer): void {
    if (!this.#gone.signal.aborted) this.#call.write(answer);
  }

  async #serve(request: AgentRequest): Promise<void> {
    const { kind } = request;
    if (kind === "hello")
      this.#answer({ kind: "hello", version: this.#options.version ?? ringbenchVersion() });
    else if (kind === "clock") this.#answer({ kind: "clock", nowMs: nowMs() });
    else if (kind === "measure") this.#allAreWarm.resolve();
    else if (kind === "stop") {
      this.#run.abort();
      this.#allAreWarm.resolve();
    } else if (kind === "prepare") await this.#prepare(request.load);
    else await this.#begin(request.atMs);
  }

  async #prepare(given: AgentLoad): Promise<void> {
    const checked = agentLoadSchema.safeParse(given);
    if (!checked.success) {
      throw new ClusterError(
        "CLUSTER_MESSAGE",
        `invalid load description: ${z.prettifyError(checked.error)}`,
      );
    }
    await this.#release();
    const { part } = given;
    const module = await ("store" in given ? storeModule(given) : this.#clusterModule(given));
    const store = await module.open(completeOptions({ dir: "." }));
    if (this.#gone.signal.aborted) {
      await store.close();
      return;
    }
    this.#runner = new PartRunner();
    this.#runner.prepare(part);
    this.#run = new AbortController();
    this.#allAreWarm = Promise.withResolvers<void>();
    this.#prepared = { load: given, store };
    this.#answer({ kind: "ready" });
  }

  async #clusterModule({ addresses, cluster }: ClusterPlace): Promise<StoreModule> {
    const real = { clock: systemClock, timer: systemTimer };
    const connected = await connectClients(real, addresses, this.#credentialsFor(addresses));
    const { connections, keyspace, peers } = connected;
    return remoteClusterModule(connections, keyspace, cluster, peers);
  }

  /** Without TLS a token could be intercepted, so it is then sent only to loopback addresses. */
  #credentialsFor(addresses: readonly string[]): Credentials {
    const { token, ...others } = this.#options.credentials;
    const isHere = addresses.every((each) => isLoopback(splitAddress(each).address));
    const isSafe = this.#options.hasClusterTls === true || isHere;
    return isSafe && token !== undefined ? { ...others, token } : others;
  }

  async #begin(atMs: number): Promise<void> {
    const { load, store } = this.#prepared!;
    await new Promise<void>((resolve) => {
      systemTimer.after(Math.max(0, atMs - nowMs()) * 1e6, resolve);
    });
    const part = await this.#runner.run(load.part, {
      engine: store,
      signal: this.#run.signal,
      warmedUp: () => {
        this.#answer({ kind: "warm" });
        return this.#allAreWarm.promise;
      },
      status: {
        intervalNs: REPORT_NS,
        print: (progress, operations) => {
          const latencies = new Histogram();
          const answered = operations.filter(({ operation }) => !isOfFailed(operation));
          for (const { histogram } of answered) latencies.add(histogram);
          this.#answer({ kind: "progress", progress, latencies: encodeBase64(latencies) });
        },
      },
    });
    await this.#release();
    this.#answer({ kind: "done", part });
  }

  async #release(): Promise<void> {
    const prepared = this.#prepared;
    this.#prepared = undefined;
    await prepared?.store.close();
  }
}
