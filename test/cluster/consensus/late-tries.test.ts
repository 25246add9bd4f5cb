// Tests attempts that arrive when the register may have evicted the outcome of an earlier attempt
// of the same request. Such an attempt is not applied, and fails with an error. The decision does
// not depend on the nodes' wall clocks.

import { describe, expect, test } from "vitest";
import { EMPTY_STATE, type RegisterState } from "../../../cluster/consensus/register-state.ts";
import { NO_RETRIES, RegisterRequest, type RetryInfo } from "../../../cluster/consensus/request.ts";
import { ClusterError } from "../../../cluster/errors.ts";
import type { NodeProbes } from "../../../cluster/runtime.ts";
import { bytesOf } from "./register-process.ts";
import { SmallCluster } from "./small-cluster.ts";

const NODES = ["n1", "n2", "n3"];
const seed = 1;
/** More clients than a register's state can track. */
const MANY = 300;
const RETRY: RetryInfo = { openFrom: 1, aloneMs: 0 };
const REFUSED = "CLUSTER_TIMEOUT not-done";

/** Puts the value "once" as client 9, and returns "done" or the code and fate of the error. */
async function tryOnce(
  cluster: SmallCluster,
  node: string,
  order: RetryInfo,
  number = 1,
): Promise<string> {
  const value = bytesOf("once");
  const id = { client: 9, number };
  try {
    await cluster.registers(node).put(bytesOf("k")!, value, id, 1000, order);
    return "done";
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    expect(error.message).toContain("read the key");
    return `${error.code} ${error.fate}`;
  }
}

/** Writes the key `count` times, each time as a different client, with ids from 1000. */
async function write(cluster: SmallCluster, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const id = { client: 1000 + i, number: 1 };
    await cluster.registers("n2").put(bytesOf("k")!, bytesOf(`other ${i}`), id, 1000);
  }
}

describe("a retry", () => {
  test("from a client that has been evicted is rejected, and not applied again", async () => {
    const world = await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      expect(await tryOnce(cluster, "n1", NO_RETRIES)).toBe("done");
      await write(cluster, MANY);
      // The retry is rejected even if its coordinator's clock is far ahead.
      cluster.machine("n3").wallClock.jump(60_000_000);
      expect(await tryOnce(cluster, "n3", RETRY)).toBe(REFUSED);
      expect(await cluster.get("n3", "k")).toBe(`other ${MANY - 1}`);
    });
    expect(world.probes.marks()["consensus may have forgotten a request"]).toBe(1);
  });

  test("from a tracked client is applied only once, regardless of later writes", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      await write(cluster, MANY);
      expect(await tryOnce(cluster, "n1", { openFrom: 1, aloneMs: 1000 })).toBe("done");
      for (let i = 0; i < 1100; i++) expect(await cluster.put("n2", "k", `${i}`)).toBe("done");
      expect(await tryOnce(cluster, "n3", RETRY)).toBe("done");
      expect(await cluster.get("n1", "k")).toBe("1099");
      // A retry of a request that was never applied is applied now.
      expect(await tryOnce(cluster, "n3", RETRY, 2)).toBe("done");
      expect(await cluster.get("n1", "k")).toBe("once");
    });
  });

  test("is rejected if its client has already finished the request", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      expect(await tryOnce(cluster, "n1", { openFrom: 2, aloneMs: 1000 }, 2)).toBe("done");
      expect(await cluster.put("n2", "k", "other")).toBe("done");
      expect(await tryOnce(cluster, "n3", { openFrom: 1, aloneMs: 1000 }, 1)).toBe(REFUSED);
      expect(await cluster.get("n1", "k")).toBe("other");
    });
  });
});

/** One attempt of a request on one node. The test controls its clock and the register's state. */
class Tried {
  nowMs = 50_000;
  readonly request: RegisterRequest;
  readonly #probes: NodeProbes = {
    buggify: () => false,
    mark: () => {},
    isPlanted: () => false,
  };

  constructor(order: RetryInfo) {
    const change = { kind: "put", id: { client: 9, number: 1 }, value: undefined } as const;
    this.request = new RegisterRequest(change, order, this.nowMs);
  }

  isDoneOn(state: RegisterState): boolean {
    return this.request.applyTo(state, this.nowMs, this.#probes) !== undefined;
  }
}

/** Returns the state after the given number of additional clients have written. */
function since(count: number, state: RegisterState = EMPTY_STATE, first = 1000): RegisterState {
  let last = state;
  for (let i = 0; i < count; i++) {
    last = last.withWrite(undefined, { id: { client: first + i, number: 1 }, openFrom: 1 });
  }
  return last;
}

describe("a first attempt that waits in the queue", () => {
  test.each([
    [0, true],
    [749, true],
    [760, false],
    [5000, false],
  ])("for %i ms on a key with evicted clients is applied: %s", (waitedMs, isDone) => {
    const state = since(300);
    const tried = new Tried({ openFrom: 1, aloneMs: 1000 });
    tried.nowMs += waitedMs;
    expect(tried.isDoneOn(since(256))).toBe(true);
    expect(new Tried(RETRY).isDoneOn(state)).toBe(false);
    const another = new Tried({ openFrom: 1, aloneMs: 1000 });
    another.nowMs += waitedMs;
    expect(another.isDoneOn(state)).toBe(isDone);
  });
});

describe("an attempt whose proposal was rejected", () => {
  test("is proposed again only if no client has been evicted since", () => {
    const tried = new Tried(NO_RETRIES);
    const before = since(300);
    expect(tried.isDoneOn(before)).toBe(true);
    const again = before.withWrite(undefined, { id: { client: 1299, number: 2 }, openFrom: 2 });
    expect(tried.isDoneOn(again)).toBe(true);
    expect(tried.isDoneOn(since(1, again, 5000))).toBe(false);
  });

  test("has an unknown outcome if a client has been evicted since", async () => {
    const tried = new Tried(NO_RETRIES);
    expect(tried.isDoneOn(EMPTY_STATE)).toBe(true);
    expect(tried.isDoneOn(since(257))).toBe(false);
    tried.request.failWithUnknownOutcome({
      buggify: () => false,
      mark: () => {},
      isPlanted: () => false,
    });
    const expected = { code: "CLUSTER_TIMEOUT", fate: "unknown" };
    await expect(tried.request.answer).rejects.toMatchObject(expected);
  });
});
