// The settings of a keyspace, which never change. A different N requires a new keyspace; R, W and
// the consistency level are set per request (replication/consistency.ts).

import { DURABILITIES, type Durability, KEY_BYTES_MAX } from "../engines/engine.ts";
import { sum } from "../engines/sum.ts";
import { createSettingsError } from "./errors.ts";
import { CLUSTER_DEFAULTS } from "./node-defaults.ts";
import type { ReplicationRule } from "./ring/nodes.ts";
import type { PolicyName } from "./versioning/policy.ts";
import { NODE_BYTES_MAX, NODE_NAME } from "./wire/bytes.ts";

/** How concurrent writes are resolved. `linearizable` orders all writes, so none conflict. */
export type ConflictMode = PolicyName | "linearizable";

export const CONFLICT_MODES = ["dvv", "vector-clock", "lww", "linearizable"] as const;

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

/**
 * The longest key of any cluster. It leaves space for the two names of a hint. Nodes of different
 * releases must agree on it.
 */
export const KEY_LENGTH_MAX = KEY_BYTES_MAX - 2 * (NODE_BYTES_MAX + 1);
/** A value must fit into every engine together with its version metadata and record header. */
const VALUE_BYTES_MAX = 8 * 1024 * 1024;

const DEFAULTS = {
  conflicts: CLUSTER_DEFAULTS.conflicts,
  quorum: "strict",
  durability: CLUSTER_DEFAULTS.durability,
  siblingsMax: 100,
  requestMemory: 3,
  keyBytesMax: KEY_LENGTH_MAX,
  valueBytesMax: VALUE_BYTES_MAX,
} as const;
const SETTINGS: ReadonlySet<string> = new Set(["name", "replicas", ...Object.keys(DEFAULTS)]);

/** Checks the settings and adds the defaults. @throws ClusterError CLUSTER_SETTINGS */
export function createKeyspace(settings: KeyspaceSettings): Keyspace {
  const keyspace: Keyspace = { ...DEFAULTS, ...settings };
  const problem =
    checkEachSetting(keyspace) ?? checkReplicaCounts(keyspace) ?? checkVoting(keyspace);
  if (problem === undefined) return keyspace;
  throw createSettingsError(`keyspace ${JSON.stringify(keyspace.name)}: ${problem}`);
}

/** Like the checks below, returns the first problem, if there is one. */
function checkEachSetting(keyspace: Keyspace): string | undefined {
  if (!NODE_NAME.test(keyspace.name)) {
    return 'the name must be 1 to 64 letters, digits or characters from "._-"';
  }
  const unknown = Object.keys(keyspace).find((setting) => !SETTINGS.has(setting));
  if (unknown !== undefined)
    return `unknown setting ${JSON.stringify(unknown)}; check its spelling`;
  return (
    checkOneOf("conflicts", keyspace.conflicts, CONFLICT_MODES) ??
    checkOneOf("quorum", keyspace.quorum, ["strict", "sloppy"]) ??
    checkOneOf("durability", keyspace.durability, DURABILITIES) ??
    checkRange("siblingsMax", keyspace.siblingsMax, 1, 10_000) ??
    checkRange("requestMemory", keyspace.requestMemory, 0, 1000) ??
    checkRange("keyBytesMax", keyspace.keyBytesMax, 1, KEY_LENGTH_MAX) ??
    checkRange("valueBytesMax", keyspace.valueBytesMax, 0, VALUE_BYTES_MAX)
  );
}

function checkReplicaCounts({ replicas }: Keyspace): string | undefined {
  for (const [dc, count] of Object.entries(replicas)) {
    const setting = `the number of replicas in data centre ${dc}`;
    const problem = checkRange(setting, count, 0, REPLICAS_MAX);
    if (problem !== undefined) return problem;
  }
  const n = sum(Object.values(replicas));
  if (n < 1) return "no replicas are configured; set at least one replica in one data centre";
  if (n <= REPLICAS_MAX) return undefined;
  return `the total number of replicas must be at most ${REPLICAS_MAX}, got ${n}`;
}

function checkVoting({ conflicts, quorum, durability }: Keyspace): string | undefined {
  if (conflicts !== "linearizable") return undefined;
  if (quorum === "sloppy") {
    return "a linearizable keyspace requires strict quorums, because fallback nodes cannot vote";
  }
  if (durability === "group" || durability === "sync") return undefined;
  return (
    "a linearizable keyspace requires durability group or sync, so that votes survive a " +
    `power loss, got ${durability}`
  );
}

function checkOneOf(setting: string, value: string, allowed: readonly string[]) {
  if (allowed.includes(value)) return undefined;
  return `${setting} must be one of ${allowed.join(", ")}, got ${JSON.stringify(value)}`;
}

function checkRange(setting: string, value: number, min: number, max: number) {
  if (Number.isInteger(value) && value >= min && value <= max) return undefined;
  return `${setting} is ${value}: use an integer from ${min} to ${max}`;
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

/**
 * Whether concurrent writes are kept as siblings: a write replaces only the values in its context.
 */
export function keepsSiblings({ conflicts }: Pick<Keyspace, "conflicts">): boolean {
  return conflicts === "dvv" || conflicts === "vector-clock";
}
