import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../cluster/errors.ts";
import { createKeyspace } from "../../../cluster/keyspace.ts";
import { createIntroduction } from "../../../cluster/ownership/admission.ts";
import { Follower } from "../../../cluster/ownership/follower.ts";
import { beginChange, foundingOwnership } from "../../../cluster/ownership/ownership.ts";
import type { OwnershipMessageBody } from "../../../cluster/ownership/ownership-messages.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { racksOf, ringOf } from "../ring/clusters.ts";

const ring = ringOf(racksOf([1, 1]), ["a0-0", "a1-0"]);
const founding = foundingOwnership("test", ring, ["a0-0"]);
const newer = beginChange(founding, { ring, voters: ["a1-0"], gone: [] });

const data = (n: number) => createKeyspace({ name: "data", replicas: { a: n } });

interface BenchOptions {
  readonly cluster?: string;
  readonly node?: string;
  readonly replicas?: number;
}

class Bench {
  readonly adopted: number[] = [];
  readonly sent: { to: string; body: OwnershipMessageBody }[] = [];
  readonly disk: MemoryDisk;
  #timer: (() => void) | undefined;
  readonly follower: Follower;

  constructor(
    disk = new MemoryDisk(),
    { cluster = "test", node = "a0-0", replicas = 2 }: BenchOptions = {},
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
      introduction: createIntroduction(node, undefined, [data(replicas)]),
      send: (to, body) => this.sent.push({ to, body }),
      adopt: ({ epoch }) => this.adopted.push(epoch),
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
    const bench = new Bench();
    bench.follower.start(founding);
    expect(bench.follower.learn(newer)).toBe(true);
    expect(bench.follower.learn(founding)).toBe(false);
    bench.disk.kill();
    const again = new Bench(bench.disk);
    again.follower.start(founding);
    expect(again.adopted).toEqual([2]);
    expect(again.follower.current).toEqual(newer);
  });

  test("without any ownership keeps requesting it from a node that has one", () => {
    const bench = new Bench();
    expect(bench.follower.start(undefined)).toBe(false);
    bench.tick();
    expect(bench.sent).toEqual([]);
    bench.follower.heardOf("a1-0", 1);
    bench.tick();
    const question = { to: "a1-0", body: { kind: "ask", epoch: 0 } };
    expect(bench.sent).toEqual([question, question]);
  });

  test("fetches a newer epoch once per tick, and serves nodes with an older epoch", () => {
    const bench = new Bench();
    bench.follower.start(founding);
    bench.follower.heardOf("a1-0", 5);
    bench.follower.heardOf("a1-0", 5);
    expect(bench.sent).toHaveLength(1);
    bench.tick();
    expect(bench.sent).toHaveLength(2);
    bench.follower.take("x", { kind: "ask", epoch: 0 });
    expect(bench.sent[2]).toMatchObject({ to: "x", body: { kind: "tell" } });
  });

  test("rejects the folder of another cluster or node, and renames a damaged file", () => {
    const disk = new MemoryDisk();
    const bench = new Bench(disk);
    bench.follower.start(founding);
    const text = Buffer.from(disk.files().get("/plan/OWNERSHIP")!).toString();
    expect(text).toMatch(/^[0-9a-f]{8} \{/);
    for (const damaged of [text.slice(0, -1), `0${text.slice(1)}x`, text.replace("test", "tent")]) {
      const bytes = Buffer.from(damaged);
      const broken = new MemoryDisk(new Map([["/plan/OWNERSHIP", bytes]]));
      const other = new Bench(broken);
      other.follower.start(founding);
      expect(other.follower.current).toBe(founding);
      expect(Buffer.from(broken.files().get("/plan/OWNERSHIP.damaged")!)).toEqual(bytes);
    }
    const begin = (options: BenchOptions, ring = founding) => {
      disk.kill();
      return () => new Bench(disk, options).follower.start(ring);
    };
    expect(begin({ cluster: "other" })).toThrow("belongs to cluster test, not other");
    const another = foundingOwnership("test", ringOf(racksOf([1, 1]), ["a1-0"]), ["a1-0"]);
    expect(begin({}, another)).toThrow(
      "belongs to a cluster that was created with a different ring",
    );
    expect(begin({ node: "a1-0" })).toThrow(
      "the folder belongs to node a0-0; start the node with its previous settings",
    );
    expect(begin({ replicas: 1 })).toThrow("keyspace data has replicas a 1, not a 2");
    expect(begin({})()).toBe(true);
  });

  test("rejects an invalid ownership text, and keeps its current ownership", () => {
    const bench = new Bench();
    bench.follower.start(founding);
    expect(() => bench.follower.take("x", { kind: "tell", text: "{}" })).toThrow(ClusterError);
    expect(bench.follower.current).toBe(founding);
  });
});
