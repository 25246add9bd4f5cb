// Starts a single-node cluster inside the test process.

import { createNodePage } from "../../../bench/live/cluster/node-page.ts";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import { createRuntimeWithoutNetwork } from "../../../bench/stores/cluster/real-runtime.ts";
import { type NodeConfig, parseNodeConfig } from "../../../cluster/server/node-config.ts";
import { NodeProcess } from "../../../cluster/server/node-process.ts";
import type { EngineModule } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { Random } from "../../../workloads/random.ts";

const SYSTEM_TIME = { clock: systemClock, timer: systemTimer };

/** Returns a runtime on the real clock. `turns` schedules work for a later event-loop tick. */
export function createClientRuntime(name: string) {
  return { ...createRuntimeWithoutNetwork(name, SYSTEM_TIME), turns: systemTimer };
}

export async function startSingleNode(
  dir: string,
  overrides: Readonly<Record<string, unknown>>,
  signal?: AbortSignal,
  warn: (text: string) => void = () => {},
  engine?: EngineModule,
): Promise<NodeProcess> {
  const config = parseNodeConfig(
    JSON.stringify({
      id: "n1",
      listen: "127.0.0.1:0",
      dir,
      engine: "memory",
      nodes: [{ id: "n1", address: "127.0.0.1:1" }],
      keyspaces: [{ name: "data", replicas: { dc1: 1 }, durability: "os" }],
      ...overrides,
    }),
  );
  return startNodeInProcess(config, { warn, ...(signal && { signal }), ...(engine && { engine }) });
}

export async function startNodeInProcess(
  config: NodeConfig,
  overrides: Partial<Parameters<typeof NodeProcess.start>[0]>,
): Promise<NodeProcess> {
  let readings = 0;
  return NodeProcess.start({
    config,
    readCpuTimes: () => ({ totalNs: 900 * ++readings, engineNs: 100 * readings }),
    engine: overrides.engine ?? (await loadEngine(config.engine)),
    turns: systemTimer,
    runtime: createRuntimeWithoutNetwork(config.id, SYSTEM_TIME),
    ringRandom: new Random(1),
    onEvent: () => {},
    warn: () => {},
    onDrain: () => {},
    createPage: async (source) => createNodePage(SYSTEM_TIME, config, source),
    onFailure: (error) => {
      throw error;
    },
    ...overrides,
  });
}
