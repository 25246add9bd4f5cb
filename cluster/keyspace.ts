// The settings of a keyspace, which never change. A different N requires a new keyspace; R, W and
// the consistency level are set per request (replication/consistency.ts).

import { DURABILITIES, type Durability, KEY_BYTES_MAX } from "../engines/engine.ts";
import { ClusterError } from "./errors.ts";
import type { ReplicationRule } from "./ring/nodes.ts";
import type { PolicyName } from "./versioning/policy.ts";
import { NODE_BYTES_MAX, NODE_NAME } from "./wire/bytes.ts";

/** How concurrent writes are resolved. `linearizable` orders all writes, so none conflict. */
export type ConflictMode = PolicyName | "linearizable";

const CONFLICT_MODES: readonly ConflictMode[] = ["dvv", "vector-clock", "lww", "linearizable"];

export interface KeyspaceSettings {
  /** 1 to 64 letters, digits and "._-". */
  readonly name: string;
  /** N for each data centre. */
  readonly replicas: ReplicationRule;
  readonly conflicts?: ConflictMode;
  /**
   * `sloppy`: the next node on the ring substitutes for a primary that is down, and counts towards
   * the quorum. `strict`, the default: only primaries count, so that R + W > N guarantees an
   * overlap.
   */
  readonly quorum?: "strict" | "sloppy";
  /** How durable a write is before a replica acknowledges it; default `group`. */
  readonly durability?: Durability;
  /** The number of siblings at which a write that adds another is refused; default 100. */
  readonly siblingsMax?: number;
  /**
   * The number of latest writes per replica and key whose request ids are always kept, at about
   * ten bytes each; at most 1000, default 3. The ids of older writes are kept for as long as a
   * retry may have duplicated them, whatever this number.
   */
  readonly requestMemory?: number;
  /** The maximum lengths of a key and a value, in bytes, inclusive. An engine may lower them. */
  readonly keyBytesMax?: number;
  readonly valueBytesMax?: number;
}

export type Keyspace = Required<KeyspaceSettings>;

/** A request may contact twice this many nodes, counting fallback nodes and pending replicas. */
const REPLICAS_MAX = 16;
const SETTINGS: ReadonlySet<string> = new Set([
  ...["name", "replicas", "conflicts", "quorum", "durability", "siblingsMax", "requestMemory"],
  ...["keyBytesMax", "valueBytesMax"],
]);

/**
 * The longest key of any cluster. It leaves space for the two names of a hint. Nodes of different
 * releases must agree on it.
 */
export const KEY_LENGTH_MAX = KEY_BYTES_MAX - 2 * (NODE_BYTES_MAX + 1);
/** A value must fit into every engine together with its version metadata and record header. */
const VALUE_BYTES_MAX = 8 * 1024 * 1024;

/** Checks the settings and adds the defaults. @throws ClusterError CLUSTER_SETTINGS */
export function createKeyspace(settings: KeyspaceSettings): Keyspace {
  const keyspace: Keyspace = {
    conflicts: "dvv",
    quorum: "strict",
    durability: "group",
    siblingsMax: 100,
    requestMemory: 3,
    keyBytesMax: KEY_LENGTH_MAX,
    valueBytesMax: VALUE_BYTES_MAX,
    ...settings,
  };
  const { name, conflicts, quorum, durability } = keyspace;
  if (!NODE_NAME.test(name)) {
    throw createSettingsError(
      name,
      'the name must be 1 to 64 letters, digits or characters from "._-"',
    );
  }
  checkOneOf(name, "conflicts", conflicts, CONFLICT_MODES);
  checkOneOf(name, "quorum", quorum, ["strict", "sloppy"]);
  checkOneOf(name, "durability", durability, DURABILITIES);
  checkRange(name, "siblingsMax", keyspace.siblingsMax, 1, 10_000);
  checkRange(name, "requestMemory", keyspace.requestMemory, 0, 1000);
  checkRange(name, "keyBytesMax", keyspace.keyBytesMax, 1, KEY_LENGTH_MAX);
  checkRange(name, "valueBytesMax", keyspace.valueBytesMax, 0, VALUE_BYTES_MAX);
  for (const setting of Object.keys(settings)) {
    if (SETTINGS.has(setting)) continue;
    throw createSettingsError(
      name,
      `unknown setting ${JSON.stringify(setting)}; check its spelling`,
    );
  }
  let n = 0;
  for (const [dc, replicas] of Object.entries(keyspace.replicas)) {
    checkRange(name, `the number of replicas in data centre ${dc}`, replicas, 0, REPLICAS_MAX);
    n += replicas;
  }
  if (n < 1)
    throw createSettingsError(
      name,
      "no replicas are configured; set at least one replica in one data centre",
    );
  if (n > REPLICAS_MAX)
    throw createSettingsError(
      name,
      `the total number of replicas must be at most ${REPLICAS_MAX}, got ${n}`,
    );
  if (conflicts !== "linearizable") return keyspace;
  if (quorum === "sloppy") {
    throw createSettingsError(
      name,
      "a linearizable keyspace requires strict quorums, because fallback nodes cannot vote",
    );
  }
  if (durability === "memory" || durability === "os") {
    throw createSettingsError(
      name,
      "a linearizable keyspace requires durability group or sync, so that votes survive a " +
        `power loss, got ${durability}`,
    );
  }
  return keyspace;
}

/** Returns the largest N per data centre, since all keyspaces share one ring. */
export function computeMaxReplicas(keyspaces: readonly Keyspace[]): ReplicationRule {
  const maxReplicas: Record<string, number> = {};
  for (const { replicas } of keyspaces) {
    for (const [dc, count] of Object.entries(replicas))
      maxReplicas[dc] = Math.max(maxReplicas[dc] ?? 0, count);
  }
  return maxReplicas;
}

function checkOneOf(
  name: string,
  setting: string,
  value: string,
  allowed: readonly string[],
): void {
  if (allowed.includes(value)) return;
  throw createSettingsError(
    name,
    `${setting} must be one of ${allowed.join(", ")}, got ${JSON.stringify(value)}`,
  );
}

function checkRange(name: string, setting: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw createSettingsError(name, `${setting} is ${value}: use an integer from ${min} to ${max}`);
}

function createSettingsError(name: string, problem: string): ClusterError {
  return new ClusterError("CLUSTER_SETTINGS", `keyspace ${JSON.stringify(name)}: ${problem}`);
}

/**
 * Whether concurrent writes are kept as siblings: a write replaces only the values in its context.
 */
export function keepsSiblings({ conflicts }: Pick<Keyspace, "conflicts">): boolean {
  return conflicts === "dvv" || conflicts === "vector-clock";
}
