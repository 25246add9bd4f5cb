// The storage engines of simulated nodes. They are chosen by the seed, loaded before the run, and
// opened with a durability that survives a power loss.
//
// Three in four stores have the lowest size limits that their engine allows, so that short runs
// include flushes, compactions, merges and snapshot files, as gigabyte-sized stores would.

import type { Durability, Engine, EngineModule, EngineOptions } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import type { NodeId, RandomStream, Runtime } from "../../runtime.ts";
import type { SeedPlan } from "../scenario.ts";

/**
 * The durability of every store, unless the seed's plan overrides it. With `group` (group commit),
 * a write is acknowledged after a sync that it shares with concurrent writes.
 */
export const STORE_DURABILITY: Durability = "group";
const ENGINES = ["hashlog", "lsm", "memory"] as const;
const DATA_DIR = "/data";
const KIB = 1024;
const CACHE_BYTES = 1024 * KIB;
/** The mean time between two opportunities for a compaction of a store. */
const COMPACTION_INTERVAL_MS = 3000;

/** Draws nodes with the names n1, n2 and so on, each with its own engine. */
export function drawNodes(random: RandomStream, count: number): SeedPlan["nodes"] {
  return Array.from({ length: count }, (_, i) => ({
    id: `n${i + 1}`,
    engine: ENGINES[random.nextBelow(ENGINES.length)]!,
  }));
}

/** Loads the engine of each node before the run, since modules are real files. */
export async function loadEngines(nodes: SeedPlan["nodes"]): Promise<Map<NodeId, EngineModule>> {
  const modules = new Map<NodeId, EngineModule>();
  for (const { id, engine } of nodes) modules.set(id, await loadEngine(engine));
  return modules;
}

/** The location of a store on a machine that may have several. */
interface StoreLocation {
  readonly dir: string;
  readonly durability: Durability;
}

/**
 * Opens a store on the runtime's disk, with the runtime's clock. New size limits are drawn each
 * time a node starts. When an engine finishes background work, a probe mark such as "lsm
 * compaction" is counted. All background work is passed to `watch`, which reports a rejection as an
 * error of the process.
 */
export async function openStore(
  module: EngineModule,
  runtime: Runtime,
  watch: (work: Promise<unknown>) => void,
  { dir = DATA_DIR, durability = STORE_DURABILITY }: Partial<StoreLocation> = {},
): Promise<Engine> {
  const random = runtime.random.split("store").split(dir);
  const engine = await module.open(
    completeOptions({
      dir,
      fileSystem: runtime.files,
      durability,
      writeGrouping: "tick",
      cacheBytes: CACHE_BYTES,
      clock: { now: () => runtime.clock.nowMs() * 1e6 },
      settings: random.nextBelow(4) === 0 ? {} : drawSmallLimits(module.name, random),
      onEvent: ({ kind, phase }) => {
        if (phase === "end") runtime.probes.mark(`${module.name} ${kind}`);
      },
    }),
  );
  if (module.supports.compact) scheduleRandomCompactions(engine, runtime, random, watch);
  return engine;
}

function drawSmallLimits(engine: string, random: RandomStream): EngineOptions["settings"] {
  switch (engine) {
    case "hashlog":
      return { segmentSizeBytes: 64 * KIB, spacePercentMax: 125 + random.nextBelow(200) };
    case "memory":
      return {
        memoryBytes: (64 + random.nextBelow(256)) * KIB,
        snapshotLogBytes: 64 * KIB,
        fileSizeBytes: (64 + random.nextBelow(256)) * KIB,
      };
    case "lsm": {
      const tableBytes = (4 + random.nextBelow(60)) * KIB;
      return {
        memtableBytes: 64 * KIB,
        tableBytes,
        levelBaseBytes: tableBytes * (1 + random.nextBelow(4)),
        level0Trigger: 2 + random.nextBelow(3),
        blockBytes: 64 + random.nextBelow(4 * KIB),
        compress: random.nextBelow(2) === 0,
        tiered: random.nextBelow(4) === 0,
      };
    }
    default:
      return {};
  }
}

/** A full, corrupt or closed store may reject a compaction; that is not a bug. */
const EXPECTED_ERROR_CODES: ReadonlySet<string> = new Set([
  ...["ENGINE_NO_SPACE", "ENGINE_CORRUPTION", "ENGINE_CLOSED"],
]);

function rethrowUnexpected(error: unknown): void {
  if (!(error instanceof EngineError) || !EXPECTED_ERROR_CODES.has(error.code)) throw error;
}

function scheduleRandomCompactions(
  engine: Engine,
  runtime: Runtime,
  random: RandomStream,
  watch: (work: Promise<unknown>) => void,
): void {
  const delayMs = COMPACTION_INTERVAL_MS / 2 + random.nextBelow(COMPACTION_INTERVAL_MS);
  runtime.timers.after(delayMs, () => {
    if (runtime.probes.buggify("a store is compacted")) {
      watch((async () => engine.compact())().catch(rethrowUnexpected));
    }
    scheduleRandomCompactions(engine, runtime, random, watch);
  });
}
