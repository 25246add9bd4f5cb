// The runner's side of the agent protocol: coordinates several agents (agent.ts) that together send
// the load of one run.
//
// 1. Each agent must have the same ringbench version as the runner. Its clock offset is estimated
//    from the probe with the shortest round trip, which is the most accurate.
// 2. Each agent gets its part of the clients, and connects to the cluster.
// 3. All agents begin at the same moment, converted to their own clocks.
// 4. Their metrics are merged like those of threads (merge-generators.ts). If an agent is lost
//    during the run, its metrics are excluded and the run is marked as partial.

import {
  Client,
  type ClientDuplexStream,
  credentials as grpcCredentials,
  type ServiceError,
} from "@grpc/grpc-js";
import { ClusterError, type ClusterErrorCode } from "../../cluster/errors.ts";
import { CHANNEL_OPTIONS, explainFailure } from "../../cluster/transport/grpc/dial.ts";
import { systemClock, wallClockMs } from "../../engines/storage/machine.ts";
import { sum } from "../../engines/sum.ts";
import { formatNanoseconds, formatRate } from "../../reports/format.ts";
import { decodeBase64 } from "../../reports/hdr/codec.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import type { RunOptions } from "../measure/phase.ts";
import type { Progress } from "../measure/progress.ts";
import type { MeasuredOutcome, SharedWorkload } from "../measure/shared-workload.ts";
import type { MeasuredStore } from "../measure/store.ts";
import type { Credentials } from "../stores/cluster/cluster-clients.ts";
import { createFineWallClock } from "../stores/cluster/fine-wall-clock.ts";
import { onAbort } from "../system/on-abort.ts";
import { getRingbenchVersion } from "../system/package-info.ts";
import { divideLoad } from "./load-part.ts";
import { type GeneratorPart, mergeGenerators } from "./merge-generators.ts";
import {
  AGENT_SERVICE,
  type AgentLoad,
  type AgentRequest,
  type AgentResponse,
  type LoadDestination,
} from "./protocol.ts";

const CLOCK_PROBES = 9;
/**
 * Time allowed for the `begin` message to reach all agents, in addition to the longest round trip.
 */
const BEGIN_MARGIN_MS = 50;
const nowMs = createFineWallClock(wallClockMs, systemClock);

export class Agents {
  readonly #agents: readonly AgentConnection[];

  private constructor(all: readonly AgentConnection[]) {
    this.#agents = all;
  }

  /**
   * Rejects with a ClusterError that names an agent that is unreachable or has a different version.
   */
  static async connect(
    addresses: readonly string[],
    credentials: Credentials = {},
  ): Promise<Agents> {
    const all = addresses.map((address) => new AgentConnection(address, credentials));
    try {
      await Promise.all(all.map((agent) => agent.handshake()));
      return new Agents(all);
    } catch (error) {
      for (const agent of all) agent.close();
      throw error;
    }
  }

  /**
   * Like `runPhase`, but for a running cluster or database, with the clients divided among the
   * agents.
   */
  async run(
    options: RunOptions<MeasuredStore>,
    shared: SharedWorkload,
    destination: LoadDestination,
    onWritten?: OnWrittenKeys,
  ): Promise<MeasuredOutcome> {
    const { signal, onProgress } = options;
    // A fatal error on an agent must end the run, because only its message reaches this process.
    const parts = divideLoad({ ...options, keepsFailed: false }, shared, this.#agents.length);
    // Wait for every agent to respond, even after a failure, before sending any of them another
    // request.
    const prepared = await Promise.allSettled(
      this.#agents.map((each, i) => each.prepare({ part: parts[i]!, ...destination })),
    );
    for (const each of prepared) if (each.status === "rejected") throw each.reason;
    const stop = () => {
      for (const agent of this.#agents) agent.stop();
    };
    using _listener = onAbort(signal, stop);
    const warmingUp = new Set(this.#agents);
    const markWarm = (agent: AgentConnection) => {
      if (!warmingUp.delete(agent) || warmingUp.size > 0) return;
      for (const connection of this.#agents) connection.measure();
    };
    const addresses = this.#agents.map(({ address }) => address);
    const aggregator = new ProgressAggregator(addresses);
    options.onBegin?.();
    const atMs =
      nowMs() + BEGIN_MARGIN_MS + Math.max(...this.#agents.map(({ roundTripMs }) => roundTripMs));
    const results = await Promise.allSettled(
      this.#agents.map(async (each, i) => {
        const onReport = (progress: Progress, latencies: string) => {
          onProgress?.(aggregator.add(i, progress, latencies));
        };
        try {
          return await each.begin(atMs, { onReport, onWritten, onWarm: () => markWarm(each) });
        } catch (error) {
          aggregator.markLost(i);
          throw error;
        } finally {
          markWarm(each);
        }
      }),
    );
    const samples = results.flatMap((each) => ("value" in each && each.value.sample) || []);
    options.sample?.merge(samples);
    if (samples.length < results.length) options.sample?.forget();
    return mergeAgentResults(results, addresses, options);
  }

  close(): void {
    for (const agent of this.#agents) agent.close();
  }
}

/** Merges the results of the agents that finished. Throws the first error if none did. */
function mergeAgentResults(
  results: readonly PromiseSettledResult<GeneratorPart>[],
  addresses: readonly string[],
  requested: Pick<RunOptions, "clients" | "operations">,
): MeasuredOutcome {
  const finished = results.flatMap((each, i) => {
    return each.status === "fulfilled" ? [{ part: each.value, agent: addresses[i]! }] : [];
  });
  const lost = results.flatMap((each) =>
    each.status === "rejected" ? [each.reason as Error] : [],
  );
  if (finished.length === 0) throw lost[0]!;
  const merged = mergeGenerators(
    finished.map(({ part }) => part),
    requested,
  );
  const lostAgents = addresses.filter((_, i) => results[i]!.status === "rejected");
  const notes = lost.map(
    ({ message }) => `${message}; its operations are excluded from the results`,
  );
  return {
    ...merged,
    generators: merged.generators!.map((each, i) => ({ agent: finished[i]!.agent, ...each })),
    lostAgents,
    partial: merged.partial || lost.length > 0,
    notes: [...merged.notes, ...notes],
  };
}

/** Aggregates the progress that the agents report while they run. */
class ProgressAggregator {
  readonly #addresses: readonly string[];
  readonly #latest = new Map<number, Progress>();
  readonly #latencies = new Histogram();
  readonly #lost: string[] = [];

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  markLost(agent: number): void {
    this.#latest.delete(agent);
    this.#lost.push(this.#addresses[agent]!);
  }

  add(agent: number, progress: Progress, latencies: string): Progress {
    this.#latest.set(agent, progress);
    this.#latencies.add(decodeBase64(latencies));
    const all = [...this.#latest];
    const [slowest] = all.toSorted(([, a], [, b]) => a.opsPerSec - b.opsPerSec);
    const [slowestIndex, { opsPerSec }] = slowest!;
    const p99 = formatNanoseconds(this.#latencies.valueAtPercentile(99));
    const lost = this.#lost.length === 0 ? "" : `, lost agents: ${this.#lost.join(", ")}`;
    const slow = `slowest ${this.#addresses[slowestIndex]} at ${formatRate(opsPerSec)} ops/s`;
    return {
      finished: sum(all, ([, latest]) => latest.finished),
      total: sum(all, ([, latest]) => latest.total),
      opsPerSec: sum(all, ([, latest]) => latest.opsPerSec),
      succeeded: sum(all, ([, latest]) => latest.succeeded ?? latest.finished),
      elapsedNs: progress.elapsedNs,
      more: `p99 ${p99}, ${slow}${lost}`,
    };
  }
}

function describeConnectionError(details: string): string {
  if (details.includes("does not implement")) {
    return (
      "the server at this address is not an agent, but perhaps a node: " +
      "use the address that the agent prints"
    );
  }
  if (!/^(No connection|Name resolution)/.test(details)) return details;
  return "cannot connect: start `ringbench agent` there, and check whether it requires --tls";
}

/** Receives the keys that an agent has written to a space that cannot be scanned. */
export type OnWrittenKeys = (keys: readonly string[]) => void;

/** Callbacks for the reports of an agent while it runs. */
interface AgentCallbacks {
  readonly onReport: (progress: Progress, latencies: string) => void;
  readonly onWarm: () => void;
  readonly onWritten: OnWrittenKeys | undefined;
}

type PendingResponse = PromiseWithResolvers<AgentResponse>;

/** The connection to one agent. */
class AgentConnection {
  readonly address: string;
  /** Shortest measured round-trip time. */
  roundTripMs = 0;
  /** How far the agent's clock is ahead of this machine's clock. */
  #clockOffsetMs = 0;
  readonly #client: Client;
  readonly #stream: ClientDuplexStream<AgentRequest, AgentResponse>;
  #pending: PendingResponse | undefined;
  #callbacks: AgentCallbacks | undefined;
  #lost: ClusterError | undefined;

  constructor(address: string, { credentials = grpcCredentials.createInsecure() }: Credentials) {
    this.address = address;
    this.#client = new Client(address, credentials, CHANNEL_OPTIONS);
    const { path, requestSerialize, responseDeserialize } = AGENT_SERVICE.Run;
    const stream = this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    this.#stream = stream as ClientDuplexStream<AgentRequest, AgentResponse>;
    const end = (reason: string, code: ClusterErrorCode = "CLUSTER_UNAVAILABLE") => {
      this.#lost ??= new ClusterError(code, `agent ${address}: ${reason}`);
      this.#pending?.reject(this.#lost);
    };
    let hasFailed = false;
    this.#stream.on("error", (error: ServiceError) => {
      hasFailed = true;
      void explainFailure(address, credentials, error).then((why) => {
        if (why === error) end(describeConnectionError(error.details ?? error.message));
        else end(why.details, "CLUSTER_REFUSED");
      });
    });
    this.#stream.on("end", () => {
      if (!hasFailed) end("the agent closed the connection");
    });
    this.#stream.on("data", (response: AgentResponse) => this.#handleResponse(response));
  }

  /** Checks the agent's version and measures its clock offset. */
  async handshake(): Promise<void> {
    const { version } = await this.#request(
      { kind: "hello", version: getRingbenchVersion() },
      "hello",
    );
    if (version !== getRingbenchVersion()) {
      const advice = "install the same version on all machines";
      const problem = `agent ${this.address} runs ringbench ${version}, but this machine runs`;
      throw new ClusterError("CLUSTER_REFUSED", `${problem} ${getRingbenchVersion()}: ${advice}`);
    }
    this.roundTripMs = Number.POSITIVE_INFINITY;
    for (let i = 0; i < CLOCK_PROBES; i++) {
      const sentMs = nowMs();
      const { nowMs: agentNowMs } = await this.#request({ kind: "clock" }, "clock");
      const roundTripMs = nowMs() - sentMs;
      if (roundTripMs >= this.roundTripMs) continue;
      this.roundTripMs = roundTripMs;
      this.#clockOffsetMs = agentNowMs - (sentMs + roundTripMs / 2);
    }
  }

  async prepare(load: AgentLoad): Promise<void> {
    await this.#request({ kind: "prepare", load }, "ready");
  }

  /** @param atMs the start time, by this machine's clock */
  async begin(atMs: number, callbacks: AgentCallbacks): Promise<GeneratorPart> {
    this.#callbacks = callbacks;
    const { part } = await this.#request(
      { kind: "begin", atMs: atMs + this.#clockOffsetMs },
      "done",
    );
    return part;
  }

  measure(): void {
    this.#send({ kind: "measure" });
  }

  stop(): void {
    this.#send({ kind: "stop" });
  }

  #send(request: AgentRequest): void {
    if (this.#lost === undefined) this.#stream.write(request);
  }

  close(): void {
    this.#stream.end();
    this.#client.close();
  }

  async #request<Kind extends AgentResponse["kind"]>(
    request: AgentRequest,
    expected: Kind,
  ): Promise<Extract<AgentResponse, { kind: Kind }>> {
    if (this.#lost !== undefined) throw this.#lost;
    this.#pending = Promise.withResolvers<AgentResponse>();
    this.#stream.write(request);
    const response = await this.#pending.promise;
    if (response.kind === expected) return response as Extract<AgentResponse, { kind: Kind }>;
    const reason =
      response.kind === "failed" ? response.message : `unexpected response "${response.kind}"`;
    throw new ClusterError("CLUSTER_UNAVAILABLE", `agent ${this.address}: ${reason}`);
  }

  #handleResponse(response: AgentResponse): void {
    if (response.kind === "progress")
      this.#callbacks?.onReport(response.progress, response.latencies);
    else if (response.kind === "warm") this.#callbacks?.onWarm();
    else if (response.kind === "written") this.#callbacks?.onWritten?.(response.keys);
    else this.#pending?.resolve(response);
  }
}
