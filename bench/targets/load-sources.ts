// The load of a store comes from this thread, from several threads of it, from several processes on
// this machine, or from agents on others.

import type { Agents } from "../agents/agents.ts";
import { Generators, type GeneratorThreads } from "../agents/generators.ts";
import type { LoadPlace } from "../agents/protocol.ts";
import { type MeasureShared, namedWorkload } from "../measure/shared-workload.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { OnOutput } from "../system/usage.ts";

export interface LoadSources {
  /** Undefined if this thread sends everything, and so can tell which reads are stale. */
  readonly measure?: MeasureShared;
  readonly end: () => Promise<void>;
}

interface Senders {
  readonly run: Pick<PlannedRun, "cores" | "engine">;
  readonly agents?: Agents | undefined;
  /** Threads that send the load of an engine, and stay for the next. The default is new ones. */
  readonly threads?: GeneratorThreads | undefined;
  /** Files of the certificate for a running cluster. */
  readonly tls?: string | undefined;
  readonly onOutput?: OnOutput | undefined;
}

/**
 * Starts the threads or processes that send the load, if any.
 *
 * @param place undefined for an engine, which only threads of this process can use.
 */
export async function startLoadSources(
  { run: { cores, engine }, agents: others, threads, tls, onOutput }: Senders,
  place: LoadPlace | undefined,
): Promise<LoadSources> {
  if (others === undefined && cores === undefined) return { end: async () => {} };
  if (place === undefined) {
    const generators = new Generators(cores!, engine, threads);
    return {
      measure: generators.run.bind(generators),
      end: generators.close.bind(generators),
    };
  }
  const { startLocalAgents } = await import("../agents/local-agents.ts");
  const local = others === undefined ? await startLocalAgents(cores!, tls, onOutput) : undefined;
  const agents = others ?? local!.agents;
  return {
    measure: (options, shared) =>
      agents.run(options, "core" in shared ? namedWorkload(shared.core) : shared, place),
    end: async () => local?.close(),
  };
}
