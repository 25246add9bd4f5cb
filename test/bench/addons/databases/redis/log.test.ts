// Goal: a server that merely implements the Redis protocol is not mistaken for Redis, and no
// durability is assumed if its log settings are unknown. redis.test.ts queries a real server.

import { expect, test } from "vitest";
import {
  deriveRedisDurability,
  identifyProduct,
} from "../../../../../bench/addons/databases/redis/log.ts";

test.each([
  [{ redis_version: "7.2.4" }, "Redis 7.2.4"],
  [{ redis_version: "7.2.4", server_name: "valkey", valkey_version: "8.1.1" }, "Valkey 8.1.1"],
  [{ redis_version: "7.2.4", redict_version: "7.3.0" }, "Redict 7.3.0"],
  [{ redis_version: "6.3.4", mvcc_depth: "0" }, "KeyDB 6.3.4"],
  [{ redis_version: "7.4.0", dragonfly_version: "df-v1.38.0" }, "Dragonfly 1.38.0"],
  [{ redis_version: "7.4.3", garnet_version: "1.0.50" }, "Garnet 1.0.50"],
  [{ redis_version: "7.0.0", kvrocks_version: "2.15.0" }, "Kvrocks 2.15.0"],
  [{}, "Redis ?"],
])("INFO %j identifies %s", (info, product) => {
  expect(identifyProduct(new Map(Object.entries(info)))).toBe(product);
});

const SYNCED = { appendonly: "yes", appendfsync: "always", "no-appendfsync-on-rewrite": "no" };

test.each([
  ["Redis 7.2.4", SYNCED, "group"],
  ["Valkey 8.1.1", SYNCED, "group"],
  ["KeyDB 6.3.4", SYNCED, "group"],
  // These products give the settings a different meaning than Redis does.
  ["Dragonfly 1.38.0", SYNCED, "memory"],
  ["Garnet 1.0.50", SYNCED, "memory"],
  // For missing settings and unknown values, the weakest possible durability is assumed.
  ["Redis 7.2.4", { appendonly: "yes", appendfsync: "always" }, "os"],
  ["Redis 7.2.4", { appendonly: "yes" }, "memory"],
  ["Redis 7.2.4", { ...SYNCED, appendfsync: "sometimes" }, "memory"],
  ["Redis 7.2.4", {}, "memory"],
])("%s with %j has durability %s", (product, settings, durability) => {
  expect(deriveRedisDurability(product, new Map(Object.entries(settings)))).toMatchObject({
    durability,
  });
});

test("the log of a server that hides its settings is reported as unknown", () => {
  const log = { durability: "memory", log: expect.stringContaining("unknown") };
  expect(deriveRedisDurability("Redis 7.2.4", undefined)).toEqual(log);
  expect(deriveRedisDurability("Dragonfly 1.38.0", new Map())).toEqual(log);
});
