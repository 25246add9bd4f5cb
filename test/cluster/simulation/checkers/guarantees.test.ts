import { describe, expect, test } from "vitest";
import type { HistoryEvent } from "../../../../cluster/checking/history.ts";
import { createKeyspace } from "../../../../cluster/keyspace.ts";
import type { Consistency } from "../../../../cluster/replication/consistency.ts";
import { positionOf } from "../../../../cluster/ring/position.ts";
import { PreferenceLists } from "../../../../cluster/ring/preference-list.ts";
import { checkReplicaConvergence } from "../../../../cluster/simulation/checkers/guarantees.ts";
import { checkLastWriteWins } from "../../../../cluster/simulation/checkers/last-write-wins.ts";
import { checkResponseMetadata } from "../../../../cluster/simulation/checkers/responses.ts";
import { drawClusterFaults } from "../../../../cluster/simulation/cluster/draw-faults.ts";
import { drawShape } from "../../../../cluster/simulation/cluster/draw-shape.ts";
import {
  planClusterRing,
  type SimulatedCluster,
} from "../../../../cluster/simulation/cluster/plan.ts";
import {
  countAcknowledgedCopies,
  doQuorumsOverlap,
} from "../../../../cluster/simulation/cluster/quorums.ts";
import type { SessionResponse } from "../../../../cluster/simulation/cluster/session.ts";
import { encodeContext } from "../../../../cluster/versioning/codec.ts";
import { Random } from "../../../../workloads/random.ts";

describe("the guarantees of consistency levels", () => {
  const one = { dc1: 3 };
  const twoCentres = { dc1: 3, dc2: 2 };

  test.each<[Consistency, Consistency, Record<string, number>, boolean]>([
    [{ count: 2 }, { count: 2 }, one, true],
    [{ count: 1 }, { count: 2 }, one, false],
    [{ count: 1, primaries: 2 }, { count: 2 }, one, true],
    [{ level: "ONE" }, { level: "ALL" }, one, true],
    [{ level: "ONE" }, { level: "ANY" }, one, false],
    [{ level: "ALL" }, { level: "ANY" }, one, false],
    [{ level: "QUORUM" }, { level: "QUORUM" }, twoCentres, true],
    [{ level: "LOCAL_QUORUM" }, { level: "LOCAL_QUORUM" }, twoCentres, false],
    [{ level: "LOCAL_QUORUM" }, { level: "EACH_QUORUM" }, twoCentres, true],
    [{ level: "LOCAL_ONE" }, { level: "EACH_QUORUM" }, twoCentres, false],
    [{ level: "EACH_QUORUM" }, { count: 2 }, twoCentres, true],
    [{}, {}, one, true],
  ])("read %j and write %j on replicas %j overlap: %s", (read, write, replicas, overlaps) => {
    expect(doQuorumsOverlap(read, write, replicas)).toBe(overlaps);
    expect(doQuorumsOverlap(write, read, replicas)).toBe(overlaps);
  });

  test.each<[Consistency, number]>([
    [{ level: "ANY" }, 0],
    [{ level: "LOCAL_QUORUM" }, 2],
    [{ level: "LOCAL_ONE" }, 1],
    [{ level: "EACH_QUORUM" }, 4],
    [{ level: "QUORUM" }, 3],
    [{ level: "ALL" }, 5],
    [{ count: 1, primaries: 4 }, 4],
  ])("a write at %j is acknowledged by at least %i replicas", (write, copies) => {
    expect(countAcknowledgedCopies(write, twoCentres)).toBe(copies);
  });
});

test("generated faults destroy fewer replicas of a key than a write has copies", () => {
  let losses = 0;
  for (let seed = 0; seed < 10; seed++) {
    const random = new Random(seed);
    const nodes = ["n1", "n2", "n3", "n4"].map((id) => ({ id, engine: "memory" }));
    const shape: SimulatedCluster = {
      ...drawShape(random, nodes),
      ...createShapeSettings("strict", { count: 2 }),
    };
    const holders = [["n1", "n2", "n3"]];
    const faults = drawClusterFaults(random, shape, holders, 60_000);
    const lost = faults.flatMap((fault) => (fault.kind === "disk-loss" ? [fault.node] : []));
    losses += lost.length;
    expect(new Set(lost.filter((node) => node !== "n4")).size, `seed ${seed}`).toBeLessThan(2);
  }
  expect(losses).toBeGreaterThan(10);
});

/** Returns settings for a shape, which is the configuration of a simulated cluster. */
function createShapeSettings(
  quorum: "strict" | "sloppy",
  write: Consistency,
): Pick<SimulatedCluster, "keyspace" | "requestSettings" | "timeoutMs"> {
  const mode = { fanOut: "all", digests: true, repair: "off", hedge: false } as const;
  return {
    keyspace: createKeyspace({ name: "data", replicas: { dc1: 3 }, quorum, conflicts: "lww" }),
    requestSettings: { read: { count: 2 }, write, mode },
    timeoutMs: 1000,
  };
}

describe("the checker of response metadata", () => {
  const nodes = ["n1", "n2", "n3", "n4"].map((id) => ({ id, engine: "memory" }));
  const drawn = drawShape(new Random(1), nodes);
  const ringNodes = nodes.map(({ id }) => ({ id, capacity: 1, rack: id, dc: "dc1" }));

  function runChecker(
    quorum: "strict" | "sloppy",
    pick: (primaries: string[], other: string) => Omit<SessionResponse["answeredBy"], "dcs">,
    siblings: readonly string[] = ["a:1"],
    write: Consistency = { count: 2 },
  ): string[] {
    const { ring: _, ...others } = drawn;
    const shape: SimulatedCluster = { ...others, ...createShapeSettings(quorum, write), ringNodes };
    const ring = planClusterRing(shape, new Random(1));
    const key = "k";
    // History events follow Jepsen: `f` is the operation, and "info" means an unknown outcome. In
    // the response below, `call` and `completion` are the history indexes of these two events.
    const history: HistoryEvent[] = (["invoke", "ok"] as const).map((type, index) => {
      return { index, time: index, process: 0, type, f: "put", key, value: "a:1", siblings };
    });
    const lists = new PreferenceLists(ring, shape.keyspace.replicas);
    const primaries = [...lists.of(positionOf(Buffer.from(key))).nodes];
    const other = nodes.find(({ id }) => !primaries.includes(id))!.id;
    const response: SessionResponse = {
      operation: { session: 0, atMs: 0, f: "put", key },
      call: 0,
      completion: 1,
      coordinator: "n1",
      attempts: 1,
      requestSettings: shape.requestSettings,
      answeredBy: { ...pick(primaries, other), dcs: ["dc1"] },
    };
    return checkResponseMetadata(
      { answers: [response], history, rings: [ring] },
      shape,
      false,
    ).violations.map(({ message }) => message);
  }

  test("requires two distinct primaries for a count of two", () => {
    const both = (primaries: string[]) => ({ primaries: primaries.slice(1), fallbacks: [] });
    expect(runChecker("strict", both)).toEqual([]);
    const one = runChecker("strict", ([first]) => ({ primaries: [first!], fallbacks: [] }));
    expect(one[0]).toContain('which does not satisfy {"count":2}');
    const twice = runChecker("strict", ([first]) => ({
      primaries: [first!, first!],
      fallbacks: [],
    }));
    expect(twice[0]).toContain("twice");
  });

  test("accepts a fallback node only with sloppy quorums or level ANY", () => {
    const mixed = ([first]: string[], other: string) => ({
      primaries: [first!],
      fallbacks: [other],
    });
    expect(runChecker("sloppy", mixed)).toEqual([]);
    expect(runChecker("strict", mixed)[0]).toContain("although quorums are strict");
    expect(runChecker("strict", mixed, ["a:1"], { level: "ANY" })).toEqual([]);
    const few = runChecker("sloppy", mixed, ["a:1"], { count: 2, primaries: 2 });
    expect(few[0]).toContain('"primaries":2');
  });

  test("requires a write to return its own value, and no sibling under lww", () => {
    const both = (primaries: string[]) => ({ primaries, fallbacks: [] });
    expect(runChecker("strict", both, ["b:1"])[0]).toContain(
      "is missing from the values it returned",
    );
    expect(runChecker("strict", both, ["a:1", "b:1"])[0]).toContain("more than one version");
  });
});

describe("the checker of LOCAL levels", () => {
  const ids = ["a1", "a2", "a3", "b1", "b2", "b3"];
  const ringNodes = ids.map((id) => ({ id, capacity: 1, rack: id, dc: id.slice(0, 1) }));
  const keyspace = createKeyspace({ name: "data", replicas: { a: 3, b: 3 } });
  const drawn = drawShape(
    new Random(1),
    ids.map((id) => ({ id, engine: "memory" })),
  );
  const read: Consistency = { level: "LOCAL_QUORUM" };
  const shape: SimulatedCluster = {
    ...drawn,
    ringNodes,
    keyspace,
    requestSettings: { ...drawn.requestSettings, read },
  };
  const { ring: _, ...unplanned } = shape;
  const ring = planClusterRing(unplanned, new Random(1));

  function runChecker(
    primaries: string[],
    dcs: string[],
    overrides: Partial<SessionResponse>,
  ): string | undefined {
    const response: SessionResponse = {
      operation: { session: 0, atMs: 0, f: "get", key: "k" },
      call: 0,
      completion: 1,
      coordinator: "a1",
      attempts: 1,
      requestSettings: shape.requestSettings,
      answeredBy: { primaries, fallbacks: [], dcs },
      ...overrides,
    };
    const [violation] = checkResponseMetadata(
      { answers: [response], history: [], rings: [ring] },
      shape,
      false,
    ).violations;
    return violation?.message;
  }

  test("uses the data centre of the client, or else that of the coordinator", () => {
    expect(runChecker(["a2", "a3"], ["a"], {})).toBeUndefined();
    expect(runChecker(["b1", "b2"], ["b"], {})).toContain("does not satisfy");
    expect(runChecker(["b1", "b2"], ["b"], { coordinator: "b3" })).toBeUndefined();
    expect(runChecker(["a1", "a2"], ["a"], { dc: "b" })).toContain("does not satisfy");
    expect(runChecker(["a1", "b2"], ["a", "b"], {})).toContain("does not satisfy");
  });

  test("requires a response to list exactly the data centres that served it", () => {
    expect(runChecker(["a1", "a2"], ["a", "b"], {})).toContain(
      "from a, but lists the data centres a, b",
    );
    expect(runChecker(["a1", "a2", "b1"], ["a"], {})).toContain(
      "from a, b, but lists the data centres a",
    );
  });
});

describe("the last-write-wins checker", () => {
  const context = (timeMs: number): string =>
    Buffer.from(encodeContext({ entries: [], timeMs, timeCounter: 0 })).toString("base64");
  let index = 0;
  const createEvent = (
    type: HistoryEvent["type"],
    f: "get" | "put" | "delete",
    timeMs?: number,
  ): HistoryEvent => ({
    index,
    time: index++,
    process: f === "get" ? 1 : 0,
    type,
    f,
    key: "k",
    value: "v",
    ...(timeMs === undefined ? {} : { ctxOut: context(timeMs) }),
  });
  const createReplicaState = (timeMs: number) => ({
    replica: "n1",
    siblings: [],
    hash: 1,
    timeMs,
    timeCounter: 0,
  });

  test("reports a read that returns an older value than a completed write", () => {
    const write = [createEvent("invoke", "put"), createEvent("ok", "put", 7)];
    const read = (timeMs: number) => [
      createEvent("invoke", "get"),
      createEvent("ok", "get", timeMs),
    ];
    const final = new Map([["k", [createReplicaState(7)]]]);
    const listFailedCheckers = (history: HistoryEvent[], areReadsRegular: boolean): string[] =>
      checkLastWriteWins({ history, final }, { areReadsRegular }).flatMap(
        ({ checker, violations }) => violations.map(() => checker),
      );
    expect(listFailedCheckers([...write, ...read(7), ...read(9)], true)).toEqual([]);
    // The "regular" checker enforces regular-register semantics for reads.
    expect(listFailedCheckers([...write, ...read(6)], true)).toEqual(["regular"]);
    expect(listFailedCheckers([...write, ...read(6)], false)).toEqual([]);
    const early = createEvent("invoke", "get");
    expect(listFailedCheckers([early, ...write, createEvent("ok", "get", 6)], true)).toEqual([]);
  });

  test("accepts a read of the older of two versions created by the same put", () => {
    const write = [
      createEvent("invoke", "put"),
      { ...createEvent("ok", "put", 7), siblings: ["v"] },
    ];
    const countStaleReads = (value: string): number => {
      const read = { ...createEvent("ok", "get", 6), siblings: [value] };
      const history = [...write, createEvent("invoke", "get"), read];
      const claims = { areReadsRegular: true };
      return checkLastWriteWins({ history, final: new Map() }, claims)[1]!.violations.length;
    };
    expect(countStaleReads("v")).toBe(0);
    expect(countStaleReads("older")).toBe(1);
  });

  test("requires every replica to end with a version as new as the last write", () => {
    const history = [createEvent("invoke", "put"), createEvent("ok", "put", 7)];
    const final = new Map([["k", [createReplicaState(7), createReplicaState(6)]]]);
    const claims = { areReadsRegular: false };
    expect(checkLastWriteWins({ history, final }, claims)[0]!.violations).toHaveLength(1);
  });

  test("accepts an absent key after a delete only if tombstones are purged", () => {
    const absent = { ...createReplicaState(0), hash: 0 };
    const countLostWrites = (
      history: HistoryEvent[],
      areTombstonesPurged: boolean,
      finalState = absent,
    ): number => {
      const final = new Map([["k", [finalState]]]);
      const claims = { areReadsRegular: false, areTombstonesPurged };
      return checkLastWriteWins({ history, final }, claims)[0]!.violations.length;
    };
    const put = [createEvent("invoke", "put"), createEvent("ok", "put", 7)];
    const deletion = [createEvent("invoke", "delete"), createEvent("ok", "delete", 8)];
    expect(countLostWrites([...put, ...deletion], true)).toBe(0);
    expect(countLostWrites([...put, ...deletion], false)).toBe(1);
    expect(countLostWrites([...put, ...deletion], true, createReplicaState(7))).toBe(1);
    expect(
      countLostWrites(
        [...deletion, createEvent("invoke", "put"), createEvent("ok", "put", 9)],
        true,
      ),
    ).toBe(1);
    expect(
      countLostWrites(
        [...put, createEvent("invoke", "delete"), createEvent("info", "delete")],
        true,
      ),
    ).toBe(0);
    expect(
      countLostWrites(
        [...put, createEvent("invoke", "delete"), createEvent("fail", "delete")],
        true,
      ),
    ).toBe(1);
  });
});

test("differing replicas and unreadable keys are reported as not converged", () => {
  const state = (replica: string, hash: number) => ({
    replica,
    siblings: [],
    hash,
    timeMs: 0,
    timeCounter: 0,
  });
  const final = new Map([
    ["same", [state("n1", 1), state("n2", 1)]],
    ["other", [state("n1", 1), state("n2", 2)]],
  ]);
  // `unread` lists the keys that could not be read at level ALL at the end of the run.
  const listViolatingKeys = (unread: string[]) =>
    checkReplicaConvergence({ final, unread }).violations.map(({ key }) => key);
  expect(listViolatingKeys([])).toEqual(["other"]);
  expect(listViolatingKeys(["same"])).toEqual(["same", "other"]);
});
