import { expect, test } from "vitest";
import type { SimulatedFault } from "../../../../cluster/simulation/world/faults.ts";
import { World } from "../../../../cluster/simulation/world/world.ts";
import { Random } from "../../../../workloads/random.ts";

const NODES = ["n1", "n2", "n3", "n4", "n5"];

/** Returns the pairs of nodes that are disconnected during the fault, and after it has ended. */
async function findCutLinks(fault: SimulatedFault): Promise<{ during: string[]; after: string[] }> {
  const boot = () => ({ start: async () => {} });
  const world = new World({ random: new Random(1), nodes: NODES, faults: [fault], boot });
  const isCut = (a: string, b: string): boolean => {
    const { partitions, cloggedUntilUs } = world.network.link(a, b);
    return partitions > 0 || cloggedUntilUs > world.scheduler.nowUs;
  };
  const cuts = (): string[] =>
    NODES.flatMap((a) => NODES.filter((b) => a < b && isCut(a, b)).map((b) => `${a}-${b}`));
  let during: string[] = [];
  world.scheduler.schedule(150_000, () => {
    during = cuts();
    for (const pair of during) expect(isCut(pair.slice(3), pair.slice(0, 2))).toBe(true);
  });
  await world.run(300, 0);
  return { during, after: cuts() };
}

const FAULT_PERIOD = { atMs: 100, forMs: 100 };

test.each<[string, SimulatedFault, string[]]>([
  [
    "a bridge node reaches both sides of a partition",
    { kind: "partition", ...FAULT_PERIOD, group: ["n1", "n2"], bridge: "n5" },
    ["n1-n3", "n1-n4", "n2-n3", "n2-n4"],
  ],
  [
    "in a ring partition each node reaches only its neighbours",
    { kind: "ring", ...FAULT_PERIOD, order: ["n1", "n2", "n3", "n4", "n5"], reach: 1 },
    ["n1-n3", "n1-n4", "n2-n4", "n2-n5", "n3-n5"],
  ],
  [
    "a clogged node is cut off from all other nodes",
    { kind: "clog-node", ...FAULT_PERIOD, node: "n2" },
    ["n1-n2", "n2-n3", "n2-n4", "n2-n5"],
  ],
])("%s", async (_name, fault, cuts) => {
  expect(await findCutLinks(fault)).toEqual({ during: cuts, after: [] });
});

test("a full disk rejects writes that do not fit, until the fault ends", async () => {
  const outcomes: string[] = [];
  const world = new World({
    random: new Random(1),
    nodes: ["n1"],
    faults: [{ kind: "full-disk", ...FAULT_PERIOD, node: "n1", freeBytes: 10 }],
    boot: ({ files, timers }) => ({
      async start() {
        const file = files.openSync("/log", "create");
        let offset = 0;
        const write = (bytes: number): void => {
          try {
            file.writeSync(new Uint8Array(bytes), 0, bytes, offset);
            offset += bytes;
            outcomes.push(`${bytes} written`);
          } catch (error) {
            outcomes.push((error as { code: string }).code);
          }
        };
        for (const [delayMs, bytes] of [
          [50, 100],
          [120, 8],
          [130, 8],
          [250, 100],
        ] as const) {
          timers.after(delayMs, () => write(bytes));
        }
      },
    }),
  });
  await world.run(300, 0);
  expect(outcomes).toEqual(["100 written", "8 written", "ENOSPC", "100 written"]);
  expect(world.counts.byKind()).toEqual({ "full-disk": 1 });
});

test("datagrams of garbage are delivered, and counted only if the node is listening", async () => {
  let received = 0;
  const world = new World({
    random: new Random(1),
    nodes: ["n1", "n2"],
    faults: [
      { kind: "noise", ...FAULT_PERIOD, node: "n1", datagrams: 7 },
      { kind: "noise", ...FAULT_PERIOD, node: "n2", datagrams: 7 },
    ],
    boot: ({ nodeId, network }) => ({
      async start() {
        if (nodeId === "n1") network.onDatagram(() => received++);
      },
    }),
  });
  await world.run(300, 0);
  expect(received).toBe(7);
  expect(world.counts.byKind()).toEqual({ noise: 7 });
});
