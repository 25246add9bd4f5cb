import { describe, expect, test } from "vitest";
import { checkProcessErrors } from "../../../../cluster/simulation/checkers/liveness.ts";
import type { SimulatedFault } from "../../../../cluster/simulation/world/faults.ts";
import type { Boot } from "../../../../cluster/simulation/world/machine.ts";
import { World } from "../../../../cluster/simulation/world/world.ts";
import { Random } from "../../../../workloads/random.ts";

const NODES = ["n1", "n2", "n3"];

function createWorld(boot: Boot, faults: readonly SimulatedFault[] = [], seed = 1): World {
  return new World({ random: new Random(seed), nodes: NODES, faults, boot });
}

describe("a simulated world", () => {
  test("a process that uses a real timer fails the run", async () => {
    const world = createWorld(() => ({
      async start() {
        setTimeout(() => {}, 10);
      },
    }));
    await expect(world.run(100, 100)).rejects.toThrow("setTimeout was called in a simulation");
  });

  test("an unhandled promise rejection is an error of the run", async () => {
    const listenersBefore = process.listenerCount("unhandledRejection");
    const world = createWorld(({ timers }) => ({
      async start() {
        timers.after(20, () => void Promise.reject(new Error("dropped")));
      },
    }));
    await world.run(100, 0);
    expect(
      checkProcessErrors(world).violations.map(({ message }) => message.split("\n")[0]),
    ).toEqual(NODES.map(() => "unknown node at 20 ms: Error: dropped"));
    expect(world.errors[0]!.message).toContain("world.test.ts");
    expect(process.listenerCount("unhandledRejection")).toBe(listenersBefore);
  });

  test("synced files survive a kill and a power loss, but not a disk loss", async () => {
    const found: string[] = [];
    const boot: Boot = ({ files, nodeId, clock }) => ({
      async start() {
        files.makeDirSync("/d");
        const before = files.listSync("/d").length;
        found.push(`${nodeId} at ${Math.round(clock.nowMs())}: ${before}`);
        const file = files.openSync(`/d/${before}`, "create");
        file.writeSync(new Uint8Array(10), 0, 10, 0);
        await file.sync();
        files.syncDirSync("/d");
      },
    });
    const faults: SimulatedFault[] = [
      { kind: "kill", node: "n1", atMs: 100, forMs: 50 },
      { kind: "power-loss", node: "n2", atMs: 100, forMs: 60 },
      { kind: "disk-loss", node: "n3", atMs: 100, forMs: 70 },
    ];
    await createWorld(boot, faults).run(1000, 100);
    expect(found.slice(3)).toEqual(["n1 at 150: 1", "n2 at 160: 1", "n3 at 170: 0"]);
  });

  test("a power loss or disk loss counts as a kill unless data was lost", async () => {
    const isSyncedByNode: Readonly<Record<string, boolean>> = { n1: true, n2: false };
    const boot: Boot = ({ files, nodeId }) => ({
      async start() {
        const isSynced = isSyncedByNode[nodeId];
        if (isSynced === undefined || files.existsSync("/d")) return;
        files.makeDirSync("/d");
        files.syncDirSync("/");
        const file = files.openSync("/d/f", "create");
        file.writeSync(new Uint8Array(100_000).fill(1), 0, 100_000, 0);
        files.syncDirSync("/d");
        if (isSynced) file.syncSync();
      },
    });
    const countFaults = async (kind: "power-loss" | "disk-loss", node: string) => {
      const world = createWorld(boot, [{ kind, node, atMs: 100, forMs: 50 }]);
      await world.run(1000, 100);
      return world.counts.byKind();
    };
    expect(await countFaults("power-loss", "n1")).toEqual({ kill: 1 });
    expect(await countFaults("power-loss", "n2")).toEqual({ "power-loss": 1 });
    expect(await countFaults("disk-loss", "n1")).toEqual({ "disk-loss": 1 });
    expect(await countFaults("disk-loss", "n3")).toEqual({ kill: 1 });
  });

  test("buggify sites stop firing when the fault phase ends", async () => {
    const fired: number[] = [];
    const boot: Boot = ({ nodeId, probes, timers, clock }) => ({
      async start() {
        const visitSites = (): void => {
          for (let site = 0; site < 10; site++) {
            if (probes.buggify(`${nodeId} ${site}`)) fired.push(clock.nowMs());
          }
          timers.after(10, visitSites);
        };
        visitSites();
      },
    });
    await createWorld(boot).run(500, 500);
    expect(fired.length).toBeGreaterThan(20);
    expect(Math.max(...fired)).toBeLessThanOrEqual(500);
  });

  test("a killed process gets no more timers, datagrams or sync completions", async () => {
    const seen: string[] = [];
    const boot: Boot = ({ files, network, nodeId, timers, clock }, watch) => ({
      async start() {
        const startedAtMs = Math.round(clock.nowMs());
        // Labels each event with the start time of the process that saw it.
        const note = (event: string): void => {
          if (nodeId === "n1") seen.push(`${event} of ${startedAtMs}`);
        };
        network.onDatagram((from) => note(`datagram from ${from}`));
        if (nodeId === "n2") timers.after(99, () => network.send("n1", new Uint8Array(1)));
        timers.after(101, () => note("timer"));
        timers.after(99.9, () => {
          files.makeDirSync("/d");
          const file = files.openSync("/d/f", "write");
          file.writeSync(new Uint8Array(1), 0, 1, 0);
          // `watch` reports a rejection as an error of the run, unless a crash caused it.
          watch(file.sync().then(() => note("sync")));
        });
      },
    });
    const faults: SimulatedFault[] = [{ kind: "kill", node: "n1", atMs: 100, forMs: 500 }];
    await createWorld(boot, faults).run(650, 10);
    expect(seen).toEqual(["datagram from n2 of 0"]);
  });

  test("a clock jump moves the wall clock, but not the monotonic clock", async () => {
    const wall: number[] = [];
    const now: number[] = [];
    const boot: Boot = ({ clock, nodeId, timers }) => ({
      async start() {
        if (nodeId !== "n1") return;
        for (const atMs of [100, 300]) {
          timers.after(atMs, () => {
            wall.push(clock.wallMs());
            now.push(clock.nowMs());
          });
        }
      },
    });
    const faults: SimulatedFault[] = [{ kind: "clock-jump", node: "n1", atMs: 200, byMs: -5000 }];
    const world = createWorld(boot, faults);
    await world.run(400, 0);
    expect(now[1]! - now[0]!).toBe(200);
    expect(wall[1]! - wall[0]!).toBeCloseTo(200 - 5000, 0);
    expect(world.counts.byKind()).toEqual({ "clock-jump": 1 });
  });

  test("an unexpected error is reported with its node and time", async () => {
    const boot: Boot = ({ nodeId, timers }) => ({
      async start() {
        if (nodeId === "n2") {
          timers.after(30, () => {
            throw new Error("a mistake");
          });
        }
      },
    });
    const world = createWorld(boot);
    await world.run(100, 0);
    expect(world.errors).toMatchObject([{ node: "n2", atMs: 30 }]);
    expect(world.errors[0]!.message).toContain("a mistake");
  });

  test("a process killed during a write sends nothing more, and is restarted", async () => {
    const received: number[] = [];
    const startTimesMs: number[] = [];
    const boot: Boot = ({ files, network, nodeId, timers, clock }) => ({
      async start() {
        if (nodeId === "n2") network.onDatagram((_from, [marker]) => received.push(marker!));
        if (nodeId !== "n1") return;
        startTimesMs.push(clock.nowMs());
        files.makeDirSync("/d");
        if (startTimesMs.length > 1) return;
        const file = files.openSync("/d/f", "create");
        timers.after(200, () => {
          network.send("n2", new Uint8Array([1]));
          try {
            file.writeSync(new Uint8Array(100), 0, 100, 0);
          } catch {
            // Acts like code that ignores the error and tries to continue.
          }
          network.send("n2", new Uint8Array([2]));
        });
      },
    });
    // The process is killed in its first disk modification (`changes`) after 150 ms.
    const fault = { atMs: 150, forMs: 100, changes: 1, writtenPercent: 50 } as const;
    const faults: SimulatedFault[] = [{ kind: "kill-in-write", node: "n1", ...fault }];
    const world = createWorld(boot, faults);
    await world.run(1000, 100);
    expect(received).toEqual([1]);
    expect(startTimesMs).toEqual([0, 250]);
    expect(world.counts.byKind()).toEqual({ "kill-in-write": 1 });
    expect(world.machines.get("n1")!.disk.files().get("/d/f")!.length).toBe(50);
  });
});
