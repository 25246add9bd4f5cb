// A rebuild continues after a restart, but never trusts progress whose data is gone.

import { describe, expect, test } from "vitest";
import type { NodeEvent } from "../../../../cluster/node-parts.ts";
import { Partition } from "../../../../cluster/repair/index/key-index.ts";
import { RebuildProgress } from "../../../../cluster/repair/rebuild/progress.ts";
import type { SimulatedMachine } from "../../../../cluster/simulation/world/machine.ts";
import type { Durability } from "../../../../engines/engine.ts";
import { fuzz } from "../../../support/fuzz.ts";
import { bytes, runInCluster, type SmallCluster } from "../../replication/small-cluster.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `key ${i}`);
/** The longest time that a write can be in progress. A rebuild waits at least this long. */
const LONGEST_WRITE_MS = 4000;
const STORE = "/node/keyspaces/data";

interface RebuildFixture {
  readonly cluster: SmallCluster;
  readonly machine: SimulatedMachine;
  /** The events of n2. */
  readonly events: NodeEvent[];
}

/** Runs the script right after n2 has lost its disk. Only n1 has the keys then, and n3 is down. */
async function runAfterDiskLoss(
  durability: Durability,
  script: (fixture: RebuildFixture) => Promise<void>,
) {
  const events: NodeEvent[] = [];
  const scrub = { bytesPerSecond: 1e9, restMs: 500 };
  const options = {
    nodes: { dc1: 3 },
    keyspace: { durability },
    antiEntropy: { intervalMs: 1e9, longestWriteMs: LONGEST_WRITE_MS, scrub },
    getNodeOverrides: (node: string) =>
      node === "n2" ? { onEvent: events.push.bind(events) } : {},
  };
  await runInCluster(options, async (cluster) => {
    await cluster.sleep(4000);
    cluster.setBelievedUp("n3", false);
    const client = cluster.client({ at: "n1" });
    for (const key of KEYS) await client.put("data", bytes(key), bytes(key));
    client.close();
    const machine = cluster.world.machines.get("n2")!;
    machine.loseDisk();
    events.length = 0;
    machine.start();
    await script({ cluster, machine, events });
  });
}

const isDone = (events: readonly NodeEvent[]): boolean =>
  events.some((event) => event.kind === "rebuild" && event.phase === "done");

async function expectAllKeys(cluster: SmallCluster): Promise<void> {
  for (const key of KEYS) expect(await cluster.readStored("n2", key)).toEqual([key]);
}

const RESTARTS = [
  ["group", "kill"],
  ["group", "losePower"],
  ["os", "losePower"],
  ["memory", "stop"],
] as const;

async function restart(
  { cluster, machine }: RebuildFixture,
  stopMethod: (typeof RESTARTS)[number][1],
): Promise<void> {
  machine[stopMethod]();
  await cluster.sleep(200);
  machine.start();
}

describe.each(RESTARTS)("at durability %s, after %s", (durability, stopMethod) => {
  test("a rebuild finishes even if each uptime is shorter than LONGEST_WRITE_MS", async () => {
    await runAfterDiskLoss(durability, async (fixture) => {
      fixture.cluster.setBelievedUp("n3", true);
      for (let i = 0; i < 6 && !isDone(fixture.events); i++) {
        await restart(fixture, stopMethod);
        await fixture.cluster.sleep(1500);
        if (i < 2) expect(isDone(fixture.events), "writes may still be in progress").toBe(false);
      }
      expect(isDone(fixture.events)).toBe(true);
      await expectAllKeys(fixture.cluster);
    });
  });

  test("partitions that were already pulled are not pulled again", async () => {
    await runAfterDiskLoss(durability, async (fixture) => {
      const { cluster, events } = fixture;
      await cluster.sleep(LONGEST_WRITE_MS + 2000);
      cluster.kill("n1");
      await restart(fixture, stopMethod);
      cluster.setBelievedUp("n3", true);
      await cluster.sleep(1000);
      expect(isDone(events)).toBe(true);
      await expectAllKeys(cluster);
    });
  });
});

test("a power loss right after a rebuild loses none of the copied keys", async () => {
  await runAfterDiskLoss("os", async (fixture) => {
    const { cluster, machine, events } = fixture;
    // No keys can be copied, and so none are synced, until just before the rebuild ends.
    cluster.setBelievedUp("n1", false);
    await cluster.sleep(LONGEST_WRITE_MS + 1200);
    for (const node of ["n1", "n3"]) cluster.setBelievedUp(node, true);
    while (!isDone(events)) await cluster.sleep(1);
    cluster.kill("n1");
    machine.kill();
    machine.disk.losePower();
    machine.start();
    await cluster.sleep(200);
    await expectAllKeys(cluster);
  });
});

const SECOND_LOSSES: [string, Durability, (fixture: RebuildFixture) => Promise<void>][] = [
  [
    "the disk is lost again",
    "group",
    async ({ machine }) => {
      machine.loseDisk();
      machine.start();
    },
  ],
  [
    "only the data folder is emptied",
    "group",
    async (fixture) => {
      const { cluster, machine } = fixture;
      machine.kill();
      const files = machine.disk.mount();
      const dir = `${STORE}/data`;
      for (const name of files.listSync(dir)) files.removeSync(`${dir}/${name}`);
      files.makeDirSync(`${dir}/lost+found`);
      machine.disk.kill();
      machine.start();
      // The next restart finds the files of a new, empty engine.
      await cluster.sleep(200);
      await restart(fixture, "kill");
    },
  ],
  [
    "the process is killed at durability memory",
    "memory",
    async (fixture) => {
      await restart(fixture, "stop");
      await fixture.cluster.sleep(200);
      await restart(fixture, "kill");
    },
  ],
  [
    "the scrub finds that a key is missing",
    "group",
    ({ cluster }) => cluster.loseKey("n2", KEYS[0]!),
  ],
  [
    "the scrub finds a missing key, and the node then crashes",
    "group",
    async (fixture) => {
      await fixture.cluster.loseKey("n2", KEYS[0]!);
      await fixture.cluster.sleep(700);
      await restart(fixture, "kill");
    },
  ],
];

test.each(SECOND_LOSSES)("progress is discarded if %s", async (_, durability, lose) => {
  await runAfterDiskLoss(durability, async (fixture) => {
    const { cluster, events } = fixture;
    await cluster.sleep(LONGEST_WRITE_MS + 2000);
    cluster.setBelievedUp("n1", false);
    await lose(fixture);
    await cluster.sleep(700);
    cluster.setBelievedUp("n3", true);
    await cluster.sleep(2 * LONGEST_WRITE_MS);
    expect(isDone(events)).toBe(false);
    cluster.setBelievedUp("n1", true);
    await cluster.sleep(2000);
    expect(isDone(events)).toBe(true);
    await expectAllKeys(cluster);
  });
});

describe("the progress file", () => {
  const partition = new Partition(9, 100);
  const progress = new RebuildProgress();
  progress.useRing(3);
  progress.addPull(partition, "n1");
  // Founders are nodes that were empty because the cluster was new.
  progress.founders.add("n3");
  const file = progress.encode(1500);

  test("keeps completed pulls only for the ring that they were made in", () => {
    const read = new RebuildProgress(file);
    read.useRing(3);
    expect([read.waitedMs, [...read.founders]]).toEqual([1500, ["n3"]]);
    expect([read.hasPull(partition, "n1"), read.hasPull(partition, "n3")]).toEqual([true, false]);
    read.useRing(4);
    expect(read.hasPull(partition, "n1")).toBe(false);
  });

  test("is ignored if it is corrupt", () => {
    const emptyFile = new RebuildProgress().encode(0);
    fuzz({
      samples: [file],
      rejectionCodes: [],
      accepts(input) {
        const read = new RebuildProgress(input);
        const isAccepted = read.waitedMs > 0;
        expect(read.encode(read.waitedMs)).toEqual(isAccepted ? file : emptyFile);
        return isAccepted;
      },
    });
  });
});
