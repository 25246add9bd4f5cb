// The runner's side of the agent protocol: coordinates several agents (agent.ts) that together send
// the load of one run.
//
// 1. Each agent must have the same ringbench version as the runner. Its clock offset is estimated
//    from the probe with the shortest round trip, which is the most accurate.
// 2. Each agent gets its part of the clients, and connects to the cluster.
// 3. All agents begin at the same moment, converted to their own clocks.
// 4. Their metrics are merged like those of threads (merge-generators.ts). If an agent is lost
//    during the run, its metrics are excluded and the run is marked as partial.

import { Client, type ClientDuplexStream, credentials as grpcCredentials } from "@grpc/grpc-js";
import { ClusterError } from "../../cluster/errors.ts";
import { CHANNEL_OPTIONS } from "../../cluster/transport/grpc/dial.ts";
import { systemClock, wallClockMs } from "../../engines/storage/machine.ts";
import { decodeBase64 } from "../../reports/hdr/codec.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import { formatNanoseconds, formatRate } from "../../reports/text/format.ts";
import type { RunOptions } from "../measure/phase.ts";
import type { Progress } from "../measure/progress.ts";
import type { Measured, SharedWorkload } from "../measure/shared-workload.ts";
import type { MeasuredStore } from "../measure/store.ts";
import type { Credentials } from "../stores/cluster-clients.ts";
import { fineWallClock } from "../stores/fine-wall-clock.ts";
import { ringbenchVersion } from "../system/package-info.ts";
import { partsOf } from "./load-part.ts";
import { type GeneratorPart, mergeGenerators } from "./merge-generators.ts";
import {
  AGENT_SERVICE,
  type AgentAnswer,
  type AgentLoad,
  type AgentRequest,
  type LoadPlace,
} from "./protocol.ts";

const CLOCK_TRIES = 9;
/**
 * Time allowed for the `begin` message to reach all agents, in addition to the longest round trip.
 */
const BEGIN_MS = 50;
const nowMs = fineWallClock(wallClockMs, systemClock);

export class Agents {
  readonly #all: readonly AgentLink[];

  private constructor(all: readonly AgentLink[]) {
    this.#all = all;
  }

  /**
   * Rejects with a ClusterError that names an agent that is unreachable or has a different version.
   */
  static async connect(addresses: readonly string[], given: Credentials = {}): Promise<Agents> {
    const all = addresses.map((address) => new AgentLink(address, given));
    try {
      await Promise.all(all.map((each) => each.meet()));
      return new Agents(all);
    } catch (error) {
      for (const each of all) each.close();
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
    place: LoadPlace,
  ): Promise<Measured> {
    const { signal, clients, operations, onProgress } = options;
    // A fatal error on an agent must end the run, because only its message reaches this process.
    const parts = partsOf({ ...options, keepsFailed: false }, shared, this.#all.length);
    // Wait for every agent to respond, even after a failure, before sending any of them another
    // request.
    const prepared = await Promise.allSettled(
      this.#all.map((each, i) => each.prepare({ part: parts[i]!, ...place })),
    );
    for (const each of prepared) if (each.status === "rejected") throw each.reason;
    const stop = () => {
      for (const each of this.#all) each.stop();
    };
    signal.addEventListener("abort", stop);
    if (signal.aborted) stop();
    const warmingUp = new Set(this.#all);
    const isWarm = (agent: AgentLink) => {
      if (!warmingUp.delete(agent) || warmingUp.size > 0) return;
      for (const each of this.#all) each.measure();
    };
    const live = new LiveFigures(this.#all.map(({ address }) => address));
    options.onBegin?.();
    const atMs = nowMs() + BEGIN_MS + Math.max(...this.#all.map(({ tripMs }) => tripMs));
    try {
      const ended = await Promise.allSettled(
        this.#all.map(async (each, i) => {
          const onReport = (progress: Progress, latencies: string) => {
            onProgress?.(live.add(i, progress, latencies));
          };
          try {
            return await each.begin(atMs, { onReport, onWarm: () => isWarm(each) });
          } catch (error) {
            live.lose(i);
            throw error;
          } finally {
            isWarm(each);
          }
        }),
      );
      const addresses = this.#all.map(({ address }) => address);
      return merge(ended, { addresses, clients, operations });
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  close(): void {
    for (const each of this.#all) each.close();
  }
}

type Asked = Pick<RunOptions, "clients" | "operations">;

/** Merges the results of the agents that finished. Throws the first error if none did. */
function merge(
  ended: readonly PromiseSettledResult<GeneratorPart>[],
  { addresses, ...asked }: { readonly addresses: readonly string[] } & Asked,
): Measured {
  const there = ended.flatMap((each, i) => {
    return each.status === "fulfilled" ? [{ part: each.value, agent: addresses[i]! }] : [];
  });
  const lost = ended.flatMap((each) => (each.status === "rejected" ? [each.reason as Error] : []));
  if (there.length === 0) throw lost[0]!;
  const merged = mergeGenerators(
    there.map(({ part }) => part),
    asked,
  );
  const lostAgents = addresses.filter((_, i) => ended[i]!.status === "rejected");
  const notes = lost.map(
    ({ message }) => `${message}; its operations are excluded from the results`,
  );
  return {
    ...merged,
    generators: merged.generators!.map((each, i) => ({ agent: there[i]!.agent, ...each })),
    lostAgents,
    partial: merged.partial || lost.length > 0,
    notes: [...merged.notes, ...notes],
  };
}

/** Aggregates the progress that the agents report while they run. */
class LiveFigures {
  readonly #addresses: readonly string[];
  readonly #latest = new Map<number, Progress>();
  readonly #latencies = new Histogram();
  readonly #lost: string[] = [];

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  lose(agent: number): void {
    this.#latest.delete(agent);
    this.#lost.push(this.#addresses[agent]!);
  }

  add(agent: number, progress: Progress, latencies: string): Progress {
    this.#latest.set(agent, progress);
    this.#latencies.add(decodeBase64(latencies));
    const all = [...this.#latest];
    const sumOf = (name: "finished" | "total" | "opsPerSec") => {
      return all.reduce((sum, [, each]) => sum + each[name], 0);
    };
    const [slowest] = all.toSorted(([, a], [, b]) => a.opsPerSec - b.opsPerSec);
    const [place, { opsPerSec }] = slowest!;
    const p99 = formatNanoseconds(this.#latencies.valueAtPercentile(99));
    const lost = this.#lost.length === 0 ? "" : `, lost agents: ${this.#lost.join(", ")}`;
    const slow = `slowest ${this.#addresses[place]} at ${formatRate(opsPerSec)} ops/s`;
    return {
      finished: sumOf("finished"),
      total: sumOf("total"),
      opsPerSec: sumOf("opsPerSec"),
      succeeded: all.reduce((sum, [, each]) => sum + (each.succeeded ?? each.finished), 0),
      elapsedNs: progress.elapsedNs,
      more: `p99 ${p99}, ${slow}${lost}`,
    };
  }
}

function whyLost(details: string): string {
  if (details.includes("does not implement")) {
    return (
      "the server at this address is not an agent, but perhaps a node: " +
      "use the address that the agent prints"
    );
  }
  if (!/^(No connection|Name resolution)/.test(details)) return details;
  return "cannot connect: start `ringbench agent` there, and check whether it requires --tls";
}

/** Callbacks for the reports of an agent while it runs. */
interface Heard {
  readonly onReport: (progress: Progress, latencies: string) => void;
  readonly onWarm: () => void;
}

type Waiting = PromiseWithResolvers<AgentAnswer>;

/** The connection to one agent. */
class AgentLink {
  readonly address: string;
  /** Shortest measured round-trip time. */
  tripMs = 0;
  /** How far the agent's clock is ahead of this machine's clock. */
  #aheadMs = 0;
  readonly #client: Client;
  readonly #stream: ClientDuplexStream<AgentRequest, AgentAnswer>;
  #waiting: Waiting | undefined;
  #heard: Heard | undefined;
  #lost: ClusterError | undefined;

  constructor(address: string, { credentials = grpcCredentials.createInsecure() }: Credentials) {
    this.address = address;
    this.#client = new Client(address, credentials, CHANNEL_OPTIONS);
    const { path, requestSerialize, responseDeserialize } = AGENT_SERVICE.Run;
    const stream = this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    this.#stream = stream as ClientDuplexStream<AgentRequest, AgentAnswer>;
    const end = (why: string) => {
      this.#lost ??= new ClusterError("CLUSTER_UNAVAILABLE", `agent ${address}: ${why}`);
      this.#waiting?.reject(this.#lost);
    };
    this.#stream.on("error", ({ details, message }: Error & { readonly details?: string }) => {
      end(whyLost(details ?? message));
    });
    this.#stream.on("end", () => end("the agent closed the connection"));
    this.#stream.on("data", (answer: AgentAnswer) => this.#hear(answer));
  }

  /** Checks the agent's version and measures its clock offset. */
  async meet(): Promise<void> {
    const { version } = await this.#ask({ kind: "hello", version: ringbenchVersion() }, "hello");
    if (version !== ringbenchVersion()) {
      const cure = "install the same version on all machines";
      const what = `agent ${this.address} runs ringbench ${version}, but this machine runs`;
      throw new ClusterError("CLUSTER_REFUSED", `${what} ${ringbenchVersion()}: ${cure}`);
    }
    this.tripMs = Number.POSITIVE_INFINITY;
    for (let i = 0; i < CLOCK_TRIES; i++) {
      const sentMs = nowMs();
      const { nowMs: theirsMs } = await this.#ask({ kind: "clock" }, "clock");
      const tripMs = nowMs() - sentMs;
      if (tripMs >= this.tripMs) continue;
      this.tripMs = tripMs;
      this.#aheadMs = theirsMs - (sentMs + tripMs / 2);
    }
  }

  async prepare(load: AgentLoad): Promise<void> {
    await this.#ask({ kind: "prepare", load }, "ready");
  }

  /** @param atMs the start time, by this machine's clock */
  async begin(atMs: number, heard: Heard): Promise<GeneratorPart> {
    this.#heard = heard;
    const { part } = await this.#ask({ kind: "begin", atMs: atMs + this.#aheadMs }, "done");
    return part;
  }

  measure(): void {
    this.#tell({ kind: "measure" });
  }

  stop(): void {
    this.#tell({ kind: "stop" });
  }

  #tell(request: AgentRequest): void {
    if (this.#lost === undefined) this.#stream.write(request);
  }

  close(): void {
    this.#stream.end();
    this.#client.close();
  }

  async #ask<Kind extends AgentAnswer["kind"]>(
    request: AgentRequest,
    expected: Kind,
  ): Promise<Extract<AgentAnswer, { kind: Kind }>> {
    if (this.#lost !== undefined) throw this.#lost;
    this.#waiting = Promise.withResolvers<AgentAnswer>();
    this.#stream.write(request);
    const answer = await this.#waiting.promise;
    if (answer.kind === expected) return answer as Extract<AgentAnswer, { kind: Kind }>;
    const why = answer.kind === "failed" ? answer.message : `unexpected response "${answer.kind}"`;
    throw new ClusterError("CLUSTER_UNAVAILABLE", `agent ${this.address}: ${why}`);
  }

  #hear(answer: AgentAnswer): void {
    if (answer.kind === "progress") this.#heard?.onReport(answer.progress, answer.latencies);
    else if (answer.kind === "warm") this.#heard?.onWarm();
    else this.#waiting?.resolve(answer);
  }
}
