// Tests attempts that arrive when the register may have evicted the outcome of an earlier attempt
// of the same request. Such an attempt is not applied, and fails with an error. The decision does
// not depend on the nodes' wall clocks.

import { describe, expect, test } from "vitest";
import { EMPTY_STATE, type RegisterState } from "../../../cluster/consensus/register-state.ts";
import { NO_RETRIES, RegisterRequest, type RetryInfo } from "../../../cluster/consensus/request.ts";
import { ClusterError } from "../../../cluster/errors.ts";
import type { NodeProbes } from "../../../cluster/runtime.ts";
import { encodeOptionalText } from "./register-process.ts";
import { SmallCluster } from "./small-cluster.ts";

const NODES = ["n1", "n2", "n3"];
const seed = 1;
/** More clients than a register's state can track. */
const MANY_CLIENTS = 300;
/**
 * `openFrom` is the client's lowest unfinished request number. `aloneMs` is the time for which the
 * client promises not to send a retry, and is 0 in a retry.
 */
const RETRY: RetryInfo = { openFrom: 1, aloneMs: 0 };
const REFUSED = "CLUSTER_TIMEOUT not-done";

/**
 * Puts the value "once" as client 9. Returns "done", or the error's code and its `fate`: "not-done"
 * if the attempt had no effect, or "unknown" if it may have had one.
 */
async function attemptPut(
  cluster: SmallCluster,
  node: string,
  retryInfo: RetryInfo,
  number = 1,
): Promise<string> {
  const value = encodeOptionalText("once");
  const id = { client: 9, number };
  try {
    await cluster.getRegisters(node).put(encodeOptionalText("k")!, value, id, 1000, retryInfo);
    return "done";
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    expect(error.message).toContain("read the key");
    return `${error.code} ${error.fate}`;
  }
}

/** Writes the key `count` times, each time as a different client, with ids from 1000. */
async function writeFromNewClients(cluster: SmallCluster, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const id = { client: 1000 + i, number: 1 };
    await cluster
      .getRegisters("n2")
      .put(encodeOptionalText("k")!, encodeOptionalText(`other ${i}`), id, 1000);
  }
}

describe("a retry", () => {
  test("from a client that has been evicted is rejected, and not applied again", async () => {
    const world = await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      expect(await attemptPut(cluster, "n1", NO_RETRIES)).toBe("done");
      await writeFromNewClients(cluster, MANY_CLIENTS);
      // The retry is rejected even if its coordinator's clock is far ahead.
      cluster.getMachine("n3").wallClock.jump(60_000_000);
      expect(await attemptPut(cluster, "n3", RETRY)).toBe(REFUSED);
      expect(await cluster.get("n3", "k")).toBe(`other ${MANY_CLIENTS - 1}`);
    });
    // The probe counts attempts that failed because their request's outcome may have been evicted.
    expect(world.probes.marks()["consensus may have forgotten a request"]).toBe(1);
  });

  test("from a tracked client is applied only once, regardless of later writes", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      await writeFromNewClients(cluster, MANY_CLIENTS);
      expect(await attemptPut(cluster, "n1", { openFrom: 1, aloneMs: 1000 })).toBe("done");
      for (let i = 0; i < 1100; i++) expect(await cluster.put("n2", "k", `${i}`)).toBe("done");
      expect(await attemptPut(cluster, "n3", RETRY)).toBe("done");
      expect(await cluster.get("n1", "k")).toBe("1099");
      // A retry of a request that was never applied is applied now.
      expect(await attemptPut(cluster, "n3", RETRY, 2)).toBe("done");
      expect(await cluster.get("n1", "k")).toBe("once");
    });
  });

  test("is rejected if its client has already finished the request", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      expect(await attemptPut(cluster, "n1", { openFrom: 2, aloneMs: 1000 }, 2)).toBe("done");
      expect(await cluster.put("n2", "k", "other")).toBe("done");
      expect(await attemptPut(cluster, "n3", { openFrom: 1, aloneMs: 1000 }, 1)).toBe(REFUSED);
      expect(await cluster.get("n1", "k")).toBe("other");
    });
  });
});

/** One attempt of a request on one node. The test controls its clock and the register's state. */
class Attempt {
  nowMs = 50_000;
  readonly request: RegisterRequest;
  readonly #probes: NodeProbes = {
    buggify: () => false,
    mark: () => {},
    isPlanted: () => false,
  };

  constructor(retryInfo: RetryInfo) {
    const change = { kind: "put", id: { client: 9, number: 1 }, value: undefined } as const;
    this.request = new RegisterRequest(change, retryInfo, this.nowMs);
  }

  tryApplyTo(state: RegisterState): boolean {
    return this.request.applyTo(state, this.nowMs, this.#probes) !== undefined;
  }
}

/** Returns the state after the given number of additional clients have written. */
function addClientWrites(
  count: number,
  state: RegisterState = EMPTY_STATE,
  first = 1000,
): RegisterState {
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
  ])("for %i ms on a key with evicted clients is applied: %s", (waitedMs, isApplied) => {
    const state = addClientWrites(300);
    const attempt = new Attempt({ openFrom: 1, aloneMs: 1000 });
    attempt.nowMs += waitedMs;
    expect(attempt.tryApplyTo(addClientWrites(256))).toBe(true);
    expect(new Attempt(RETRY).tryApplyTo(state)).toBe(false);
    const another = new Attempt({ openFrom: 1, aloneMs: 1000 });
    another.nowMs += waitedMs;
    expect(another.tryApplyTo(state)).toBe(isApplied);
  });
});

describe("an attempt whose proposal was rejected", () => {
  test("is proposed again only if no client has been evicted since", () => {
    const attempt = new Attempt(NO_RETRIES);
    const before = addClientWrites(300);
    expect(attempt.tryApplyTo(before)).toBe(true);
    const withoutEviction = before.withWrite(undefined, {
      id: { client: 1299, number: 2 },
      openFrom: 2,
    });
    expect(attempt.tryApplyTo(withoutEviction)).toBe(true);
    expect(attempt.tryApplyTo(addClientWrites(1, withoutEviction, 5000))).toBe(false);
  });

  test("has an unknown outcome if a client has been evicted since", async () => {
    const attempt = new Attempt(NO_RETRIES);
    expect(attempt.tryApplyTo(EMPTY_STATE)).toBe(true);
    expect(attempt.tryApplyTo(addClientWrites(257))).toBe(false);
    attempt.request.failWithUnknownOutcome({
      buggify: () => false,
      mark: () => {},
      isPlanted: () => false,
    });
    const expected = { code: "CLUSTER_TIMEOUT", fate: "unknown" };
    await expect(attempt.request.answer).rejects.toMatchObject(expected);
  });
});
