import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../cluster/errors.ts";
import { createKeyspace } from "../../../cluster/keyspace.ts";
import { createIntroduction } from "../../../cluster/ownership/admission.ts";
import { Follower } from "../../../cluster/ownership/follower.ts";
import { beginChange, foundingOwnership } from "../../../cluster/ownership/ownership.ts";
import type { OwnershipMessageBody } from "../../../cluster/ownership/ownership-messages.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { createEvenRing, createRacks } from "../ring/clusters.ts";

const ring = createEvenRing(createRacks([1, 1]), ["a0-0", "a1-0"]);
const founding = foundingOwnership("test", ring, ["a0-0"]);
const newer = beginChange(founding, { ring, voters: ["a1-0"], gone: [] });

const createDataKeyspace = (n: number) => createKeyspace({ name: "data", replicas: { a: n } });

interface FollowerHarnessOptions {
  readonly cluster?: string;
  readonly node?: string;
  readonly replicas?: number;
}

/**
 * Runs a Follower, which keeps one node's copy of the ownership (the ring, its epoch and any change
 * in progress) up to date. `heardOf` reports another node's epoch to the follower, `take` delivers
 * a message, and an "ask" message requests a newer ownership.
 */
class FollowerHarness {
  /** The epochs that the follower has adopted, in order. */
  readonly adopted: number[] = [];
  readonly sent: { to: string; body: OwnershipMessageBody }[] = [];
  readonly disk: MemoryDisk;
  #timer: (() => void) | undefined;
  readonly follower: Follower;

  constructor(
    disk = new MemoryDisk(),
    { cluster = "test", node = "a0-0", replicas = 2 }: FollowerHarnessOptions = {},
  ) {
    this.disk = disk;
    this.follower = new Follower({
      runtime: {
        nodeId: node,
        clock: { nowMs: () => 0, wallMs: () => 0 },
        timers: {
          after: (_delayMs, callback) => {
            this.#timer = callback;
            return () => {};
          },
        },
        random: new Random(1),
        files: disk.mount(),
        network: { send: () => {}, onDatagram: () => {} },
        probes: { buggify: () => false, mark: () => {}, isPlanted: () => false },
      },
      cluster,
      dir: "/plan",
      introduction: createIntroduction(node, undefined, [createDataKeyspace(replicas)]),
      send: (to, body) => this.sent.push({ to, body }),
      adopt: ({ epoch }) => this.adopted.push(epoch),
      // The node has no unfinished work, and no old data to move aside (`letGo`).
      whyBusy: () => undefined,
      letGo: () => true,
      watch: () => {},
      onPolled: () => {},
    });
  }

  tick(): void {
    this.#timer!();
  }
}

describe("a follower", () => {
  test("starts with the initial ownership, or with a newer one that it has stored", () => {
    const harness = new FollowerHarness();
    harness.follower.start(founding);
    expect(harness.follower.learn(newer)).toBe(true);
    expect(harness.follower.learn(founding)).toBe(false);
    harness.disk.kill();
    const restarted = new FollowerHarness(harness.disk);
    restarted.follower.start(founding);
    expect(restarted.adopted).toEqual([2]);
    expect(restarted.follower.current).toEqual(newer);
  });

  test("without any ownership keeps requesting it from a node that has one", () => {
    const harness = new FollowerHarness();
    expect(harness.follower.start(undefined)).toBe(false);
    harness.tick();
    expect(harness.sent).toEqual([]);
    harness.follower.heardOf("a1-0", 1);
    harness.tick();
    const request = { to: "a1-0", body: { kind: "ask", epoch: 0 } };
    expect(harness.sent).toEqual([request, request]);
  });

  test("fetches a newer epoch once per tick, and serves nodes with an older epoch", () => {
    const harness = new FollowerHarness();
    harness.follower.start(founding);
    harness.follower.heardOf("a1-0", 5);
    harness.follower.heardOf("a1-0", 5);
    expect(harness.sent).toHaveLength(1);
    harness.tick();
    expect(harness.sent).toHaveLength(2);
    harness.follower.take("x", { kind: "ask", epoch: 0 });
    expect(harness.sent[2]).toMatchObject({ to: "x", body: { kind: "deliver" } });
  });

  test("rejects the folder of another cluster or node, and renames a damaged file", () => {
    const disk = new MemoryDisk();
    const harness = new FollowerHarness(disk);
    harness.follower.start(founding);
    const text = Buffer.from(disk.files().get("/plan/OWNERSHIP")!).toString();
    expect(text).toMatch(/^[0-9a-f]{8} \{/);
    for (const damaged of [text.slice(0, -1), `0${text.slice(1)}x`, text.replace("test", "tent")]) {
      const bytes = Buffer.from(damaged);
      const broken = new MemoryDisk(new Map([["/plan/OWNERSHIP", bytes]]));
      const other = new FollowerHarness(broken);
      other.follower.start(founding);
      expect(other.follower.current).toBe(founding);
      expect(Buffer.from(broken.files().get("/plan/OWNERSHIP.damaged")!)).toEqual(bytes);
    }
    const prepareRestart = (options: FollowerHarnessOptions, ring = founding) => {
      disk.kill();
      return () => new FollowerHarness(disk, options).follower.start(ring);
    };
    expect(prepareRestart({ cluster: "other" })).toThrow("belongs to cluster test, not other");
    const otherOwnership = foundingOwnership(
      "test",
      createEvenRing(createRacks([1, 1]), ["a1-0"]),
      ["a1-0"],
    );
    expect(prepareRestart({}, otherOwnership)).toThrow(
      "belongs to a cluster that was created with a different ring",
    );
    expect(prepareRestart({ node: "a1-0" })).toThrow(
      "the folder belongs to node a0-0; start the node with its previous settings",
    );
    expect(prepareRestart({ replicas: 1 })).toThrow("keyspace data has replicas a 1, not a 2");
    expect(prepareRestart({})()).toBe(true);
  });

  test("rejects an invalid ownership text, and keeps its current ownership", () => {
    const harness = new FollowerHarness();
    harness.follower.start(founding);
    expect(() => harness.follower.take("x", { kind: "deliver", text: "{}" })).toThrow(ClusterError);
    expect(harness.follower.current).toBe(founding);
  });
});
