import { describe, expect, test } from "vitest";
import type { SimulatedFault } from "../../../../cluster/simulation/world/faults.ts";
import {
  drawFaults,
  dropFullDisksAtStartup,
} from "../../../../cluster/simulation/world/nemesis.ts";
import { World } from "../../../../cluster/simulation/world/world.ts";
import { Random } from "../../../../workloads/random.ts";

const NODES = ["n1", "n2", "n3", "n4"];
const KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "one-way", "clog", "slow-node", "slow-disk"] as const),
  ...(["kill", "kill-in-write", "power-loss", "disk-loss", "blackout", "clock-jump"] as const),
];

function draw(seed: number, deadMax = 1): SimulatedFault[] {
  const settings = { nodes: NODES, chaosMs: 60_000, kinds: KINDS, deadMax, everyMs: 100 };
  return drawFaults(new Random(seed), settings);
}

describe("a fault schedule", () => {
  test("is determined by the seed, and lies entirely within the fault phase", () => {
    expect(draw(1)).toEqual(draw(1));
    expect(draw(1)).not.toEqual(draw(2));
    for (let seed = 0; seed < 50; seed++) {
      for (const fault of draw(seed)) {
        const forMs = "forMs" in fault ? fault.forMs : 0;
        expect(fault.atMs).toBeGreaterThan(0);
        expect(fault.atMs + forMs).toBeLessThanOrEqual(60_000);
      }
    }
  });

  test("uses every fault kind in some seed, but only a subset in others", () => {
    const drawKinds = (seed: number): Set<string> => new Set(draw(seed).map(({ kind }) => kind));
    const all = new Set<string>();
    let smallest = KINDS.length;
    for (let seed = 0; seed < 30; seed++) {
      const kinds = drawKinds(seed);
      smallest = Math.min(smallest, kinds.size);
      for (const kind of kinds) all.add(kind);
    }
    expect([...all].sort()).toEqual([...KINDS].sort());
    expect(smallest).toBeLessThan(KINDS.length - 2);
  });

  test("takes down no more machines at a time than deadMax allows", () => {
    for (let seed = 0; seed < 50; seed++) {
      const outages = draw(seed).flatMap((fault) =>
        ["kill", "kill-in-write", "power-loss", "disk-loss"].includes(fault.kind) &&
        "forMs" in fault
          ? [{ atMs: fault.atMs, untilMs: fault.atMs + fault.forMs }]
          : [],
      );
      for (const { atMs } of outages) {
        const down = outages.filter((outage) => outage.atMs <= atMs && outage.untilMs >= atMs);
        expect(down.length, `seed ${seed}`).toBe(1);
      }
    }
  });

  test("drops a full-disk fault that overlaps with the startup of its machine", () => {
    const full = { kind: "full-disk", atMs: 2000, forMs: 100, node: "n1", freeBytes: 0 } as const;
    const isKept = (crash: SimulatedFault): boolean =>
      dropFullDisksAtStartup([crash, full]).length === 2;
    const kill = { kind: "kill", atMs: 500, forMs: 400, node: "n1" } as const;
    expect(isKept(kill)).toBe(true);
    expect(isKept({ ...kill, node: "n2", atMs: 2000 })).toBe(true);
    expect(isKept({ ...kill, atMs: 2101 })).toBe(true);
    expect(isKept({ ...kill, forMs: 500 })).toBe(false);
    expect(isKept({ ...kill, atMs: 2100 })).toBe(false);
    expect(isKept({ kind: "blackout", atMs: 2050, forMs: 10 })).toBe(false);
  });
});

describe("fault injection", () => {
  test("a flaky network also affects the links of clients", async () => {
    const percents = { duplicatePercent: 3, reorderPercent: 5 };
    const faults: SimulatedFault[] = [
      { kind: "flaky", atMs: 100, forMs: 100, lossPercent: 10, ...percents },
    ];
    const boot = () => ({ start: async () => {} });
    const world = new World({ random: new Random(1), nodes: NODES, faults, boot });
    // "plain" declares that the handler leaves no pending promises.
    world.network.attach("client1", () => true, "plain");
    const seen: number[] = [];
    for (const atMs of [50, 150, 250]) {
      world.scheduler.schedule(atMs * 1000, () => {
        seen.push(world.network.link("client1", "n1").lossPercent);
        seen.push(world.network.link("n1", "client1").lossPercent);
      });
    }
    await world.run(300, 0);
    expect(seen).toEqual([0, 0, 10, 10, 0, 0]);
  });

  test("when faults overlap, the end of one removes only its own effect", async () => {
    const percents = { duplicatePercent: 3, reorderPercent: 5 };
    const faults: SimulatedFault[] = [
      { kind: "flaky", atMs: 100, forMs: 400, lossPercent: 10, ...percents },
      { kind: "flaky", atMs: 200, forMs: 100, lossPercent: 20, ...percents },
      { kind: "partition", atMs: 100, forMs: 400, group: ["n1"] },
      { kind: "partition", atMs: 200, forMs: 100, group: ["n1", "n3"] },
      { kind: "one-way", atMs: 150, forMs: 300, from: "n1", to: "n2" },
    ];
    const boot = () => ({ start: async () => {} });
    const world = new World({ random: new Random(1), nodes: NODES, faults, boot });
    const link = world.network.link("n1", "n2");
    const seen: number[][] = [];
    for (const atMs of [50, 250, 350, 600]) {
      world.scheduler.schedule(atMs * 1000, () => {
        seen.push([link.lossPercent, link.reorderPercent, link.partitions, link.oneWayCuts]);
      });
    }
    await world.run(1000, 0);
    expect(seen).toEqual([
      [0, 0, 0, 0],
      [30, 10, 2, 1],
      [10, 5, 1, 1],
      [0, 0, 0, 0],
    ]);
  });

  test("a blackout kills all nodes, and all of them restart", async () => {
    const starts: string[] = [];
    const world = new World({
      random: new Random(1),
      nodes: NODES,
      faults: [{ kind: "blackout", atMs: 100, forMs: 50 }],
      boot: ({ nodeId, clock }) => ({
        async start() {
          starts.push(`${nodeId} ${clock.nowMs()}`);
        },
      }),
    });
    await world.run(1000, 0);
    expect(starts.slice(4).sort()).toEqual(NODES.map((node) => `${node} 150`));
    // Nothing was written, so no data was lost and the faults count as plain kills.
    expect(world.counts.byKind()).toEqual({ kill: 4 });
  });
});
