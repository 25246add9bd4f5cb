// A try that comes when the register may have forgotten an earlier one of the same request: it is
// not done, and says so. Clocks of nodes have no part in it.

import { describe, expect, test } from "vitest";
import { EMPTY_STATE, type RegisterState } from "../../../cluster/consensus/register-state.ts";
import { NO_RETRIES, RegisterRequest, type RetryInfo } from "../../../cluster/consensus/request.ts";
import { ClusterError } from "../../../cluster/errors.ts";
import type { NodeProbes } from "../../../cluster/runtime.ts";
import { bytesOf } from "./register-process.ts";
import { SmallCluster } from "./small-cluster.ts";

const NODES = ["n1", "n2", "n3"];
const seed = 1;
/** More clients than a register knows. */
const MANY = 300;
const RETRY: RetryInfo = { openFrom: 1, aloneMs: 0 };
const REFUSED = "CLUSTER_TIMEOUT not-done";

/** What came of the put of "once", as one of client 9. */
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

/** Each by a client of its own, from 1000 on. */
async function write(cluster: SmallCluster, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const id = { client: 1000 + i, number: 1 };
    await cluster.registers("n2").put(bytesOf("k")!, bytesOf(`other ${i}`), id, 1000);
  }
}

describe("a retry", () => {
  test("by a client that was forgotten since is refused, and not done again", async () => {
    const world = await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      expect(await tryOnce(cluster, "n1", NO_RETRIES)).toBe("done");
      await write(cluster, MANY);
      // However far the clock of its coordinator is ahead.
      cluster.machine("n3").wallClock.jump(60_000_000);
      expect(await tryOnce(cluster, "n3", RETRY)).toBe(REFUSED);
      expect(await cluster.get("n3", "k")).toBe(`other ${MANY - 1}`);
    });
    expect(world.probes.marks()["consensus may have forgotten a request"]).toBe(1);
  });

  test("by a client that is known is done once, whatever came since", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      await write(cluster, MANY);
      expect(await tryOnce(cluster, "n1", { openFrom: 1, aloneMs: 1000 })).toBe("done");
      for (let i = 0; i < 1100; i++) expect(await cluster.put("n2", "k", `${i}`)).toBe("done");
      expect(await tryOnce(cluster, "n3", RETRY)).toBe("done");
      expect(await cluster.get("n1", "k")).toBe("1099");
      // One that was never done is done now.
      expect(await tryOnce(cluster, "n3", RETRY, 2)).toBe("done");
      expect(await cluster.get("n1", "k")).toBe("once");
    });
  });

  test("that comes when its client has ended the request is refused", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      expect(await tryOnce(cluster, "n1", { openFrom: 2, aloneMs: 1000 }, 2)).toBe("done");
      expect(await cluster.put("n2", "k", "other")).toBe("done");
      expect(await tryOnce(cluster, "n3", { openFrom: 1, aloneMs: 1000 }, 1)).toBe(REFUSED);
      expect(await cluster.get("n1", "k")).toBe("other");
    });
  });
});

/** One request on one node, whose clock and states the test makes. */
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

/** So many clients more have written. */
function since(count: number, state: RegisterState = EMPTY_STATE, first = 1000): RegisterState {
  let last = state;
  for (let i = 0; i < count; i++) {
    last = last.withWrite(undefined, { id: { client: first + i, number: 1 }, openFrom: 1 });
  }
  return last;
}

describe("a first try that waits for its turn", () => {
  test.each([
    [0, true],
    [749, true],
    [760, false],
    [5000, false],
  ])("%i ms, of a key with many clients: %s", (waitedMs, isDone) => {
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

describe("a try that was refused after it had offered its change", () => {
  test("goes on when nobody was forgotten since", () => {
    const tried = new Tried(NO_RETRIES);
    const before = since(300);
    expect(tried.isDoneOn(before)).toBe(true);
    const again = before.withWrite(undefined, { id: { client: 1299, number: 2 }, openFrom: 2 });
    expect(tried.isDoneOn(again)).toBe(true);
    expect(tried.isDoneOn(since(1, again, 5000))).toBe(false);
  });

  test("does not know what came of it when others are forgotten", async () => {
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
