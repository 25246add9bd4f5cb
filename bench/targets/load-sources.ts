// The sources of a store's load: this thread, several threads of this process, several processes on
// this machine, or agents on other machines.

import type { Agents, OnWrittenKeys } from "../agents/agents.ts";
import { Generators, type GeneratorThreads } from "../agents/generators.ts";
import type { LoadDestination } from "../agents/protocol.ts";
import { type MeasureShared, toNamedWorkload } from "../measure/shared-workload.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { OnOutput } from "../system/usage.ts";

export interface LoadSources {
  /**
   * Runs the measured load on the generators. Undefined if this thread sends all the load, in which
   * case it can detect stale reads.
   */
  readonly measure?: MeasureShared;
  /** Present if the generators are threads. */
  readonly listOtherThreads?: Generators["listOtherThreads"];
  readonly end: () => Promise<void>;
}

interface LoadSourceOptions {
  readonly run: Pick<PlannedRun, "cores" | "engine">;
  readonly agents?: Agents | undefined;
  /** The threads that generate an engine's load, reused across runs. Default: new threads. */
  readonly threads?: GeneratorThreads | undefined;
  /** The location of the TLS certificate files for an existing cluster. */
  readonly tls?: string | undefined;
  readonly onOutput?: OnOutput | undefined;
}

/**
 * Starts the threads or processes that send the load, if any.
 *
 * @param destination where the load is sent; undefined for an engine, which only threads of this
 *        process can use.
 */
export async function startLoadSources(
  { run: { cores, engine }, agents: remoteAgents, threads, tls, onOutput }: LoadSourceOptions,
  destination: LoadDestination | undefined,
  onWritten?: OnWrittenKeys,
): Promise<LoadSources> {
  if (remoteAgents === undefined && cores === undefined) return { end: async () => {} };
  if (destination === undefined) {
    const generators = new Generators(cores!, engine, threads);
    return {
      measure: generators.run.bind(generators),
      listOtherThreads: generators.listOtherThreads.bind(generators),
      end: generators.close.bind(generators),
    };
  }
  const { startLocalAgents } = await import("../agents/local-agents.ts");
  const local =
    remoteAgents === undefined ? await startLocalAgents(cores!, tls, onOutput) : undefined;
  const agents = remoteAgents ?? local!.agents;
  return {
    measure: (options, shared) => {
      const named = "core" in shared ? toNamedWorkload(shared.core) : shared;
      return agents.run(options, named, destination, onWritten);
    },
    end: async () => local?.close(),
  };
}
