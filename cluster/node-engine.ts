// This module checks that an engine can host a node, and adapts the node to the durability levels
// and size limits that the engine declares. Only persistence and scans are required.

import {
  type Capabilities,
  DURABILITIES,
  type Engine,
  type EngineModule,
  type EngineOptions,
  type MaybePromise,
} from "../engines/engine.ts";
import { EngineError } from "../engines/errors.ts";
import { completeOptions, type OpenEngineOptions } from "../engines/options.ts";
import {
  createKeyspace,
  KEY_LENGTH_MAX,
  type Keyspace,
  type KeyspaceSettings,
} from "./keyspace.ts";
import { KEY_LIMIT_BYTES_MIN } from "./short-key.ts";

/** Returns what a node requires and the engine lacks, or undefined if nodes can run on it. */
export function findMissingNodeCapability(supports: Capabilities): string | undefined {
  if (!supports.persistent || !supports.scan) return "persistence and scans";
  if (supports.maxKeyBytes >= KEY_LIMIT_BYTES_MIN) return undefined;
  return `keys of ${KEY_LIMIT_BYTES_MIN} bytes`;
}

/** Throws ENGINE_UNSUPPORTED for an engine on which nodes cannot run with these keyspaces. */
export function checkNodeEngine(
  { name, supports }: EngineModule,
  keyspaces: readonly KeyspaceSettings[] = [],
): void {
  const missing = findMissingNodeCapability(supports);
  if (missing !== undefined) {
    const message = `engine ${name} cannot be used for cluster nodes, which require ${missing}`;
    throw new EngineError("ENGINE_UNSUPPORTED", message);
  }
  const refused = keyspaces
    .map(createKeyspace)
    .find(({ durability }) => !supports.durability.includes(durability));
  if (refused === undefined) return;
  throw new EngineError(
    "ENGINE_UNSUPPORTED",
    `engine ${name} does not support durability ${refused.durability} of keyspace ` +
      `${refused.name}; use one of: ${supports.durability.join(", ")}`,
  );
}

/** Returns the longest key that a node on this engine accepts. */
export function computeNodeKeyBytesMax({ maxKeyBytes }: Capabilities): number {
  return Math.min(maxKeyBytes, KEY_LENGTH_MAX);
}

/** Lowers the limits of a keyspace to those of the engine. */
export function fitKeyspace(keyspace: Keyspace, supports: Capabilities): Keyspace {
  return {
    ...keyspace,
    keyBytesMax: Math.min(keyspace.keyBytesMax, computeNodeKeyBytesMax(supports)),
    valueBytesMax: Math.min(keyspace.valueBytesMax, supports.maxValueBytes),
  };
}

/**
 * Opens a store that is at least as durable as requested: at the weakest such level of the engine,
 * or else with a flush after each write. Throws EngineError.
 */
export async function openNodeEngine(
  module: EngineModule,
  requested: EngineOptions,
): Promise<Engine> {
  // A node that silently lost commits would keep voting, and count as a complete replica.
  const options = { ...requested, strictRecovery: true };
  const levels = DURABILITIES.filter((level) => module.supports.durability.includes(level));
  if (levels.includes(options.durability)) return module.open(options);
  const rank = DURABILITIES.indexOf(options.durability);
  const stronger = levels.find((level) => DURABILITIES.indexOf(level) > rank);
  if (stronger === undefined) {
    return flushEveryWrite(await module.open({ ...options, durability: levels.at(-1)! }));
  }
  // The key index asks for `memory` and is rebuilt after a crash, so it need not pay for the syncs
  // with which some engines protect an existing store (`supports.osOnceFlushed`).
  const scratch = options.scratch === true || options.durability === "memory";
  return module.open({ ...options, durability: stronger, scratch });
}

/** Opens a store like `openNodeEngine`, tuned for a node that serves requests in real time. */
export function openServingEngine(
  module: EngineModule,
  nodeId: string,
  options: OpenEngineOptions,
): Promise<Engine> {
  // Group the writes of one event-loop tick, and spread maintenance out to avoid long pauses.
  const serving = { writeGrouping: "tick", spreadsWork: true } as const;
  const firstMemtableFraction = computeFirstMemtableFraction(nodeId);
  return openNodeEngine(module, completeOptions({ ...options, ...serving, firstMemtableFraction }));
}

/**
 * Staggers the flushes and compactions of the nodes, so that a quorum rarely needs a busy replica.
 * Steps of the golden ratio keep consecutively numbered nodes far apart.
 */
function computeFirstMemtableFraction(nodeId: string): number {
  const hash = Buffer.from(nodeId).reduce((total, byte) => (31 * total + byte) % 2 ** 24, 0);
  return 0.25 + 0.75 * ((hash * (Math.sqrt(5) - 1) * 0.5) % 1);
}

function flushEveryWrite(engine: Engine): Engine {
  const flushAfter = async (written: MaybePromise<void>): Promise<void> => {
    await written;
    await engine.flush();
  };
  return {
    name: engine.name,
    supports: engine.supports,
    durability: "sync",
    put: (key, value) => flushAfter(engine.put(key, value)),
    delete: (key) => flushAfter(engine.delete(key)),
    batch: (batch) => flushAfter(engine.batch(batch)),
    get: (key, snapshot) => engine.get(key, snapshot),
    getMany: (keys, snapshot) => engine.getMany(keys, snapshot),
    scan: (options) => engine.scan(options),
    snapshot: () => engine.snapshot(),
    flush: () => engine.flush(),
    compact: () => engine.compact(),
    verify: () => engine.verify(),
    checkpoint: (dir) => engine.checkpoint(dir),
    stats: () => engine.stats(),
    close: () => engine.close(),
  };
}
