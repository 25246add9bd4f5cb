// Goal: error replies of Redis, or of any server that implements its protocol, are reported with an
// error code and advice.

import { expect, test } from "vitest";
import { toRedisStoreError } from "../../../../../bench/addons/databases/redis/server.ts";
import { StoreError } from "../../../../../bench/system/store-error.ts";

test.each([
  ["READONLY You can't write against a read only replica.", "STORE_READ_ONLY"],
  ["LOADING Redis is loading the dataset in memory", "STORE_UNREACHABLE"],
  ["MASTERDOWN Link with MASTER is down", "STORE_UNREACHABLE"],
  ["CLUSTERDOWN Hash slot not served", "STORE_UNREACHABLE"],
  ["BUSY Redis is busy running a script.", "STORE_UNREACHABLE"],
  ["NOREPLICAS Not enough good replicas to write.", "STORE_REPLICAS"],
  ["OOM command not allowed when used memory > 'maxmemory'.", "STORE_FULL"],
  ["MISCONF Redis is configured to save RDB snapshots", "STORE_FULL"],
  ["WRONGPASS invalid username-password pair or user is disabled.", "STORE_PASSWORD"],
  ['Unknown RESP type 21 "\\u0015"', "STORE_UNREACHABLE"],
  ["WRONGTYPE Operation against a key holding the wrong kind of value", "STORE_FOREIGN"],
])("the reply %j maps to %s, with advice", (message, code) => {
  const translated = toRedisStoreError(new Error(message), "here:6379") as StoreError;
  expect(translated).toBeInstanceOf(StoreError);
  expect(translated.code).toBe(code);
  expect(translated.message).toMatch(/^here:6379: [^;]+; [^\n]+$/);
});

test("an error that affects only one operation maps to STORE_REFUSED", () => {
  const translated = toRedisStoreError(new Error("TRYAGAIN Multiple keys request"), "here:6379");
  expect(translated).toMatchObject({ code: "STORE_REFUSED" });
});
