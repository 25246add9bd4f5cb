// These tests render the cluster's page from planted replies of the nodes.

import { describe, expect, test } from "vitest";
import type { ClusterAccess } from "../../../../bench/live/cluster/key.ts";
import { createPageRoutes } from "../../../../bench/live/cluster/page.ts";
import type { NodeReport } from "../../../../bench/live/cluster/view.ts";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import type { NodeActivity } from "../../../../cluster/activity.ts";
import { beginChange, foundingOwnership } from "../../../../cluster/ownership/ownership.ts";
import { Ring } from "../../../../cluster/ring/ring.ts";
import type { StatusResponse } from "../../../../cluster/transport/grpc/admin-service.ts";

const IDS = ["n1", "n2", "n3"];

/** Each node owns one range of the same size. */
function createRing(ids: readonly string[], epoch = 1): Ring {
  return new Ring({
    epoch,
    strategy: "fixed-partitions",
    nodes: ids.map((id) => ({ id, dc: "eu", rack: id, capacity: 1 })),
    tokens: Uint32Array.from(ids, (_, i) => ((i + 1) * 2 ** 32) / ids.length - 1),
    owners: Uint16Array.from(ids.keys()),
  });
}

interface PlantedStatus extends Partial<Omit<StatusResponse, "activity">> {
  readonly activity?: Partial<NodeActivity> | null;
  readonly down?: readonly string[];
  readonly hints?: Readonly<Record<string, number>>;
}

function createStatus(node: string, planted: PlantedStatus): StatusResponse {
  const { activity, down = [], hints = {}, ...fields } = planted;
  const members = IDS.map((id) => ({
    ...{ id, isUp: !down.includes(id), address: "", dataCentre: "eu", rack: id, capacity: 1 },
    ...{ unchangedMs: 0, pendingHints: hints[id] ?? 0, deliveredHints: 0, readRepairs: 0 },
  }));
  const counts = {
    ...{ startedMs: 1, clientRequests: 0, members, storesHints: true, schedulesAntiEntropy: true },
    ...{ antiEntropyRepairs: 0, dueComparisons: 0, incomingPartitions: 0, copiedPartitions: 0 },
  };
  return {
    ...{ cluster: "c", node, epoch: 1, step: "stable", members, joining: [], waitsFor: [] },
    ...{
      openRequests: 0,
      storedBytes: 0,
      cpu: null,
      lacking: [],
      unreached: [],
      compactionFailures: [],
      writeFailure: "",
      wrongClocks: [],
      ...{ rolledBack: [], lackingVotes: [], unrestored: [], snapshots: [], snapshotParts: [] },
    },
    pendingHints: Object.values(hints).reduce((sum, count) => sum + count, 0),
    activity: activity === null ? null : { ...counts, ...activity },
    ...fields,
  };
}

function openPage(access: ClusterAccess = "open") {
  const state = {
    nowMs: 0,
    samples: 0,
    ownership: foundingOwnership("c", createRing(IDS), IDS),
    reports: new Map<string, NodeReport>(),
  };
  const deps = { clock: { now: () => state.nowMs * 1e6 }, timer: systemTimer };
  const routes = createPageRoutes(deps, access, async () => {
    state.samples++;
    return { ...state, keyspaces: [{ name: "data", replicas: { eu: 2 } }] };
  });
  const get = async (path: string, query = "", host = "localhost:80") => {
    const [, body, code] = await routes[path]!(new URLSearchParams(query), { headers: { host } });
    return code ?? JSON.parse(String(body));
  };
  /** Returns the text of the page after a pause. Nodes without a status are down. */
  const show = async (nodes: Readonly<Record<string, PlantedStatus>>, pauseMs = 2000) => {
    state.nowMs += pauseMs;
    for (const id of [...IDS, ...Object.keys(nodes)]) {
      const reply = nodes[id] && { status: createStatus(id, nodes[id]), atMs: state.nowMs };
      state.reports.set(id, { address: "", state: reply ? "up" : "down", ...(reply && { reply }) });
    }
    const { parts } = await get("/view.json");
    const markup = Object.values(parts).join(" ");
    return markup.replace(/<[^>]*>/g, " ").replace(/\s+/g, " ");
  };
  return { state, get, show };
}

describe("the cluster's page", () => {
  test("adds up hints by target, and does not count those of a node that is down", async () => {
    const { show } = openPage();
    const n1 = { hints: { n2: 1000 } };
    const n3 = { hints: { n2: 5 } };
    expect(await show({ n1, n3 })).toContain("n2 1,005 0 n1: 1,000 n3: 5");
    const text = await show({ n3 });
    expect(text).toContain("Pending hints 5 without n1 and n2");
    expect(text).toContain("The hints that n1 and n2 hold for other nodes are unknown.");
    expect(await show({})).toContain("Pending hints – unknown");
  });

  test("computes no rate across a restart or a long pause", async () => {
    const { show } = openPage();
    const count = (clientRequests: number, startedMs = 1) => ({
      n1: { activity: { clientRequests, startedMs } },
    });
    expect(await show(count(100))).toContain("Requests per second –");
    expect(await show(count(900), 4000)).toContain("Requests per second 200 ");
    expect(await show(count(950, 2))).toContain("Requests per second –");
    expect(await show(count(1050, 2))).toContain("Requests per second 50 ");
    expect(await show(count(1100, 2), 60_000)).toContain("Requests per second –");
  });

  test("says where the views of the nodes differ", async () => {
    const { show } = openPage();
    expect(await show({ n1: {}, n2: {}, n3: {} })).toContain("The 3 nodes that respond agree");
    const text = await show({ n1: { down: ["n2", "n3"] }, n3: { epoch: 2 } });
    expect(text).toContain("2 of 3 nodes are up: n2 is down");
    expect(text).toContain("n1 considers n2 down, but n3 considers it up.");
    expect(text).toContain("n3 is up, but n1 considers it down.");
    expect(text).toContain("The ownership epoch is 1 on n1; 2 on n3.");
  });

  test("names mechanisms that are off, and escapes what nodes say", async () => {
    const text = await openPage().show({
      n1: { activity: null, hints: { n2: 7 } },
      n2: { activity: { storesHints: false, schedulesAntiEntropy: false } },
      n3: { compactionFailures: ["<img src=x>"] },
    });
    expect(text).toContain("unknown 7 – n1: 7");
    expect(text).toContain("Hints are switched off on n2.");
    expect(text).toContain("Automatic anti-entropy is switched off on n2.");
    expect(text).toContain("&lt;img src=x&gt;");
  });

  test("shows the progress of a node that joins", async () => {
    const { state, show } = openPage();
    const ring = createRing([...IDS, "n4"], 2);
    state.ownership = beginChange(state.ownership, { ring, voters: IDS, gone: [] });
    const activity = { incomingPartitions: 8, copiedPartitions: 3 };
    const text = await show({ n4: { epoch: 2, activity, waitsFor: ["n4 is busy"] } });
    expect(text).toMatch(/n4 is joining\. Step 1 of 2.* n4 is busy.* 3 of 8 partitions copied/);
    expect(text).toContain("n1 in eu replicates 67 % of the ring");
  });

  test("announces a repair, but not a regular comparison", async () => {
    const { show } = openPage();
    const due = (dueComparisons: number) => ({ activity: { dueComparisons } });
    expect(await show({ n1: due(1), n2: due(2) })).not.toContain("is comparing replicas");
    expect(await show({ n1: due(100), n2: due(2) })).toContain("102 comparisons of a partition");
  });

  test("has the key looked up again after a request, unless the cluster is busy", async () => {
    const { get, show } = openPage();
    const phases: string[] = [];
    for (const clientRequests of [0, 0, 0, 1, 1001, 2001]) {
      await show({ n1: { activity: { clientRequests } } });
      phases.push((await get("/view.json")).phase);
    }
    expect(phases.map((phase) => phases.indexOf(phase))).toEqual([0, 1, 1, 3, 0, 0]);
  });

  test("samples once for several pages, and sends the ring only when it changes", async () => {
    const { state, get, show } = openPage();
    await show({ n1: {} });
    const { ring } = await get("/view.json");
    expect(state.samples).toBe(1);
    await show({ n1: { hints: { n2: 1 } } });
    expect((await get("/view.json", `ring=${ring}`)).parts).not.toHaveProperty("ring");
    await show({ n1: {}, n2: {} });
    expect((await get("/view.json", `ring=${ring}`)).parts).toHaveProperty("ring");
  });

  test("looks up no key with TLS, or for a foreign host", async () => {
    const { get } = openPage("certificate");
    expect((await get("/key.json", "key=k")).replicas).toContain("Lookups are disabled");
    expect(await get("/key.json", "key=k", "localhost.example.org")).toBe(403);
    expect(await get("/key.json", "key=k&keyspace=other")).toBe(404);
  });
});
