// Tests the defaults of a keyspace, and that each invalid setting is rejected with its name and
// advice.

import { describe, expect, test } from "vitest";
import { ClusterError } from "../../cluster/errors.ts";
import { createKeyspace, type KeyspaceSettings } from "../../cluster/keyspace.ts";

const minimalSettings: KeyspaceSettings = { name: "users", replicas: { a: 3 } };
/**
 * The default size limits are also the maximums: the engines' key limit minus space for two names,
 * and 8 MiB for values. `requestMemory` is the number of overwritten writes, per replica and key,
 * whose request ids are kept to deduplicate retries.
 */
const DEFAULTS = createKeyspace(minimalSettings);

test("omitted settings get their defaults", () => {
  expect(DEFAULTS).toEqual({
    name: "users",
    replicas: { a: 3 },
    conflicts: "dvv",
    quorum: "strict",
    durability: "group",
    siblingsMax: 100,
    requestMemory: 3,
    keyBytesMax: DEFAULTS.keyBytesMax,
    valueBytesMax: 8 * 1024 * 1024,
  });
  expect(DEFAULTS.keyBytesMax).toBeGreaterThan(32_000);
});

test("explicit settings are kept, including the limits of every range", () => {
  const { keyBytesMax, valueBytesMax } = DEFAULTS;
  const full: KeyspaceSettings = {
    name: `A.b-_${"9".repeat(59)}`,
    replicas: { a: 2, b: 0 },
    conflicts: "lww",
    quorum: "sloppy",
    durability: "memory",
    siblingsMax: 10_000,
    requestMemory: 1000,
    keyBytesMax,
    valueBytesMax,
  };
  expect(createKeyspace(full)).toEqual(full);
  const minimums = { siblingsMax: 1, requestMemory: 0, keyBytesMax: 1, valueBytesMax: 0 };
  expect(createKeyspace({ ...minimalSettings, ...minimums })).toMatchObject(minimums);
  for (const durability of ["group", "sync"] as const) {
    expect(
      createKeyspace({ ...minimalSettings, conflicts: "linearizable", durability }).quorum,
    ).toBe("strict");
  }
});

describe("createKeyspace", () => {
  const { keyBytesMax, valueBytesMax } = DEFAULTS;
  const linearizable = { conflicts: "linearizable" };

  test.each<[Record<string, unknown>, string]>([
    [
      { name: "" },
      'keyspace "": the name must be 1 to 64 letters, digits or characters from "._-"',
    ],
    [{ name: "a b" }, 'keyspace "a b": the name must be'],
    [{ name: "n".repeat(65) }, "the name must be"],
    [
      { conflicts: "none" },
      'conflicts must be one of dvv, vector-clock, lww, linearizable, got "none"',
    ],
    [{ quorum: "loose" }, 'quorum must be one of strict, sloppy, got "loose"'],
    [{ durability: "paper" }, 'durability must be one of memory, os, group, sync, got "paper"'],
    [{ siblingsMax: 0 }, "siblingsMax is 0: use an integer from 1 to 10000"],
    [{ siblingsMax: 10_001 }, "siblingsMax is 10001: use"],
    [{ requestMemory: -1 }, "requestMemory is -1: use an integer from 0 to 1000"],
    [{ requestMemory: 1001 }, "requestMemory is 1001: use"],
    [{ keyBytesMax: 0 }, `keyBytesMax is 0: use an integer from 1 to ${keyBytesMax}`],
    [{ keyBytesMax: keyBytesMax + 1 }, `keyBytesMax is ${keyBytesMax + 1}: use`],
    [{ valueBytesMax: -1 }, `valueBytesMax is -1: use an integer from 0 to ${valueBytesMax}`],
    [{ valueBytesMax: valueBytesMax + 1 }, `valueBytesMax is ${valueBytesMax + 1}: use`],
    [{ valueBytesMax: 1.5 }, "valueBytesMax is 1.5: use"],
    [{ replicas: {} }, "no replicas are configured; set at least one replica in one data centre"],
    [{ replicas: { a: 0, b: 0 } }, "no replicas are configured"],
    [{ replicas: { a: Number.NaN } }, "replicas in data centre a is NaN: use an integer from 0"],
    [{ replicas: { a: 1.5 } }, "replicas in data centre a is 1.5: use"],
    [{ replicas: { a: 2, b: -1 } }, "replicas in data centre b is -1: use"],
    [{ replicas: { a: 9, b: 9 } }, "the total number of replicas must be at most 16, got 18"],
    [{ replica: { a: 3 } }, 'unknown setting "replica"; check its spelling'],
    [
      { ...linearizable, quorum: "sloppy" },
      "a linearizable keyspace requires strict quorums, because fallback nodes",
    ],
    [
      { ...linearizable, durability: "os" },
      "requires durability group or sync, so that votes survive a power loss, got os",
    ],
    [
      { ...linearizable, durability: "memory" },
      "requires durability group or sync, so that votes survive a power loss, got memory",
    ],
  ])("rejects %o", (invalid, message) => {
    const create = () => createKeyspace({ ...minimalSettings, ...invalid } as KeyspaceSettings);
    expect(create).toThrow(ClusterError);
    expect(create).toThrow(expect.objectContaining({ code: "CLUSTER_SETTINGS" }));
    expect(create).toThrow(message);
  });
});
