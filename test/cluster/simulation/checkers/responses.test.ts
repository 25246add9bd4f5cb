import { describe, expect, test } from "vitest";
import type { HistoryEvent } from "../../../../cluster/checking/history.ts";
import { createKeyspace } from "../../../../cluster/keyspace.ts";
import { positionOf } from "../../../../cluster/ring/position.ts";
import { PreferenceLists } from "../../../../cluster/ring/preference-list.ts";
import {
  checkMultiKeyReads,
  checkResponseMetadata,
} from "../../../../cluster/simulation/checkers/responses.ts";
import { drawOperations } from "../../../../cluster/simulation/cluster/draw-operations.ts";
import { drawShape } from "../../../../cluster/simulation/cluster/draw-shape.ts";
import {
  planClusterRing,
  type SimulatedCluster,
} from "../../../../cluster/simulation/cluster/plan.ts";
import type {
  MultiKeyPage,
  SessionResponse,
} from "../../../../cluster/simulation/cluster/session.ts";
import type { PlannedOperation } from "../../../../cluster/simulation/scenario.ts";
import { Random } from "../../../../workloads/random.ts";

const KEYS = ["k0", "k1", "k2", "k3", "k4"];
const VALUE = Buffer.from("v");

function createPage(keys: readonly string[], next?: string, values = [VALUE]): MultiKeyPage {
  const entries = keys.map((key) => ({ key, values, context: undefined }));
  const answeredBy = { primaries: [], fallbacks: [], dcs: [] };
  return { entries, next, answeredBy, coordinator: "n1", attempts: 1 };
}

function findViolation(
  overrides: Partial<PlannedOperation>,
  pages: readonly MultiKeyPage[],
): string | undefined {
  const operation: PlannedOperation = { session: 0, atMs: 0, f: "get", key: "k0", ...overrides };
  // `call` is the zero-based history index of the invocation, so messages refer to line 7.
  const reads = [{ operation, call: 6, pages: [...pages] }];
  const { operations, violations } = checkMultiKeyReads(reads, KEYS);
  expect(operations).toBe(pages.length);
  return violations[0]?.message;
}

describe("the checker of multi-key reads", () => {
  // The other keys that a get reads in the same request.
  const alsoKeys = ["k3", "k1"];

  test("requires the requested keys, in the requested order", () => {
    expect(findViolation({ alsoKeys }, [createPage(["k0", "k3", "k1"])])).toBeUndefined();
    expect(findViolation({ alsoKeys }, [])).toBeUndefined();
    expect(findViolation({ alsoKeys }, [createPage(["k0", "k1", "k3"])])).toContain(
      "k0, k1, k3, expected k0, k3",
    );
    expect(findViolation({ alsoKeys }, [createPage(["k0", "k3"])])).toContain(
      "line 7 has the keys k0, k3, expected",
    );
  });

  const scan = { pageKeys: 2, pauseMs: 1 };

  test("accepts a scan whose keys ascend across pages", () => {
    const lastPage = createPage(["k3"]);
    expect(findViolation({ scan }, [createPage(["k0", "k1"], "k2"), lastPage])).toBeUndefined();
    // An interrupted scan and empty pages are valid too.
    expect(
      findViolation({ scan }, [createPage(["k0"], "k1"), createPage([], "k3")]),
    ).toBeUndefined();
    expect(findViolation({ scan: { ...scan, to: "k4" } }, [lastPage])).toBeUndefined();
  });

  test.each<[string, Partial<PlannedOperation>, MultiKeyPage[]]>([
    ["has 3 keys in a page, but the limit is 2", { scan }, [createPage(["k0", "k1", "k2"])]],
    ["has the key k0 after k1", { scan }, [createPage(["k1", "k0"])]],
    ["has the key k1 after k1", { scan }, [createPage(["k1", "k1"])]],
    ["has the key k0 in a page that starts at k1", { scan, key: "k1" }, [createPage(["k0"])]],
    ["in a page that starts at k2", { scan }, [createPage(["k0"], "k2"), createPage(["k1"])]],
    ["has the key k2 in a page that ends before k2", { scan }, [createPage(["k1", "k2"], "k2")]],
    ["in a page that ends before k3", { scan: { ...scan, to: "k3" } }, [createPage(["k3"])]],
    [
      "does not advance: a page starts at k1 and continues at k1",
      { scan },
      [createPage(["k0"], "k1"), createPage([], "k1")],
    ],
    ["has the key k9, which no client wrote", { scan }, [createPage(["k9"])]],
    ["has the key k1 without a value", { scan }, [createPage(["k1"], undefined, [])]],
  ])("reports an invalid scan: %s", (message, operation, pages) => {
    expect(findViolation(operation, pages)).toContain(message);
  });
});

test("the responders of a multi-key read must form a quorum for each key", () => {
  const nodes = ["n1", "n2", "n3", "n4", "n5", "n6"].map((id) => ({ id, engine: "memory" }));
  const { ring: _, ...drawn } = drawShape(new Random(1), nodes);
  const shape: SimulatedCluster = {
    ...drawn,
    ringNodes: nodes.map(({ id }) => ({ id, capacity: 1, rack: id, dc: "dc1" })),
    keyspace: createKeyspace({ name: "data", replicas: { dc1: 3 } }),
    requestSettings: { ...drawn.requestSettings, read: { count: 2 } },
  };
  const ring = planClusterRing(shape, new Random(1));
  const primaries = new PreferenceLists(ring, { dc1: 3 }).of(positionOf(Buffer.from("k0"))).nodes;
  const others = nodes.map(({ id }) => id).filter((id) => !primaries.includes(id));
  const countViolations = (responders: readonly string[]): number => {
    const history: HistoryEvent[] = (["invoke", "ok"] as const).map((type, index) => {
      return { index, time: index, process: 0, type, f: "get", key: "k0", value: null };
    });
    const response: SessionResponse = {
      operation: { session: 0, atMs: 0, f: "get", key: "k0", alsoKeys: ["k1"] },
      call: 0,
      completion: 1,
      coordinator: "n1",
      attempts: 1,
      requestSettings: shape.requestSettings,
      answeredBy: { primaries: responders, fallbacks: [], dcs: ["dc1"] },
    };
    return checkResponseMetadata({ answers: [response], history, rings: [ring] }, shape, false)
      .violations.length;
  };
  expect(countViolations([...primaries.slice(1), ...others])).toBe(0);
  // Enough nodes responded in total, but only one of them is a replica of the key.
  expect(countViolations([primaries[0]!, ...others])).toBe(1);
});

test("generated scans have several pages, and cover all keys or a range", () => {
  const sizes = new Set<number>();
  let ranges = 0;
  let pages = 0;
  for (let seed = 1; seed <= 30; seed++) {
    const allowed = { untilMs: 20_000, hasDeletes: false, hasScans: true };
    for (const { key, alsoKeys, scan } of drawOperations(new Random(seed), allowed)) {
      if (scan === undefined) continue;
      const keys = [key, ...alsoKeys!];
      expect(keys, `seed ${seed}`).toEqual([...keys].sort());
      if (scan.to !== undefined) {
        ranges++;
        expect(keys.at(-1)! < scan.to, `seed ${seed}`).toBe(true);
      }
      sizes.add(scan.pageKeys);
      pages += Math.ceil(keys.length / scan.pageKeys);
    }
  }
  expect(ranges).toBeGreaterThan(10);
  expect(sizes.size).toBeGreaterThan(8);
  expect(pages).toBeGreaterThan(200);
});
