// Identifies the product behind a Redis-compatible server, and derives its durability from its
// append-only file (AOF) settings.
//
// The settings are described in https://github.com/redis/redis/blob/7.0/redis.conf. `everysec`
// counts as `memory`, because Redis may then delay a write to the file for two seconds
// (https://github.com/redis/redis/blob/7.0/src/aof.c).

import { type ServerLog, UNKNOWN_LOG } from "../server-log.ts";

/** INFO fields or CONFIG GET settings, by name. */
type Fields = ReadonlyMap<string, string>;

/**
 * Other products report their version in a separate field; their `redis_version` is the Redis
 * version that they emulate.
 */
const PRODUCTS: readonly (readonly [field: string, name: string])[] = [
  ["valkey_version", "Valkey"],
  ["redict_version", "Redict"],
  ["dragonfly_version", "Dragonfly"],
  ["garnet_version", "Garnet"],
  ["kvrocks_version", "Kvrocks"],
  ["upstash_version", "Upstash"],
];
/** These products derive from the Redis source code and write the AOF in the same way. */
const USES_REDIS_AOF = /^(Redis|Valkey|Redict|KeyDB) /;

/** Parses a reply to INFO into its fields. */
export function parseRedisInfo(reply: string): Fields {
  const fields = reply.matchAll(/^(\w+):(.*)$/gm);
  return new Map(fields.map(([, name, value]) => [name!, value!]));
}

/** Returns the product name and version, such as "Valkey 8.1.1". */
export function identifyProduct(info: Fields): string {
  const [field, name] = PRODUCTS.find(([versionField]) => info.has(versionField)) ?? [
    "redis_version",
    "Redis",
  ];
  // KeyDB reports its own version in `redis_version`, and is recognised by a field that only it
  // has.
  const product = info.has("mvcc_depth") ? "KeyDB" : name;
  return `${product} ${info.get(field)?.replace(/^(df-)?v/, "") ?? "?"}`;
}

/**
 * @param settings undefined if the server does not expose its settings, as with some hosted
 *        services
 */
export function deriveRedisDurability(product: string, settings: Fields | undefined): ServerLog {
  if (!USES_REDIS_AOF.test(product) || settings === undefined) return UNKNOWN_LOG;
  if (settings.get("appendonly") !== "yes") return { durability: "memory", log: "none" };
  const log = `appendfsync ${settings.get("appendfsync")}`;
  switch (settings.get("appendfsync")) {
    case "always":
      if (settings.get("no-appendfsync-on-rewrite") === "no") return { durability: "group", log };
      return { durability: "os", log: `${log}, except during an AOF rewrite` };
    case "no":
      return { durability: "os", log };
    default:
      return { durability: "memory", log: `${log}, so writes may wait in memory for a sync` };
  }
}
